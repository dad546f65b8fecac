//! The leases of an account that were ordered on other computers.
//!
//! This computer's store has neither the manifests of such leases nor their names. So their providers are asked for the
//! manifests, and each answer is checked against the hash on the chain.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use iono_bindings::LeaseWords;
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::SaltedManifest;
use iono_primitives::{CloseReason, LeaseState, OrderState};
use iono_time::DAY;

use super::{Status, terms};
use crate::client::Client;
use crate::funds::holdings::orders_of;
use crate::funds::wallets_of;
use crate::leases::many_lease_words;
use crate::remote::{CONCURRENT_REQUESTS, Permission, RemoteContext as _, RemoteLease};

/// For how long after a lease's end its provider is still asked. A provider keeps the manifest of an ended lease as
/// long as its volumes, which is a day by default.
const MAX_SECONDS_SINCE_END: u64 = 7 * DAY;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// A lease whose manifest is not in the client's store.
#[derive(Debug)]
#[non_exhaustive]
pub struct LeaseFromElsewhere {
    /// The lease's number.
    pub lease: u64,
    /// The manifest from its provider, checked against the chain, or why the provider did not give it.
    pub manifest: Result<SaltedManifest>,
}

impl Client {
    /// Asks for the manifests of the leases that run or may have kept volumes, unless they are in the store or in
    /// `known`. Leases that their provider has forgotten, or that the account may only read, are left out.
    pub async fn leases_from_elsewhere(&self, known: &BTreeSet<u64>) -> Result<Vec<LeaseFromElsewhere>> {
        let chain = self.chain();
        let (_, now) = chain.head().await?;
        let account = self.address().await?;
        let mut wallets = wallets_of(chain, account).await?;
        for key in self.spending_keys().await? {
            if key.info().await?.signer == Some(account) {
                wallets.push(key.wallet());
            }
        }
        // Whoever can order from an escrow wallet chooses the names of its leases, and would get the files and secrets
        // that the user sends to such a name. So the wallet of another owner, or of a spending key with another signer,
        // counts only if the user has chosen it.
        let chosen = self.wallet(None).filter(|wallet| !wallets.contains(wallet));
        wallets.extend(chosen);
        let mut records = self.records().await?;
        // A manifest that was only fetched from its provider has no name, and its lease is still another computer's.
        records.retain(|record| record.name.is_some());
        let stored: BTreeSet<u64> = records.iter().filter_map(|record| record.order).collect();

        let mut unknown = Vec::new();
        for (order, words) in orders_of(chain, &wallets).await? {
            let is_known = known.contains(&order) || stored.contains(&order);
            if !is_known && words.order_state() == Some(OrderState::Matched) {
                unknown.push(order);
            }
        }
        let mut questions = Vec::new();
        for (lease, words) in many_lease_words(chain, unknown).await? {
            if may_have_manifest(&words, now) {
                questions.push(ask(self, lease));
            }
        }
        let answers: Vec<_> = stream::iter(questions).buffered(CONCURRENT_REQUESTS).collect().await;
        Ok(answers.into_iter().flatten().collect())
    }
}

fn may_have_manifest(words: &LeaseWords, now: u64) -> bool {
    match words.lease_state() {
        Some(LeaseState::Active | LeaseState::Paused) => true,
        Some(LeaseState::Closed) => {
            let ended_at = if words.stopped_at == 0 { words.end } else { words.stopped_at };
            let is_recent = now.saturating_sub(ended_at) <= MAX_SECONDS_SINCE_END;
            is_recent && words.close_reason() != Some(CloseReason::TenantClosed)
        }
        _ => false,
    }
}

async fn ask(client: &Client, lease: u64) -> Option<LeaseFromElsewhere> {
    match agreed_manifest(client, lease).await {
        Err(error) if matches!(error.kind, ErrorKind::NotFound | ErrorKind::Refused) => None,
        // A provider up to 0.3.0 gives the kept volumes of an ended lease, but not its manifest.
        Err(error) if error.is_lease_closed() => {
            let Ok(Status::Lease(details)) = client.lease(lease).status().await else {
                return None;
            };
            let why = "it has ended, and its provider's release gives only its files, with `iono cp`";
            let manifest = Err(Error::new(ErrorKind::Provider, why));
            details.volumes_kept_until.is_some().then_some(LeaseFromElsewhere { lease, manifest })
        }
        manifest => Some(LeaseFromElsewhere { lease, manifest }),
    }
}

/// Asks once and briefly, so that an unreachable provider does not hold up the search.
async fn agreed_manifest(client: &Client, lease: u64) -> Result<SaltedManifest> {
    let remote = RemoteLease::open(client, lease, Permission::Write).await?;
    let api = remote.api.once();
    let Ok(answer) = tokio::time::timeout(ANSWER_TIMEOUT, api.get_manifest(remote.lease)).await else {
        return Err(Error::new(ErrorKind::Provider, "its provider does not answer"));
    };
    let manifest = answer.or_remote("its provider does not give the manifest")?;
    if manifest.hash() != terms::load(client.chain(), lease).await?.manifest_hash {
        return Err(Error::new(ErrorKind::Provider, "its provider has another manifest than the chain"));
    }
    Ok(manifest)
}
