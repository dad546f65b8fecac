//! Takes and leaves a seat in the set of the next era.
//!
//! The *set* is the operators that work in an era, and a *seat* here is a place in it. Their number is limited, so an
//! operator enters a full set by *evicting* a member whom it outweighs.

use alloy::primitives::{Address, U256};
use iono_bindings::IOperatorSets::{self, OperatorRegistry_NotMember};
use iono_error::{Error, ErrorKind, Result};
use iono_quorum::OperatorSet;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::sets::{OperatorKind, OperatorSets};

/// An operator that has entered the set.
#[derive(Debug, Clone, Serialize)]
pub struct Entered {
    /// The operator.
    pub operator: u32,
    /// The first era in which the operator is a member.
    pub from_era: u32,
    /// The member whose seat it took.
    pub evicted: Option<u32>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// An operator that has left the set.
#[derive(Debug, Clone, Serialize)]
pub struct Left {
    /// The operator.
    pub operator: u32,
    /// The first era in which the operator is no member.
    pub from_era: u32,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Takes a free seat, or that of the member `evict`.
pub async fn enter(sets: &OperatorSets<'_>, operator: u32, evict: Option<u32>) -> Result<Entered> {
    let sender = sets.transactor.sender().await?;
    check_seats(sets, sender.address(), operator, evict).await?;
    let call = IOperatorSets::enterCall { operator: U256::from(operator), evicted: evicted_number(evict) };
    let step = Step::new("enter", format!("enter operator {operator}"), sets.address(), &call);
    let receipt = sender.send_last(step).await?;
    let event = receipt.event::<IOperatorSets::OperatorEntered>().ok_or_else(missing_event)?;
    Ok(Entered {
        operator,
        from_era: event.fromEra.saturating_to(),
        evicted: evict,
        transactions: vec![receipt],
    })
}

/// Leaves the set when the present era ends.
pub async fn exit(sets: &OperatorSets<'_>, operator: u32) -> Result<Left> {
    let call = IOperatorSets::exitCall { operator: U256::from(operator) };
    let step = Step::new("exit", format!("exit operator {operator}"), sets.address(), &call);
    let receipt = sets.transactor.send(step).await?;
    let event = receipt.event::<IOperatorSets::OperatorLeft>().ok_or_else(missing_event)?;
    Ok(Left { operator, from_era: event.fromEra.saturating_to(), transactions: vec![receipt] })
}

/// The registry takes 0 for nobody.
fn evicted_number(evict: Option<u32>) -> U256 {
    U256::from(evict.unwrap_or(0))
}

/// Explains whether a member must be evicted. The registry's error is the same for a full set and for a set with
/// free seats.
async fn check_seats(
    sets: &OperatorSets<'_>,
    owner: Address,
    operator: u32,
    evict: Option<u32>,
) -> Result<()> {
    // The call is only simulated.
    let tried = sets.contract.enter(U256::from(operator), evicted_number(evict)).from(owner).call().await;
    let is_about_seats =
        tried.is_err_and(|error| error.as_decoded_error::<OperatorRegistry_NotMember>().is_some());
    if !is_about_seats {
        return Ok(());
    }
    let membership = sets.membership().await?;
    let Some(other) = evict else { return Err(set_is_full(sets.kind, membership.next.as_ref(), operator)) };
    if membership.weights(other).next == 0 {
        // The other really is no member, as the registry's own error will say.
        return Ok(());
    }
    let why = format!("the set has room: operator {other} need not leave");
    let hint = format!("`{} enter {operator}` takes a free seat", sets.kind.command());
    Err(Error::new(ErrorKind::Refused, why).hint(hint))
}

/// The error for a full set. It names the lightest member, which is never too heavy to be evicted.
fn set_is_full(kind: OperatorKind, set: Option<&OperatorSet>, operator: u32) -> Error {
    let members = set.map(|set| set.members.as_slice()).unwrap_or_default();
    let full = Error::new(ErrorKind::Refused, format!("the set is full with {} members", members.len()));
    let Some(lightest) = members.iter().min_by_key(|member| member.weight) else { return full };
    let weight = kind.format_weight(lightest.weight);
    let other = lightest.operator;
    full.hint(format_args!(
        "the lightest is operator {other} with {weight}: `{} enter {operator} --evict {other}` takes its seat if \
         yours outweighs it by a tenth",
        kind.command()
    ))
}

fn missing_event() -> Error {
    Error::new(ErrorKind::Rpc, "the receipt does not show what the registry did")
}
