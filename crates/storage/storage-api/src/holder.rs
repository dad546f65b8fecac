//! Requests to a holder, for one vault.
//!
//! A holder is a provider's daemon that keeps pieces: replicas or shards of the vault's encrypted slices. It also keeps
//! the vault's journal of commits. A reader signs receipts for the bytes that it gets, since traffic is paid only
//! against receipts. Numbers such as 0.3.0 name earlier releases, whose holders lack some requests.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use alloy_primitives::B256;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use iono_metered::peer::{Dialer, PEER_TIMEOUT, Peer, read_answer, too_slow};
use iono_metered::{Code, DrainState, ServiceError};
use iono_records::SignedVoucher;
use iono_storage_messages::{
    Attach, Bill, HolderState, KnownUndoTime, Offer, Pinning, Promise, SignedStatement, Snapshots,
};
use iono_time::Timestamp;
use iono_vault::{
    Commit, Custody, Endpoint, Grant, Piece, Receipt, Session, Signed, SignedUndoTime, SigningKey, Verifier,
    decode, encode,
};
use parking_lot::Mutex;
use reqwest::{Body, Method};
use tokio::time::Instant;

use crate::meter::{Meter, Reading};
use crate::optional;

/// The header that has the grant of an upload, in Base64: the signed permission for the named holders to store a piece.
pub const GRANT_HEADER: &str = "iono-grant";
/// Longest time for which an upload may make no progress. It is longer than a holder waits for the next holder.
const UPLOAD_IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const UPLOAD_CHUNK_BYTES: usize = 256 << 10;
/// Largest answer to an upload, which has a statement of each holder.
const MAX_STATEMENTS_BYTES: usize = 8 << 10;
/// Shortest range that is read unchecked, which means that the holder does not verify it before sending. The reader
/// verifies every range. For a shorter range, the holder's own check costs little beside the request.
const MIN_UNCHECKED_BYTES: usize = 256 << 10;

/// Reads the value of [`GRANT_HEADER`].
pub fn read_grant(value: &[u8]) -> Result<Signed<Grant>, ServiceError> {
    let record = STANDARD.decode(value).map_err(|_| Code::Invalid.because("the grant is no Base64"))?;
    Ok(decode(&record)?)
}

/// A connection to a holder, for one vault. It is cheap to clone.
#[derive(Clone)]
pub struct Holder {
    /// The address and key of the holder.
    pub endpoint: Endpoint,
    vault: B256,
    peer: Peer,
    key: Arc<SigningKey>,
    pub(crate) meter: Arc<Meter>,
    /// Whether the holder has sent wrong bytes for an unchecked read. Wrong bytes get no receipt, and so use up the
    /// amount that the holder sends without a receipt. So from then on the holder is asked to check each range.
    has_sent_damage: Arc<AtomicBool>,
}

impl Holder {
    /// Prepares requests to a holder. It connects at the first request.
    pub fn new(dialer: &Dialer, endpoint: Endpoint, vault: B256) -> Result<Self, ServiceError> {
        let peer = dialer.peer(&endpoint)?;
        let key = Arc::clone(&dialer.secret);
        let meter = Arc::new(Meter::new(peer.clone(), Arc::clone(&key), vault, endpoint.key));
        Ok(Self { endpoint, vault, peer, key, meter, has_sent_damage: Arc::default() })
    }

    /// Asks for the holder's terms for a new vault.
    pub async fn offer(&self) -> Result<Offer, ServiceError> {
        self.peer.get("offer").await
    }

    /// Asks whether the holder wants to leave. One of 0.3.0 refuses the question.
    pub async fn is_draining(&self) -> Result<bool, ServiceError> {
        Ok(DrainState::ask(&self.peer).await?.is_draining)
    }

    /// Has the holder keep the vault. It can be repeated.
    pub async fn attach(&self, attach: &Attach) -> Result<HolderState, ServiceError> {
        self.peer.post(&self.path(""), attach, PEER_TIMEOUT).await
    }

    /// Asks what the holder has of the vault, and what it is owed.
    pub async fn state(&self) -> Result<HolderState, ServiceError> {
        self.peer.get(&self.path("")).await
    }

    /// Fetches a page of the commits after a number, without verifying them.
    pub async fn commits(&self, after: u64) -> Result<Vec<Signed<Commit>>, ServiceError> {
        self.peer.get(&self.path(&format!("/commits?after={after}"))).await
    }

    /// Fetches one commit, without verifying it.
    pub async fn commit(&self, number: u64) -> Result<Signed<Commit>, ServiceError> {
        self.peer.get(&self.path(&format!("/commits/{number}"))).await
    }

