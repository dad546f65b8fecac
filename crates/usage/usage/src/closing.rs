//! Ends a fund. Each run begins with the chain's state, so it can be interrupted and repeated.
//!
//! The owner cannot close a channel at once. It first gives *notice*, which starts a period in which the payee can
//! still redeem its vouchers. A run after that period closes the channel, and withdraws what is left.

#[cfg(test)]
mod tests;

use alloy::primitives::{B256, Bytes, U256};
use iono_bindings::{Channel, FundSettings, IUsageBook};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::Amount;
use iono_transactor::tx::StepReceipt;
use serde::Serialize;

use crate::book::{UsageBook, encoded};

/// The most channels that one transaction gives notice to or closes.
const CHANNELS_PER_TRANSACTION: usize = 100;

/// How far the closing of a fund has come.
#[derive(Debug, Clone, Serialize)]
pub struct Closed {
    /// The id of the fund.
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
        let sender = self.transactor.sender().await?;
        let fund = self.fund(id).await?;
        if fund.owner != sender.address() {
            return Err(Error::new(ErrorKind::Refused, format!("fund {id} belongs to {}", fund.owner))
                .hint("nothing was sent; use the owner's key"));
        }
        let token = self.token_of(&fund).await?;
        let mut sent = Vec::new();

        // The manager goes first, since it could reserve again what is freed.
        if fund.settings != FundSettings::default() {
            let call = IUsageBook::configureCall { fund: id, settings: FundSettings::default() };
            let step = self.step("dismiss", "dismiss the fund's manager", &call);
            sent.extend(sender.send(step).await?);
        }

        let (_, block_time) = self.transactor.chain().head().await?;
        let now = U256::from(block_time);
        let channels = self.channels(id).await?;
        let calls: Vec<Bytes> = channels.iter().filter_map(|channel| ending_call(channel, now)).collect();
        for batch in calls.chunks(CHANNELS_PER_TRANSACTION) {
            let call = IUsageBook::multicallCall { calls: batch.to_vec() };
            let step = self.step("end_channels", "end the fund's channels", &call);
            sent.extend(sender.send(step).await?);
        }

        // Channels that were closed have freed money.
        let book = self.snapshot().await?;
        let fund = book.fund(id).await?;
        let repeat_at = end_of_last_notice(&book.channels(id).await?, now);
        if !fund.free.is_zero() {
            let call =
                IUsageBook::withdrawCall { fund: id, token: fund.token, amount: fund.free, to: fund.owner };
            let step = self.step("withdraw", format!("withdraw {}", token.show(fund.free)), &call);
            sent.extend(sender.send(step).await?);
        }
        sender.finish()?;
        Ok(Closed {
            fund: id,
            withdrawn: token.amount(fund.free),
            reserved: token.amount(fund.reserved),
            repeat_at,
            transactions: sent,
        })
    }
}

/// What a fund's owner does next to end a channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NextStep {
    GiveNotice,
    /// The payee may redeem its vouchers until the notice ends.
    AwaitNotice,
    Close,
    /// The channel is closed.
    Done,
}

/// Decides the next step for a channel at the chain's time `now`.
fn next_step(channel: &Channel, now: U256) -> NextStep {
    if channel.closed {
        NextStep::Done
    } else if channel.closesAt.is_zero() {
        NextStep::GiveNotice
    } else if channel.closesAt <= now {
        NextStep::Close
    } else {
        NextStep::AwaitNotice
    }
}

/// The call for a channel's next step, if that step is a call.
fn ending_call(channel: &Channel, now: U256) -> Option<Bytes> {
    let key = channel.key.clone();
    match next_step(channel, now) {
        NextStep::GiveNotice => Some(encoded(&IUsageBook::giveNoticeCall { key })),
        NextStep::Close => Some(encoded(&IUsageBook::closeCall { key })),
        NextStep::AwaitNotice | NextStep::Done => None,
    }
}

/// Unix seconds from which all open channels can be closed, or `None` if none is open.
fn end_of_last_notice(channels: &[Channel], now: U256) -> Option<u64> {
    let open = channels.iter().filter(|channel| !channel.closed);
    let latest = open.map(|channel| channel.closesAt).max()?;
    // A lagging RPC may not show a notice yet.
    Some(latest.max(now).saturating_to())
}
