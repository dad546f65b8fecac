//! `enter` and `exit` of `iono operator` and `iono slark`: an operator's seat in the set of the next era.

use alloy::primitives::U256;
use alloy::sol_types::SolCall;
use iono_bindings::IOperatorSets::{self, OperatorRegistry_NotMember};
use iono_client::tx::{Sender, Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use iono_quorum::OperatorSet;
use serde::Serialize;

use crate::context::Context;
use crate::operator_sets::{OperatorKind, OperatorSets, weight_in};
use crate::output::Report;

#[derive(Serialize)]
struct Entered {
    operator: u32,
    from_era: u32,
    evicted: Option<u32>,
    transactions: Vec<StepReceipt>,
}

pub(super) async fn enter(
    context: &Context,
    kind: OperatorKind,
    operator: u32,
    evict: Option<u32>,
) -> Result<Report> {
    let sets = OperatorSets::open(context, kind).await?;
    let sender = context.sender().await?;
    check_seats(&sender, &sets, operator, evict).await?;
    let evicted = U256::from(evict.unwrap_or_default());
    let call = IOperatorSets::enterCall { operator: U256::from(operator), evicted };
    let sent = sender.send_last(change_step(&sets, "enter", operator, &call)).await?;
    let entered = sent.event::<IOperatorSets::OperatorEntered>();
    let era: u32 = entered.ok_or_else(missing_event)?.fromEra.saturating_to();
    let instead = evict.map(|evict| format!(", in place of operator {evict}")).unwrap_or_default();
    let result = Entered { operator, from_era: era, evicted: evict, transactions: vec![sent] };
    Ok(Report::new(&result, format!("operator {operator} is in the set from era {era} on{instead}")))
}

/// Explains whether a member must be evicted: the registry's error is the same for a full set and for a set with
/// free seats.
async fn check_seats(sender: &Sender, sets: &OperatorSets, operator: u32, evict: Option<u32>) -> Result<()> {
    let evicted = U256::from(evict.unwrap_or_default());
    let tried = sets.contract.enter(U256::from(operator), evicted).from(sender.address()).call().await;
    if tried.err().and_then(|error| error.as_decoded_error::<OperatorRegistry_NotMember>()).is_none() {
        return Ok(());
    }
    let set = sets.roster().await?.set_at(sets.current_era().await? + 1);
    match evict {
        None => Err(set_full_failure(sets, set, operator)),
        Some(other) if weight_in(set.as_ref(), other) != 0 => {
            let room = format!("the set has room: operator {other} need not leave");
            let without = format!("`{} enter {operator}` takes a free seat", sets.kind.command());
            Err(Error::new(ErrorKind::Refused, room).hint(without))
        }
        Some(_) => Ok(()),
    }
}

/// The error for a full set. It names the lightest member, which is never too heavy to be evicted.
fn set_full_failure(sets: &OperatorSets, set: Option<OperatorSet>, operator: u32) -> Error {
    let members = set.map(|set| set.members).unwrap_or_default();
    let full = Error::new(ErrorKind::Refused, format!("the set is full with {} members", members.len()));
    let Some(lightest) = members.into_iter().min_by_key(|member| member.weight) else { return full };
    let (weight, other) = (sets.kind.format_weight(lightest.weight), lightest.operator);
    full.hint(format_args!(
        "the lightest is operator {other} with {weight}: `{} enter {operator} --evict {other}` takes its seat if \
         yours outweighs it by a tenth",
        sets.kind.command()
    ))
}

#[derive(Serialize)]
struct Left {
    operator: u32,
    from_era: u32,
    transactions: Vec<StepReceipt>,
}

pub(super) async fn exit(context: &Context, kind: OperatorKind, operator: u32) -> Result<Report> {
    let sets = OperatorSets::open(context, kind).await?;
    let sender = context.sender().await?;
    let call = IOperatorSets::exitCall { operator: U256::from(operator) };
    let sent = sender.send_last(change_step(&sets, "exit", operator, &call)).await?;
    let left = sent.event::<IOperatorSets::OperatorLeft>();
    let era: u32 = left.ok_or_else(missing_event)?.fromEra.saturating_to();
    let result = Left { operator, from_era: era, transactions: vec![sent] };
    let text = format!("operator {operator} is in the set until era {era} begins; it has to sign till then");
    Ok(Report::new(&result, text))
}

/// A call of the registry that changes an operator.
pub(super) fn change_step(
    sets: &OperatorSets,
    name: &'static str,
    operator: u32,
    call: &impl SolCall,
) -> Step {
    Step::new(name, format!("{name} operator {operator}"), sets.address(), call)
}

fn missing_event() -> Error {
    Error::new(ErrorKind::Rpc, "the receipt does not show what the registry did")
}
