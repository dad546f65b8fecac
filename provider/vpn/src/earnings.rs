//! `earnings`: from the bytes to the payout, with each deduction.

use std::fmt;

use alloy::primitives::{Address, U256};
use anyhow::Result;
use iono_client::Amount;
use iono_daemon::settings::Settings as _;
use iono_metered::{Dialer, Market};
use iono_primitives::money::format_decimal;
use iono_usage::net_of;
use iono_vault::SigningKey;
use serde::Serialize;

use crate::config::Config;
use crate::payout::ledger;
use crate::store::Store;

#[derive(Serialize)]
pub(crate) struct Earnings {
    account: Address,
    tokens: Vec<InToken>,
    transactions: usize,
    gas: u64,
    /// In the chain's native token.
    gas_cost: String,
}

/// `billed` = `unredeemed` + `fee` + `in_escrow` + `on_key` + `paid_out`.
#[derive(Serialize)]
struct InToken {
    token: String,
    passes: usize,
    bytes: u64,
    billed: Amount,
    unredeemed: Amount,
    fee: Amount,
    in_escrow: Amount,
    on_key: Amount,
    paid_out: Amount,
}

pub(crate) async fn read(config: &Config) -> Result<Earnings> {
    let (store, account) = (Store::open(config.data_dir()).await?, config.keys().open().await?.address());
    let market = Market::for_daemon(config.chain(), &Dialer::new(&SigningKey::random(), true)?)?;
    let (client, rows, mut tokens) = (market.client().await?, store.rows(true).await?, Vec::new());
    for token in client.tokens().await?.0 {
        let own: Vec<_> = rows.iter().filter(|row| row.record.token == token.id).collect();
        if own.is_empty() {
            continue;
        }
        let owed = own
            .iter()
            .map(|row| if row.record.is_closed { row.record.paid } else { row.record.owed(row.used) });
        let (billed, paid): (U256, U256) = (owed.sum(), own.iter().map(|row| row.record.paid).sum());
        let net: U256 = own.iter().map(|row| net_of(row.record.paid)).sum();
        let (in_escrow, on_key) =
            (ledger(client.chain(), account, &token).await?, token.balance(client.chain(), account).await?);
        tokens.push(InToken {
            token: token.symbol.clone(),
            passes: own.len(),
            bytes: own.iter().map(|row| row.used).fold(0, u64::saturating_add),
            billed: token.amount(billed),
            unredeemed: token.amount(billed - paid),
            fee: token.amount(paid - net),
            in_escrow: token.amount(in_escrow),
            on_key: token.amount(on_key),
            paid_out: token.amount(net.saturating_sub(in_escrow + on_key)),
        });
    }
    let sent = store.transactions().await?;
    let gas_cost = format_decimal(sent.iter().map(|(_, wei)| *wei).sum(), 18);
    Ok(Earnings {
        account,
        tokens,
        transactions: sent.len(),
        gas: sent.iter().map(|(gas, _)| gas).sum(),
        gas_cost,
    })
}

impl fmt::Display for Earnings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for one in &self.tokens {
            writeln!(f, "{} passes in {} have used {} bytes", one.passes, one.token, one.bytes)?;
            for (name, amount) in [
                ("billed", &one.billed),
                ("- not redeemed yet", &one.unredeemed),
                ("- the foundation's fee", &one.fee),
                ("- waiting in escrow", &one.in_escrow),
                ("- on the exit's key", &one.on_key),
                ("= paid out", &one.paid_out),
            ] {
                writeln!(f, "  {name:24}{amount}")?;
            }
        }
        let Self { account, transactions, gas, gas_cost, .. } = self;
        write!(
            f,
            "{account} has sent {transactions} transactions, whose {gas} gas cost {gas_cost} of the native token"
        )
    }
}
