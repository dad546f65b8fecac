//! `iono admin split`, `reserve`, `supply`, `committee`, `council` and `role`.

use alloy::primitives::{Address, U256, keccak256};
use iono_bindings::{
    FeeSplit, FeeTerms, IAccessManager, ICallFees, ICases, ICommittees, ICouncil, IFunctionFlags,
    IFunctionJudge, IPool, ISwapReserve, ITimelock,
};
use iono_client::chain::CallContext as _;
use iono_client::governance::{COUNCIL_ROLES, Call, ROLES};
use iono_client::time::format_timestamp;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Result};
use iono_economy::committees::Power;
use iono_economy::{Economy, Sent, part};
use serde_json::json;

use crate::args::committees::{AdminCommittee, AdminCouncil};
use crate::args::swap::AdminReserve;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn split(context: &Context, parts: &[u16]) -> Result<Report> {
    let chain = context.chain().await?;
    let Ok(parts) = <[u16; 7]>::try_from(parts) else {
        let split = Economy::of(context.client().await?).split().await?;
        return Ok(Report::new(
            &json!({"split": split}),
            split.unwrap_or("call fees are not split".to_owned()),
        ));
    };
    let mut terms = FeeTerms::default();
    if parts != [0; 7] {
        terms.reserve = part(chain.book.swap_reserve, "swap_router")?;
        terms.tokens = ISwapReserve::new(terms.reserve, &chain.rpc)
            .tokens()
            .call()
            .await
            .or_call("cannot read the reserve")?;
        terms.split = FeeSplit::from(<(_, _, _, _, _, _, _)>::from(parts));
    }
    let at = part(chain.book.call_fees, "swap_router")?;
    send(context, vec![Step::new("set_split", "set the split", at, &ICallFees::setTermsCall { terms })]).await
}

pub(super) async fn reserve(context: &Context, args: AdminReserve) -> Result<Report> {
    let at = part(context.chain().await?.book.swap_reserve, "swap_router")?;
    let step = match args {
        AdminReserve::Reset => {
            Step::new("reset_price", "reset the price", at, &ISwapReserve::resetPriceCall {})
        }
        AdminReserve::Sweep { token, to } => {
            let token = U256::from(context.client().await?.tokens().await?.find(&token)?.id);
            Step::new("sweep", "move the token out", at, &ISwapReserve::sweepCall { token, to })
        }
    };
    send(context, vec![step]).await
}

pub(super) async fn supply(context: &Context, release: bool) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let shown = if release {
        economy.release().await?
    } else {
        Sent { result: economy.supply().await?, transactions: Vec::new() }
    };
    let rows = shown.result.locks.iter().map(|lock| {
        let [start, end] = [lock.start, lock.end].map(|time| format_timestamp(time.saturating_mul(1_000)));
        vec![
            lock.name.to_owned(),
            lock.held.to_string(),
            lock.releasable.to_string(),
            start,
            end,
            lock.owner.to_string(),
        ]
    });
    let mut text = format!("there are {} SPON", shown.result.total);
    if !shown.result.locks.is_empty() {
        text += &format!("\n\n{}", table(&["LOCK", "HOLDS", "RELEASABLE", "FROM", "UNTIL", "OWNER"], rows));
    }
    Ok(Report::new(&shown, text))
}

