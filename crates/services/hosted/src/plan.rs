//! Decides what a service's host runs and may cost, and refuses what cannot work. Nothing is paid here.
//!
//! The host is the lease in which the controller runs. Its provider renews it by one period at a time, from the
//! spending key that also pays for the replicas. So the plan names a reserve, the part of the daily limit that the
//! replicas have to leave for those renewals. It also fits the service's description to a lease, which reaches only
//! public addresses and whose provider can read all that is in it.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use iono_client::images::archive_in;
use iono_client::market::QuoteOptions;
use iono_client::order::Price;
use iono_client::spending_keys::GasMoney;
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Manifest, Result, U256};
use iono_controller::setup::HostNeeds;
use iono_controller::{Description, Folder};
use iono_primitives::Rate;
use iono_time::{DAY, MINUTE};
use tempfile::TempDir;
use url::Url;

use crate::gas::GasNeed;
use crate::manifest::{self, HostManifest, PORT};
use crate::program::{self, Program};
use crate::survey::Survey;
use crate::{Progress, budget, bundlers, rpc};

/// The default period of a host's lease. Each period pays the provider's gas, which at 1 gwei costs as much as two days
/// of rent, so a short period is wasteful. A long one is costly too, since a lost host is billed until its period ends.
const USUAL_PERIOD_SECONDS: u32 = 3 * DAY as u32;
/// The periods that an owner may choose for a host's lease. The provider stops a container half a minute before its
/// lease ends, and renews it half a period before. With a renewal, a lease is paid for one and a half periods.
const PERIOD_SECONDS: RangeInclusive<u32> = 2 * MINUTE as u32..=iono_manifest::MAX_DURATION / 2;
/// The usual highest price covers the provider's gas up to about 3 gwei. A host is given this many times as much for it.
const GAS_ALLOWANCE_MULTIPLE: u32 = 2;
/// One dollar in the unit of a token's price.
const DOLLAR: u128 = 100_000_000;

/// What the owner has said about the host.
#[derive(Debug, Clone, Default)]
pub struct HostOptions {
    /// A published image with `iono` and a shell, in place of this program.
    pub image: Option<String>,
    /// The RPC endpoints of the controller, in place of those that it or this machine has.
    pub rpc: Vec<Url>,
    /// The bundlers of the controller, in place of those that it or this machine has.
    pub bundlers: Vec<Url>,
    /// The seconds for which a new host is ordered, and which each renewal adds.
    pub period_seconds: Option<u32>,
    /// The highest price in whole tokens an hour.
    pub max_rate: Option<String>,
}

/// How a service gets a host that runs its description.
pub struct Plan {
    /// A client that finds the packed program among its own images.
    pub(crate) client: Client,
    pub(crate) folder: Folder,
    /// What was found of an earlier host.
    pub(crate) survey: Survey,
    /// The program, the domain and the size of the volume that the host should have.
    pub(crate) wanted: HostManifest,
    /// The host's manifest with the conditions of its order.
    pub(crate) manifest: Manifest,
    pub(crate) price: Price,
    pub(crate) max_rate: Rate,
    /// The part of the daily limit that a new host would need at the highest rate.
    new_host_reserve: U256,
    gas: GasNeed,
    /// The archives of the replicas' own images that the host lacks.
    pub(crate) archives: Vec<PathBuf>,
    /// The folder with the packed program's archive.
    pub(crate) packed_folder: Option<TempDir>,
}

impl Plan {
    /// Checks the options, and fits the description to a lease. `folder` is the service's folder on this machine, and
    /// `token` is the one that its spending key pays with.
    pub async fn new(
        client: &Client,
        folder: &Folder,
        token: &Token,
        survey: Survey,
        description: &mut Description,
        options: &HostOptions,
        progress: Progress<'_>,
    ) -> Result<Self> {
        let period_seconds = period_seconds(options)?;
        let earlier = survey.description.as_ref();
        fit_to_lease(description, earlier, options).await?;

        // What the host runs. `running` is the manifest of a host that can be kept.
        let running = survey.running.as_ref().map(|running| &running.manifest);
        let (program, packed_folder) = provide_program(options, running, progress).await?;
        let mut client =
            packed_folder.as_ref().map_or(client.clone(), |packed| client.with_image_folder(packed.path()));
        if description.workload.manifest.placement.attested {
            client = client.attested_only();
        }

        // How large its volume has to be. A running host already has the images of its present description.
        let delivered =
            earlier.filter(|_| running.is_some()).map(Description::own_images).unwrap_or_default();
        let (archives, image_bytes) = save_images(&client, folder, description, &delivered).await?;
        let present_mib = running.map_or(0, |running| running.volume_mib);
        let free_bytes = survey.running.as_ref().map_or(0, |running| running.free_bytes);
        let wanted = HostManifest {
            program,
            domain: description.listener.domain.clone(),
            volume_mib: manifest::volume_mib(present_mib, free_bytes, image_bytes),
        };
        let manifest = wanted.placed_like(&description.workload.manifest);

        // What the host may cost.
        let price = choose_price(&manifest, token, period_seconds, options)?;
        let without_asking = QuoteOptions { price: price.clone(), blocks: 0, timeout: None };
        let quote = client.quote(&manifest, &without_asking).await?;
        let new_host_reserve = budget::reserve(quote.reserve.units, period_seconds);
        if running.is_none() {
            // The checks of the limit and the deposit go by this. After the match, the lease's own price takes its place.
            description.terms.reserve = new_host_reserve;
        }
        let max_rate = quote.max_rate_per_hour.rate;
        let folder = folder.clone();
        Ok(Self {
            client,
            folder,
            survey,
            wanted,
            manifest,
            price,
            max_rate,
            new_host_reserve,
            gas: GasNeed::of(&description.replicas),
            archives,
            packed_folder,
        })
    }

