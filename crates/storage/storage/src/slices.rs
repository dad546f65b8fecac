//! Stores and reads slices. Only the signatures of holders count.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use futures::future::join_all;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, Holder, Refusal, Sources as _, read_piece};
use iono_vault::{Commit, MIN_CODED_BYTES, Piece, SHARDS, Signed, Slice, encode_shards};
use parking_lot::Mutex;

use crate::vault::Vault;

/// The pieces of a commit that each holder has synced with it.
type Held = BTreeMap<u32, Vec<Piece>>;

impl Vault {
    /// Stores up to 16 MiB of sealed blocks. The slice is billed and kept once a commit adds it.
    pub async fn store_slice(&self, data: Bytes) -> Result<Slice> {
        let (descriptor, whole) = (self.descriptor(), data.clone());
        let is_coded = descriptor.is_coded && data.len() >= MIN_CODED_BYTES;
        let cut = move || {
            let shards = if is_coded { encode_shards(&whole) } else { Vec::new() };
            (
                Piece::of(&whole),
                shards.into_iter().map(|shard| (Piece::of(&shard), Bytes::from(shard))).collect::<Vec<_>>(),
            )
        };
        let (piece, shards) = if data.len() < MIN_CODED_BYTES {
            cut()
        } else {
            tokio::task::spawn_blocking(cut).await.map_err(Refusal::from)?
        };
        let store = async |among: Vec<u32>| {
            if is_coded {
                self.store_shards(&shards, &among).await
            } else {
                self.store_replicas(piece, &data, &among, descriptor.replicas.into()).await
            }
        };
        let holders = match store(self.writable().await?).await {
            // The indexer may have replaced holders, or they may be back.
            Err(_) if self.reload().await => store(self.writable().await?).await?,
            stored => stored?,
        };
        Ok(Slice {
            piece,
            shards: shards.iter().map(|(shard, _)| *shard).collect(),
            holders,
            is_temporary: false,
        })
    }

    pub(crate) async fn read_slice(&self, slice: &Slice, range: Range<u32>) -> Result<Bytes> {
        let read = async || iono_storage_api::read_slice(&self.holders, slice, range.clone()).await;
        let read = match read().await {
            Err(_) if self.reload().await => read().await,
            read => read,
        };
        read.map_err(|refusal| match refusal.code {
            Code::Unpaid => refusal.into(),
            _ => Error::from(refusal).hint("try again later; `iono storage status` shows the holders"),
        })
    }

    /// Has the indexer order a commit, and checks that enough holders have synced it.
    pub(crate) async fn append(&self, commit: &Signed<Commit>) -> Result<Held, Refusal> {
        match self.append_once(commit).await {
            // The standby may have taken over.
            Err(refusal)
                if matches!(refusal.code, Code::Forbidden | Code::Unavailable) && self.reload().await =>
            {
                self.append_once(commit).await
            }
            appended => appended,
        }
    }

    /// Stores anew what a holder has not confirmed with the commit, since it has failed after the upload.
    pub(crate) async fn complete(&self, slice: &Slice, held: &Held) -> Result<()> {
        let wanted: usize = if slice.shards.is_empty() { self.descriptor().replicas.into() } else { 1 };
        let mut others: Vec<u32> = held.keys().copied().collect();
        others.retain(|provider| !slice.pieces().iter().any(|piece| held[provider].contains(piece)));
        for (number, piece) in slice.pieces().iter().enumerate() {
            let missing =
                wanted.saturating_sub(held.values().filter(|pieces| pieces.contains(piece)).count());
            if missing > 0 {
                let copy = async {
                    let data = read_piece(&self.holders, slice, number, 0..piece.size).await?;
                    self.store_replicas(*piece, &data, &others, missing).await
                };
                let stored = copy.await.map_err(|failure| {
                    let message =
                        format!("the change is in the journal, but a slice has too few copies: {failure}");
                    Error::new(ErrorKind::Provider, message).hint("repeat the command")
                })?;
                others.retain(|provider| !stored.contains(provider));
            }
        }
        Ok(())
    }

