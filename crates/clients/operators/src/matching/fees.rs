//! What an operator has matched and missed, and the claim of its part of the match fees.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use futures::future::try_join_all;
use iono_bindings::IMatchTaskManager::{self, BatchResponded, RewardClaimed};
use iono_error::{Error, ErrorKind, Result};
use iono_quorum::Roster;
use iono_reader::amount::Amount;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::{Token, Tokens};
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use super::owner_of;
use crate::sets::{OperatorKind, OperatorSets, weight_in};

/// Number of eras that are read unless one is named. It is about a month, and limits the number of calls.
const RECENT_ERAS: usize = 30;

/// An operator's result in one era and token.
#[derive(Debug, Clone)]
pub struct Performance {
    /// The era.
    pub era: u32,
    /// The token in which the orders paid.
    pub token: Token,
    /// Orders that the quorum matched.
    pub matched: u64,
    /// Matched orders that this operator did not sign.
    pub missed: u64,
    /// The fees that wait for its owner.
    pub unclaimed: Amount,
}

/// Fees that were paid out.
#[derive(Debug, Clone, Serialize)]
pub struct Claimed {
    /// The operator that has earned the fees.
    pub operator: u32,
    /// The operator's owner, who has received the fees.
    pub owner: Address,
    /// The amounts, by era and token.
    pub paid: Vec<Payment>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// The fees of one era and token.
#[derive(Debug, Clone, Serialize)]
pub struct Payment {
    /// The era.
    pub era: u32,
    /// The token's symbol.
    pub token: String,
    /// What was paid.
    pub amount: Amount,
}

/// Pays an operator's fees to its owner: those of one era or of the recent ones, in one token or in all.
pub async fn claim(
    transactor: &Transactor,
    operator: u32,
    era: Option<u32>,
    token: Option<&str>,
) -> Result<Claimed> {
    let chain = transactor.chain();
    let tokens = transactor.tokens().await?;
    let only_token = token.map(|token| tokens.find(token)).transpose()?;
    let owner = owner_of(chain, operator).await?;
    let eras = match era {
        Some(era) => vec![era],
        None => {
            let roster = OperatorSets::of(transactor, OperatorKind::Matching)?.roster().await?;
            recent_eras(chain, &roster, operator).await?
        }
    };
    let mut due = performance(chain, &tokens, operator, &eras).await?;
    due.retain(|part| !part.unclaimed.units.is_zero());
    due.retain(|part| only_token.is_none_or(|token| part.token.id == token.id));
    if due.is_empty() {
        let hint = format!(
            "`iono operator status {operator}` shows what it matched and missed; --era names an older era"
        );
        return Err(
            Error::new(ErrorKind::NotFound, format!("nothing waits for operator {operator}")).hint(hint)
        );
    }

    let sender = transactor.sender().await?;
    let mut claimed = Claimed { operator, owner, paid: Vec::new(), transactions: Vec::new() };
    for Performance { era, token, .. } in due {
        let call = IMatchTaskManager::claimCall {
            operator: U256::from(operator),
            era: U256::from(era),
            token: U256::from(token.id),
        };
        let step =
            Step::new("claim", format!("claim the fees of era {era}"), chain.book.match_task_manager, &call);
        // A dry run has no receipts.
        let Some(receipt) = sender.send(step).await? else { continue };
        let units = receipt.event::<RewardClaimed>().map_or(U256::ZERO, |event| event.amount);
        claimed.paid.push(Payment { era, amount: token.amount(units), token: token.symbol });
        claimed.transactions.push(receipt);
    }
    sender.finish()?;
    Ok(claimed)
}

/// The latest eras in which a quorum matched orders and the operator was a member, oldest first.
pub(super) async fn recent_eras(chain: &Chain, roster: &Roster, operator: u32) -> Result<Vec<u32>> {
    let batches =
        chain.all_events::<BatchResponded>(chain.book.match_task_manager, [None, None, None]).await?;
    let eras: BTreeSet<u32> = batches.iter().map(|(batch, _)| batch.setEra.saturating_to()).collect();
    let was_member = |era: &u32| weight_in(roster.set_at(*era).as_ref(), operator) != 0;
    let mut recent: Vec<u32> = eras.into_iter().rev().filter(was_member).take(RECENT_ERAS).collect();
    recent.reverse();
    Ok(recent)
}

/// An operator's results in these eras, by token. Those without matched orders are left out.
pub(super) async fn performance(
    chain: &Chain,
    tokens: &Tokens,
    operator: u32,
    eras: &[u32],
) -> Result<Vec<Performance>> {
    let mut reads = Vec::new();
    for era in eras {
        for token in &tokens.0 {
            reads.push(read_performance(chain, operator, *era, token));
        }
    }
    let mut results = try_join_all(reads).await?;
    results.retain(|result| result.matched != 0);
    Ok(results)
}

async fn read_performance(chain: &Chain, operator: u32, era: u32, token: &Token) -> Result<Performance> {
    let manager = IMatchTaskManager::new(chain.book.match_task_manager, &chain.rpc);
    let read =
        manager.performanceOf(U256::from(operator), U256::from(era), U256::from(token.id)).call().await;
    let read = read.or_call("cannot read what the operator did")?;
    Ok(Performance {
        era,
        token: token.clone(),
        matched: read.matched.saturating_to(),
        missed: read.missed.saturating_to(),
        unclaimed: token.amount(read.unclaimed),
    })
}