    /// What the spending key has to allow for the host.
    pub fn needs(&self) -> HostNeeds {
        HostNeeds {
            max_rate: self.max_rate,
            reserve_when_new: self.new_host_reserve,
            unattended_gas: Some(self.gas.usual()),
            is_new: self.survey.running.is_none(),
        }
    }

    /// Fails if a host with this description and this money for gas could send nothing.
    pub fn require_way_to_send(&self, description: &Description, gas: &GasMoney) -> Result<()> {
        let own_book = &self.client.chain().book;
        if gas.wei.is_zero() && own_book.paymaster.is_some() && self.wanted.program.needs_ether() {
            let why = "the host gets no ether, and its `iono` is too old to use a paymaster";
            return Err(Error::new(ErrorKind::Usage, why).hint(
                "nothing was paid; name a newer one with --host-image, or give the host ether with --gas",
            ));
        }
        bundlers::require_way_to_send(own_book, &description.network.book, gas)
    }
}

/// Gives the description the endpoints that a lease can use, and the port at which the provider reaches the gateway.
/// `earlier` is the description of the service's previous or running host.
async fn fit_to_lease(
    description: &mut Description,
    earlier: Option<&Description>,
    options: &HostOptions,
) -> Result<()> {
    let earlier_network = earlier.map(|earlier| &earlier.network);
    description.network.rpc = rpc::choose(&options.rpc, earlier_network, &description.network).await?;
    bundlers::choose(&options.bundlers, earlier_network, &mut description.network.book).await?;
    description.listener.listen = SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT));
    // The provider's router has the certificate.
    description.listener.https = None;
    Ok(())
}

fn period_seconds(options: &HostOptions) -> Result<u32> {
    let seconds = options.period_seconds.unwrap_or(USUAL_PERIOD_SECONDS);
    if PERIOD_SECONDS.contains(&seconds) {
        return Ok(seconds);
    }
    Err(Error::new(ErrorKind::Usage, "--host-period is at least two minutes, and at most 90 days"))
}

/// Returns the program, and the folder of its archive if it was packed.
async fn provide_program(
    options: &HostOptions,
    running: Option<&HostManifest>,
    progress: Progress<'_>,
) -> Result<(Program, Option<TempDir>)> {
    let running = running.map(|running| &running.program);
    if let Some(program) = program::choose(options.image.as_deref(), running, program::can_pack()) {
        return Ok((program, None));
    }
    progress("packing this iono as the host's image");
    let packed = program::pack().await?;
    Ok((packed.program, Some(packed.folder)))
}

/// Returns the archives of the own images that are not `delivered`, and their size.
async fn save_images(
    client: &Client,
    folder: &Folder,
    description: &Description,
    delivered: &[String],
) -> Result<(Vec<PathBuf>, u64)> {
    let mut archives = Vec::new();
    let mut bytes = 0;
    for image in description.own_images().iter().filter(|image| !delivered.contains(image)) {
        client.save_image(image, &folder.images()).await?;
        let Some(archive) = archive_in(&folder.images(), image).filter(|archive| !archives.contains(archive))
        else {
            continue;
        };
        bytes += archive
            .metadata()
            .or_fail(ErrorKind::Setup, format_args!("cannot read {}", archive.display()))?
            .len();
        archives.push(archive);
    }
    Ok((archives, bytes))
}

/// The owner's highest price, or else one that follows from the host's size.
fn choose_price(
    manifest: &Manifest,
    token: &Token,
    period_seconds: u32,
    options: &HostOptions,
) -> Result<Price> {
    let mut deployment = manifest.parse()?;
    // This price is in dollars, and spreads the provider's gas over the given time. So naming half of the period
    // doubles the allowance for gas.
    deployment.limit_price_by_size(Some(period_seconds / GAS_ALLOWANCE_MULTIPLE));
    let by_size = (deployment.price.rate.0 * DOLLAR).checked_div(token.price).map(|rate| Rate(rate).hourly());
    let max_rate = options.max_rate.clone().or(by_size);
    Ok(Price { token: Some(token.id.to_string()), max_rate, duration: Some(period_seconds) })
}
