//! `iono admin foundation`: the foundation delegates to new providers, and reclaims the stake once their capacity
//! is well used (SP-4).

use alloy::primitives::{Address, U256};
use iono_bindings::IFoundationDelegation;
use iono_client::chain::{CallContext, Chain};
use iono_client::providers::Provider;
use iono_client::spon::Spon;
use iono_client::staking::{StakeWithdrawn, StakingPools, parse_payment, send_withdrawals};
use iono_client::token::{Token, Tokens};
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result, allowance, time};
use serde::Serialize;

use super::stake::unstaked_report;
use crate::args::admin::Foundation;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Foundation) -> Result<Report> {
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let spon = tokens.by_id(0)?;
    match args {
        Foundation::Delegate { provider, amount } => delegate(context, &chain, spon, provider, &amount).await,
        Foundation::Reclaim { provider, amount } => reclaim(context, &chain, spon, provider, &amount).await,
        Foundation::Withdraw { request } => withdraw(context, &chain, spon, request).await,
        Foundation::Show => show(context, &chain, spon).await,
    }
}

#[derive(Serialize)]
struct Delegated {
    provider: u32,
    delegated: Spon,
    committed_until: u64,
    transactions: Vec<StepReceipt>,
}

async fn delegate(
    context: &Context,
    chain: &Chain,
    spon: &Token,
    provider: u32,
    amount: &str,
) -> Result<Report> {
    let at = *chain.foundation()?.address();
    let sender = context.sender().await?;
    let tokens = parse_payment(chain, &sender, spon, amount).await?;
    let mut sent = Vec::new();
    allowance::approve(chain, &sender, spon, at, tokens, &mut sent).await?;
    let call = IFoundationDelegation::delegateCall {
        provider: U256::from(provider),
        tokens,
        minShares: StakingPools::of_providers(chain).min_shares(provider, tokens).await?,
    };
    let doing = format!("delegate {} of the foundation to provider {provider}", spon.show(tokens));
    let last = sender.send_last(Step::new("delegate", doing, at, &call)).await?;
    let event = last
        .event::<IFoundationDelegation::FoundationDelegated>()
        .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no delegation"))?;
    sent.push(last);
    let until: u64 = event.committedUntil.saturating_to();
    let (_, now) = chain.head().await?;
    let result = Delegated { provider, delegated: tokens.into(), committed_until: until, transactions: sent };
    let text = format!(
        "delegated {} to provider {provider}; it counts from the next era and stays until the provider is well used, at most {}",
        spon.show(tokens),
        time::format_span(until.saturating_sub(now))
    );
    Ok(Report::new(&result, text))
}

async fn reclaim(
    context: &Context,
    chain: &Chain,
    spon: &Token,
    provider: u32,
    amount: &str,
) -> Result<Report> {
    let at = *chain.foundation()?.address();
    let pools = StakingPools::of_providers(chain);
    let held = pools
        .staking
        .sharesOf(U256::from(provider), at)
        .call()
        .await
        .or_call("cannot read the foundation's delegation")?;
    let shares = match amount {
        "all" => held,
        amount => pools.shares_for(provider, spon.parse(amount)?).await?,
    };
    if held.is_zero() || shares > held {
        let what = if held.is_zero() { "nothing" } else { "less than that" };
        return Err(Error::new(
            ErrorKind::NotFound,
            format!("the foundation has {what} at provider {provider}"),
        )
        .hint("`iono admin foundation show` says what; `all` takes everything"));
    }
    let sender = context.sender().await?;
    let call = IFoundationDelegation::reclaimCall { provider: U256::from(provider), shares };
    let doing = format!("reclaim the foundation's delegation from provider {provider}");
    let sent = sender.send_last(Step::new("reclaim", doing, at, &call)).await?;
    unstaked_report(chain, &pools.unbonding_started(provider, sent)?).await
}

