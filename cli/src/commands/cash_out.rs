//! `iono cash-out`, `iono provider cash-out` and, for the market's fees, `iono admin collect-fees`.

use iono_client::Result;
use iono_client::earnings::{CashedOut, FeesCollected, Payee};

use crate::args::money::CashOut;
use crate::context::Context;
use crate::output::Report;

/// Pays out an account's ledger, such as a matchmaker's match fees or the foundation's collected fees.
pub(crate) async fn account(context: &Context, args: &CashOut) -> Result<Report> {
    let payee = match args.payee {
        Some(payee) => payee,
        None => context.address().await?,
    };
    Ok(report(&context.client().await?.cash_out(Payee::Account(payee), args.token.as_deref()).await?))
}

pub(super) async fn provider(context: &Context, provider: u32, token: Option<&str>) -> Result<Report> {
    Ok(report(&context.client().await?.cash_out(Payee::Provider(provider), token).await?))
}

pub(super) fn report(paid: &CashedOut) -> Report {
    Report::new(paid, format!("paid {} to {}", paid.amount, paid.to))
}

pub(super) async fn collect_fees(context: &Context, token: Option<&str>) -> Result<Report> {
    let fees = context.client().await?.collect_fees(token).await?;
    let FeesCollected { token, foundation, collected, paid_out, .. } = &fees;
    let text = if fees.transactions.is_empty() {
        format!("no fees wait in {token}")
    } else {
        format!("collected {collected}; paid {paid_out} to the foundation, {foundation}")
    };
    Ok(Report::new(&fees, text))
}
