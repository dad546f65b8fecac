//! Slices, and their Reed-Solomon code: six shards of data, and four from which any four lost ones follow.

use std::ops::Range;

use iono_primitives::ProviderId;
use iono_records::FormatError;
use serde::{Deserialize, Serialize};

use crate::piece::Piece;

/// Shards that have a slice's bytes, in their order. Any this many restore the others.
pub const DATA_SHARDS: usize = 6;
/// The number of shards of a coded slice.
pub const SHARDS: usize = 10;
/// The smallest slice that is erasure-coded, in bytes. A smaller one is always replicated.
pub const MIN_CODED_BYTES: usize = 1 << 20;
/// Largest number of replicas of a slice that is not coded.
pub(crate) const MAX_REPLICAS: usize = 7;
/// The code works on columns of this many bytes.
const COLUMN_BYTES: u32 = 64;

/// Ciphertext of one or more objects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slice {
    /// The slice's root and size. Without shards, each replica is this piece.
    pub piece: Piece,
    /// The shards of a coded slice. A replicated one has none.
    pub shards: Vec<Piece>,
    /// The ids of the providers to which the slice was uploaded: one for each replica, or for each shard in their
    /// order. Repairs may have moved the pieces since.
    pub holders: Vec<u32>,
    /// Whether the indexer may delete it, as it does with a link's copy.
    pub is_temporary: bool,
}

impl Slice {
    /// The pieces that holders keep of the slice: its shards, or the slice itself if it is replicated.
    #[must_use]
    pub fn pieces(&self) -> &[Piece] {
        if self.shards.is_empty() { std::slice::from_ref(&self.piece) } else { &self.shards }
    }

    /// The providers to which the piece with this number in [`Slice::pieces`] was uploaded.
    #[must_use]
    pub fn holders_of(&self, number: usize) -> &[u32] {
        if self.shards.is_empty() {
            &self.holders
        } else {
            self.holders.get(number..=number).unwrap_or_default()
        }
    }

    /// The holders of [`Self::holders_of`], by the ids of their providers.
    pub fn providers_of(&self, piece_number: usize) -> impl Iterator<Item = ProviderId> {
        self.holders_of(piece_number).iter().copied().map(ProviderId)
    }

    /// The providers that got any piece of the slice when it was uploaded.
    pub fn providers(&self) -> impl Iterator<Item = ProviderId> {
        self.holders.iter().copied().map(ProviderId)
    }

    /// The data shards that have a range of a coded slice, each with its part.
    pub fn shard_ranges(&self, range: Range<u32>) -> impl Iterator<Item = (usize, Range<u32>)> + use<> {
        let size = shard_bytes(self.piece.size);
        (0..DATA_SHARDS).filter_map(move |number| {
            let in_shard = |offset: u32| offset.saturating_sub(number as u32 * size).min(size);
            let part = in_shard(range.start)..in_shard(range.end);
            (!part.is_empty()).then_some((number, part))
        })
    }

    pub(crate) fn is_valid(&self) -> bool {
        if !self.piece.is_valid() {
            false
        } else if self.shards.is_empty() {
            self.holders.len() <= MAX_REPLICAS
        } else {
            let has_size = |shard: &Piece| shard.size == shard_bytes(self.piece.size);
            self.shards.len() == SHARDS && self.holders.len() == SHARDS && self.shards.iter().all(has_size)
        }
    }
}

/// The ten shards of a slice that is not empty. The last data shards are filled with zeroes.
#[must_use]
pub fn encode_shards(data: &[u8]) -> Vec<Vec<u8>> {
    let size = shard_bytes(data.len() as u32) as usize;
    let mut shards: Vec<_> = data.chunks(size).map(<[u8]>::to_vec).collect();
    shards.resize(DATA_SHARDS, Vec::new());
    for shard in &mut shards {
        shard.resize(size, 0);
    }
    let parity = reed_solomon_simd::encode(DATA_SHARDS, SHARDS - DATA_SHARDS, &shards);
    shards.extend(parity.expect("the shards have one size, of whole columns"));
    shards
}

/// The whole columns that have a range of a shard.
#[must_use]
pub fn columns_of(range: &Range<u32>) -> Range<u32> {
    range.start / COLUMN_BYTES * COLUMN_BYTES..range.end.next_multiple_of(COLUMN_BYTES)
}

/// Computes columns of one shard from the same columns of six others. The caller has to verify those first, since
/// Reed-Solomon decoding does not notice damaged input.
pub fn restore_shard(number: usize, others: &[(usize, impl AsRef<[u8]>)]) -> Result<Vec<u8>, FormatError> {
    let unusable = |_| FormatError::Invalid("the shards do not fit each other");
    let mut data = Vec::new();
    let mut parity = Vec::new();
    for (other, bytes) in others {
        match other.checked_sub(DATA_SHARDS) {
            None => data.push((*other, bytes.as_ref())),
            Some(parity_number) => parity.push((parity_number, bytes.as_ref())),
        }
    }
    // The library restores only the missing shards of data. A shard of parity is then computed from all six.
    let mut all = reed_solomon_simd::decode(DATA_SHARDS, SHARDS - DATA_SHARDS, data.iter().copied(), parity)
        .map_err(unusable)?;
    if let Some(restored) = all.remove(&number) {
        return Ok(restored);
    }
    all.extend(data.into_iter().map(|(other, bytes)| (other, bytes.to_vec())));
    let parity =
        reed_solomon_simd::encode(DATA_SHARDS, SHARDS - DATA_SHARDS, all.values()).map_err(unusable)?;
    all.into_values().chain(parity).nth(number).ok_or(FormatError::Invalid("a slice has ten shards"))
}

fn shard_bytes(slice_bytes: u32) -> u32 {
    slice_bytes.div_ceil(DATA_SHARDS as u32).next_multiple_of(COLUMN_BYTES)
}
