//! Checks that a majority of the holders has signed for a commit.

use std::slice::from_ref;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_storage_api::{Acknowledgements, Code, ServiceError};
use iono_storage_rules::custody::Custodies;
use iono_storage_rules::journal::majority;
use iono_vault::{Commit, Signed};

use crate::holders::Holders;

/// Verifies the holders' signatures that the indexer has returned, and fetches further ones from the holders until they
/// are a majority. The indexer answers once `write_quorum` holders have signed. That may be no majority if it has added
/// stand-ins: further holders beside those that are silent.
pub(super) async fn require_majority(
    holders: &Holders,
    commit: &Signed<Commit>,
    mut acknowledgements: Acknowledgements,
    write_quorum: usize,
) -> Result<Custodies, ServiceError> {
    let mut custodies = verify(holders, commit, &acknowledgements);
    // Below, this machine sends the commit to holders itself. It may do so only if the indexer has ordered the commit,
    // which a quorum of signatures shows.
    if custodies.holder_count() < write_quorum {
        return Err(Code::Unavailable.because("too few holders have signed for the commit"));
    }
    let present = holders.present_providers();
    let needed = majority(present.len(), write_quorum);
    // No request is sent unless the loop below waits for one.
    let mut requests = FuturesUnordered::new();
    for &provider in &present {
        if !custodies.pieces_by_provider.contains_key(&provider)
            && let Some(holder) = holders.present(provider)
        {
            requests.push(async move { (provider, holder.append(from_ref(commit)).await) });
        }
    }
    while custodies.holder_count() < needed {
        let Some((provider, answer)) = requests.next().await else {
            let signers = custodies.holder_count();
            let all = present.len();
            let message = format!(
                "{signers} of {all} holders have signed for the commit, and {needed} have to; if the others stay \
                 away, the indexer needs more providers within `--max-price`"
            );
            return Err(Code::Unavailable.because(message));
        };
        if let Ok(signed) = answer {
            acknowledgements.push((provider.0, signed));
            custodies = verify(holders, commit, &acknowledgements);
        }
    }
    Ok(custodies)
}

fn verify(holders: &Holders, commit: &Signed<Commit>, acknowledgements: &Acknowledgements) -> Custodies {
    let key_of = |provider| holders.present(provider).map(|holder| holder.endpoint.key);
    Custodies::verify(acknowledgements.clone(), holders.vault, commit.hash(), key_of)
}
