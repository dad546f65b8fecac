//! A pass in whole tokens and words, from the chain and from its exit.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, B256};
use iono_client::time::format_timestamp;
use iono_client::token::Token;
use iono_client::{Amount, Result};
use iono_metered::ServiceError;
use iono_usage::Channel;
use schemars::JsonSchema;
use serde::Serialize;

use crate::devices::DeviceRow;
use crate::pass::Pass;
use crate::terms::Mode;
use crate::wire::{State, Usage};

/// A pass warns when it has used so much of its limit.
const WARNING_PERCENT: u128 = 80;

/// What `iono vpn status` shows.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct PassReport {
    /// A warning that traffic will stop soon, with what to do about it.
    pub warning: Option<String>,
    /// The pass as it is now.
    #[serde(flatten)]
    pub status: PassStatus,
}

impl From<PassStatus> for PassReport {
    fn from(status: PassStatus) -> Self {
        let warning = status.used_bytes.and_then(|used| warning(status.state, used, status.limit_bytes));
        Self { warning, status }
    }
}

/// The state, traffic and cost of a pass.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PassStatus {
    /// The id of the pass, which is also that of its fund.
    #[schemars(with = "String")]
    pub pass: B256,
    /// The account that has paid for the pass.
    #[schemars(with = "String")]
    pub owner: Address,
    /// The id of the provider whose exit the pass is for.
    pub provider: u32,
    /// Who signs the bill.
    pub mode: Mode,
    /// Whether traffic flows.
    pub state: State,
    /// Why no traffic flows, and what to do about it.
    pub reason: Option<String>,
    /// The symbol of the token in which the pass is paid.
    pub token: String,
    /// The price of a gigabyte.
    pub price: Amount,
    /// The most that the pass can cost.
    pub limit: Amount,
    /// The cost so far: the price of the bytes that the exit has counted, or what it has redeemed if that is more.
    /// Without `used_bytes`, the true cost may be higher.
    pub cost: Amount,
    /// The amount that the exit has redeemed.
    pub paid: Amount,
    /// The bytes that the exit has counted; `None` if it does not answer.
    pub used_bytes: Option<u64>,
    /// The bytes that the limit buys.
    pub limit_bytes: u64,
    /// The devices of the pass, without the one that `iono vpn socks` uses.
    pub devices: Vec<DeviceRow>,
}

impl Pass {
    /// Reads the pass from the chain and from its exit. It also tells the exit of a payment that it has missed.
    pub async fn status(&self) -> Result<PassStatus> {
        let terms = &self.record.terms;
        let (token, channel) = tokio::try_join!(self.token(), self.channel())?;
        let limit = channel.as_ref().map(|channel| channel.limit).unwrap_or_default();
        let mut usage = self.usage().await;
        if usage.as_ref().is_ok_and(|usage| usage.limit < terms.bytes_for(limit)) {
            usage = self.refresh().await.or(usage);
        }
        self.status_from(&token, channel.as_ref(), &usage)
    }

    /// Puts together what the chain and the exit have said.
    pub(crate) fn status_from(
        &self,
        token: &Token,
        channel: Option<&Channel>,
        usage: &Result<Usage, ServiceError>,
    ) -> Result<PassStatus> {
        let terms = &self.record.terms;
        let Channel { limit, paid, .. } = channel.cloned().unwrap_or_default();
        let (state, reason) = explain(channel, terms.bytes_for(limit), usage);
        let used_bytes = usage.as_ref().ok().map(|usage| usage.used);
        let counted_cost = terms.cost(used_bytes.unwrap_or(0));
        Ok(PassStatus {
            pass: self.id(),
            owner: self.record.owner,
            provider: self.record.provider,
            mode: terms.mode,
            state,
            reason,
            token: token.symbol.clone(),
            price: token.amount(terms.price),
            limit: token.amount(limit),
            cost: token.amount(counted_cost.min(limit).max(paid)),
            paid: token.amount(paid),
            used_bytes,
            limit_bytes: terms.bytes_for(limit),
            devices: self.device_rows(usage.as_ref().map_or(&[], |usage| &usage.devices))?,
        })
    }
}

impl State {
    /// Why no traffic flows, and what to do; `None` if it does.
    #[must_use]
    pub fn reason(self) -> Option<&'static str> {
        Some(match self {
            Self::Active => return None,
            Self::LimitReached => "the limit is reached: `iono vpn top-up` raises it",
            Self::Unsigned => {
                "the exit has counted more than this machine has signed: run `iono vpn socks`, and if that does not \
                 help, add --accept-count to pay the difference"
            }
            Self::NoChain => {
                "the exit cannot read the pass on the chain: wait, or end it with `iono vpn close`"
            }
            Self::ExitFailing => "the exit is restoring its tunnels or its firewall: wait",
            Self::Ended => "the pass has ended: `iono vpn close` returns the unused money",
            Self::Unknown => "the exit has stopped the traffic: `iono vpn close` returns the unused money",
        })
    }
}

impl Usage {
    /// Says that traffic will stop soon, and what to do; `None` if enough is left, or if it has stopped.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        warning(self.state, self.used, self.limit)
    }
}

fn warning(state: State, used_bytes: u64, limit_bytes: u64) -> Option<String> {
    let is_near_limit = u128::from(used_bytes) * 100 >= u128::from(limit_bytes) * WARNING_PERCENT;
    (state == State::Active && is_near_limit).then(|| {
        format!("the pass has used {WARNING_PERCENT}% of its limit or more: `iono vpn top-up` raises it")
    })
}

/// The state of a pass with its reason. What the chain shows comes before what the exit says.
fn explain(
    channel: Option<&Channel>,
    paid_bytes: u64,
    usage: &Result<Usage, ServiceError>,
) -> (State, Option<String>) {
    let with_usual_reason = |state: State| (state, state.reason().map(str::to_owned));
    let Some(channel) = channel else {
        let reason = "the chain does not show it yet; after a day `iono vpn close` deletes it";
        return (State::Unknown, Some(reason.to_owned()));
    };
    if channel.closed {
        return with_usual_reason(State::Ended);
    }
    if !channel.closesAt.is_zero() {
        let end = format_timestamp(channel.closesAt.saturating_to::<u64>().saturating_mul(1_000));
        return (State::Ended, Some(format!("its notice ends at {end}: run `iono vpn close` then")));
    }
    match usage {
        Ok(usage) if usage.state == State::LimitReached && usage.limit < paid_bytes => {
            let reason = "the exit has not seen your top-up on the chain yet: wait, and do not pay again";
            (usage.state, Some(reason.to_owned()))
        }
        Ok(usage) => with_usual_reason(usage.state),
        Err(error) => {
            let reason = format!(
                "the exit does not serve it ({error}). If this machine is in its tunnel, leave that and ask again; \
                 otherwise `iono vpn close` returns the unused money"
            );
            (State::Unknown, Some(reason))
        }
    }
}
