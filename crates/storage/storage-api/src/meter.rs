//! Counts what a holder has sent, and signs receipts for it.
//!
//! A holder is paid for traffic only against a reader's receipts, and stops sending when [`UNRECEIPTED_BYTES`] (64 MiB)
//! have none. A receipt states the total of a session, and a reader begins a new session every ten minutes.

use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use iono_metered::ServiceError;
use iono_metered::peer::{PEER_TIMEOUT, Peer};
use iono_time::Timestamp;
use iono_vault::{
    MAX_PIECE_BYTES, PublicKey, Receipt, SESSION_LENGTH, Session, Signed, SigningKey, UNRECEIPTED_BYTES,
};
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// A receipt is sent this long after the first read that it covers.
const RECEIPT_DELAY: Duration = Duration::from_secs(2);
/// A receipt for this many bytes is sent at once, well before the holder stops sending.
const RECEIPT_BYTES: u64 = UNRECEIPTED_BYTES / 8;

/// The bytes that one holder has sent to this reader.
pub(crate) struct Meter {
    peer: Peer,
    key: Arc<SigningKey>,
    vault: B256,
    holder: PublicKey,
    counts: Mutex<Counts>,
    /// A permit for each byte that the holder sends without a receipt. Further reads wait here. The holder would refuse
    /// them, and this reader would mistake the refusal for a claim that an earlier reader has left bytes unsigned.
    window: Arc<Semaphore>,
    is_due: Notify,
    sending: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Counts {
    session: Session,
    /// The bytes in the session's last receipt.
    signed_bytes: u64,
    /// The bytes that are in no receipt yet.
    unsigned_bytes: u64,
    /// The part of the window that the next receipt frees.
    unsigned_permits: Vec<OwnedSemaphorePermit>,
    /// The holder has not confirmed the last receipt.
    is_unconfirmed: bool,
    /// A task waits to send the next receipt.
    has_timer: bool,
    /// The unix time at which a holder's claim was last accepted.
    accepted_claim_at: Timestamp,
    /// The reads that have begun and not ended.
    running_reads: usize,
}

impl Counts {
    /// Accepts a holder's claim that it still lacks a receipt although this reader has signed for everything. An
    /// earlier reader may have been killed before its receipt, so the next receipt covers [`UNRECEIPTED_BYTES`] more.
    /// Nothing proves the claim and the vault pays for it, so it is accepted only once per [`SESSION_LENGTH`].
    fn accept_claim(&mut self, unix_now: Timestamp) {
        if unix_now >= self.accepted_claim_at + SESSION_LENGTH {
            self.accepted_claim_at = unix_now;
            self.unsigned_bytes += UNRECEIPTED_BYTES;
        }
    }

    fn needs_receipt(&self) -> bool {
        self.unsigned_bytes > 0 || self.is_unconfirmed
    }

    /// Moves the unsigned bytes into the session's total. A session that is too old is first replaced.
    fn sign(&mut self, unix_now: Timestamp) {
        if unix_now.abs_diff(self.session.began_at()) >= SESSION_LENGTH {
            self.session = Session::begin(unix_now);
            self.signed_bytes = 0;
        }
        self.signed_bytes += self.unsigned_bytes;
        self.unsigned_bytes = 0;
        self.is_unconfirmed = true;
    }
}

/// Counts a read when it is dropped, because a holder has also sent what the reader no longer waits for.
pub(crate) struct Reading<'a> {
    meter: &'a Arc<Meter>,
    bytes: u64,
    permit: Option<OwnedSemaphorePermit>,
}

impl<'a> Reading<'a> {
    /// Waits until the holder would send so many more bytes, which are at most those of a piece.
    pub(crate) async fn begin(meter: &'a Arc<Meter>, bytes: u64) -> Self {
        let permits = bytes.min(MAX_PIECE_BYTES.into()) as u32;
        let permit = Arc::clone(&meter.window).acquire_many_owned(permits).await.ok();
        meter.counts.lock().running_reads += 1;
        Self { meter, bytes, permit }
    }

    /// Notes that the read has failed, and is not paid.
    pub(crate) fn count_nothing(&mut self) {
        self.bytes = 0;
        self.permit = None;
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        let mut counts = self.meter.counts.lock();
        counts.running_reads -= 1;
        counts.unsigned_bytes += self.bytes;
        counts.unsigned_permits.extend(self.permit.take());
        if counts.unsigned_bytes >= RECEIPT_BYTES {
            self.meter.is_due.notify_one();
        }
        if self.bytes > 0 && !counts.has_timer {
            counts.has_timer = true;
            tokio::spawn(Arc::clone(self.meter).send_when_due());
        }
    }
}

impl Meter {
    pub(crate) fn new(peer: Peer, key: Arc<SigningKey>, vault: B256, holder: PublicKey) -> Self {
        Self {
            peer,
            key,
            vault,
            holder,
            counts: Mutex::default(),
            window: Arc::new(Semaphore::new(UNRECEIPTED_BYTES as usize)),
            is_due: Notify::new(),
            sending: Default::default(),
        }
    }

    pub(crate) fn running_reads(&self) -> usize {
        self.counts.lock().running_reads
    }

    /// See [`Counts::accept_claim`].
    pub(crate) fn accept_claim(&self) {
        self.counts.lock().accept_claim(Timestamp::now());
    }

    async fn send_when_due(self: Arc<Self>) {
        let _ = tokio::time::timeout(RECEIPT_DELAY, self.is_due.notified()).await;
        self.counts.lock().has_timer = false;
        if let Err(error) = self.send().await {
            tracing::debug!(%error, "a holder took no receipt");
        }
    }

    /// Sends a receipt for all that is counted.
    pub(crate) async fn send(&self) -> Result<(), ServiceError> {
        let _sending = self.sending.lock().await;
        // These return to the window when the receipt has arrived, or has failed.
        let _permits = std::mem::take(&mut self.counts.lock().unsigned_permits);
        let receipt = {
            let mut counts = self.counts.lock();
            if !counts.needs_receipt() {
                return Ok(());
            }
            counts.sign(Timestamp::now());
            Receipt {
                vault: self.vault,
                holder: self.holder,
                session: counts.session,
                bytes: counts.signed_bytes,
            }
        };
        let path = format!("vaults/{}/receipts", self.vault);
        self.peer.post::<()>(&path, &Signed::new(&receipt, &self.key), PEER_TIMEOUT).await?;
        self.counts.lock().is_unconfirmed = false;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
