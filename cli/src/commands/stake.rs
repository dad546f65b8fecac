//! `iono stake`: SPON stakes and delegations (SP-3, SP-4). Stakes of operators use the same functions (SP-15).

use iono_client::chain::Chain;
use iono_client::staking::{StakeWithdrawn, Staked, Unstaked};
use iono_client::time::format_span;
use iono_client::{Client, Result};

use crate::args::provider::Stake;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Stake) -> Result<Report> {
    let client = context.client().await?;
    let staking = client.staking();
    match args {
        Stake::Show => show(context, client).await,
        Stake::Add { provider, amount } => Ok(staked_report(&staking.add(provider, &amount).await?)),
        Stake::Delegate { provider, amount } => {
            let done = staking.delegate(provider, &amount).await?;
            let spon = done.delegated.exact();
            let text = format!("delegated {spon} SPON to provider {provider}; it counts from the next era");
            Ok(Report::new(&done, text))
        }
        Stake::Undelegate { provider, amount } => {
            unstaked_report(client.chain(), &staking.undelegate(provider, &amount).await?).await
        }
        Stake::Redelegate { from, to, amount } => {
            let text = format!(
                "moves from provider {from} to {to} when it has unbonded; `iono stake withdraw` completes it"
            );
            Ok(Report::new(&staking.redelegate(from, to, &amount).await?, text))
        }
        Stake::Refund => {
            let done = client.claim_refunds().await?;
            Ok(Report::new(&done, format!("got {} SPON back", done.refunded.exact())))
        }
        Stake::Withdraw { request } => Ok(withdrawn_report(&staking.withdraw(request).await?)),
    }
}

pub(super) fn staked_report(done: &Staked) -> Report {
    Report::new(done, format!("staked {} SPON for {}", done.staked.exact(), done.pool))
}

pub(super) async fn unstaked_report(chain: &Chain, done: &Unstaked) -> Result<Report> {
    let (_, now) = chain.head().await?;
    let spon = done.tokens.exact();
    let left = format_span(done.until.saturating_sub(now));
    Ok(Report::new(done, format!("request {}: {spon} SPON can be withdrawn in {left}", done.request)))
}

pub(super) fn withdrawn_report(done: &StakeWithdrawn) -> Report {
    Report::new(done, format!("withdrew {} SPON", done.withdrawn.exact()))
}

async fn show(context: &Context, client: &Client) -> Result<Report> {
    let all = client.stakes().await?;
    if all.stakes.is_empty() && all.unbonding.is_empty() {
        context.output.note(&format!("{} has no stake", all.account));
        return Ok(Report::new(&all, ""));
    }
    let (_, now) = client.chain().head().await?;
    let staked = all
        .stakes
        .iter()
        .map(|stake| vec![stake.provider.to_string(), stake.tokens.exact(), "staked".to_owned()]);
    let unbonding = all.unbonding.iter().map(|one| {
        let request = one.request;
        let when = one.describe_wait(now);
        let state = match one.target {
            0 => format!("request {request}: withdrawable {when}"),
            target => format!("request {request}: goes to provider {target}, {when}"),
        };
        vec![one.provider.to_string(), one.tokens.exact(), state]
    });
    Ok(Report::new(&all, table(&["PROVIDER", "SPON", "STATE"], staked.chain(unbonding))))
}
