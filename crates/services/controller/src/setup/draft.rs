//! Makes a service's description from the owner's options and the description before it.
//!
//! `iono service up` makes this *draft* before anything is paid. An option that is left out keeps its value from the
//! previous description, the one in the service's folder. The *payer* is the spending key that pays for the service,
//! and the *workload* is what each replica runs.

use std::time::Duration;

use alloy::primitives::U256;
use iono_client::market::Quote;
use iono_client::order::ListedPrice;
use iono_client::{Client, Error, ErrorKind, Manifest, Result};
use iono_manifest::MAX_DURATION;
use iono_primitives::Rate;
use iono_service_rules::{State as RuleState, Times};

use super::payer::Payer;
use super::request::{ReplicaOptions, Request};
use super::source::Prepared;
use super::{differences, listener, market, snapshots, source};
use crate::changes::MAX_REPLICAS;
use crate::description::{Description, RateOrigin, Replicas, Terms, order_price};
use crate::folder::Folder;
use crate::status::{State, Status};
use crate::stored;
use crate::workload::Workload;

/// A model server on one machine answers about this many requests at a time.
const DEFAULT_REQUESTS_PER_REPLICA: u32 = 4;
/// Shortest duration of a replica's lease. A lease is extended when half of it is left, and that has to leave time for
/// the transaction.
const MIN_LEASE_TIME: Duration = Duration::from_mins(1);
/// The label of the API key that a service starts with.
const FIRST_KEY_LABEL: &str = "first";

/// A checked description. Its wallet is 0 while the spending key does not exist.
pub struct Draft {
    /// The description that the controller will get.
    pub description: Description,
    /// An API key that was made for the service, and is not stored.
    pub api_key: Option<String>,
    /// What the owner should know.
    pub warnings: Vec<String>,
    /// What the order of one replica takes.
    pub(super) order: Quote,
    /// The lowest price that a provider lists for a replica, if they were asked.
    pub(super) listed_price: Option<ListedPrice>,
    /// Whether the owner has said what runs, with a file, a template or an image.
    names_workload: bool,
    /// Holds the gateway's port for this service while the draft exists, which is until its controller has started.
    _port_claim: Option<listener::PortClaim>,
}

impl Draft {
    /// Builds the images and asks the market, but spends nothing.
    pub async fn new(
        request: &Request,
        payer: &Payer,
        previous: Option<&Description>,
        folder: &Folder,
    ) -> Result<Self> {
        let wallet = payer.service().map_or(0, |service| service.wallet);
        if let Some(previous) = previous {
            require_same_service(previous, request, wallet, folder)?;
        }

        // The gateway's settings. The ports of a controller that already runs do not have to be free.
        let previous_listener = previous.map(|previous| &previous.listener);
        let running_listener = previous_listener.filter(|_| folder.has_controller());
        let mut listener = listener::merge(&request.listener, previous_listener)?;
        let port_claim = match previous {
            None => listener::claim_usual_port(&mut listener, &request.listener),
            Some(_) => None,
        };
        listener::take_addresses(&mut listener, &request.listener, running_listener)?;
        let gateway = listener.gateway_config(&folder.certificates());
        gateway.validate().map_err(|error| Error::new(ErrorKind::Usage, error))?;

        // What each replica runs, and whether visitors need an API key.
        let snapshots = snapshots::merge(request, previous)?;
        let Prepared { workload, priced_file, needs_api_key } =
            choose_workload(request, payer, previous, snapshots.is_some()).await?;
        let needs_api_key = needs_api_key || request.listener.needs_api_key;
        let mut api_key = None;
        if needs_api_key && listener.api_keys.is_none() {
            api_key = Some(listener.add_api_key(FIRST_KEY_LABEL)?);
        }

        // How many replicas run, and the timeouts.
        let mut replicas =
            replicas(&request.replicas, previous.map(|previous| previous.replicas), workload.ready_within())?;
        if snapshots.is_some() && previous.is_none() && request.replicas.abandon.is_none() {
            replicas.times.abandon = snapshots::DEFAULT_ABANDON_TIME.max(replicas.times.grace);
        }
        let found_replicas = if previous.is_none() { payer.replica_count().await? } else { 0 };
        // The default of one replica would close healthy ones of a service whose folder is elsewhere.
        if found_replicas > 0 && request.replicas.range.is_none() && snapshots.is_none() {
            replicas.min = found_replicas.min(MAX_REPLICAS);
            replicas.max = replicas.min;
        }

        // The highest price, which completes the description.
        let terms = terms(request, payer, &workload, priced_file.as_ref(), &replicas.times, previous).await?;
        let description = Description {
            format: stored::FORMAT,
            name: request.name.clone(),
            network: request.network.clone(),
            wallet,
            attempt: previous.map_or(0, |previous| previous.attempt),
            workload,
            terms,
            replicas,
            listener,
            snapshots,
            acknowledged_loss: previous.and_then(|previous| previous.acknowledged_loss),
        };
        snapshots::check(&description, previous)?;

        // What an order reserves, and whether the market can run the service.
        let price = order_price(payer.token.id, terms.max_rate, &replicas.times);
        let order = market::quote(&payer.client, &description.workload.manifest.manifest(), price).await?;
        let (mut warnings, listed_price) = ask_providers(request, payer, &description, previous).await?;
        if found_replicas > 0 {
            warnings.push(takeover_warning(&description));
        }
        let names_workload = request.workload.is_some();
        Ok(Self {
            description,
            api_key,
            warnings,
            order,
            listed_price,
            names_workload,
            _port_claim: port_claim,
        })
    }

