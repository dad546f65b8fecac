//! Bodies of the requests to holders and indexers, and of their answers.
//!
//! A vault's data lies in *slices*. Each holder of a slice has a *piece* of it, either a whole replica or a shard of an
//! erasure code. A slice is *freed* by a commit when no object uses it any more, and holders then delete it.

use std::collections::{BTreeMap, HashSet};

use alloy_primitives::{Address, B256};
use iono_primitives::ProviderId;
use iono_records::{ChannelKey, PreciseAmount, SignedVoucher, TokenUnits};
use iono_time::Timestamp;
use iono_vault::{
    Custody, Head, Piece, Prices, Rollback, Signed, SignedDescriptor, SignedUndoTime, Snapshot,
};
use serde::{Deserialize, Serialize};

/// A page of commits ends with the commit that brings it to this size. Such a page still fits into the largest body.
pub const PAGE_BYTES: usize = 1 << 20;
/// Largest number of commits, roots or receipts in a page.
pub const PAGE_ITEMS: usize = 2_000;

/// What a holder offers to a new vault.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Offer {
    /// The provider that gets the rent.
    pub provider: ProviderId,
    /// The prices, which stay the same for a vault that it has taken.
    pub prices: Prices,
    /// Bytes that the holder can still take.
    pub free: u64,
}

/// Makes a vault known to a holder, or tells it of a new descriptor.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Attach {
    /// The vault's settings, signed by the fund's owner.
    pub descriptor: SignedDescriptor,
    /// An open channel of the fund to the holder's provider.
    pub channel: ChannelKey,
}

/// What a holder has of a vault.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HolderState {
    /// The newest descriptor that the holder knows.
    pub descriptor: SignedDescriptor,
    /// The last commit of the holder's journal.
    pub head: Head,
    /// What this vault pays.
    pub prices: Prices,
    /// Bytes that the holder can still take.
    pub free: u64,
    /// Number of the holder's pieces that are in use and not known to be damaged.
    pub pieces: u64,
    /// What the holder bills: pieces, also unused ones that it still keeps, and the journal.
    pub bytes: u64,
    /// All bytes for which the holder says it has receipts.
    pub sent: u64,
    /// The voucher that the holder got last.
    pub voucher: Option<SignedVoucher>,
    /// The chain's time at which a voucher last settled the holder's account, or at which it took the vault.
    pub paid_at: Timestamp,
    /// What the holder is owed and has no voucher for, in 1e-18 whole tokens.
    pub debt: PreciseAmount,
    /// The chain's time up to which the holder has counted its debt.
    pub counted_at: Timestamp,
    /// The debt is more than the holder tolerates, or the fund has no open channel to it. The holder then takes no
    /// pieces and no commits.
    pub is_unpaid: bool,
}

/// What an indexer charges.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Fee {
    /// Cents that a vault pays once, for its setup.
    pub setup_cents: u32,
    /// Cents that a vault pays for 30 days.
    pub monthly_cents: u32,
    /// The indexer's further pay, as a percentage of what the holders earn.
    pub percent: u8,
}

impl std::fmt::Display for Fee {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { setup_cents, monthly_cents, percent } = self;
        write!(
            f,
            "{setup_cents} cents once, {monthly_cents} cents a month, and {percent}% of what holders earn"
        )
    }
}

/// Who an indexer is.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct IndexerInfo {
    /// The account that has to manage the funds of its vaults.
    pub manager: Address,
    /// Whether the indexer takes the vaults of the owner that was asked about.
    pub accepts_owner: bool,
    /// What the indexer charges.
    pub fee: Fee,
}

/// What an indexer knows of a vault.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VaultState {
    /// The last commit of the indexer's journal.
    pub head: Head,
    /// All holders that are not released.
    pub holders: Vec<HolderInfo>,
    /// What the indexer charges.
    pub fee: Fee,
    /// The total of the indexer's own highest voucher, in the smallest unit of the fund's token.
    pub signed_fee: TokenUnits,
    /// Whether the indexer has finished a round since the vault was last registered.
    pub is_settled: bool,
    /// What the indexer could not do in its last round.
    pub problem: Option<String>,
}