    /// Gives the holder commits that follow each other, and returns its checked statement about the last.
    pub async fn append(&self, commits: &[Signed<Commit>]) -> Result<Signed<Custody>, ServiceError> {
        let signed: Signed<Custody> = self.peer.post(&self.path("/commits"), &commits, PEER_TIMEOUT).await?;
        let custody = signed.verify(&self.endpoint.key)?;
        let acknowledged_hash = custody.head.map(|head| head.hash);
        let last_hash = commits.last().map(Signed::hash);
        if custody.vault != self.vault || acknowledged_hash != last_hash {
            return Err(Code::Invalid.because("it acknowledged another commit"));
        }
        Ok(signed)
    }

    /// Returns those of the pieces that the holder has and promises to keep, or `None` if it is one of 0.3.0.
    pub async fn promise(&self, promise: &Promise) -> Result<Option<Vec<Piece>>, ServiceError> {
        let request = self.peer.request(Method::POST, &self.path("/promises")).body(encode(promise));
        optional::send(request, PEER_TIMEOUT).await
    }

    /// The snapshots that the holder knows, or `None` if it is a holder of 0.3.0. They are not checked.
    pub async fn snapshots(&self) -> Result<Option<Snapshots>, ServiceError> {
        optional::send(self.peer.request(Method::GET, &self.path("/snapshots")), PEER_TIMEOUT).await
    }

    /// Gives the holder the indexer's snapshots. Returns false if it is a holder of 0.3.0.
    pub async fn give_snapshots(&self, snapshots: &Snapshots) -> Result<bool, ServiceError> {
        let request = self.peer.request(Method::POST, &self.path("/snapshots")).body(encode(snapshots));
        Ok(optional::send::<()>(request, PEER_TIMEOUT).await?.is_some())
    }

    /// The vault's undo time (how long removed data is kept) as the holder knows it, or `None` if it is a holder of
    /// 0.3.0. The record is not checked.
    pub async fn undo_time(&self) -> Result<Option<KnownUndoTime>, ServiceError> {
        optional::send(self.peer.request(Method::GET, &self.path("/undo-time")), PEER_TIMEOUT).await
    }

    /// Gives the holder an undo time, which it keeps unless it has a later one.
    pub async fn give_undo_time(&self, signed: &SignedUndoTime) -> Result<(), ServiceError> {
        self.peer.post(&self.path("/undo-time"), signed, PEER_TIMEOUT).await
    }

    /// Whether the holder pins freed pieces, which means that it keeps them while the owner has locked the vault. It is
    /// `None` for a holder of 0.4.0, which deletes them in spite of a lock.
    pub async fn pinning(&self) -> Result<Option<Pinning>, ServiceError> {
        optional::send(self.peer.request(Method::GET, &self.path("/pinning")), PEER_TIMEOUT).await
    }

    /// A page of the roots of the holder's pieces that are not known to be damaged, in their order: those in use, or
    /// those that are freed or released.
    pub async fn roots(&self, after: B256, is_unused: bool) -> Result<Vec<B256>, ServiceError> {
        self.peer.get(&self.path(&format!("/pieces?after={after}&unused={is_unused}"))).await
    }

    /// A verified range of a piece. A receipt for it follows.
    pub async fn read(&self, piece: Piece, range: Range<u32>) -> Result<Bytes, ServiceError> {
        let mut reading = Reading::begin(&self.meter, piece.sent_bytes(&range)).await;
        let data = self.fetch_unchecked_first(piece, range).await;
        if data.is_err() {
            reading.count_nothing();
        }
        data
    }

    /// The number of ranges that the holder is sending to this reader.
    #[must_use]
    pub fn running_reads(&self) -> usize {
        self.meter.running_reads()
    }

    /// Fetches and verifies the block that has the byte `at`, as a test that the holder still has the piece. The holder
    /// does not bill the indexer for that.
    pub async fn audit(&self, piece: Piece, at: u32) -> Result<(), ServiceError> {
        self.fetch(piece, at..at + 1, "&audit=true").await.map(drop)
    }

    /// Signs now for all that has been read.
    pub async fn send_receipt(&self) -> Result<(), ServiceError> {
        self.meter.send().await
    }

    /// A page of the last receipts of later sessions, in their order; they are not checked.
    pub async fn receipts(&self, after: Session) -> Result<Vec<Signed<Receipt>>, ServiceError> {
        self.peer.get(&self.path(&format!("/receipts?after={}", after.0))).await
    }

    /// Tells the holder that at most a page of pieces is no longer needed there.
    pub async fn release(&self, roots: &[B256]) -> Result<(), ServiceError> {
        self.peer.post(&self.path("/releases"), &roots, PEER_TIMEOUT).await
    }

