//! Values and sentences that events share with results and errors.

use std::fmt;
use std::path::Path;

use iono_lease_api::Problem;
use iono_manifest::Diagnostic;
use iono_reader::amount::Amount;
use schemars::JsonSchema;
use serde::Serialize;

/// The amounts of an order.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct OrderCost {
    /// Highest possible bill, without fees.
    pub max_cost: Amount,
    /// The payer's fee on that bill.
    pub payer_fee: Amount,
    /// The fee for deciding the order.
    pub match_fee: Amount,
    /// What the order reserves: bill and fees.
    pub reserve: Amount,
    /// What the order moves from the account into escrow.
    pub deposit: Amount,
}

/// What remains of an interrupted deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unfinished {
    /// The deployment's order is in no block, but may still be mined.
    Unmined,
    /// The deployment's order is open.
    Open {
        /// The order's number.
        order: u64,
        /// The last block in which the order can be cancelled.
        close_block: u64,
    },
    /// The deployment has a lease.
    Leased {
        /// The lease's number.
        lease: u64,
        /// Whether the lease costs money now.
        is_billed: bool,
    },
}

impl Unfinished {
    /// The number of its order and lease; `None` while that is in no block.
    pub fn order(self) -> Option<u64> {
        match self {
            Self::Unmined => None,
            Self::Open { order, .. } | Self::Leased { lease: order, .. } => Some(order),
        }
    }
}

impl fmt::Display for Unfinished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unmined => write!(
                f,
                "an order was sent and may still come into a block: `iono deploy --resume` goes on with it, \
                 `iono ps` shows its number for `iono cancel` or `iono close`"
            ),
            Self::Open { order, .. } => write!(
                f,
                "order {order} is open and holds its reserve: `iono deploy --resume` goes on with it, \
                 `iono cancel {order}` takes it back while bidding is open, and `iono close {order}` ends its \
                 lease after that"
            ),
            Self::Leased { lease, is_billed } => write!(
                f,
                "lease {lease} is there{}: `iono deploy --resume` goes on with it, \
                 `iono close {lease}` ends it",
                if *is_billed { " and is billed" } else { "" }
            ),
        }
    }
}

/// One sentence: the service and its problem.
pub(crate) fn describe_problem(service: &str, problem: &Problem) -> String {
    match problem.code.as_str() {
        // Its processes still run.
        Problem::ABUSE | Problem::DENIED => format!("service `{service}`: {}", problem.message),
        _ => format!("service `{service}` does not run: {}", problem.message),
    }
}

pub(crate) fn format_finding(path: &Path, one: &Diagnostic) -> String {
    format!("{}:{}:{}: {}", path.display(), one.line, one.column, one.message)
}
