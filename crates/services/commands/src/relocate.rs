//! Moves a service to the market that succeeds its own. The former replicas serve until the new ones do.
//!
//! A second controller, in a staging folder, starts the replicas in the next market. A request in the service's folder
//! then asks the service's own controller to adopt them. That controller removes the request once the former replicas
//! have finished their requests, and this command then ends the service in the former market.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use iono_client::{Client, Error, ErrorKind, PrivateKeySigner, Result};
use iono_controller::setup::{
    GasChoice, ListenerOptions, MoneyOptions, ReplicaOptions, Request, SnapshotOptions, Start,
};
use iono_controller::{
    Control as _, Description, Ended, Folder, ListenerSettings, Network, Relocation, Replicas, ServiceKey,
    until_settled, usual_timeout,
};
use iono_hosted::HostOptions;
use iono_storage::{Access, InitOptions};
use iono_tasks::Periodic;
use serde::Serialize;

use crate::tenant::Tenant;
use crate::up::{UpOptions, up};

/// How long the controller gets to adopt the new replicas. It looks at its folder twice a second, so one that has not
/// done so by then cannot move.
const ADOPTION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How a service moves.
#[derive(Debug, Default)]
pub struct MoveOptions {
    /// The whole tokens that its new spending key gets from the owner's account.
    pub deposit: Option<String>,
    /// How long the new replicas may take to serve.
    pub timeout: Option<Duration>,
}

/// A service that runs in the next market.
#[derive(Debug, Serialize)]
pub struct Moved {
    /// The service's address, which has not changed.
    pub url: String,
    /// The escrow account of the service's new spending key.
    pub wallet: u64,
    /// What was closed and returned in the former market.
    pub former: Ended,
}

/// Starts the service's replicas in the next market, has its gateway change to them, and ends what it had in the former
/// one. `connect` gives the tenant's client of a market. After an interruption it can be repeated.
pub async fn move_to_successor(
    tenant: &dyn Tenant,
    name: &str,
    connect: impl AsyncFn(Network) -> Result<Client>,
    options: &MoveOptions,
) -> Result<Moved> {
    let folder = tenant.folder_of(name)?;
    let _lock = folder.lock_for_change().await?;
    let relocation = Relocation::of(&folder);
    // Once the controller has adopted the new replicas, its folder describes the next market, and the description from
    // before is among the files of the move.
    let saved_former = relocation.former()?;
    let is_adopted = saved_former.is_some();
    let former = match saved_former {
        Some(description) => description,
        None => description_in(&folder, name)?,
    };
    let former_client = connect(former.network.clone()).await?;
    let former_service = ServiceKey::require(&former_client, name, Some(former.wallet)).await?;

    // A repeated command skips this once the request is written: the second controller must not claim the new replicas
    // back from the service's own.
    if !is_adopted && !relocation.is_requested() {
        require_movable(&former, &former_service, tenant).await?;
        let successor = former_client.chain().open_succession().await?;
        let rpc = former.network.rpc.clone();
        let book = iono_launch::read_book(&rpc, successor.deployer).await?;
        let client = connect(Network { rpc: rpc.clone(), book }).await?;
        let network = Network { rpc, book: client.chain().book.clone() };
        let staging = Staging { tenant, client, network, relocation: relocation.clone() };
        let next = staging.start_replicas(&folder, &former, &former_service, options).await?;
        relocation.request(&next)?;
    }
    until_adopted(&relocation, name).await?;
    tenant.note("the gateway changes to the new replicas, and the former ones finish their requests");
    until_drained(&relocation, &former).await?;

    relocation.staging(name)?.remove().await?;
    // The folder describes another market by now, so this leaves it alone.
    let save_no_data = async { Ok(()) };
    let ended = former_service.end(tenant.signer().await?, &folder, save_no_data).await?;
    relocation.remove().await?;
    let next = description_in(&folder, name)?;
    Ok(Moved { url: next.listener.url(), wallet: next.wallet, former: ended })
}

fn description_in(folder: &Folder, name: &str) -> Result<Description> {
    folder.read_description()?.ok_or_else(|| {
        Error::new(ErrorKind::NotFound, format!("this machine has no controller of {name}")).hint(
            "use the machine of its controller; a hosted service cannot keep its address, so start it anew in the next market",
        )
    })
}

async fn require_movable(description: &Description, service: &ServiceKey, tenant: &dyn Tenant) -> Result<()> {
    let name = &description.name;
    let refuse =
        |why: &str, hint: &str| Err(Error::new(ErrorKind::Refused, format!("{name} {why}")).hint(hint));
    let workload = &description.workload;
    if description.snapshots.is_some() {
        return refuse(
            "has volumes, and would start without their data in the next market",
            "docs/guides/next-market.md says how to copy them",
        );
    }
    let names_providers = !workload.allowed.is_empty()
        || !workload.denied.is_empty()
        || !workload.manifest.placement.providers.is_empty();
    if names_providers {
        return refuse(
            "names providers, whose numbers belong to others in the next market",
            "run `iono service up` without them, and name them again after the move",
        );
    }
    if service.key.owner() != tenant.signer().await?.address() {
        return refuse(
            "is paid by the spending key of another account",
            "run this command with the owner's key",
        );
    }
    Ok(())
}

/// The tenant as the next market sees it, with the folder of the second controller.
struct Staging<'a> {
    tenant: &'a dyn Tenant,
    client: Client,
    network: Network,
    relocation: Relocation,
}

