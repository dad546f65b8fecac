//! `iono admin foundation`: the foundation's account, and what it delegates to new providers (SP-4).

use alloy::primitives::{Address, U256};
use iono_admin::foundation::{Delegation, Delegations, Foundation};
use iono_client::Result;
use iono_client::spon::Spon;
use iono_client::time::format_span;
use serde::Serialize;

use super::changes_report;
use crate::args::admin::Foundation as Args;
use crate::commands::stake::unstaked_report;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct DelegationsDocument<'a> {
    foundation: Address,
    threshold_bp: u64,
    delegations: &'a [Delegation],
    unbonding: Vec<Unbonding>,
}

#[derive(Serialize)]
struct Unbonding {
    request: u64,
    provider: u32,
    tokens: Spon,
    until: u64,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    let client = context.client().await?;
    let foundation = Foundation::of(client).await?;
    let with_symbol = |amount: Spon| foundation.spon().show(U256::from(amount.0));
    match args {
        Args::Invite { provider } => {
            let invited = foundation.invite(provider).await?;
            let whom = format!("provider {provider} of {}", invited.owner);
            let text = match &invited.delegation {
                Some(done) => format!(
                    "delegated {} to {whom}; it can bid from the next era on",
                    with_symbol(done.delegated)
                ),
                None => format!("{whom} has {} already", with_symbol(invited.stake)),
            };
            Ok(Report::new(&invited, text))
        }
        Args::Delegate { provider, amount } => {
            let done = foundation.delegate(provider, &amount).await?;
            let (_, now) = client.chain().head().await?;
            let text = format!(
                "delegated {} to provider {provider}; it counts from the next era and stays until the provider is \
                 well used, at most {}",
                with_symbol(done.delegated),
                format_span(done.committed_until.saturating_sub(now))
            );
            Ok(Report::new(&done, text))
        }
        Args::Reclaim { provider, amount } => {
            let unstaked = foundation.reclaim(provider, &amount).await?;
            unstaked_report(client.chain(), &unstaked).await
        }
        Args::Withdraw { request } => {
            let done = foundation.withdraw(request).await?;
            Ok(Report::new(&done, format!("paid {} to the foundation", with_symbol(done.withdrawn))))
        }
        Args::Replace { account } => Ok(changes_report(&foundation.replace(account).await?)),
        Args::Show => Ok(show(context, &foundation.delegations().await?)),
    }
}

fn show(context: &Context, all: &Delegations) -> Report {
    let mut rows: Vec<_> = all.delegations.iter().map(|delegation| row(delegation, all)).collect();
    let mut unbonding = Vec::new();
    for request in &all.unbonding {
        rows.push(vec![
            request.provider.to_string(),
            request.tokens.exact(),
            String::new(),
            format!("request {}: withdrawable {}", request.request, request.describe_wait(all.now)),
        ]);
        unbonding.push(Unbonding {
            request: request.request,
            provider: request.provider,
            tokens: request.tokens,
            until: request.until,
        });
    }
    let document = DelegationsDocument {
        foundation: all.foundation,
        threshold_bp: all.threshold_bp,
        delegations: &all.delegations,
        unbonding,
    };
    if rows.is_empty() {
        context.output.note("the foundation delegates to nobody");
        return Report::new(&document, "");
    }
    Report::new(&document, table(&["PROVIDER", "SPON", "USED", "STATE"], rows))
}

fn row(delegation: &Delegation, all: &Delegations) -> Vec<String> {
    let used = format!("{} of {}", whole_percent(delegation.utilisation_bp), whole_percent(all.threshold_bp));
    let state = if delegation.reclaimable {
        "reclaimable".to_owned()
    } else {
        format!("kept for {} more", format_span(delegation.committed_until - all.now))
    };
    vec![delegation.provider.to_string(), delegation.tokens.exact(), used, state]
}

fn whole_percent(basis_points: u64) -> String {
    format!("{}%", basis_points / 100)
}