pub(super) async fn committee(context: &Context, args: AdminCommittee) -> Result<Report> {
    let book = context.chain().await?.book.clone();
    let committees = part(book.committees, "committees")?;
    let with = |power: Power, has: bool, what: &str| match has {
        true => power.contract(&book),
        false => Err(Error::new(ErrorKind::Usage, format!("{} has no {what}", power.name()))),
    };
    let step = match args {
        AdminCommittee::Power { power, committee, delay } => Step::new(
            "set_power",
            "give the power",
            committees,
            &ICommittees::setPowerCall { power: power.contract(&book)?, committee, delay },
        ),
        AdminCommittee::Limit { power, amount } => {
            let call = IPool::setLimitCall { tokens: Economy::spon(&amount)? };
            Step::new("set_limit", "set the limit", with(power, power.has_pool(), "pool")?, &call)
        }
        AdminCommittee::Pay { power, amount, to } => {
            let call = IPool::withdrawCall { to, tokens: U256::from(Economy::spon(&amount)?) };
            Step::new("pay_from_pool", "pay out of the pool", with(power, power.has_pool(), "pool")?, &call)
        }
        AdminCommittee::Deposit { power, amount } => {
            let call = ICases::setDepositCall { tokens: Economy::spon(&amount)? };
            Step::new(
                "set_deposit",
                "set the deposit",
                with(power, power != Power::AppMining, "deposit")?,
                &call,
            )
        }
        AdminCommittee::Cancel { motion } => Step::new(
            "cancel_motion",
            "cancel the motion",
            committees,
            &ICommittees::cancelCall { motion: U256::from(motion) },
        ),
        AdminCommittee::Unflag { function } => Step::new(
            "unflag",
            "lift the flag",
            Power::Flags.contract(&book)?,
            &IFunctionFlags::liftCall { id: function },
        ),
        AdminCommittee::Connect => {
            let insure = IFunctionJudge::setInsuranceCall { insurance: Power::Insurance.contract(&book)? };
            let support = ISwapReserve::setSupportCall { support: Power::Support.contract(&book)? };
            let steps = [
                book.function_judge.map(|at| Step::new("set_insurance", "name insurance", at, &insure)),
                book.swap_reserve.map(|at| Step::new("set_support", "name network support", at, &support)),
            ];
            return send(context, steps.into_iter().flatten().collect()).await;
        }
    };
    send(context, vec![step]).await
}

pub(super) async fn council(context: &Context, args: AdminCouncil) -> Result<Report> {
    let book = context.chain().await?.book.clone();
    let (account, timelock) = (part(book.council, "council")?, part(book.timelock, "council")?);
    let steps = match args {
        AdminCouncil::Nominator { account: nominator, names } => {
            vec![Step::new(
                "set_nominator",
                "set the nominator",
                account,
                &ICouncil::setNominatorCall { nominator, names },
            )]
        }
        AdminCouncil::Cancel { motion } => {
            vec![Step::new(
                "cancel_motion",
                "cancel the motion",
                account,
                &ICouncil::cancelCall { motion: U256::from(motion) },
            )]
        }
        AdminCouncil::Empower { revoke } => {
            Vec::from(COUNCIL_ROLES.map(|(name, _)| keccak256(name)).map(|role| match revoke {
                true => Step::new(
                    "revoke_role",
                    "take the role away",
                    timelock,
                    &ITimelock::revokeRoleCall { role, account },
                ),
                false => Step::new(
                    "grant_role",
                    "give the role",
                    timelock,
                    &ITimelock::grantRoleCall { role, account },
                ),
            }))
        }
    };
    send(context, steps).await
}

pub(super) async fn role(context: &Context, name: &str, account: Address, revoke: bool) -> Result<Report> {
    let at = context.chain().await?.book.access_manager;
    let role =
        ROLES.iter().position(|known| known.eq_ignore_ascii_case(name)).expect("clap has checked it") as u64;
    let step = match revoke {
        true => Step::new(
            "revoke_role",
            "take the role away",
            at,
            &IAccessManager::revokeRoleCall { role, account },
        ),
        false => Step::new(
            "grant_role",
            "give the role",
            at,
            &IAccessManager::grantRoleCall { role, account, delay: 0 },
        ),
    };
    send(context, vec![step]).await
}

/// Reports the steps in the words of a proposal.
async fn send(context: &Context, steps: Vec<Step>) -> Result<Report> {
    let calls: Vec<Call> =
        steps.iter().map(|step| Call { to: step.to, ether: U256::ZERO, data: step.input.clone() }).collect();
    let (changes, sender) =
        (context.client().await?.governance().await?.describe(&calls).await?, context.sender().await?);
    let transactions = sender.send_each(steps).await?;
    sender.finish()?;
    Ok(Report::new(
        &json!({"changes": changes, "transactions": transactions}),
        format!("done: {}", changes.join("; ")),
    ))
}