    /// One line for each thing in which it differs from the description before it.
    pub fn changes(&self, previous: Option<&Description>) -> Vec<String> {
        previous.map(|previous| differences::between(previous, &self.description)).unwrap_or_default()
    }

    /// Keeps the images that were built in the service's folder, since each replacement needs them too.
    pub async fn save_images(&self, client: &Client, folder: &Folder) -> Result<()> {
        for image in self.description.own_images() {
            client.save_image(&image, &folder.images()).await?;
        }
        Ok(())
    }

    /// Gives a failed version another try and ends the controller's pauses, where `is_another_attempt` says so. Returns
    /// whether the description has changed otherwise.
    pub fn count_attempt(&mut self, previous: Option<&Description>, status: Option<&Status>) -> bool {
        let is_changed = previous != Some(&self.description);
        if is_another_attempt(self.names_workload, status) {
            self.description.attempt += 1;
        }
        is_changed
    }
}

/// The workload from the file, template or image that the owner has named, or else the previous one.
async fn choose_workload(
    request: &Request,
    payer: &Payer,
    previous: Option<&Description>,
    has_snapshots: bool,
) -> Result<Prepared> {
    let previous_workload = previous.map(|previous| &previous.workload);
    if let Some(options) = &request.workload {
        return source::prepare(&payer.client, options, previous_workload, payer.token.id, has_snapshots)
            .await;
    }
    let Some(workload) = previous_workload else {
        let why = format!("this machine has no description of a service {}", request.name);
        return Err(Error::new(ErrorKind::Usage, why)
            .hint("say after the service's name what it runs: a file, --template or --image"));
    };
    Ok(Prepared { workload: workload.clone(), priced_file: None, needs_api_key: false })
}

/// Asks the providers as far as the changes call for it. Returns warnings, and the lowest price that they list.
async fn ask_providers(
    request: &Request,
    payer: &Payer,
    description: &Description,
    previous: Option<&Description>,
) -> Result<(Vec<String>, Option<ListedPrice>)> {
    let has_same_order = previous.is_some_and(|previous| {
        previous.workload == description.workload && previous.terms.max_rate == description.terms.max_rate
    });
    if !has_same_order {
        return market::check(payer, description).await;
    }
    let has_same_replicas = previous.is_some_and(|previous| previous.replicas == description.replicas);
    if has_same_replicas && request.money.daily_limit.is_none() {
        // Starting a controller again must not wait for providers.
        return Ok((Vec::new(), None));
    }
    // The check of the daily limit needs the price.
    Ok((Vec::new(), market::lowest_price(payer, description).await))
}

