//! `iono swap`: the pool, limit orders, STB and the swap reserve.
//!
//! The pool trades SPON for dollars. STB is a stablecoin, wrapped one to one. The swap reserve gets a part of the fees
//! of function calls, and buys SPON with it.

use iono_client::{Error, ErrorKind, Result};
use iono_economy::exchange::{Buyback, DEFAULT_SLIPPAGE, Exchange, Side};
use iono_economy::limit_orders::SignedOrder;
use iono_economy::{Economy, Sent};

use super::text::date;
use crate::args::swap::{self, Swap};
use crate::context::Context;
use crate::output::{Report, format_pairs};

pub(super) async fn run(context: &Context, args: Swap) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let traded = match args {
        Swap::Show => return Ok(show(&economy.exchange().await?)),
        Swap::Buy { dollars, slippage } => {
            economy.swap(Side::Buy, &dollars, slippage.unwrap_or(DEFAULT_SLIPPAGE)).await?
        }
        Swap::Sell { spon, slippage } => {
            economy.swap(Side::Sell, &spon, slippage.unwrap_or(DEFAULT_SLIPPAGE)).await?
        }
        // The flag of `wrap` says whether to unwrap.
        Swap::Wrap { amount } => economy.wrap(&amount, false).await?,
        Swap::Unwrap { amount } => economy.wrap(&amount, true).await?,
        Swap::Fill { file, pay, take } => {
            let order = SignedOrder::read(&file)?;
            economy.fill_order(&order, take.as_deref(), &pay).await?
        }
        Swap::Order { out, .. } if out.exists() => {
            return Err(Error::new(ErrorKind::Usage, format!("{} exists", out.display()))
                .hint("an order needs its file to be cancelled; name another"));
        }
        Swap::Order { side, spon, price, valid_for, out } => {
            let side = match side {
                swap::Side::Buy => Side::Buy,
                swap::Side::Sell => Side::Sell,
            };
            let made = economy.make_order(side, &spon, &price, valid_for.into()).await?;
            let offer = &made.result;
            offer.order.write(&out)?;
            let until = date(offer.order.expiry);
            let text = format!(
                "whoever has {} can take {} for {} until {until}",
                out.display(),
                offer.sells,
                offer.buys
            );
            return Ok(Report::new(&made, text));
        }
        Swap::Cancel { file } => {
            let cancelled = economy.cancel_order(SignedOrder::read(&file)?).await?;
            return Ok(Report::new(&cancelled, "the order is cancelled"));
        }
        Swap::Buyback => return Ok(report_buyback(&economy.buyback().await?)),
    };
    Ok(Report::new(&traded, format!("paid {}, and got {}", traded.result.paid, traded.result.received)))
}

fn report_buyback(bought: &Sent<Buyback>) -> Report {
    let Buyback { dollars, spon, burnt, supported } = &bought.result;
    let purchase = if spon.0 == 0 {
        "only noted the price".to_owned()
    } else {
        format!("bought {spon} SPON for {dollars}")
    };
    let text =
        format!("the reserve has {purchase}; {burnt} SPON are burnt, and network support got {supported}");
    Report::new(bought, text)
}

fn show(exchange: &Exchange) -> Report {
    let Exchange { pool, pool_dollars, pool_spon, price, split, reserve, buys_from, .. } = exchange;
    let price = match price {
        Some(price) => format!("{price} for a SPON"),
        None => "none; the pool is empty".to_owned(),
    };
    let text = format_pairs(&[
        ("price", price),
        ("pool", format!("{pool_spon} SPON and {pool_dollars}, at {pool}")),
        ("call fees", split.as_deref().unwrap_or("not split").to_owned()),
        ("reserve", reserve.join(", ")),
        ("buys from", date(*buys_from)),
    ]);
    Report::new(exchange, text)
}
