//! The parameters of a deployment, with their units and bounds, in the order in which a dry run shows them.
//!
//! A bound is that of the contract's constructor if it has one. The others are far from any useful value: they stop a slip
//! such as months in place of minutes, which could not be corrected later.

use iono_time::{DAY, HOUR, MINUTE, YEAR};

use super::kind::Kind;
use crate::units::{CAP, Unit};

/// The longest bid window that `MarketTerms` accepts.
pub(crate) const MAX_BID_BLOCKS: u32 = 64;
/// All of something, in basis points.
const WHOLE: u128 = 10_000;
/// The highest sum that `MarketTerms` accepts: $10,000.
const MAX_CENTS: u128 = 1_000_000;
/// A dollar in the unit of prices.
const DOLLAR: u128 = 100_000_000;
/// The largest number of a `uint32`.
const MAX_COUNT: u128 = u32::MAX as u128;

/// A table of the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Table {
    Roles,
    Delays,
    Parameters,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Parameter {
    pub(super) table: Table,
    pub(super) name: &'static str,
    pub(super) kind: Kind,
}

const ROLES: &[(&str, Kind)] =
    &[("admin", Kind::Address), ("guardian", Kind::Address), ("foundation", Kind::Address)];

const DELAYS: &[(&str, Kind)] = &[
    ("era_length", time(MINUTE, 90 * DAY)),
    ("unbonding", time(MINUTE, 2 * YEAR)),
    ("holdback", time(0, 30 * DAY)),
    ("confirm_window", time(1, DAY)),
    ("fault_delay", time(0, 30 * DAY)),
    ("max_pause", time(0, 10 * YEAR)),
    ("rating_seconds", time(0, YEAR)),
    ("challenge_window", time(1, YEAR)),
    ("drand_delay", time(0, DAY)),
    ("judge_delay", time(0, 5 * YEAR)),
    ("slark_lock", time(0, 10 * YEAR)),
    ("foundation_term", time(0, 10 * YEAR)),
    ("subnet_voting", time(1, 30 * DAY)),
    ("subnet_grace", time(1, 30 * DAY)),
    ("voting_delay", time(0, YEAR)),
    ("voting_period", time(1, YEAR)),
    ("objection_period", time(0, YEAR)),
    ("timelock_delay", time(0, YEAR)),
    ("voting_grace", time(1, YEAR)),
    ("verdict_delay", time(HOUR, 30 * DAY)),
    ("payment_delay", time(HOUR, 30 * DAY)),
    ("amendment_period", time(0, 10 * YEAR)),
];

