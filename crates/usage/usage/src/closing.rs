//! Ends a fund. Each run begins with the chain's state, so it can be interrupted and repeated.

use alloy::primitives::{B256, Bytes, U256};
use iono_bindings::{FundSettings, IUsageBook};
use iono_client::tx::StepReceipt;
use iono_client::{Amount, Error, ErrorKind, Result};
use serde::Serialize;

use crate::book::{UsageBook, encoded};

/// Notices or closes in one transaction.
const BATCH: usize = 100;

/// How far the closing of a fund has come.
#[derive(Debug, Clone, Serialize)]
pub struct Closed {
    /// The fund.
    pub fund: B256,
    /// What this run paid to the owner.
    pub withdrawn: Amount,
    /// What channels hold until their notice ends.
    pub reserved: Amount,
    /// Unix seconds from which another run frees what the payees have not redeemed; `None` if no channel is open.
    pub repeat_at: Option<u64>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl UsageBook {
    /// Dismisses the manager and the standby, gives notice to every channel, closes those whose notice has ended, and pays
    /// the free money to the owner.
    pub async fn close(&self, id: B256) -> Result<Closed> {
        let (sender, mut fund, mut sent) = (self.client.sender().await?, self.fund(id).await?, Vec::new());
        if fund.owner != sender.address() {
            return Err(Error::new(ErrorKind::Refused, format!("fund {id} belongs to {}", fund.owner))
                .hint("nothing was sent; use the owner's key"));
        }
        let token = self.token_of(&fund).await?;
        // First, since a manager could reserve again what is freed.
        if fund.settings != FundSettings::default() {
            let call = IUsageBook::configureCall { fund: id, settings: FundSettings::default() };
            sent.extend(sender.send(self.step("dismiss", "dismiss the fund's manager", &call)).await?);
        }

        let now = U256::from(self.client.chain().head().await?.1);
        let open = self.channels(id).await?.into_iter().filter(|channel| !channel.closed);
        let due = open.filter(|channel| channel.closesAt <= now).map(|channel| {
            if channel.closesAt.is_zero() {
                encoded(&IUsageBook::giveNoticeCall { key: channel.key })
            } else {
                encoded(&IUsageBook::closeCall { key: channel.key })
            }
        });
        for calls in due.collect::<Vec<Bytes>>().chunks(BATCH) {
            let call = IUsageBook::multicallCall { calls: calls.to_vec() };
            sent.extend(sender.send(self.step("end_channels", "end the fund's channels", &call)).await?);
        }

        fund = self.fund(id).await?;
        let open = self.channels(id).await?.into_iter().filter(|channel| !channel.closed);
        // A lagging RPC may not show a notice yet.
        let repeat_at = open.map(|channel| channel.closesAt.max(now).saturating_to()).max();
        if !fund.free.is_zero() {
            let call =
                IUsageBook::withdrawCall { fund: id, token: fund.token, amount: fund.free, to: fund.owner };
            sent.extend(
                sender
                    .send(self.step("withdraw", format!("withdraw {}", token.show(fund.free)), &call))
                    .await?,
            );
        }
        sender.finish()?;
        let (withdrawn, reserved) = (token.amount(fund.free), token.amount(fund.reserved));
        Ok(Closed { fund: id, withdrawn, reserved, repeat_at, transactions: sent })
    }
}
