//! Takes a piece, and passes it on to the next holder while it arrives.

use std::io::{self, Read};
use std::time::Duration;

use alloy::primitives::B256;
use axum::body::Body;
use bytes::{Buf as _, Bytes};
use futures::{StreamExt as _, stream};
use iono_storage_api::{Code, Holder, Refusal};
use iono_telemetry::fail_point;
use iono_vault::{Custody, Endpoint, Grant, Piece, Signed};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::download::require_recent;
use crate::node::{Node, Vault};

pub(crate) const MAX_UPLOADS: usize = 128;
const MAX_UPLOADS_OF_VAULT: usize = 32;
/// Pieces that no commit names are not billed, so a vault may have only this many, with this many bytes.
const MAX_UNCOMMITTED: (u64, u64) = (10_000, 16 << 30);
/// For the next bytes from the sender. Longer than that may wait for a holder before this one.
const SENDER_PATIENCE: Duration = Duration::from_secs(45);
/// For the next holder, if it is the last. Each one before it gets two seconds more, so that it gives up later.
const NEXT_PATIENCE: Duration = Duration::from_secs(15);
/// For a whole piece: 16 MiB at 5 kB a second.
const MAX_UPLOAD_TIME: Duration = Duration::from_secs(3_600);
const QUEUED_CHUNKS: usize = 2;

/// The chunks of a request, for a thread that writes them.
struct Chunks(mpsc::Receiver<Bytes>, Bytes);

impl Read for Chunks {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.1.is_empty() {
            let Some(next) = self.0.blocking_recv() else { return Ok(0) };
            self.1 = next;
        }
        let count = buffer.len().min(self.1.len());
        self.1.copy_to_slice(&mut buffer[..count]);
        Ok(count)
    }
}

impl Node {
    /// Returns its own statement, and those of the later holders that took the piece.
    pub(crate) async fn upload(
        &self,
        id: B256,
        signed: Signed<Grant>,
        body: Body,
    ) -> Result<Vec<Signed<Custody>>, Refusal> {
        let vault = Vault::load(&self.database, id).await?;
        let grant =
            signed.verify(&vault.descriptor().key).or_else(|_| signed.verify(&vault.indexer_key()))?;
        require_recent(grant.signed_at)?;
        let later = self.later_holders(id, &grant)?;
        vault.require_paid()?;
        self.require_room(id, grant.piece).await?;
        let (Ok(_all), Some(_own)) =
            (self.uploads.try_acquire(), self.uploads_of_vault.acquire(id, MAX_UPLOADS_OF_VAULT))
        else {
            return Err(Code::Unavailable.because("the holder has too many uploads"));
        };

        let ((to_disk, for_disk), (to_next, mut for_next)) =
            (mpsc::channel(QUEUED_CHUNKS), mpsc::channel(QUEUED_CHUNKS));
        let (files, piece) = (self.files.clone(), grant.piece);
        let writing =
            tokio::task::spawn_blocking(move || files.store(id, piece, Chunks(for_disk, Bytes::new())));
        let forwarding = async {
            let (chunks, next) =
                (stream::poll_fn(move |context| for_next.poll_recv(context)), later.first()?);
            let patience = NEXT_PATIENCE + Duration::from_secs(2) * (later.len() as u32 - 1);
            let taken = Holder::new(&self.dialer, next.clone(), id)
                .ok()?
                .upload(&signed, piece, chunks, patience)
                .await;
            taken
                .inspect_err(
                    |error| tracing::debug!(%error, next = next.address(), "a piece was not passed on"),
                )
                .ok()
        };
        let storing = async {
            let _ = timeout(MAX_UPLOAD_TIME, receive(body, piece, to_disk, to_next)).await;
            let _incoming = match writing.await? {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => None,
                stored => stored?,
            }
            .ok_or_else(|| Code::Invalid.because("the piece is incomplete, or does not have its hash"))?;
            fail_point("storage.after_file");
            self.note_piece(id, piece).await
        };
        let (stored, forwarded) = tokio::join!(storing, forwarding);
        stored?;
        fail_point("storage.after_piece");
        metrics::counter!("iono_storage_received_bytes_total").increment(piece.size.into());
        let own = Signed::new(&Custody { vault: id, head: None, pieces: vec![piece] }, &self.key);
        Ok([own].into_iter().chain(forwarded.into_iter().flatten().take(later.len())).collect())
    }

    /// Those after this one. It is named once, so that a piece cannot go round.
    fn later_holders<'a>(&self, id: B256, grant: &'a Grant) -> Result<&'a [Endpoint], Refusal> {
        let mut places =
            (0..grant.holders.len()).filter(|place| grant.holders[*place].key == self.key.public());
        match (places.next(), places.next()) {
            (Some(place), None)
                if grant.vault == id
                    && grant.piece.is_valid()
                    && grant.holders.len() <= Grant::MAX_HOLDERS =>
            {
                Ok(&grant.holders[place + 1..])
            }
            _ => Err(Code::Invalid.because("the grant is not for this holder and vault, or too large")),
        }
    }

    async fn require_room(&self, id: B256, piece: Piece) -> Result<(), Refusal> {
        if self.offer()?.free < piece.size.into() {
            return Err(Code::Full.because("the holder is full"));
        }
        let waiting = sqlx::query_as(
            "SELECT COUNT(*), COALESCE(SUM(size), 0) FROM pieces WHERE vault = ? AND NOT is_committed",
        );
        let (count, bytes): (u64, u64) = waiting.bind(&id[..]).fetch_one(&self.database).await?;
        if count >= MAX_UNCOMMITTED.0 || bytes >= MAX_UNCOMMITTED.1 {
            // Uploads that were never finished must not stop the vault for a week.
            return self.remove_oldest_uncommitted(id).await;
        }
        Ok(())
    }

    async fn note_piece(&self, id: B256, piece: Piece) -> Result<(), Refusal> {
        let insert = sqlx::query(
            "INSERT INTO pieces (vault, root, size, is_committed, is_freed)
             SELECT ?1, ?2, ?3, COUNT(*), COALESCE(MAX(is_freed), 0) FROM named_pieces WHERE vault = ?1 AND root = ?2 AND size = ?3
             ON CONFLICT DO UPDATE SET is_released = 0, is_damaged = 0, unused_since = NULL WHERE NOT excluded.is_freed",
        );
        insert.bind(&id[..]).bind(&piece.root[..]).bind(piece.size).execute(&self.database).await?;
        Ok(())
    }
}

/// Gives the body's chunks to both channels, until the piece has its size or the disk takes no more.
async fn receive(body: Body, piece: Piece, to_disk: mpsc::Sender<Bytes>, to_next: mpsc::Sender<Bytes>) {
    let (mut chunks, mut left, mut to_next) = (body.into_data_stream(), piece.size as usize, Some(to_next));
    while left > 0 {
        let Ok(Some(Ok(mut chunk))) = timeout(SENDER_PATIENCE, chunks.next()).await else { return };
        chunk.truncate(left);
        left -= chunk.len();
        if let Some(next) = &to_next
            && next.send_timeout(chunk.clone(), 2 * NEXT_PATIENCE).await.is_err()
        {
            to_next = None;
        }
        if to_disk.send(chunk).await.is_err() {
            return;
        }
    }
}