async fn withdraw(context: &Context, chain: &Chain, spon: &Token, request: Option<u64>) -> Result<Report> {
    let at = *chain.foundation()?.address();
    let requests = StakingPools::of_providers(chain).withdrawable_requests(chain, at, request).await?;
    if requests.is_empty() {
        return Err(Error::new(ErrorKind::NotFound, "nothing of the foundation's has unbonded")
            .hint("`iono admin foundation show` says when"));
    }
    let sender = context.sender().await?;
    let call = |request| IFoundationDelegation::withdrawCall { request };
    let sent = send_withdrawals(&sender, at, requests, call).await?;
    let repaid = sent.iter().filter_map(StepReceipt::event::<IFoundationDelegation::FoundationRepaid>);
    let total: U256 = repaid.map(|event| event.tokens).sum();
    let result = StakeWithdrawn { withdrawn: total.into(), transactions: sent };
    Ok(Report::new(&result, format!("paid {} to the foundation", spon.show(total))))
}

#[derive(Serialize)]
struct Delegation {
    provider: u32,
    tokens: Spon,
    utilisation_bp: u64,
    committed_until: u64,
    reclaimable: bool,
}

#[derive(Serialize)]
struct Unbonding {
    request: u64,
    provider: u32,
    tokens: Spon,
    until: u64,
}

#[derive(Serialize)]
struct Delegations {
    foundation: Address,
    threshold_bp: u64,
    delegations: Vec<Delegation>,
    unbonding: Vec<Unbonding>,
}

async fn show(context: &Context, chain: &Chain, spon: &Token) -> Result<Report> {
    let contract = chain.foundation()?;
    let unread = "cannot read the foundation's delegations";
    let threshold: u64 = contract.threshold().call().await.or_call(unread)?.saturating_to();
    let foundation = contract.foundation().call().await.or_call(unread)?;
    let (_, now) = chain.head().await?;
    let (mut rows, mut delegations) = (Vec::new(), Vec::new());
    for provider in Provider::all(chain).await? {
        let id = U256::from(provider.id);
        let shares = chain.staking().sharesOf(id, *contract.address()).call().await.or_call(unread)?;
        if shares.is_zero() {
            continue;
        }
        let tokens = chain.staking().tokensFor(id, shares).call().await.or_call(unread)?;
        let used: u64 = contract.utilisationOf(id).call().await.or_call(unread)?.saturating_to();
        let until: u64 = contract.committedUntil(id).call().await.or_call(unread)?.saturating_to();
        let reclaimable = used >= threshold || now >= until;
        rows.push(vec![
            provider.id.to_string(),
            spon.plain(tokens),
            format!("{} of {}", percent(used), percent(threshold)),
            if reclaimable {
                "reclaimable".to_owned()
            } else {
                format!("kept for {} more", time::format_span(until - now))
            },
        ]);
        delegations.push(Delegation {
            provider: provider.id,
            tokens: tokens.into(),
            utilisation_bp: used,
            committed_until: until,
            reclaimable,
        });
    }
    let mut unbonding = Vec::new();
    for request in StakingPools::of_providers(chain).unbonding_requests(chain, *contract.address()).await? {
        rows.push(vec![
            request.provider.to_string(),
            request.tokens.exact(),
            String::new(),
            format!("request {}: withdrawable {}", request.request, request.describe_wait(now)),
        ]);
        unbonding.push(Unbonding {
            request: request.request,
            provider: request.provider,
            tokens: request.tokens,
            until: request.until,
        });
    }
    let result = Delegations { foundation, threshold_bp: threshold, delegations, unbonding };
    if rows.is_empty() {
        context.output.note("the foundation delegates to nobody");
        return Ok(Report::new(&result, ""));
    }
    Ok(Report::new(&result, table(&["PROVIDER", "SPON", "USED", "STATE"], rows)))
}

/// Basis points as whole percent.
fn percent(basis_points: u64) -> String {
    format!("{}%", basis_points / 100)
}
