//! The packed storage words of the contracts as structs: the Rust version of `contracts/src/lib/*Word.sol`. The
//! layouts are in `contracts/src/lib/Types.sol`. Resources are in `iono_primitives::Resources`.
//!
//! Some names are the contracts' own: `wallet` is an escrow account, and `fizz` is a light node, for which a provider
//! bids as its gateway. A unit of capacity is one core, 4 GiB of memory and 64 GiB of storage. A keeper is whoever
//! sends the transaction that resolves an order. The payer's fee is paid by the tenant on top of the price, and the
//! receiver's fee is taken from the provider's part.
//!
//! A bid holds its provider's machine until the order is decided. So an order that has drawn bids pays a forfeit to the
//! foundation, out of its match fee, even if it is cancelled.

use std::time::Duration;

use alloy_primitives::U256;
pub use iono_primitives::order_flags;
use iono_primitives::{Amount, CloseReason, LeaseState, OrderState, Rate};

/// An order's forfeit is the price of each of its bids for this time, which is about as long as bidding lasts.
const FORFEIT_TIME: Duration = Duration::from_secs(10);
/// Largest number of bids that count for a forfeit.
const MAX_FORFEIT_BIDS: usize = 8;

/// A number type that can be a field of a word.
trait Field: Copy {
    fn read(bits: u128) -> Self;
    fn bits(self) -> u128;
}

macro_rules! field {
    ($($number:ty),*) => {$(
        impl Field for $number {
            fn read(bits: u128) -> Self {
                bits as $number
            }
            fn bits(self) -> u128 {
                u128::from(self)
            }
        }
    )*};
}
field!(u8, u16, u32, u64, u128);

