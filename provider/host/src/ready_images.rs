//! Keeps the images of `runtime.ready_images` on the machines. Only these are published: the other images on a machine
//! would tell strangers what its tenants run.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_lease_api::ReadyImage;
use iono_primitives::LeaseState;
use iono_runtime::RuntimeError;
use iono_tasks::Periodic;
use tokio_util::sync::CancellationToken;

use crate::check_result::{CheckResult, failed, passed};
use crate::market::lease::Lease;
use crate::node::{HostNode, View};

/// How soon a change of the settings, or a lease that begins to start, is noticed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often an image is looked for again, since the owner or a kubelet may have removed it.
const RECHECK_INTERVAL: Duration = Duration::from_secs(600);

/// The ready images that have been pulled, as features: the strings by which a host tells tenants what it offers.
#[must_use]
pub fn features(view: &View) -> Vec<String> {
    let present = view
        .prefetched
        .iter()
        .filter_map(|(name, outcome)| Some(ReadyImage { name: name.clone(), digest: outcome.clone().ok()? }));
    present.map(|image| image.to_feature()).collect()
}

/// What the owner is told of each image that was tried.
#[must_use]
pub fn checks(view: &View) -> Vec<CheckResult> {
    let check = |(name, outcome): (&String, &Result<String, String>)| match outcome {
        Ok(_) => passed("ready_image", name),
        Err(why) => {
            failed("ready_image", format!("{why}; mend that, or take it out of `runtime.ready_images`"))
        }
    };
    view.prefetched.iter().map(check).collect()
}

/// Pulls and keeps the owner's ready images until the token is cancelled.
pub async fn run(node: Arc<HostNode>, token: CancellationToken) {
    token.run_until_cancelled(keep_ready(&node)).await;
}

async fn keep_ready(node: &HostNode) {
    let mut checked_at: BTreeMap<String, Instant> = BTreeMap::new();
    let mut rounds = Periodic::starting_now(POLL_INTERVAL);
    while rounds.next().await {
        let wanted = node.config().runtime.ready_images.clone();
        for (image, _) in checked_at.extract_if(.., |image, _| !wanted.contains(image)) {
            node.runtime.release_image(&image);
            node.change_view(|view| drop(view.prefetched.remove(&image)));
        }
        let is_due =
            |image: &&String| checked_at.get(*image).is_none_or(|at| at.elapsed() > RECHECK_INTERVAL);
        let Some(image) = wanted.iter().find(is_due) else { continue };
        let Some(outcome) = prefetch_while_idle(node, image).await else { continue };
        checked_at.insert(image.clone(), Instant::now());
        note_outcome(node, image, outcome);
    }
}

/// Pulls an image while no lease is starting. A tenant pays while its own image is pulled, so that pull gets all the
/// bandwidth. Returns `None` if this one has given way to a lease, or if the owner no longer wants the image.
async fn prefetch_while_idle(node: &HostNode, image: &String) -> Option<Result<String, RuntimeError>> {
    let until_interrupted = async {
        while is_idle(node) && node.config().runtime.ready_images.contains(image) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        () = until_interrupted => None,
        outcome = node.runtime.prefetch_image(image) => Some(outcome),
    }
}

fn is_idle(node: &HostNode) -> bool {
    let is_caught_up = node.view().caught_up;
    let market = node.market();
    is_caught_up && !market.leases().values().any(|lease| node.serves(lease) && is_starting(lease))
}

fn is_starting(lease: &Lease) -> bool {
    let is_open = matches!(lease.state(), LeaseState::Pending | LeaseState::Active);
    is_open && lease.last_running().is_none() && lease.failure.is_none()
}

fn note_outcome(node: &HostNode, image: &str, outcome: Result<String, RuntimeError>) {
    if let Err(error) = &outcome {
        tracing::warn!(image, %error, "an image of `runtime.ready_images` is not ready");
        node.runtime.release_image(image);
    }
    let outcome = outcome.map_err(|error| error.to_string());
    node.change_view(|view| drop(view.prefetched.insert(image.to_owned(), outcome)));
}