    async fn append_once(&self, commit: &Signed<Commit>) -> Result<Held, Refusal> {
        let (mut held, mut keys, hash) = (BTreeMap::new(), Vec::new(), commit.hash());
        for (provider, signed) in self.indexer().append(commit).await?.into_iter().take(64) {
            let key = self.holders.present(provider).map(|holder| holder.endpoint.key);
            let Some(key) = key.filter(|key| !keys.contains(key)) else { continue };
            let Ok(custody) = signed.verify(&key) else { continue };
            if custody.vault == self.id && custody.head.is_some_and(|head| head.hash == hash) {
                keys.push(key);
                held.insert(provider, custody.pieces);
            }
        }
        if held.len() < self.descriptor().write_quorum() {
            return Err(Code::Unavailable.because("too few holders have signed for the commit"));
        }
        Ok(held)
    }

    /// Stores a piece at `count` of these holders: through a pipeline, and directly where that fails.
    async fn store_replicas(
        &self,
        piece: Piece,
        data: &Bytes,
        among: &[u32],
        count: usize,
    ) -> Result<Vec<u32>, Refusal> {
        let (mut waiting, mut stored) = (self.holders.for_writing(among, piece.size), Vec::new());
        let (mut refusal, mut length) = (too_few(among, count), count);
        while stored.len() < count && !waiting.is_empty() {
            let first = waiting.remove(0);
            let next: Vec<_> = waiting.iter().take(length - 1).map(|(_, holder)| holder.clone()).collect();
            match self.send(&first, &next, piece, data).await {
                Ok(signed) => {
                    stored.push(first.0);
                    let mut signed = signed.into_iter().skip(1);
                    stored.extend(
                        waiting.extract_if(.., |_| signed.next() == Some(true)).map(|(provider, _)| provider),
                    );
                    length = 1;
                }
                Err(why) => refusal = why,
            }
        }
        if stored.len() < count {
            return Err(refusal
                .code
                .because(format_args!("{} of {count} holders took a slice; {refusal}", stored.len())));
        }
        Ok(stored)
    }

    /// Stores each shard at another of these holders.
    async fn store_shards(&self, shards: &[(Piece, Bytes)], among: &[u32]) -> Result<Vec<u32>, Refusal> {
        let waiting = Mutex::new(self.holders.for_writing(among, shards[0].0.size).into_iter());
        let store = async |(piece, data): &(Piece, Bytes)| {
            let mut refusal = too_few(among, SHARDS);
            loop {
                let Some(holder) = waiting.lock().next() else { return Err(refusal) };
                match self.send(&holder, &[], *piece, data).await {
                    Ok(_) => return Ok(holder.0),
                    Err(why) => refusal = why,
                }
            }
        };
        let stored = join_all(shards.iter().map(store).collect::<Vec<_>>()).await;
        let count = stored.iter().flatten().count();
        let stored: Result<_, Refusal> = stored.into_iter().collect();
        stored.map_err(|refusal| {
            refusal.code.because(format_args!("{count} of {SHARDS} holders took a shard; {refusal}"))
        })
    }

    async fn send(
        &self,
        (provider, holder): &(u32, Holder),
        next: &[Holder],
        piece: Piece,
        data: &Bytes,
    ) -> Result<Vec<bool>, Refusal> {
        let refusal = match holder.store(next, piece, data.clone()).await {
            Ok(signed) if signed[0] => return Ok(signed),
            Ok(_) => Code::Invalid.because("it did not sign for the piece"),
            Err(refusal) => refusal,
        };
        self.holders.note_failure(*provider);
        Err(refusal.code.because(format_args!("provider {provider}: {refusal}")))
    }
}

fn too_few(among: &[u32], count: usize) -> Refusal {
    if among.len() < count {
        Code::Unavailable.because("the vault has too few holders")
    } else {
        Code::Full.because("the others have no room")
    }
}
