//! `iono send`: sends tokens of the key to another account, outside escrow.

use alloy::primitives::Address;
use iono_bindings::IERC20;
use iono_client::token::Tokens;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Amount, Error, ErrorKind, Result};
use serde::Serialize;

use crate::args::money::Send;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct TokensSent<'a> {
    from: Address,
    to: Address,
    token: &'a str,
    sent: Amount,
    balance: Amount,
    transactions: Vec<StepReceipt>,
}

pub(crate) async fn run(context: &Context, args: &Send) -> Result<Report> {
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let token = context.client().await?.pick_token(&tokens, args.token.as_deref())?;
    let amount = token.parse(&args.amount)?;
    if amount.is_zero() {
        return Err(Error::new(ErrorKind::Usage, "the amount is zero"));
    }
    if args.to.is_zero() {
        return Err(Error::new(
            ErrorKind::Usage,
            "the zero address belongs to nobody: what is sent there is lost",
        ));
    }
    // Tokens that are sent to a contract of the market are lost, but for SPON that fills the distributor or a pool.
    let book = &chain.book;
    let is_funding = token.spon
        && [book.class_rewards, book.insurance_fund, book.support_fund, book.app_mining]
            .contains(&Some(args.to));
    if let Some(name) = chain.book.name_of(args.to).filter(|_| !is_funding) {
        let why = format!("{} is the contract of {name}: what is sent there is lost", args.to);
        return Err(Error::new(ErrorKind::Usage, why)
            .hint("`iono deposit` pays into escrow, `iono stake add` stakes SPON"));
    }
    let sender = context.sender().await?;
    token.require_balance(&chain, sender.address(), amount).await?;
    let call = IERC20::transferCall { to: args.to, amount };
    let doing = format!("send {} to {}", token.show(amount), args.to);
    let sent = sender.send_last(Step::new("send", doing, token.asset, &call)).await?;
    let left = token.balance(&chain, sender.address()).await?;
    let result = TokensSent {
        from: sender.address(),
        to: args.to,
        token: &token.symbol,
        sent: token.amount(amount),
        balance: token.amount(left),
        transactions: vec![sent],
    };
    Ok(Report::new(&result, format!("sent {} to {}; {} left", token.show(amount), args.to, token.show(left))))
}
