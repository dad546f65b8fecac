//! A vault has to replace lost copies, and should not pay for more than it needs. These rules decide how many copies a
//! piece lacks, who gets them, and which copies are too many.
//!
//! A copy *counts* only at a holder that is healthy or briefly unreachable. A holder is *steady* if it has not been
//! silent for a week.

use std::cmp::Reverse;

use iono_primitives::ProviderId;
use iono_records::{Failure, RequestError};
use iono_storage_messages::HolderHealth;
use iono_time::Timestamp;
use iono_vault::{DATA_SHARDS, Descriptor, Slice, choose};
use rand::Rng;

use super::member::{MAX_COUNTED_FREE_BYTES, MemberMap};
use super::roster::Size;

/// How many holders should have each piece of a slice. The shards of a coded slice need no replicas.
pub fn wanted_copies(slice: &Slice, descriptor: &Descriptor) -> u8 {
    if slice.shards.is_empty() { descriptor.replicas } else { 1 }
}

/// Whether a copy of the slice is gone, and too few are proven to restore it. `proofs` has one answer for each copy.
pub fn is_beyond_repair(slice: &Slice, proofs: &[Result<(), impl RequestError>]) -> bool {
    let needed = if slice.shards.is_empty() { 1 } else { DATA_SHARDS };
    let mut errors = proofs.iter().filter_map(|proof| proof.as_ref().err());
    let is_any_gone = errors.any(|error| error.failure() == Failure::UnknownPiece);
    is_any_gone && proofs.iter().flatten().count() < needed
}

/// The copies that a piece lacks, if these providers have it.
pub fn missing_copies(members: &MemberMap, holders: &[ProviderId], wanted_copies: usize) -> usize {
    let known = holders.iter().filter_map(|provider| members.get(provider));
    wanted_copies.saturating_sub(known.filter(|member| member.health().counts()).count())
}

/// The holders that can take a piece of a slice, in a random order that prefers those with much room. None of
/// `holders_of_slice` gets a second piece, or its loss would take both.
pub fn targets(
    members: &MemberMap,
    holders_of_slice: &[ProviderId],
    piece_bytes: u32,
    random: &mut impl Rng,
) -> Vec<ProviderId> {
    let mut weighted = Vec::new();
    for (provider, member) in members {
        if member.health().counts() && !holders_of_slice.contains(provider) {
            let room = member.free_bytes.min(MAX_COUNTED_FREE_BYTES).saturating_sub(piece_bytes.into());
            weighted.push((*provider, room as f64));
        }
    }
    choose(weighted, usize::MAX, random)
}

/// The holders of a piece that has too many copies.
#[derive(Debug, PartialEq, Eq)]
pub struct Surplus {
    /// The holders that keep their copies. They have to prove the piece first.
    pub kept: Vec<ProviderId>,
    /// The holders that are then told that their copies are not needed.
    pub released: Vec<ProviderId>,
}

/// Divides the `holders` of a piece, or returns `None` if all copies stay.
///
/// Only copies at steady holders make others needless. So however often a holder is away, the owner pays for the repair
/// of each of its pieces once.
pub fn surplus(
    members: &MemberMap,
    holders: &[ProviderId],
    wanted_copies: usize,
    size: Size,
    unix_now: Timestamp,
) -> Option<Surplus> {
    // More holders count than the vault wants, as when one has come back and its stand-in is still there. Until the
    // next review of the roster says who stays, the kept copy could be at the one that has to go.
    if members.values().filter(|member| member.health().counts()).count() > size.wanted {
        return None;
    }
    let is_healthy = |provider: &ProviderId| {
        members.get(provider).is_some_and(|member| member.health() == HolderHealth::Healthy)
    };
    let mut kept: Vec<ProviderId> = holders.iter().copied().filter(is_healthy).collect();
    if kept.len() <= wanted_copies {
        return None;
    }
    let is_steady = |provider: &ProviderId| members[provider].is_steady(unix_now);
    kept.sort_by_key(|provider| (!is_steady(provider), Reverse(members[provider].free_bytes)));
    let released = kept.split_off(wanted_copies);
    kept.iter().all(is_steady).then_some(Surplus { kept, released })
}

#[cfg(test)]
mod tests;