/// A vault's holder.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HolderInfo {
    /// The id of the holder's provider.
    pub provider: u32,
    /// Whether the holder is used.
    pub health: HolderHealth,
    /// What the vault pays the holder; `None` until it has taken the vault.
    pub prices: Option<Prices>,
    /// What the holder is paid for: slices, those that were freed lately, and the journal.
    pub bytes: u64,
    /// Bytes that the holder can still take.
    pub free: u64,
    /// The total of the holder's highest voucher, in the smallest unit of the fund's token.
    pub signed: TokenUnits,
    /// What the holder has earned by traffic, in 1e-18 whole tokens.
    pub traffic: PreciseAmount,
}

/// What an indexer thinks of a holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HolderHealth {
    /// The holder gets new slices.
    Healthy,
    /// The holder did not answer lately. Its replicas still count.
    Unreachable,
    /// The holder has not answered for long. Its slices are copied, and it gets no rent until it is back.
    Silent,
    /// The holder failed audits, overstated traffic or ended its channel. Its slices are copied, and then it is
    /// released.
    Failed,
    /// The holder is too expensive, full, draining, or one too many. Its slices are copied, and then it is released.
    Leaving,
}

impl HolderHealth {
    /// Whether the holder's pieces count, and it may get new ones.
    #[must_use]
    pub fn counts(self) -> bool {
        matches!(self, Self::Healthy | Self::Unreachable)
    }
}

/// Asks a holder to keep uploaded pieces until its journal has a commit with this number.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Promise {
    /// The number of the commit that will name the pieces.
    pub commit: u64,
    /// All new pieces of that commit.
    pub pieces: Vec<Piece>,
}

/// The pieces of one commit that each holder has confirmed.
pub type PiecesByProvider = BTreeMap<u32, HashSet<Piece>>;

/// The snapshots that a holder or an indexer knows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshots {
    /// The snapshot from which a new machine reads.
    pub latest: Option<Signed<Snapshot>>,
    /// The snapshot at which the journal begins, or `None` if no commit has been deleted.
    pub origin: Option<Signed<Snapshot>>,
    /// The losses of the journal's last commits that the owner has accepted. Only holders keep these records.
    pub rollbacks: Vec<Signed<Rollback>>,
}

/// What a holder or an indexer has of a vault's undo time, the days for which the vault keeps removed data.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct KnownUndoTime {
    /// The record with the highest revision, or `None` if it has got none.
    pub signed: Option<SignedUndoTime>,
}

/// The answer of a holder or an indexer that supports *pinning*: while the owner has locked the vault, it keeps the
/// freed slices in use instead of deleting them.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Pinning {
    /// Whether freed slices are pinned now, because the vault is known to be locked.
    pub is_active: bool,
}

/// The vault's word to its indexer that no object uses a slice any more. The slice's undo time runs from then on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// The root of the slice.
    pub slice: B256,
    /// Whether the indexer now takes a commit that frees the slice.
    pub is_due: bool,
}

/// Up to a page of slices that get a [`Notice`], or that lose theirs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum NoticeChange {
    /// Gives these slices a notice. A slice that has one already keeps it.
    Give(Vec<B256>),
    /// Withdraws the notices of these slices, which are in use after all.
    Withdraw(Vec<B256>),
}

/// An indexer's answer to a commit: the statements of holders, by provider.
pub type Acknowledgements = Vec<(u32, Signed<Custody>)>;

/// A vault's slices that are not freed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SliceCount {
    /// The number of slices.
    pub slices: u64,
    /// The size of all slices, each counted once.
    pub bytes: u64,
    /// The fewest replicas that any replicated slice has at holders that count.
    pub min_replicas: Option<u32>,
    /// The fewest different shards that any coded slice has at holders that count.
    pub min_shards: Option<u32>,
}
