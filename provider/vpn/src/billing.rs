//! Reads the channels of passes, redeems what they owe, and closes those that have ended.

use std::sync::Arc;

use alloy::primitives::{Bytes, U256};
use alloy::sol_types::SolCall as _;
use anyhow::Result;
use iono_bindings::IUsageBook;
use iono_client::token::Tokens;
use iono_metered::cents;
use iono_usage::Channel;
use iono_vault::DAY;
use iono_vpn::Mode;

use crate::exit::Exit;
use crate::pass::{Pass, now};

/// Passes in one transaction.
const BATCH: usize = 50;
/// A closed pass is watched so long for a re-org, and one that the chain does not show for its return.
const KEPT: u64 = 3 * DAY;

impl Exit {
    /// For all passes.
    pub(crate) async fn bill(&self) -> Result<()> {
        let passes = self.all();
        // The time of the last traffic is exact to a day.
        let idle_since = now().saturating_sub((u64::from(self.settings.idle_days) + 1) * DAY);
        passes.iter().filter(|pass| pass.record().active_at < idle_since).for_each(|pass| pass.end());
        self.settle(passes.clone()).await?;
        self.store.save(&passes).await?;
        for pass in passes {
            let is_done = {
                let record = pass.record();
                (record.is_closed || record.limit.is_zero()) && now() > record.seen_at + KEPT
            };
            if is_done {
                pass.end();
                self.store.save(std::slice::from_ref(&pass)).await?;
                self.store.retire(pass.slot).await?;
                self.passes.lock().remove(&pass.id);
            }
        }
        Ok(())
    }

    /// Requests that wait for each other share a transaction.
    pub(crate) async fn close_ended(&self) -> Result<()> {
        let mut passes = self.all();
        passes.retain(|pass| {
            let record = pass.record();
            record.is_ended && !record.is_closed
        });
        self.settle(passes).await
    }

    async fn settle(&self, passes: Vec<Arc<Pass>>) -> Result<()> {
        let _turn = self.settling.lock().await;
        let channels = self.observe(&passes).await?;
        // What has ended by now is stopped and counted before it is billed.
        let ended: Vec<bool> = passes.iter().map(|pass| pass.record().is_ended).collect();
        self.apply().await;
        let (tokens, mut due) = (self.market.client().await?.tokens().await?, Vec::new());
        for ((pass, channel), is_ended) in passes.into_iter().zip(channels).zip(ended) {
            let calls = self.calls_for(&pass, &channel, is_ended, &tokens)?;
            due.extend((!calls.is_empty()).then_some((pass, calls)));
        }
        let mut outcome = Ok(());
        for batch in due.chunks(BATCH) {
            let (passes, calls): (Vec<_>, Vec<_>) = batch.iter().cloned().unzip();
            // A failure must not keep later batches from their money.
            let sent =
                self.send(self.market.book.1, IUsageBook::multicallCall { calls: calls.concat() }).await;
            if sent.is_ok() {
                tracing::info!(passes = passes.len(), "billed");
            }
            outcome = outcome.and(sent).and(self.observe(&passes).await.map(drop));
        }
        outcome
    }

    async fn observe(&self, passes: &[Arc<Pass>]) -> Result<Vec<Channel>> {
        let chain = self.market.client().await?.chain();
        let calls = passes
            .iter()
            .map(|pass| IUsageBook::channelOfCall { key: pass.terms.channel(pass.id) })
            .collect();
        let ((_, time), channels) = (chain.head().await?, chain.view_all(self.market.book.1, calls).await?);
        passes.iter().zip(&channels).for_each(|(pass, channel)| pass.observe(channel, time));
        Ok(channels)
    }

    fn calls_for(
        &self,
        pass: &Pass,
        channel: &Channel,
        is_ended: bool,
        tokens: &Tokens,
    ) -> Result<Vec<Bytes>> {
        let (record, mut calls) = (pass.record().clone(), Vec::new());
        if channel.closed || !record.fits(channel) {
            return Ok(calls);
        }
        let owed = record.owed(pass.used());
        let least = if is_ended {
            U256::ONE
        } else {
            cents(tokens.by_id(record.token)?, self.settings.min_redeem_cents)
        };
        if owed.saturating_sub(channel.paid) >= least {
            let total = owed.saturating_to();
            let voucher = match record.terms.mode {
                Mode::Metered => Some(self.vouchers().sign(&self.key, channel.key.clone(), total, total)?),
                Mode::Verified => record.voucher,
            };
            calls
                .push(IUsageBook::redeemCall { vouchers: voucher.into_iter().collect() }.abi_encode().into());
        }
        if is_ended {
            calls.push(IUsageBook::closeCall { key: channel.key.clone() }.abi_encode().into());
        }
        Ok(calls)
    }
}
