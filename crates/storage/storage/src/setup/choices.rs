//! Decides a vault's settings from what the owner asks for and what the vault has already.

use alloy_primitives::U256;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_rules::money::limit;
use iono_vault::{Descriptor, Endpoint};

/// The replicas of a coded vault's small slices. Such a vault survives the loss of four holders. With so many replicas,
/// its small slices do too.
const CODED_REPLICAS: u8 = 5;

/// How often a vault's data is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Redundancy {
    pub(super) replicas: u8,
    pub(super) is_coded: bool,
}

/// A vault keeps the redundancy with which it was created, since its slices are never stored anew.
pub(super) fn redundancy(
    asked_replicas: Option<u8>,
    asks_for_code: bool,
    present: Option<Redundancy>,
) -> Result<Redundancy> {
    let is_coded = asks_for_code || present.is_some_and(|present| present.is_coded);
    let default_replicas = match present {
        Some(present) => present.replicas,
        None if is_coded => CODED_REPLICAS,
        None => *Descriptor::REPLICAS.start(),
    };
    let chosen = Redundancy { replicas: asked_replicas.unwrap_or(default_replicas), is_coded };
    if !Descriptor::REPLICAS.contains(&chosen.replicas) || present.is_some_and(|present| present != chosen) {
        return Err(Error::new(ErrorKind::Usage, "a vault has 3 to 7 replicas or a code, and keeps that"));
    }
    Ok(chosen)
}

/// The standby beside `indexer`. `asked` is `None` to keep the present one, and `Some(None)` to dismiss it.
pub(super) fn standby<'a>(
    asked: Option<Option<&'a Endpoint>>,
    present: Option<&'a Endpoint>,
    indexer: &Endpoint,
) -> Result<Option<&'a Endpoint>> {
    match asked {
        Some(Some(standby)) if standby.key == indexer.key => {
            Err(Error::new(ErrorKind::Usage, "the standby has to be another indexer"))
        }
        Some(asked) => Ok(asked),
        // A standby that has become the indexer leaves its place empty.
        None => Ok(present.filter(|present| present.key != indexer.key)),
    }
}

/// The daily limit that the owner asks for.
#[derive(Debug, Clone, Copy)]
pub(super) enum AskedLimit {
    Unchanged,
    Automatic,
    Explicit(U256),
}

/// What the indexer may reserve of the fund in a day. `present` is zero for a fund that has no limit yet, and an
/// automatic limit would begin as `first`.
pub(super) fn daily_limit(asked: AskedLimit, present: U256, first: U256) -> U256 {
    match asked {
        AskedLimit::Explicit(amount) => limit::explicit(amount),
        AskedLimit::Unchanged if !present.is_zero() => present,
        AskedLimit::Unchanged | AskedLimit::Automatic => first,
    }
}

/// Whether a vault whose settings no holder has given may get new ones. At least half of the holders have to say that
/// they do not know the vault. Otherwise its settings may exist at holders that are only unreachable.
pub(super) fn may_begin_anew(holders_without_vault: usize, refusing_holders: usize) -> bool {
    2 * holders_without_vault >= refusing_holders
}

#[cfg(test)]
mod tests;
