//! `iono operator`: commands for an operator's owner (SP-14, SP-15).

use alloy::primitives::{Address, U256};
use iono_bindings::{IMatchTaskManager, IOperatorRegistry};
use iono_client::token::Tokens;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Amount, Client, Error, ErrorKind, Result};
use serde::Serialize;

use super::sent::send_only;
use super::{operator_register, operator_seat, operator_view, stake};
use crate::args::operator::Operator as Args;
use crate::context::Context;
use crate::operator_sets::{OperatorKind, OperatorSets};
use crate::operators;
use crate::output::Report;

const KIND: OperatorKind = OperatorKind::Matching;

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::Key { out } => operator_register::key(context, &out).await,
        Args::Register(args) => operator_register::register(context, KIND, args).await,
        Args::Announce { operator, url } => operator_register::announce(context, KIND, operator, url).await,
        Args::Stake { operator, amount } => {
            let client = context.client().await?;
            require_owner(client, operator).await?;
            Ok(stake::staked_report(&client.operator_staking().add(operator, &amount).await?))
        }
        Args::Unstake { operator, amount } => {
            let client = context.client().await?;
            let unstaked = client.operator_staking().undelegate(operator, &amount).await?;
            stake::unstaked_report(client.chain(), &unstaked).await
        }
        Args::Withdraw { request } => {
            Ok(stake::withdrawn_report(&context.client().await?.operator_staking().withdraw(request).await?))
        }
        Args::Enter { operator, evict } => operator_seat::enter(context, KIND, operator, evict).await,
        Args::Exit { operator } => operator_seat::exit(context, KIND, operator).await,
        Args::Sync { operator } => sync(context, operator).await,
        Args::List => operator_view::list(context).await,
        Args::Status { operator } => operator_view::status(context, operator).await,
        Args::Claim { operator, era, token } => claim(context, operator, era, token.as_deref()).await,
    }
}

/// Checks the owner first, since the staking contract's error would mention a provider.
async fn require_owner(client: &Client, operator: u32) -> Result<()> {
    let (owner, account) = (operators::owner(client.chain(), operator).await?, client.address().await?);
    if owner == account {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Refused, format!("{account} does not own operator {operator}"))
        .hint(format_args!("{owner} does: use its key")))
}

#[derive(Serialize)]
struct Synced {
    operator: u32,
}

async fn sync(context: &Context, operator: u32) -> Result<Report> {
    let sets = OperatorSets::open(context, KIND).await?;
    let call = IOperatorRegistry::syncCall { operator: U256::from(operator) };
    let step = operator_seat::change_step(&sets, "sync", operator, &call);
    let text = format!("operator {operator} is weighed anew");
    send_only(context, step, Synced { operator }, text).await
}

#[derive(Serialize)]
struct Payment<'a> {
    era: u32,
    token: &'a str,
    amount: Amount,
}

#[derive(Serialize)]
struct Claimed<'a> {
    operator: u32,
    owner: Address,
    paid: Vec<Payment<'a>>,
    transactions: Vec<StepReceipt>,
}

async fn claim(context: &Context, operator: u32, era: Option<u32>, token: Option<&str>) -> Result<Report> {
    let sets = OperatorSets::open(context, KIND).await?;
    let (chain, tokens) = (&sets.chain, Tokens::load(&sets.chain).await?);
    let token = token.map(|token| tokens.find(token)).transpose()?;
    let owner = operators::owner(chain, operator).await?;
    let eras = match era {
        Some(era) => vec![era],
        None => operators::recent_eras(chain, &sets.roster().await?, operator).await?,
    };
    let all = operators::performance(chain, &tokens, operator, &eras).await?;
    let due: Vec<_> = all
        .into_iter()
        .filter(|part| !part.unclaimed.is_zero())
        .filter(|part| token.is_none_or(|token| part.token.id == token.id))
        .collect();
    if due.is_empty() {
        return Err(Error::new(ErrorKind::NotFound, format!("nothing waits for operator {operator}")).hint(
            format_args!(
                "`iono operator status {operator}` shows what it matched and missed; --era names an older era"
            ),
        ));
    }
    let sender = context.sender().await?;
    let (mut transactions, mut paid, mut lines) = (Vec::new(), Vec::new(), Vec::new());
    for part in due {
        let call = IMatchTaskManager::claimCall {
            operator: U256::from(operator),
            era: U256::from(part.era),
            token: U256::from(part.token.id),
        };
        let doing = format!("claim the fees of era {}", part.era);
        let sent = sender.send(Step::new("claim", doing, chain.book.match_task_manager, &call)).await?;
        let Some(sent) = sent else { continue };
        let amount =
            sent.event::<IMatchTaskManager::RewardClaimed>().map_or(U256::ZERO, |event| event.amount);
        paid.push(Payment { era: part.era, token: &part.token.symbol, amount: part.token.amount(amount) });
        lines.push(format!("era {}: {} to {owner}", part.era, part.token.show(amount)));
        transactions.push(sent);
    }
    sender.finish()?;
    let result = Claimed { operator, owner, paid, transactions };
    Ok(Report::new(&result, lines.join("\n")))
}