impl Staging<'_> {
    /// Returns the service's next description when its replicas serve.
    async fn start_replicas(
        &self,
        folder: &Folder,
        former: &Description,
        former_service: &ServiceKey,
        options: &MoveOptions,
    ) -> Result<Description> {
        let name = &former.name;
        let status = folder.status().await?.ok_or_else(|| {
            Error::new(ErrorKind::Refused, format!("the controller of {name} does not run"))
                .hint(format!("`iono service up {name}` starts it"))
        })?;
        let serving = status.replicas.iter().filter(|replica| replica.is_serving()).count();
        let staged = self.staged_description(former, u32::try_from(serving).unwrap_or(u32::MAX)).await?;
        self.relocation.stage(former, &staged)?;

        let request = self.request(name, former_service, options).await?;
        let up_options = UpOptions {
            start: Start::InBackground,
            is_hosted: false,
            host: HostOptions::default(),
            vault: InitOptions::default(),
            approve: &|_| Ok(()),
        };
        let installed = up(self, request, &up_options).await?;
        self.tenant.note("starting the replicas in the next market; the former ones go on serving");
        let timeout = options.timeout.unwrap_or_else(|| usual_timeout(&installed.description));
        until_settled(installed.control(), &installed.description, timeout, drop).await.map_err(|failure| {
            failure.hint(format!(
                "{name} serves as before; repeat this command, or run `iono service down {name}` in the next market"
            ))
        })?;
        Ok(Description {
            replicas: former.replicas,
            listener: former.listener.clone(),
            ..installed.description
        })
    }

    /// The description for the second controller. The second controller gets no visitors, so it is told how many
    /// replicas their load needs.
    async fn staged_description(&self, former: &Description, serving: u32) -> Result<Description> {
        // An interrupted move has left its description in the staging folder.
        let earlier = self.folder_of(&former.name)?.read_description()?;
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let listener = ListenerSettings {
            listen: earlier.as_ref().map_or(any_port, |earlier| earlier.listener.listen),
            domain: None,
            https: None,
            public_url: None,
            metrics: None,
            ..former.listener.clone()
        };
        let key = ServiceKey::find(&self.client, &former.name, None).await?;
        // A live service that no earlier attempt has started is another one of the same name.
        if earlier.is_none()
            && let Some(key) = &key
            && key.is_live().await?
        {
            let why = format!("the next market has a service {} of yours already", former.name);
            return Err(
                Error::new(ErrorKind::Refused, why).hint("end one of the two with `iono service down`")
            );
        }
        let count = serving.min(former.replicas.max).max(former.replicas.min).max(1);
        Ok(Description {
            network: self.network.clone(),
            // The wallet is 0 while the spending key does not exist.
            wallet: key.map_or(0, |key| key.wallet),
            attempt: earlier.map_or(0, |earlier| earlier.attempt),
            replicas: Replicas { min: count, max: count, ..former.replicas },
            listener,
            ..former.clone()
        })
    }

    /// The request that starts the service in the next market. The new spending key gets the token and the daily limit
    /// of the former one.
    async fn request(&self, name: &str, former: &ServiceKey, options: &MoveOptions) -> Result<Request> {
        let token = former.key.token();
        let money = MoneyOptions {
            wallet: None,
            is_mere_signer: false,
            token: Some(token.asset.to_string()),
            daily_limit: Some(token.plain(former.key.info().await?.limits.daily)),
            inherits_daily_limit: true,
            deposit: options.deposit.clone(),
            gas: GasChoice::Usual,
            max_rate: None,
        };
        Ok(Request {
            name: name.to_owned(),
            network: self.network.clone(),
            workload: None,
            replicas: ReplicaOptions::default(),
            money,
            listener: ListenerOptions { starts_here: true, ..ListenerOptions::default() },
            snapshots: SnapshotOptions::default(),
        })
    }
}

#[async_trait]
impl Tenant for Staging<'_> {
    async fn client(&self) -> Result<&Client> {
        Ok(&self.client)
    }

    async fn signer(&self) -> Result<PrivateKeySigner> {
        self.tenant.signer().await
    }

    async fn vault_access(&self, name: String) -> Result<Access> {
        Ok(Access { client: self.client.clone(), ..self.tenant.vault_access(name).await? })
    }

    fn services_folder(&self) -> PathBuf {
        self.relocation.staging_folders()
    }

    fn note(&self, text: &str) {
        self.tenant.note(text);
    }

    fn warn(&self, text: &str) {
        self.tenant.warn(text);
    }
}

async fn until_adopted(relocation: &Relocation, name: &str) -> Result<()> {
    if becomes_true(ADOPTION_TIMEOUT, || Ok(relocation.former()?.is_some())).await? {
        return Ok(());
    }
    relocation.remove_request()?;
    let why = format!("the controller of {name} has not taken the new replicas, and serves as before");
    Err(Error::new(ErrorKind::Timeout, why).hint(
        "it has to be of this release, and to run without --secret-file: restart it, and repeat this command",
    ))
}

async fn until_drained(relocation: &Relocation, former: &Description) -> Result<()> {
    let timeout = former.replicas.times.drain + usual_timeout(former);
    if becomes_true(timeout, || Ok(!relocation.is_requested())).await? {
        return Ok(());
    }
    let name = &former.name;
    Err(Error::new(ErrorKind::Timeout, format!("no new replica of {name} serves, so the former ones stay"))
        .hint(format!("`iono service status {name}` may say why; then repeat this command")))
}

async fn becomes_true(timeout: Duration, condition: impl Fn() -> Result<bool>) -> Result<bool> {
    let deadline = Instant::now() + timeout;
    let mut rounds = Periodic::starting_now(POLL_INTERVAL);
    while rounds.next().await && Instant::now() < deadline {
        if condition()? {
            return Ok(true);
        }
    }
    Ok(false)
}