const PARAMETERS: &[(&str, Kind)] = &[
    // Below this price, the default of `min_deposit` is more wei than `PaymentTokens` can store.
    ("spon_price", number(Unit::Price, DOLLAR / 100_000, 1_000_000 * DOLLAR)),
    ("spon_supply", number(Unit::Wei, 0, CAP)),
    ("emission", number(Unit::Wei, 0, CAP)),
    ("commission", number(Unit::BasisPoints, 0, 5_000)),
    ("payer_fee", number(Unit::BasisPoints, 0, 1_000)),
    ("receiver_fee", number(Unit::BasisPoints, 0, 1_000)),
    ("tier1_rebate", number(Unit::BasisPoints, 0, WHOLE)),
    ("bracket", number(Unit::Cents, 0, MAX_CENTS)),
    ("match_fee", number(Unit::Cents, 0, 10_000)),
    ("min_deposit", number(Unit::Cents, 0, MAX_CENTS)),
    ("miss_penalty", number(Unit::Cents, 0, MAX_CENTS)),
    ("rating_cents", number(Unit::Cents, 0, MAX_CENTS)),
    ("home_token", number(Unit::Count("(a token's number)"), 0, 47)),
    ("bid_blocks", number(Unit::Count("blocks"), 1, MAX_BID_BLOCKS as u128)),
    ("block_milliseconds", number(Unit::Count("milliseconds"), 0, MAX_COUNT)),
    ("sequencer_feed", Kind::Address),
    ("predecessor", Kind::Address),
    ("weights", Kind::Weights),
    ("response_eras", number(Unit::Count("eras"), 0, 16)),
    ("operator_capacity", number(Unit::Count("operators"), 1, MAX_COUNT)),
    ("min_operator_weight", number(Unit::Wei, 1, CAP)),
    ("eigenlayer", Kind::Address),
    ("eigenlayer_strategies", Kind::Addresses),
    ("eigenlayer_tokens", Kind::TokenNumbers),
    ("drand", Kind::Flag),
    ("drand_key", Kind::DrandKey),
    ("drand_genesis", number(Unit::Count("seconds since 1970"), 0, MAX_COUNT)),
    ("drand_period", time(1, DAY)),
    ("slark_capacity", number(Unit::Count("operators"), 1, MAX_COUNT)),
    ("slark_min_operators", number(Unit::Count("operators"), 0, MAX_COUNT)),
    ("slark_min_weight", number(Unit::Count("points of weight"), 0, MAX_COUNT)),
    ("require_speed", Kind::Flag),
    ("repeat_bp", number(Unit::BasisPoints, 0, WHOLE)),
    ("slash_bp", number(Unit::BasisPoints, 0, WHOLE)),
    ("slash_limit", number(Unit::BasisPoints, 0, WHOLE / 2)),
    ("foundation_threshold", number(Unit::BasisPoints, 1, WHOLE)),
    ("subnet_threshold", number(Unit::BasisPoints, 0, WHOLE)),
    ("subnet_quorum", number(Unit::BasisPoints, 1, WHOLE)),
    ("proposal_threshold", number(Unit::Wei, 0, CAP)),
    ("voting_quorum", number(Unit::BasisPoints, 1, WHOLE)),
    ("swap_router", Kind::Address),
    ("stablecoin", Kind::Address),
    ("stb", Kind::Flag),
    ("committees", Kind::Flag),
    ("case_deposit", number(Unit::Wei, 0, CAP)),
    ("pool_limit", number(Unit::Wei, 0, CAP)),
    ("amendments", Kind::Flag),
    ("council", Kind::Flag),
];

/// The parameters that still count for a launched market: the roles that can move, and those of optional parts.
const AFTER_LAUNCH: &[&str] = &[
    "admin",
    "guardian",
    "verdict_delay",
    "payment_delay",
    "amendment_period",
    "swap_router",
    "stablecoin",
    "stb",
    "committees",
    "case_deposit",
    "pool_limit",
    "amendments",
    "council",
];

const fn number(unit: Unit, min: u128, max: u128) -> Kind {
    Kind::Number { unit, min, max }
}

const fn time(min_seconds: u64, max_seconds: u64) -> Kind {
    number(Unit::Seconds, min_seconds as u128, max_seconds as u128)
}

pub(super) fn all() -> impl Iterator<Item = Parameter> {
    let tables = [(Table::Roles, ROLES), (Table::Delays, DELAYS), (Table::Parameters, PARAMETERS)];
    tables
        .into_iter()
        .flat_map(|(table, rows)| rows.iter().map(move |&(name, kind)| Parameter { table, name, kind }))
}

impl Table {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Roles => "roles",
            Self::Delays => "delays",
            Self::Parameters => "parameters",
        }
    }
}

impl Parameter {
    /// The parameter's key in a plan, with the table.
    pub(super) fn key(&self) -> String {
        format!("{}.{}", self.table.name(), self.name)
    }

    /// The variable from which the script reads the parameter.
    pub(super) fn variable(&self) -> String {
        self.name.to_uppercase()
    }

    pub(super) fn counts_after_launch(&self) -> bool {
        AFTER_LAUNCH.contains(&self.name)
    }
}
