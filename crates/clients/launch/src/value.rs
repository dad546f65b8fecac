//! A value that a market gets, as a dry run shows it.

use serde::Serialize;

/// A value that a deployment gives the market.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PlannedValue {
    /// The value's key in the plan, such as `delays.holdback`. Without a plan it is the name of its variable.
    pub key: String,
    /// The value in `unit`, such as `10800`.
    pub value: String,
    /// The value's unit, such as `seconds`.
    pub unit: String,
    /// The value for people, such as `3 hours`.
    pub text: String,
    /// Where the value comes from.
    pub from: Origin,
}

/// Where a value comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// The value is in the plan.
    Plan,
    /// The value is in a variable of the environment.
    Environment,
    /// The value follows from the time of the chain's blocks.
    BlockTime,
    /// The value is the script's default.
    Default,
}
