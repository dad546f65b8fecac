//! Stores and reads slices. Only the signatures of holders count.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, HolderHealth, Refusal};
use iono_vault::{Commit, Piece, Signed, Slice};

use crate::setup::indexer_failure;
use crate::vault::Vault;

impl Vault {
    /// Stores up to 16 MiB of sealed blocks. The slice is billed and kept once a commit adds it.
    pub async fn store_slice(&self, data: Bytes) -> Result<Slice> {
        let piece = Piece::of(&data);
        let holders =
            self.store(piece, data, &self.writable().await?, self.descriptor().replicas.into()).await?;
        Ok(Slice { piece, holders })
    }

    /// Reads what other clients have written. Call it before a read that has to see that.
    pub async fn refresh(&self) -> Result<()> {
        match self.indexer.state().await {
            Ok(state) if self.index.knows(state.head).await? => Ok(()),
            _ => self.sync().await,
        }
    }

    pub(crate) async fn sync(&self) -> Result<()> {
        crate::sync::sync(&self.index, &self.holders).await.map(drop)
    }

    pub(crate) fn indexer_failure(&self, refusal: Refusal) -> Error {
        indexer_failure(&self.descriptor().indexer, refusal)
    }

    /// The holders that the indexer wants new slices at.
    pub(crate) async fn writable(&self) -> Result<Vec<u32>> {
        let state = self
            .indexer
            .state()
            .await
            .map_err(|refusal| indexer_failure(&self.descriptor().indexer, refusal))?;
        let usable = state
            .holders
            .iter()
            .filter(|holder| matches!(holder.health, HolderHealth::Healthy | HolderHealth::Unreachable));
        Ok(usable.map(|holder| holder.provider).collect())
    }

    /// Stores a piece at `count` of these holders: through a pipeline, and directly where that fails.
    pub(crate) async fn store(
        &self,
        piece: Piece,
        data: Bytes,
        among: &[u32],
        count: usize,
    ) -> Result<Vec<u32>> {
        let (mut waiting, mut stored) = (self.holders.for_writing(among, piece.size), Vec::new());
        let (mut refusal, mut length) = (Code::Full.because("too few holders have room, or answer"), count);
        while stored.len() < count && !waiting.is_empty() {
            let (provider, first) = waiting.remove(0);
            let next: Vec<_> = waiting.iter().take(length - 1).map(|(_, holder)| holder.clone()).collect();
            let signed =
                first.store(&next, &self.keys.signing, piece, data.clone()).await.and_then(|signed| {
                    if signed[0] {
                        Ok(signed)
                    } else {
                        Err(Code::Invalid.because("it did not sign for the slice"))
                    }
                });
            match signed {
                Ok(signed) => {
                    stored.push(provider);
                    let mut signed = signed.into_iter().skip(1);
                    stored.extend(
                        waiting.extract_if(.., |_| signed.next() == Some(true)).map(|(provider, _)| provider),
                    );
                    length = 1;
                }
                Err(why) => {
                    self.holders.note_failure(provider);
                    refusal = why.code.because(format_args!("provider {provider}: {why}"));
                }
            }
        }
        if stored.len() < count {
            return Err(refusal
                .code
                .because(format_args!("{} of {count} holders took a slice; {refusal}", stored.len()))
                .into());
        }
        Ok(stored)
    }

    /// The pieces of the commit that each holder has synced with it.
    pub(crate) async fn append(&self, commit: &Signed<Commit>) -> Result<BTreeMap<u32, Vec<Piece>>, Refusal> {
        let (mut held, mut keys) = (BTreeMap::new(), Vec::new());
        for (provider, signed) in self.indexer.append(commit).await?.into_iter().take(64) {
            let Some(key) = self
                .holders
                .get(provider)
                .map(|holder| holder.endpoint.key)
                .filter(|key| !keys.contains(key))
            else {
                continue;
            };
            let Ok(custody) = signed.verify(&key) else { continue };
            if custody.vault == self.id && custody.head.is_some_and(|head| head.hash == commit.hash()) {
                keys.push(key);
                held.insert(provider, custody.pieces);
            }
        }
        if held.len() < self.descriptor().replicas.into() {
            return Err(Code::Unavailable.because("too few holders have signed for the commit"));
        }
        Ok(held)
    }

    /// Copies a slice whose holder has failed since the upload.
    pub(crate) async fn complete(&self, slice: &Slice, held: &BTreeMap<u32, Vec<Piece>>) -> Result<()> {
        let others: Vec<u32> = held
            .iter()
            .filter(|(_, pieces)| !pieces.contains(&slice.piece))
            .map(|(provider, _)| *provider)
            .collect();
        let missing = usize::from(self.descriptor().replicas).saturating_sub(held.len() - others.len());
        if missing > 0 {
            let copy = async {
                self.store(slice.piece, self.read_slice(slice, 0..slice.piece.size).await?, &others, missing)
                    .await
            };
            copy.await.map_err(|failure| {
                Error::new(
                    ErrorKind::Provider,
                    format!("the change is in the journal, but a slice has too few replicas: {failure}"),
                )
                .hint("repeat the command")
            })?;
        }
        Ok(())
    }

    /// Repairs move slices, so every holder is asked in the end.
    pub(crate) async fn read_slice(&self, slice: &Slice, range: Range<u32>) -> Result<Bytes> {
        let mut reasons = String::new();
        for (provider, holder) in self.holders.for_reading(&slice.holders) {
            match holder.read(slice.piece, range.clone()).await {
                Ok(data) => return Ok(data),
                Err(refusal) => {
                    if refusal.code != Code::UnknownPiece {
                        self.holders.note_failure(provider);
                    }
                    reasons += &format!("; provider {provider}: {refusal}");
                }
            }
        }
        Err(Error::new(ErrorKind::Provider, format!("no holder gives slice {:#}{reasons}", slice.piece.root))
            .hint("try again later; `iono storage status` shows the holders"))
    }
}