/// Defines a struct that is packed into one or more words: `field: type = bits`, least significant bits first.
macro_rules! packed_words {
    ($(#[$doc:meta])* $name:ident, $count:literal {
        $([$($(#[$fdoc:meta])* $field:ident: $type:ty = $bits:literal,)*])*
    }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
        pub struct $name {
            $($($(#[$fdoc])* pub $field: $type,)*)*
        }

        impl $name {
            /// Offset of each field in its word, in bits.
            #[allow(unused_assignments)]
            pub const OFFSETS: Self = {
                let mut offsets = Self { $($($field: 0,)*)* };
                $(
                    let mut offset = 0_u16;
                    $(
                        offsets.$field = offset as $type;
                        offset += $bits;
                    )*
                )*
                offsets
            };
            /// Width of each field in bits.
            pub const WIDTHS: Self = Self { $($($field: $bits,)*)* };

            /// Unpacks the words as stored on chain; every bit pattern is valid.
            #[must_use]
            #[allow(unused_assignments)]
            pub fn read(words: [U256; $count]) -> Self {
                let mut value = Self::default();
                let mut index = 0;
                $(
                    let mut word = words[index];
                    $(
                        let mask: U256 = (U256::from(1) << $bits) - U256::from(1);
                        let bits: U256 = word & mask;
                        value.$field = <$type as Field>::read(bits.to::<u128>());
                        word >>= $bits;
                    )*
                    index += 1;
                )*
                value
            }

            /// See [`Self::packed`].
            #[deprecated(note = "renamed to packed")]
            #[must_use]
            pub fn words(self) -> [U256; $count] {
                self.packed()
            }

            /// The words as stored on chain. Values that are too large for their field are truncated.
            #[must_use]
            #[allow(unused_assignments)]
            pub fn packed(self) -> [U256; $count] {
                let mut words = [U256::ZERO; $count];
                let mut index = 0;
                $(
                    let mut shift = 0_usize;
                    $(
                        let mask: U256 = (U256::from(1) << $bits) - U256::from(1);
                        words[index] |= (U256::from(Field::bits(self.$field)) & mask) << shift;
                        shift += $bits;
                    )*
                    index += 1;
                )*
                words
            }
        }
    };
}

packed_words! {
    /// A provider's profile in one word, which the contracts read for every bid.
    ProfileWord, 1 {[
        /// Provider id.
        id: u32 = 32,
        /// Trust tier, 1 (best) to 7.
        trust_tier: u8 = 4,
        /// The provider's rating: 0 if it is unrated, else its average × 100 + 1.
        rating: u16 = 10,
        /// Times slashed, saturating.
        slashes: u8 = 8,
        /// The provider's stake, in whole SPON.
        stake: u32 = 24,
        /// The share of the time in which the provider was seen online, from 0 to 255.
        availability: u8 = 8,
        /// Area and zone; see `iono_primitives::Region`.
        region: u16 = 16,
        /// Tiers and compliance bits.
        attributes: u32 = 24,
        /// Free units.
        free_units: u32 = 24,
        /// Units offered.
        total_units: u32 = 24,
        /// Free GPUs.
        free_gpus: u16 = 12,
        /// Mask of accepted payment tokens.
        tokens: u64 = 48,
        /// The provider's flags, as bits of [`profile_flags`].
        flags: u16 = 16,
        /// Sixtieths of a unit that are free in addition to `free_units`.
        #[serde(default)]
        free_sixtieths: u8 = 6,
    ]}
}

packed_words! {
    /// A bid: the provider's profile at that time, the light node and the rate.
    BidWord, 1 {[
        /// Provider id; 0 means that there is no bid.
        provider: u32 = 32,
        /// Trust tier, 1 (best) to 7.
        trust_tier: u8 = 4,
        /// The provider's rating: 0 if it is unrated, else its average × 100 + 1.
        rating: u16 = 10,
        /// Times slashed, saturating.
        slashes: u8 = 8,
        /// The provider's stake, in whole SPON.
        stake: u32 = 24,
        /// The share of the time in which the provider was seen online, from 0 to 255.
        availability: u8 = 8,
        /// Area and zone.
        region: u16 = 16,
        /// Tiers and compliance bits.
        attributes: u32 = 24,
        /// Id of the light node for which its gateway bids; 0 for the provider's own machines.
        fizz: u32 = 32,
        /// The rate of the bid, in 1e-18 whole tokens per second.
        rate: u128 = 80,
    ]}
}

packed_words! {
    /// The first two words of an order; the third is the hash of its spec.
    OrderWords, 2 {[
        /// Escrow wallet that pays.
        wallet: u64 = 48,
        /// Payment token.
        token: u16 = 16,
        /// Last block in which bids are accepted.
        close_block: u64 = 40,
        /// Lease length in seconds.
        duration: u32 = 32,
        /// Number of the state; see [`OrderWords::order_state`].
        state: u8 = 8,
        /// Version of the match policy.
        policy: u16 = 16,
        /// Era of the operator set that may match it.
        set_era: u32 = 24,
        /// Digits of the payment token.
        decimals: u8 = 8,
        /// Preferred or required region; 0 for any.
        region: u16 = 16,
        /// 14 bits of attributes, then the lowest accepted trust tier (0 for any).
        requirements: u32 = 18,
        /// The order's flags, as bits of [`order_flags`].
        flags: u8 = 6,
        /// Size in units; see `Resources::units`.
        units: u16 = 16,
        /// Number of GPUs that are ordered.
        gpus: u8 = 8,
    ][
        /// Highest rate that the tenant pays, in 1e-18 whole tokens per second.
        max_rate: u128 = 80,
        /// Receiver's fee in basis points.
        fee: u16 = 16,
        /// Payer's fee in basis points.
        payer_fee: u16 = 16,
        /// Fee for a match by auction, in the token's smallest unit. The keeper gets it, less the forfeit.
        match_fee: u128 = 80,
        /// Mask of the 64 bid slots; a bit is set if the slot is taken.
        occupancy: u64 = 64,
    ]}
}

packed_words! {
    /// A lease's two words.
    LeaseWords, 2 {[
        /// Escrow wallet that pays.
        wallet: u64 = 48,
        /// Payment token.
        token: u16 = 16,
        /// Provider that serves it.
        provider: u32 = 32,
        /// Light node; 0 for the provider's own machines.
        fizz: u32 = 32,
        /// Receiver's fee in basis points.
        fee: u16 = 16,
        /// Payer's fee in basis points.
        payer_fee: u16 = 16,
        /// The light node's share in basis points.
        fizz_share: u16 = 16,
        /// Lease length in seconds, extensions included: `end − duration` is the start.
        duration: u32 = 32,
        /// Size in units.
        units: u16 = 16,
        /// Number of GPUs that are leased.
        gpus: u8 = 8,
        /// Digits of the payment token.
        decimals: u8 = 8,
        /// Number of updates and manifest changes.
        manifest_version: u16 = 16,
    ][
        /// The rate of the lease, in 1e-18 whole tokens per second.
        rate: u128 = 80,
        /// End in unix seconds; for a pending lease, the deadline for its confirmation.
        end: u64 = 40,
        /// Time up to which it is settled, in unix seconds; 0 while pending.
        settled_to: u64 = 40,
        /// Time when it was paused or closed, in unix seconds; otherwise 0.
        stopped_at: u64 = 40,
        /// Seconds after `settled_to` that are not billed.
        unbilled: u32 = 24,
        /// Number of the state; see [`LeaseWords::lease_state`].
        state: u8 = 8,
        /// Number of the close reason; see [`LeaseWords::close_reason`].
        reason: u8 = 8,
        /// Who paused it: 1 the provider, 2 the arbiter.
        paused_by: u8 = 8,
    ]}
}

packed_words! {
    /// A payment token as stored by `PaymentTokens`.
    TokenWord, 1 {[
        /// 1 enabled, 2 SPON (no payer and receiver fee), 4 disabled by a pause.
        flags: u8 = 8,
        /// Number of the token's decimals.
        decimals: u8 = 8,
        /// The price of a whole token, in 1e-8 dollars.
        price: u128 = 80,
        /// Fee for the keeper that resolves an order, in the smallest unit.
        match_fee: u128 = 80,
        /// Minimum free balance for an order, in the smallest unit.
        min_deposit: u128 = 80,
    ]}
}

packed_words! {
    /// Terms of the market, set by governance.
    TermsWord, 1 {[
        /// Commission in basis points.
        commission: u16 = 16,
        /// Payer's fee in basis points.
        payer_fee: u16 = 16,
        /// Receiver's fee in basis points.
        receiver_fee: u16 = 16,
        /// Rebate for providers of trust tier 1, in basis points.
        tier1_rebate: u16 = 16,
        /// Match policy of new orders.
        policy: u16 = 16,
        /// Number of blocks in which bids are accepted.
        bid_blocks: u8 = 8,
        /// The balance that an escrow account needs for each step of an order's size, in cents
        /// (`contracts/src/lib/Bracket.sol`).
        bracket: u32 = 32,
        /// Match fee in cents.
        match_fee: u32 = 32,
        /// Minimum deposit in cents.
        min_deposit: u32 = 32,
        /// Penalty for a missed confirmation in cents.
        miss_penalty: u32 = 32,
    ]}
}

/// Bits of a profile's flags.
pub mod profile_flags {
    /// Approved and not withdrawn.
    pub const ACTIVE: u16 = 1;
    /// The stake is at least the minimum of its trust tier (SP-3).
    pub const STAKED: u16 = 2;
    /// Missed a confirmation. Cleared when the provider tops up its stake.
    pub const BARRED: u16 = 4;
    /// Accepts no new leases.
    pub const DRAINING: u16 = 8;
    /// Offers machines of its own.
    pub const PROVIDER: u16 = 16;
    /// Gateway of light nodes.
    pub const FIZZ: u16 = 32;
    /// Suspended for proven faults, until the suspension is lifted.
    pub const SUSPENDED: u16 = 128;
    /// Its capacity has grown since it was verified.
    pub const GROWN: u16 = 256;
}

impl BidWord {
    /// The rate with its unit.
    #[must_use]
    pub fn rate(&self) -> Rate {
        Rate(self.rate)
    }
}

impl OrderWords {
    /// The state; `None` if the number is unknown.
    #[must_use]
    pub fn order_state(&self) -> Option<OrderState> {
        OrderState::from_code(self.state)
    }

    /// The block whose hash is the seed of the match.
    #[must_use]
    pub fn seed_block(&self) -> u64 {
        self.close_block + 1
    }

    /// The first block in which the order can be resolved.
    #[must_use]
    pub fn ready_block(&self) -> u64 {
        self.close_block + 2
    }

    /// Whether the one provider that the order names has accepted it, without an auction. Only such an order is matched
    /// without having a bid. Its lease may have begun before [`OrderWords::close_block`].
    #[must_use]
    pub fn is_accepted(&self) -> bool {
        self.order_state() == Some(OrderState::Matched) && self.occupancy == 0
    }

    /// The match fee that the order's lease has cost. An accepted order gets its fee back.
    #[must_use]
    pub fn paid_match_fee(&self) -> Amount {
        if self.is_accepted() { Amount::ZERO } else { Amount::from(self.match_fee) }
    }

    /// Whether the order held its bidders' machines and ended without a lease. A forfeit is then all that it has cost.
    #[must_use]
    pub fn has_wasted_bids(&self) -> bool {
        matches!(self.order_state(), Some(OrderState::Cancelled | OrderState::Void)) && self.occupancy != 0
    }

    /// The part of the match fee that goes to the foundation however the order ends, as `OrderBook.forfeitOf` computes
    /// it. `bids` are the stored ones, by slot.
    #[must_use]
    pub fn forfeit(&self, bids: &[BidWord]) -> Amount {
        let rates = bids.iter().take(MAX_FORFEIT_BIDS).map(|bid| bid.rate).sum();
        let rent = Rate(rates).gross(FORFEIT_TIME.as_secs(), self.decimals);
        rent.min(Amount::from(self.match_fee / 2))
    }
}

impl LeaseWords {
    /// The state; `None` if the number is unknown.
    #[must_use]
    pub fn lease_state(&self) -> Option<LeaseState> {
        LeaseState::from_code(self.state)
    }

    /// The close reason; `None` if the number is unknown.
    #[must_use]
    pub fn close_reason(&self) -> Option<CloseReason> {
        CloseReason::from_code(self.reason)
    }

    /// The rate with its unit.
    #[must_use]
    pub fn rate(&self) -> Rate {
        Rate(self.rate)
    }

    /// Seconds that are still to be paid: `end − settledTo − unbilled`, with `stoppedAt` instead of `end` once the
    /// lease is closed; 0 while pending.
    #[must_use]
    pub fn payable_seconds(&self) -> u64 {
        if self.settled_to == 0 {
            return 0;
        }
        let until = if self.lease_state() == Some(LeaseState::Closed) { self.stopped_at } else { self.end };
        until.saturating_sub(self.settled_to).saturating_sub(u64::from(self.unbilled))
    }

    /// Cost of the payable seconds before fees, in the token's smallest unit.
    #[must_use]
    pub fn gross(&self) -> Amount {
        self.rate().gross(self.payable_seconds(), self.decimals)
    }
}
