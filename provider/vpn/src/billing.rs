//! Reads the channels of passes, redeems what they owe, and closes those that have ended. [`claim`] has the rules.
//!
//! A *pass* is money that one user has reserved for its traffic, in a channel of `UsageBook`. It *ends* when the exit
//! stops its traffic for good. The exit then redeems the rest and *closes* the channel. Three days later, when no
//! re-org is expected any more, it *retires* the pass, which then stays only in the store.

use std::sync::Arc;
use std::time::Instant;

use alloy::primitives::{Bytes, U256};
use alloy::sol_types::SolCall as _;
use anyhow::Result;
use iono_bindings::IUsageBook;
use iono_metered::cents;
use iono_reader::token::Tokens;
use iono_time::Timestamp;
use iono_usage::{Channel, SignedVoucher};
use iono_vpn_protocol::Mode;

use crate::claim::{self, Stage};
use crate::exit::Exit;
use crate::pass::Pass;
use crate::record::Record;

/// The most passes that one transaction bills.
const PASSES_PER_TRANSACTION: usize = 50;

/// A pass with its channel, as a round of billing has read them.
struct Observed {
    pass: Arc<Pass>,
    channel: Channel,
    /// Whether the pass had ended before its bytes were last counted.
    is_ended: bool,
}

/// The calls that are to be sent for a pass.
struct Due {
    pass: Arc<Pass>,
    calls: Vec<Bytes>,
}

/// One round for all passes: ends the idle ones, settles, and retires those that pay no more.
pub(crate) async fn bill_all(exit: &Exit) -> Result<()> {
    let passes = exit.all_passes();
    for pass in &passes {
        let is_idle = pass.record().is_idle(exit.settings.idle_time(), Timestamp::now());
        if is_idle {
            pass.end();
        }
    }
    settle(exit, &passes).await?;
    exit.store.save(&passes).await?;
    for pass in &passes {
        let can_be_retired = pass.record().can_be_retired(Timestamp::now());
        if can_be_retired {
            retire(exit, pass).await?;
        }
    }
    Ok(())
}

/// Settles all passes that have ended and are not closed, so that requests which wait for each other share a
/// transaction.
pub(crate) async fn close_ended(exit: &Exit) -> Result<()> {
    let mut passes = exit.all_passes();
    passes.retain(|pass| {
        let record = pass.record();
        record.is_ended && !record.is_closed
    });
    settle(exit, &passes).await
}

async fn retire(exit: &Exit, pass: &Arc<Pass>) -> Result<()> {
    pass.end();
    exit.store.save(std::slice::from_ref(pass)).await?;
    exit.store.retire(pass.slot).await?;
    exit.passes.lock().remove(&pass.id);
    Ok(())
}

async fn settle(exit: &Exit, passes: &[Arc<Pass>]) -> Result<()> {
    let _turn = exit.settling.lock().await;
    let observed = observe(exit, passes).await?;
    // A pass that has ended by now is stopped and counted before it is billed. One that ends later waits for the
    // next round, since its last bytes may not be counted yet.
    exit.apply_to_tunnels().await;

    let tokens = exit.market.transactor().await?.tokens().await?;
    let mut due = Vec::new();
    for one in observed {
        let calls = calls_for(exit, &one, &tokens)?;
        if !calls.is_empty() {
            due.push(Due { pass: one.pass, calls });
        }
    }

    // A failure must not keep later batches from their money. The first failure is returned.
    let mut outcome = Ok(());
    for batch in due.chunks(PASSES_PER_TRANSACTION) {
        outcome = outcome.and(send_batch(exit, batch).await);
    }
    outcome
}

/// Sends the calls in one transaction, and reads the channels again whether or not it has succeeded.
async fn send_batch(exit: &Exit, batch: &[Due]) -> Result<()> {
    let calls = batch.iter().flat_map(|due| due.calls.clone()).collect();
    let sent = exit.send(exit.market.usage_book_address(), IUsageBook::multicallCall { calls }).await;
    if sent.is_ok() {
        tracing::info!(passes = batch.len(), "billed");
    }
    let passes: Vec<_> = batch.iter().map(|due| Arc::clone(&due.pass)).collect();
    let observed = observe(exit, &passes).await;
    sent.and(observed.map(drop))
}

/// Reads the channels of the passes, and updates their records.
async fn observe(exit: &Exit, passes: &[Arc<Pass>]) -> Result<Vec<Observed>> {
    let chain = exit.market.transactor().await?.chain();
    let calls =
        passes.iter().map(|pass| IUsageBook::channelOfCall { key: pass.terms.channel(pass.id) }).collect();
    // The time is read first, so that the channels are at least as new.
    let (_, block_time) = chain.head().await?;
    let read_at = Instant::now();
    let channels = chain.view_all(exit.market.usage_book_address(), calls).await?;

    let mut observed = Vec::new();
    for (pass, channel) in passes.iter().zip(channels) {
        pass.observe(&channel, Timestamp::from_secs(block_time), read_at);
        let is_ended = pass.record().is_ended;
        observed.push(Observed { pass: Arc::clone(pass), channel, is_ended });
    }
    Ok(observed)
}

fn calls_for(exit: &Exit, observed: &Observed, tokens: &Tokens) -> Result<Vec<Bytes>> {
    let Observed { pass, channel, is_ended } = observed;
    let record = pass.record().clone();
    if !claim::is_claimable(&record, channel) {
        return Ok(Vec::new());
    }
    let stage = if *is_ended {
        Stage::Ended
    } else {
        let token = tokens.by_id(record.token.0)?;
        Stage::Running { min_redeem: cents(token, exit.settings.min_redeem_cents) }
    };
    let claim = claim::decide(record.owed(pass.used_bytes()), channel, stage);

    let mut calls = Vec::new();
    if let Some(total) = claim.redeem {
        let vouchers = Vec::from_iter(voucher_for(exit, record, channel, total)?);
        calls.push(IUsageBook::redeemCall { vouchers }.abi_encode().into());
    }
    // The close comes after the redemption, since a closed channel pays nothing.
    if claim.close {
        calls.push(IUsageBook::closeCall { key: channel.key.clone() }.abi_encode().into());
    }
    Ok(calls)
}

/// The voucher to redeem for a pass. The exit signs for a metered pass itself. For a verified pass it has only what the
/// user has sent.
fn voucher_for(exit: &Exit, record: Record, channel: &Channel, total: U256) -> Result<Option<SignedVoucher>> {
    match record.terms.mode {
        Mode::Metered => {
            let total = total.saturating_to();
            let traffic = total;
            Ok(Some(exit.vouchers().sign(&exit.key, channel.key.clone(), total, traffic)?))
        }
        Mode::Verified => Ok(record.voucher),
    }
}