/// Whether an `up` asks to try again what has failed. One without a file, a template or an image only starts the
/// controller or changes options. It must not deploy a version again that was rolled back, and without a running
/// controller it cannot tell whether one was.
fn is_another_attempt(names_workload: bool, status: Option<&Status>) -> bool {
    let Some(status) = status else { return names_workload };
    let is_rolled_back =
        status.state == State::Known(RuleState::RolledBack) || status.also.contains(&RuleState::RolledBack);
    let is_failing = is_rolled_back || status.state.needs_attention();
    // A controller that cannot act names only the reason for that, so other states may hide a rollback.
    let excludes_rollback = status.has_version_answered
        || matches!(status.state, State::Known(RuleState::VersionFailed | RuleState::HandoverFails));
    let is_surely_not_rolled_back = excludes_rollback && !is_rolled_back;
    is_failing && (names_workload || is_surely_not_rolled_back)
}

fn takeover_warning(description: &Description) -> String {
    let Replicas { min, max, .. } = description.replicas;
    let access = match description.listener.api_keys {
        Some(_) => "accepts only the new API key",
        None => "asks for no API key, unless you add --api-key",
    };
    format!(
        "{} has replicas, but no folder here, so this takes it over without its earlier options: it gets {min}-{max} replicas, and its gateway {access}",
        description.name
    )
}

fn require_same_service(
    previous: &Description,
    request: &Request,
    wallet: u64,
    folder: &Folder,
) -> Result<()> {
    if previous.wallet == wallet && previous.network.book.is_same_market(&request.network.book) {
        return Ok(());
    }
    if let Some(refusal) = previous.network.refusal_in(&request.network.book, &previous.name) {
        return Err(refusal);
    }
    let why = format!("{} belongs to a service of another spending key or market", folder.path().display());
    Err(Error::new(ErrorKind::Usage, why)
        .hint("take another name, or end that service and delete the folder"))
}

fn replicas(
    options: &ReplicaOptions,
    previous: Option<Replicas>,
    ready_within: Duration,
) -> Result<Replicas> {
    let first = Replicas {
        min: 1,
        max: 1,
        requests_per_replica: DEFAULT_REQUESTS_PER_REPLICA,
        times: Times::default(),
    };
    let before = previous.unwrap_or(first);
    // Without --start-timeout, a replica gets at least the time that its manifest allows for becoming ready. An earlier
    // timeout below the default was the owner's choice, and is kept.
    let usual_start = match previous {
        Some(previous) if previous.times.start < first.times.start => previous.times.start,
        _ => before.times.start.max(ready_within),
    };
    let grace = options.grace.unwrap_or(before.times.grace);
    let times = Times {
        lease: options.lease.unwrap_or(before.times.lease),
        grace,
        start: options.start.unwrap_or(usual_start),
        abandon: options.abandon.unwrap_or(before.times.abandon).max(grace),
        drain: options.drain.unwrap_or(before.times.drain),
        scale_up: options.scale_up.unwrap_or(before.times.scale_up),
        scale_down: options.scale_down.unwrap_or(before.times.scale_down),
    };
    // With an extension, a lease is paid for one and a half durations.
    if times.lease < MIN_LEASE_TIME || times.lease > Duration::from_secs(MAX_DURATION.into()) / 2 {
        return Err(Error::new(ErrorKind::Usage, "--duration is at least a minute, and at most 90 days"));
    }
    Ok(Replicas {
        min: options.range.map_or(before.min, |range| range.min),
        max: options.range.map_or(before.max, |range| range.max),
        requests_per_replica: options.requests_per_replica.unwrap_or(before.requests_per_replica).max(1),
        times,
    })
}

