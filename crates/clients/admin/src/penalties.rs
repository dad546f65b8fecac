//! Slashes a provider for misconduct that governance has found (SP-5, SP-52).

use alloy::primitives::{Address, U256};
use iono_bindings::{Harm, IPenalties, Stage};
use iono_client::chain::CallContext as _;
use iono_client::eras::deployed;
use iono_client::leases::lease_words;
use iono_client::providers::Provider;
use iono_client::spon::Spon;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use serde::Serialize;

/// Basis points in a whole, plus one. Dividing by it gives slightly less than the share that was asked for, so the
/// contract's rounding is not mistaken for its limit on slashes.
const ABOVE_WHOLE_BP: u64 = 10_001;

/// What a provider has done, and what it shall lose.
#[derive(Debug, Clone)]
pub struct Punishment {
    /// The provider.
    pub provider: u32,
    /// The part of its stake to slash, in basis points.
    pub bp: u16,
    /// The account that has reported the offence, and gets a share of the slashed stake.
    pub reporter: Option<Address>,
    /// The leases that were harmed.
    pub harmed: Vec<Harm>,
    /// Where everybody can check the evidence of the offence.
    pub evidence: String,
}

/// What a provider has lost.
#[derive(Debug, Clone, Serialize)]
pub struct Punished {
    /// The provider.
    pub provider: u32,
    /// The stake that was taken.
    pub slashed: Spon,
    /// Whether the limit on slashes allowed less than was asked for.
    #[serde(skip)]
    pub is_limited: bool,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Slashes a provider, after checking that the harmed leases are its own.
pub async fn punish(client: &Client, punishment: Punishment) -> Result<Punished> {
    let chain = client.chain();
    let provider = Provider::load(chain, punishment.provider).await?.id;
    for harm in &punishment.harmed {
        if lease_words(chain, harm.lease).await?.provider != provider {
            let why = format!("provider {provider} has no lease {}", harm.lease);
            return Err(Error::new(ErrorKind::NotFound, why));
        }
    }
    let stake = chain.staking().slashableOf(U256::from(provider)).call().await;
    let stake = stake.or_call("cannot read the stake")?;

    let bp = U256::from(punishment.bp);
    let call = IPenalties::punishCall {
        provider: U256::from(provider),
        bp,
        reporter: punishment.reporter.unwrap_or_default(),
        harms: punishment.harmed,
        evidence: punishment.evidence,
    };
    let doing = format!("slash provider {provider}");
    chain.book.require(Stage::Slark)?;
    // The contract `Penalties` slashes as one of the arbiter's judges, and a new judge may act only after a delay.
    let judge = deployed(chain.book.penalties)?;
    let start = chain.arbiter()?.judgeFrom(judge).call().await.or_call("cannot read who judges")?;
    let (_, now) = chain.head().await?;
    let sent = client.send(Step::new("punish", doing, judge, &call)).await;
    let receipt = sent.map_err(|error| with_wait_for_judge(error, start, now))?;

    let slashed = receipt.event::<IPenalties::Punished>().map_or(Spon(0), |event| event.slashed.into());
    let min_without_limit = stake * bp / U256::from(ABOVE_WHOLE_BP);
    let is_limited = U256::from(slashed.0) < min_without_limit;
    Ok(Punished { provider, slashed, is_limited, transactions: vec![receipt] })
}

/// Adds to a refusal how long a new judge still has to wait. `start` is the time from which it may act. For a frozen
/// judge that is `U256::MAX`, which is no time and gets no hint.
fn with_wait_for_judge(error: Error, start: U256, now: u64) -> Error {
    match u64::try_from(start) {
        Ok(start) if start > now && error.kind == ErrorKind::Refused => {
            let wait = iono_client::time::format_span(start - now);
            error.hint(format!("a new judge has to wait, so penalties are possible in {wait}"))
        }
        _ => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_judge_that_waits_is_told_its_start() {
        for (start, waits) in
            [(U256::ZERO, false), (U256::from(100), false), (U256::from(101), true), (U256::MAX, false)]
        {
            let error = with_wait_for_judge(Error::new(ErrorKind::Refused, "no judge"), start, 100);
            assert_eq!(error.hint.is_some(), waits, "{start}");
        }
    }
}
