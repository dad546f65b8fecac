//! Operators of the matching quorum: their owners, results and earnings.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use futures::future::try_join_all;
use iono_bindings::{IMatchTaskManager, IOperatorRegistry};
use iono_client::chain::{CallContext, Chain};
use iono_client::token::{Token, Tokens};
use iono_client::{Error, ErrorKind, Result};
use iono_quorum::Roster;

use crate::context::Context;
use crate::operator_sets::weight_in;

/// Number of eras that are read unless one is named. About a month; it limits the number of calls.
const RECENT_ERAS: usize = 30;

/// An operator's result in one era and token.
pub(crate) struct Performance<'a> {
    pub(crate) era: u32,
    pub(crate) token: &'a Token,
    /// Orders that the quorum matched.
    pub(crate) matched: U256,
    /// Matched orders that this operator did not sign.
    pub(crate) missed: U256,
    /// Unclaimed fees of its owner, in the token's smallest unit.
    pub(crate) unclaimed: U256,
}

pub(crate) fn registry(chain: &Chain) -> IOperatorRegistry::IOperatorRegistryInstance<DynProvider> {
    IOperatorRegistry::new(chain.book.operator_registry, chain.rpc.clone())
}

pub(crate) fn task_manager(chain: &Chain) -> IMatchTaskManager::IMatchTaskManagerInstance<DynProvider> {
    IMatchTaskManager::new(chain.book.match_task_manager, chain.rpc.clone())
}

/// Who owns an operator.
pub(crate) async fn owner(chain: &Chain, operator: u32) -> Result<Address> {
    registry(chain).ownerOf(U256::from(operator)).call().await.or_call("cannot read the operator's owner")
}

/// The operator to use: the requested one, or the only one that this key owns.
pub(crate) async fn choose_operator(context: &Context, chain: &Chain, asked: Option<u32>) -> Result<u32> {
    if let Some(operator) = asked {
        return Ok(operator);
    }
    let owner = context.address().await?;
    // An operator's owner never changes.
    let registered = chain
        .all_events::<IOperatorRegistry::OperatorRegistered>(
            chain.book.operator_registry,
            [None, Some(owner.into_word()), None],
        )
        .await?;
    let operators: Vec<u32> = registered.iter().map(|(event, _)| event.operator.saturating_to()).collect();
    match operators.as_slice() {
        [] => Err(Error::new(ErrorKind::NotFound, format!("{owner} owns no operator"))
            .hint("`iono operator register` makes one, `iono operator list` shows those in the set")),
        [only] => Ok(*only),
        several => {
            let list: Vec<String> = several.iter().map(ToString::to_string).collect();
            Err(Error::new(ErrorKind::Usage, format!("{owner} owns several operators: {}", list.join(", ")))
                .hint("say which: `iono operator status OPERATOR`"))
        }
    }
}

/// The newest eras in which a quorum matched orders and the operator was a member, at most [`RECENT_ERAS`].
pub(crate) async fn recent_eras(chain: &Chain, roster: &Roster, operator: u32) -> Result<Vec<u32>> {
    let batches = chain
        .all_events::<IMatchTaskManager::BatchResponded>(chain.book.match_task_manager, [None, None, None])
        .await?;
    let eras: BTreeSet<u32> = batches.iter().map(|(batch, _)| batch.setEra.saturating_to()).collect();
    let was_member = |era: &u32| weight_in(roster.set_at(*era).as_ref(), operator) != 0;
    let mut newest: Vec<u32> = eras.into_iter().rev().filter(was_member).take(RECENT_ERAS).collect();
    newest.reverse();
    Ok(newest)
}

/// An operator's results in these eras, by token; eras without matched orders are left out.
pub(crate) async fn performance<'a>(
    chain: &Chain,
    tokens: &'a Tokens,
    operator: u32,
    eras: &[u32],
) -> Result<Vec<Performance<'a>>> {
    let manager = task_manager(chain);
    let wanted = eras.iter().flat_map(|era| tokens.0.iter().map(move |token| (*era, token)));
    let queries = wanted.map(async |(era, token)| {
        let (operator, number) = (U256::from(operator), U256::from(era));
        let found = manager.performanceOf(operator, number, U256::from(token.id)).call().await;
        let found = found.or_call("cannot read what the operator did")?;
        let (matched, missed, unclaimed) = (found.matched, found.missed, found.unclaimed);
        Ok::<_, Error>(Performance { era, token, matched, missed, unclaimed })
    });
    let found = try_join_all(queries).await?;
    Ok(found.into_iter().filter(|performance| !performance.matched.is_zero()).collect())
}