/// What a replica may cost. The highest price is the owner's, or else the file's, or else follows from the replica's
/// size.
async fn terms(
    request: &Request,
    payer: &Payer,
    workload: &Workload,
    priced_file: Option<&Manifest>,
    times: &Times,
    previous: Option<&Description>,
) -> Result<Terms> {
    let lease_secs = u32::try_from(times.lease.as_secs()).unwrap_or(u32::MAX);
    // The previous description, if its highest price still holds.
    let still_priced = previous.filter(|previous| match previous.terms.origin {
        RateOrigin::Option => true,
        RateOrigin::Manifest => request.workload.is_none(),
        // A token's price moves, which must not make the same command a change.
        RateOrigin::Size => {
            priced_file.is_none()
                && previous.workload == *workload
                && previous.replicas.times.lease == times.lease
        }
    });
    let (rate, origin) = if let Some(text) = &request.money.max_rate {
        let rate = Rate::from_hourly(text)
            .map_err(|error| Error::new(ErrorKind::Usage, format!("--max-rate: {error}")))?;
        (rate, RateOrigin::Option)
    } else if let Some(previous) = still_priced {
        (previous.terms.max_rate, previous.terms.origin)
    } else if let Some(file) = priced_file {
        (market::rate_of_file(payer, file, lease_secs).await?, RateOrigin::Manifest)
    } else {
        (market::rate_by_size(payer, &workload.manifest.manifest(), lease_secs).await?, RateOrigin::Size)
    };
    let allowed = payer.fixed_max_rate().unwrap_or(Rate::MAX);
    if rate > allowed && request.money.max_rate.is_some() {
        let allowed = payer.token.hourly(allowed).exact();
        let why = format!("the spending key allows at most {allowed} for a lease");
        return Err(
            Error::new(ErrorKind::Usage, why).hint("lower --max-rate, or ask the key's owner to allow more")
        );
    }
    let reserve = previous.map_or(U256::ZERO, |previous| previous.terms.reserve);
    Ok(Terms { max_rate: rate.min(allowed), origin, reserve })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_that_are_left_out_keep_their_values() {
        let [ten_minutes, half_hour] = [10, 30].map(Duration::from_mins);
        let options = ReplicaOptions {
            range: "2-4".parse().ok(),
            grace: Some(ten_minutes),
            ..ReplicaOptions::default()
        };
        let first = replicas(&options, None, half_hour).unwrap();
        assert_eq!([first.min, first.max], [2, 4]);
        assert_eq!(first.times.start, half_hour, "the manifest's time to become ready");
        assert_eq!(first.times.abandon, ten_minutes, "no replica is given up within its grace time");
        assert_eq!(replicas(&ReplicaOptions::default(), Some(first), half_hour).unwrap(), first);

        let impatient = ReplicaOptions { start: Some(Duration::from_secs(20)), ..ReplicaOptions::default() };
        let second = replicas(&impatient, Some(first), half_hour).unwrap();
        assert_eq!(
            replicas(&ReplicaOptions::default(), Some(second), half_hour).unwrap().times.start,
            Duration::from_secs(20)
        );
    }

    #[test]
    fn only_an_up_that_names_it_deploys_a_rolled_back_version_again() {
        // The state, whether the version has answered, and whether an `up` with and without a file tries again.
        for (state, has_version_answered, expected) in [
            (None, false, [true, false]),
            (Some(RuleState::Ready), true, [false, false]),
            (Some(RuleState::RolledBack), false, [true, false]),
            (Some(RuleState::OutOfEther), false, [true, false]),
            (Some(RuleState::VersionFailed), false, [true, true]),
            (Some(RuleState::StartsFail), true, [true, true]),
        ] {
            let status = state.map(|state| Status {
                has_version_answered,
                ..Status::new("shop", 1, State::Known(state), String::new())
            });
            let attempts =
                [true, false].map(|names_workload| is_another_attempt(names_workload, status.as_ref()));
            assert_eq!(attempts, expected, "{state:?}");
        }
    }

    #[test]
    fn a_duration_that_cannot_be_extended_is_refused() {
        for (lease_secs, is_valid) in [(59, false), (60, true), (90 * 86_400, true), (90 * 86_400 + 1, false)]
        {
            let options =
                ReplicaOptions { lease: Some(Duration::from_secs(lease_secs)), ..ReplicaOptions::default() };
            assert_eq!(replicas(&options, None, Duration::ZERO).is_ok(), is_valid, "{lease_secs}");
        }
    }
}