    /// Sends a piece to this holder, which passes it on to the `next`. Returns for each of them, this one first,
    /// whether it has signed that it has the piece.
    pub async fn store(&self, next: &[Holder], piece: Piece, data: Bytes) -> Result<Vec<bool>, ServiceError> {
        let holders: Vec<_> = [self].into_iter().chain(next).map(|holder| holder.endpoint.clone()).collect();
        let grant = Grant { vault: self.vault, piece, holders: holders.clone(), signed_at: Timestamp::now() };
        let grant = Signed::new(&grant, &self.key);
        let starts = (0..data.len()).step_by(UPLOAD_CHUNK_BYTES);
        let chunks = stream::iter(starts)
            .map(move |start| data.slice(start..data.len().min(start + UPLOAD_CHUNK_BYTES)));
        let statements = self.upload(&grant, piece, chunks, UPLOAD_IDLE_TIMEOUT).await?;
        let expected = Custody { vault: self.vault, head: None, pieces: vec![piece] };
        // Verifying takes time, so a holder cannot have more statements checked than a grant can name holders.
        let statements = &statements[..statements.len().min(Grant::MAX_HOLDERS)];
        let has_signed = |holder: &Endpoint| {
            statements.iter().any(|signed| signed.verify(&holder.key).as_ref() == Ok(&expected))
        };
        Ok(holders.iter().map(has_signed).collect())
    }

    /// Sends a piece as it comes, and gives up when nothing has moved for `idle_timeout`. The statements are not
    /// checked.
    pub async fn upload(
        &self,
        grant: &Signed<Grant>,
        piece: Piece,
        chunks: impl Stream<Item = Bytes> + Send + 'static,
        idle_timeout: Duration,
    ) -> Result<Vec<Signed<Custody>>, ServiceError> {
        let moved_at = Arc::new(Mutex::new(Instant::now()));
        let chunks = chunks.map({
            let moved_at = Arc::clone(&moved_at);
            move |chunk| {
                *moved_at.lock() = Instant::now();
                Ok::<_, std::io::Error>(chunk)
            }
        });
        let request = self
            .peer
            .request(Method::PUT, &self.path("/pieces"))
            .header(GRANT_HEADER, STANDARD.encode(encode(grant)))
            .header("content-length", piece.size)
            .body(Body::wrap_stream(chunks));
        let mut sending = std::pin::pin!(request.send());
        loop {
            let deadline = *moved_at.lock() + idle_timeout;
            if deadline <= Instant::now() {
                return Err(too_slow());
            }
            if let Ok(response) = tokio::time::timeout_at(deadline, &mut sending).await {
                let answer = read_answer(response, MAX_STATEMENTS_BYTES).await?;
                return Ok(decode(&answer)?);
            }
        }
    }

    /// Gives the holder a voucher for its rent and traffic.
    pub async fn pay(&self, voucher: &SignedVoucher) -> Result<(), ServiceError> {
        self.peer.post(&self.path("/vouchers"), voucher, PEER_TIMEOUT).await
    }

    /// Asks for the rent that no statement has dealt with. A holder of 0.3.0 gives no bill.
    pub async fn bill(&self) -> Result<Option<Bill>, ServiceError> {
        optional::send(self.peer.request(Method::GET, &self.path("/bill")), PEER_TIMEOUT).await
    }

    /// Gives the holder the indexer's statement of what the holder is owed, with the voucher that pays it. A holder of
    /// 0.3.0 gets only the voucher.
    pub async fn settle(&self, signed: &SignedStatement) -> Result<(), ServiceError> {
        let request = self.peer.request(Method::POST, &self.path("/statements")).body(encode(signed));
        match optional::send::<()>(request, PEER_TIMEOUT).await? {
            Some(()) => Ok(()),
            None => self.pay(&signed.statement.voucher).await,
        }
    }

    /// Reads a long range without the holder's own check, since the reader verifies every range anyway. If the range
    /// proves wrong, it is requested again with that check, by which the holder learns that its copy has to be
    /// repaired.
    async fn fetch_unchecked_first(&self, piece: Piece, range: Range<u32>) -> Result<Bytes, ServiceError> {
        if range.len() >= MIN_UNCHECKED_BYTES && !self.has_sent_damage.load(Ordering::Relaxed) {
            let answer = self.fetch(piece, range.clone(), "&unchecked=true").await;
            let is_wrong = answer.as_ref().is_err_and(|error| error.code == Code::Invalid);
            if !is_wrong {
                return answer;
            }
            self.has_sent_damage.store(true, Ordering::Relaxed);
        }
        self.fetch(piece, range, "").await
    }

    async fn fetch(
        &self,
        piece: Piece,
        range: Range<u32>,
        further_query: &str,
    ) -> Result<Bytes, ServiceError> {
        let path = self
            .path(&format!("/pieces/{}?start={}&end={}{further_query}", piece.root, range.start, range.end));
        let max_bytes = Piece::max_proof_bytes(&range);
        let mut verifier = Verifier::new(piece, range)?;
        let mut proof = self.peer.get_chunks(&path, max_bytes).await?;
        while let Some(chunk) = proof.next_chunk().await? {
            verifier.push(&chunk)?;
        }
        Ok(verifier.finish()?.into())
    }

    fn path(&self, rest: &str) -> String {
        format!("vaults/{}{rest}", self.vault)
    }
}
