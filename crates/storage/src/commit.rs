//! Makes slices and commits durable. Only the signatures of holders count.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, HolderHealth, Refusal};
use iono_vault::{Change, Commit, Piece, Signed, Slice};
use tokio::time::Instant;

use crate::setup::indexer_failure;
use crate::sync::sync;
use crate::vault::Vault;

/// How long a commit is tried while the indexer or holders do not answer, or other clients come first.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(45);

impl Vault {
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

    /// Appends the changes to the journal. Returns when enough holders have synced the commit and each of its slices.
    pub(crate) async fn commit(&self, added: &[Slice], changes: &[Change]) -> Result<()> {
        let (mut deadline, mut commit) =
            (Instant::now() + COMMIT_TIMEOUT, self.index.prepare(added, changes).await?);
        let mut pause = Duration::from_millis(20);
        let held = loop {
            let refusal = match self.append(&commit).await {
                Ok(held) => break held,
                Err(refusal) => refusal,
            };
            if !matches!(refusal.code, Code::Conflict | Code::Unavailable) || Instant::now() > deadline {
                let failure = indexer_failure(&self.descriptor().indexer, refusal);
                let hint = failure
                    .hint
                    .clone()
                    .unwrap_or("the change may still appear; repeat the command".to_owned());
                return Err(failure.hint(hint));
            }
            tokio::time::sleep(pause.mul_f64(rand::random())).await;
            pause = (pause * 2).min(Duration::from_secs(2));
            // Any other failure may have left the commit in the journal, so the same one is sent again.
            if refusal.code == Code::Conflict {
                sync(&self.index, &self.holders).await?;
                let (lost, own) = commit.check(&self.keys.signing.public()).map_err(Refusal::from)?;
                // An indexer that lies must not get the slices added twice.
                if !self.index.has(own).await? && self.index.head().await? != lost.previous {
                    (deadline, commit) =
                        (Instant::now() + COMMIT_TIMEOUT, self.index.prepare(added, changes).await?);
                }
            }
        };
        self.index.apply(&[commit]).await?;
        for slice in added {
            self.complete(slice, &held).await?;
        }
        Ok(())
    }

    /// The pieces of the commit that each holder has synced with it.
    async fn append(&self, commit: &Signed<Commit>) -> Result<BTreeMap<u32, Vec<Piece>>, Refusal> {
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
    async fn complete(&self, slice: &Slice, held: &BTreeMap<u32, Vec<Piece>>) -> Result<()> {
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
}
