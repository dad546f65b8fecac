//! `iono provider`: approval for governance, settings and earnings for owners.

use std::collections::BTreeMap;

use alloy::primitives::{Address, U256};
use alloy::sol_types::SolCall;
use iono_bindings::{IEscrow, IProviderAccount, IProviderRegistry, ProviderRecord};
use iono_client::chain::{CallContext, Chain};
use iono_client::token::Tokens;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Amount, Result};
use iono_primitives::Region;
use serde::Serialize;

use super::sent::send_only;
use super::{cash_out, provider_view};
use crate::args::provider::Provider as Args;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct Rejected {
    proposal: u64,
}

#[derive(Serialize)]
struct SteppedDown {
    provider: u32,
    trust_tier: u8,
}

#[derive(Serialize)]
struct DrainingSet {
    provider: u32,
    draining: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::List => provider_view::list(context).await,
        Args::Show { provider } => provider_view::show(context, provider).await,
        Args::Proposals => proposals(context).await,
        Args::Approve { proposal } => approve(context, proposal).await,
        Args::Reject { proposal } => {
            let call = IProviderRegistry::rejectCall { proposal: U256::from(proposal) };
            let (doing, done) =
                (format!("reject proposal {proposal}"), format!("rejected proposal {proposal}"));
            send_to_registry(context, "reject", doing, &call, Rejected { proposal }, done).await
        }
        Args::StepDown { provider, tier } => {
            let call = IProviderRegistry::lowerTrustTierCall {
                provider: U256::from(provider),
                tier: U256::from(tier),
            };
            let (doing, done) = (
                format!("move provider {provider} down to tier {tier}"),
                format!("provider {provider} is in trust tier {tier} now"),
            );
            send_to_registry(
                context,
                "lower_trust_tier",
                doing,
                &call,
                SteppedDown { provider, trust_tier: tier },
                done,
            )
            .await
        }
        Args::Drain { provider, off } => {
            let call = IProviderRegistry::setDrainingCall { provider: U256::from(provider), draining: !off };
            let what = if off { "takes leases again" } else { "takes no new leases; the present ones stay" };
            let done = format!("provider {provider} {what}");
            let result = DrainingSet { provider, draining: !off };
            send_to_registry(
                context,
                "set_draining",
                format!("change provider {provider}"),
                &call,
                result,
                done,
            )
            .await
        }
        Args::Payout { provider, to } => payout(context, provider, to).await,
        Args::CashOut { provider, token } => cash_out::provider(context, provider, token.as_deref()).await,
        Args::Sweep { provider, token, to } => sweep(context, provider, token.as_deref(), to).await,
    }
}

/// Proposals that were neither approved nor rejected.
async fn pending_proposals(chain: &Chain) -> Result<BTreeMap<u64, (Address, ProviderRecord)>> {
    use IProviderRegistry::{ProposalRejected, ProviderProposed, ProviderRegistered};
    let at = chain.book.provider_registry;
    let none = [None, None, None];
    let (proposed, rejected, registered) = tokio::try_join!(
        chain.all_events::<ProviderProposed>(at, none),
        chain.all_events::<ProposalRejected>(at, none),
        chain.all_events::<ProviderRegistered>(at, none),
    )?;
    let mut waiting: BTreeMap<u64, _> = proposed
        .into_iter()
        .map(|(event, _)| (event.proposal.saturating_to(), (event.owner, event.record)))
        .collect();
    for (event, _) in rejected {
        waiting.remove(&event.proposal.saturating_to());
    }
    for (event, _) in registered {
        waiting.remove(&event.proposal.saturating_to());
    }
    Ok(waiting)
}

#[derive(Serialize)]
struct PendingProposal<'a> {
    proposal: u64,
    owner: Address,
    hot_key: Address,
    endpoint: &'a str,
    region: String,
}

async fn proposals(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let waiting = pending_proposals(&chain).await?;
    let result: Vec<_> = waiting
        .iter()
        .map(|(id, (owner, record))| PendingProposal {
            proposal: *id,
            owner: *owner,
            hot_key: record.hotKey,
            endpoint: &record.endpoint,
            region: Region(record.region).to_string(),
        })
        .collect();
    if waiting.is_empty() {
        context.output.note("no proposal waits");
        return Ok(Report::new(&result, ""));
    }
    let rows = waiting.iter().map(|(id, (owner, record))| {
        vec![id.to_string(), owner.to_string(), Region(record.region).to_string(), record.endpoint.clone()]
    });
    Ok(Report::new(&result, table(&["PROPOSAL", "OWNER", "REGION", "ENDPOINT"], rows)))
}

#[derive(Serialize)]
struct Approved {
    proposal: u64,
    provider: u32,
    transactions: Vec<StepReceipt>,
}

async fn approve(context: &Context, proposal: u64) -> Result<Report> {
    let chain = context.chain().await?;
    let sender = context.sender().await?;
    let call = IProviderRegistry::approveCall { proposal: U256::from(proposal) };
    let doing = format!("approve proposal {proposal}");
    let sent = sender.send_last(Step::new("approve", doing, chain.book.provider_registry, &call)).await?;
    let provider: u32 = sent
        .event::<IProviderRegistry::ProviderRegistered>()
        .map_or(0, |event| event.provider.saturating_to());
    let result = Approved { proposal, provider, transactions: vec![sent] };
    Ok(Report::new(&result, format!("proposal {proposal} is provider {provider} now")))
}

async fn send_to_registry<C: SolCall>(
    context: &Context,
    name: &'static str,
    doing: String,
    call: &C,
    result: impl Serialize,
    text: String,
) -> Result<Report> {
    let chain = context.chain().await?;
    let step = Step::new(name, doing, chain.book.provider_registry, call);
    send_only(context, step, result, text).await
}

#[derive(Serialize)]
struct PayoutSet {
    provider: u32,
    payout: Address,
}

async fn payout(context: &Context, provider: u32, to: Address) -> Result<Report> {
    let chain = context.chain().await?;
    let call = IEscrow::setPayoutCall { provider: U256::from(provider), payout: to };
    let doing = format!("set the payout of provider {provider}");
    let step = Step::new("set_payout", doing, chain.book.escrow, &call);
    let result = PayoutSet { provider, payout: to };
    let text = format!("provider {provider} is paid to {to} now");
    send_only(context, step, result, text).await
}

#[derive(Serialize)]
struct Swept<'a> {
    provider: u32,
    account: Address,
    token: &'a str,
    amount: Amount,
    to: Address,
    transactions: Vec<StepReceipt>,
}

async fn sweep(context: &Context, provider: u32, token: Option<&str>, to: Option<Address>) -> Result<Report> {
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let token = context.client().await?.pick_token(&tokens, token)?;
    let sender = context.sender().await?;
    let to = to.unwrap_or_else(|| sender.address());
    let account = chain
        .registry()
        .accountOf(U256::from(provider))
        .call()
        .await
        .or_call("cannot read the provider's account")?;
    let call = IProviderAccount::sweepCall { asset: token.asset, to };
    let doing = format!("sweep the account of provider {provider}");
    let sent = sender.send_last(Step::new("sweep", doing, account, &call)).await?;
    let amount = sent.event::<IProviderAccount::Swept>().map_or(U256::ZERO, |event| event.amount);
    let result = Swept {
        provider,
        account,
        token: &token.symbol,
        amount: token.amount(amount),
        to,
        transactions: vec![sent],
    };
    Ok(Report::new(&result, format!("took {} out of {account}", token.show(amount))))
}
