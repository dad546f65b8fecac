//! Counts what a holder has sent, and signs receipts for it.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use iono_identity::unix_now;
use iono_metered::Refusal;
use iono_metered::peer::{PATIENCE, Peer};
use iono_vault::{PublicKey, Receipt, SESSION_SECONDS, Session, Signed, SigningKey, UNRECEIPTED_BYTES};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A receipt is sent after this time, or for this many bytes.
const BATCH: (Duration, u64) = (Duration::from_secs(2), UNRECEIPTED_BYTES / 8);

pub(crate) struct Meter {
    peer: Peer,
    key: Arc<SigningKey>,
    vault: B256,
    holder: PublicKey,
    counts: Mutex<Counts>,
    is_due: Notify,
    sending: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Counts {
    session: Session,
    signed: u64,
    unsigned: u64,
    /// The holder has not confirmed the last receipt.
    is_unconfirmed: bool,
    has_timer: bool,
    accepted_claim_at: u64,
}

/// Counts a read when it is dropped. A holder has also sent what the reader no longer waits for.
pub(crate) struct Reading<'a>(pub(crate) &'a Arc<Meter>, pub(crate) u64);

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        let mut counts = self.0.counts.lock();
        counts.unsigned += self.1;
        if counts.unsigned >= BATCH.1 {
            self.0.is_due.notify_one();
        }
        if self.1 > 0 && !std::mem::replace(&mut counts.has_timer, true) {
            let meter = Arc::clone(self.0);
            tokio::spawn(async move {
                let _ = tokio::time::timeout(BATCH.0, meter.is_due.notified()).await;
                meter.counts.lock().has_timer = false;
                if let Err(error) = meter.send().await {
                    tracing::debug!(%error, "a holder took no receipt");
                }
            });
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
            is_due: Notify::new(),
            sending: Default::default(),
        }
    }

    /// Adds what the holder says it sent to a reader that was killed; once in the time of a session.
    pub(crate) fn accept_claim(&self) {
        let mut counts = self.counts.lock();
        if unix_now() >= counts.accepted_claim_at + SESSION_SECONDS {
            (counts.accepted_claim_at, counts.unsigned) = (unix_now(), counts.unsigned + UNRECEIPTED_BYTES);
        }
    }

    /// Signs for all that is counted.
    pub(crate) async fn send(&self) -> Result<(), Refusal> {
        let _one = self.sending.lock().await;
        let receipt = {
            let mut counts = self.counts.lock();
            if counts.unsigned == 0 && !counts.is_unconfirmed {
                return Ok(());
            }
            if unix_now().abs_diff(counts.session.began_at()) >= SESSION_SECONDS {
                (counts.session, counts.signed) = (Session::begin(unix_now()), 0);
            }
            (counts.signed, counts.unsigned, counts.is_unconfirmed) =
                (counts.signed + counts.unsigned, 0, true);
            Receipt { vault: self.vault, holder: self.holder, session: counts.session, bytes: counts.signed }
        };
        let path = format!("vaults/{}/receipts", self.vault);
        self.peer.post::<()>(&path, &Signed::new(&receipt, &self.key), PATIENCE).await?;
        self.counts.lock().is_unconfirmed = false;
        Ok(())
    }
}
