//! Has holders promise to keep the new pieces of a commit, before the commit leaves this machine.
//!
//! A holder deletes an uploaded piece after a week unless a commit names it, or it has promised to keep the piece until
//! that commit's number is taken. Whoever has a signed commit can deliver it at any later time. Without promises, a
//! late commit would replace objects by pieces that are gone. This machine asks for them itself, since an indexer that
//! lies, or is of release 0.3.0, does not.

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_primitives::ProviderId;
use iono_storage_api::{Code, Promise, ServiceError, Sources as _};
use iono_storage_rules::custody::Custodies;
use iono_vault::{Piece, Slice};

use crate::holders::{Holders, Refused};

/// What holders have answered for one commit.
pub(super) struct Promises {
    pub(super) custodies: Custodies,
    /// Whether every replica and shard is promised.
    pub(super) are_complete: bool,
    refusals: Vec<Refused>,
}

impl Promises {
    /// Asks the holders that took the `uploads`, until each piece of the slices has its copies.
    pub(super) async fn collect(
        holders: &Holders,
        uploads: &Custodies,
        commit: u64,
        slices: &[Slice],
        replicas: u8,
    ) -> Self {
        let mut requests = FuturesUnordered::new();
        for &provider in uploads.pieces_by_provider.keys() {
            let pieces = uploads.pieces_at(provider, slices);
            if !pieces.is_empty() {
                let request = Promise { commit, pieces };
                requests.push(async move { (provider, ask(holders, provider, request).await) });
            }
        }
        let mut custodies = Custodies::default();
        let mut refusals = Vec::new();
        while !custodies.lacking_pieces(slices, replicas).is_empty() {
            match requests.next().await {
                Some((provider, Ok(pieces))) => custodies.add(provider, pieces),
                Some((provider, Err(refusal))) => refusals.push(Refused { provider, refusal }),
                None => return Self { custodies, are_complete: false, refusals },
            }
        }
        Self { custodies, are_complete: true, refusals }
    }

    pub(super) fn has_refusal(&self, code: Code) -> bool {
        self.refusals.iter().any(|refused| refused.refusal.code == code)
    }

    /// Says why the promises are not complete.
    pub(super) fn problem(&self) -> String {
        let mut problem = "too few holders promise to keep the new pieces".to_owned();
        for Refused { provider, refusal } in &self.refusals {
            problem += &format!("; provider {provider}: {refusal}");
        }
        problem
    }
}

async fn ask(holders: &Holders, provider: ProviderId, request: Promise) -> Result<Vec<Piece>, ServiceError> {
    let holder = holders.present(provider).ok_or_else(|| Code::Unavailable.because("it has left"))?;
    let answer = holder.promise(&request).await;
    if answer.as_ref().is_err_and(|error| error.code == Code::Unavailable) {
        holders.note_failure(provider);
    }
    // A holder of 0.3.0 cannot promise. It has signed for its uploads, and keeps them for seven days.
    Ok(answer?.unwrap_or(request.pieces))
}
