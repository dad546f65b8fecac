//! Stores slices at holders, and reads them back. A piece counts as stored only when its holder has signed for it.
//!
//! A slice is up to 16 MiB of encrypted data, and a piece is what one holder keeps of it. That is a whole replica or,
//! in a vault with erasure coding, one of ten shards of which any six restore the slice.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use iono_client::{Error, Result};
use iono_primitives::ProviderId;
use iono_storage_api::{Code, Holder, ServiceError, Sources as _, read_piece, read_slice};
use iono_vault::{MIN_CODED_BYTES, Piece, SHARDS, Slice, encode_shards};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::holders::Holders;
use crate::journal::Journal;
use crate::lock::LOCKED_HINT;
use crate::silence::Silence;
use crate::terms::CurrentTerms;

const UNREACHED_HINT: &str =
    "check this machine's network, and try again; `iono storage status` shows the holders";

/// Moves the bytes of slices between this machine and the holders.
pub(crate) struct SliceStore {
    journal: Arc<Journal>,
    terms: Arc<CurrentTerms>,
    /// Counts the second tries of reads that have waited in vain.
    silence: Mutex<Silence>,
}

/// A piece with its bytes.
struct Upload {
    piece: Piece,
    data: Bytes,
}

impl Upload {
    fn of(data: Bytes) -> Self {
        Self { piece: Piece::of(&data), data }
    }
}

/// A slice that is ready to be sent.
struct Encoded {
    whole: Upload,
    /// The slice's shards, or none if the slice is replicated.
    shards: Vec<Upload>,
}

impl Encoded {
    fn new(data: Bytes, is_coded: bool) -> Self {
        let shards = if is_coded { encode_shards(&data) } else { Vec::new() };
        let shards = shards.into_iter().map(|shard| Upload::of(shard.into())).collect();
        Self { whole: Upload::of(data), shards }
    }
}

impl SliceStore {
    pub(crate) fn new(journal: Arc<Journal>, terms: Arc<CurrentTerms>) -> Self {
        Self { journal, terms, silence: Mutex::default() }
    }

    /// Stores sealed blocks as one slice: as shards if the vault is coded and they are many, and as replicas otherwise.
    pub(crate) async fn store(&self, data: Bytes) -> Result<Slice> {
        let descriptor = self.terms.descriptor();
        let encoded = if data.len() < MIN_CODED_BYTES {
            Encoded::new(data, false)
        } else {
            let is_coded = descriptor.is_coded;
            let encoding = tokio::task::spawn_blocking(move || Encoded::new(data, is_coded));
            encoding.await.map_err(ServiceError::from)?
        };
        let replicas = usize::from(descriptor.replicas);
        let among = self.terms.writable_providers().await?;
        let mut stored = self.store_among(&encoded, replicas, &among).await;
        // The indexer may have replaced holders, or they may be back.
        if stored.is_err() && self.terms.reload_after_failure().await {
            let among = self.terms.writable_providers().await?;
            stored = self.store_among(&encoded, replicas, &among).await;
        }
        let providers = stored.map_err(upload_failure)?;
        Ok(Slice {
            piece: encoded.whole.piece,
            shards: encoded.shards.iter().map(|shard| shard.piece).collect(),
            holders: providers.into_iter().map(|provider| provider.0).collect(),
            is_temporary: false,
        })
    }

    /// Reads and verifies a range of a slice.
    pub(crate) async fn read(&self, slice: &Slice, range: Range<u32>) -> Result<Bytes> {
        let read = match read_slice(self.holders(), slice, range.clone()).await {
            Ok(data) => return Ok(data),
            // Its future is large and seldom needed, so it is kept out of this one.
            Err(error) => Box::pin(self.read_again(slice, range, error)).await,
        };
        read.map_err(|error| match error.code {
            Code::Unpaid => error.into(),
            // Holders forbid a read with the vault's own key only while the vault is locked.
            Code::Forbidden => Error::from(error).hint(LOCKED_HINT),
            Code::UnknownPiece => Error::from(error).hint(
                "all holders say that they do not have this data, so waiting does not help; if it was removed, its undo \
                 time is over, and otherwise `iono storage put --resend` stores it again",
            ),
            _ => Error::from(error).hint(UNREACHED_HINT),
        })
    }

    /// Looks for holders that are new or back, and then repeats a read that has failed.
    async fn read_again(
        &self,
        slice: &Slice,
        range: Range<u32>,
        failure: ServiceError,
    ) -> Result<Bytes, ServiceError> {
        let start = Instant::now();
        if !self.silence.lock().is_worth_asking(start) {
            return Err(failure);
        }
        let (has_new_terms, is_holder_back) =
            tokio::join!(self.terms.reload_after_failure(), self.holders().ask_hung());
        let read = if has_new_terms || is_holder_back {
            read_slice(self.holders(), slice, range).await
        } else {
            Err(failure)
        };
        match read {
            Ok(_) => self.silence.lock().end(),
            Err(_) => self.silence.lock().note_failure(start, Instant::now()),
        }
        read
    }

    /// Reads the piece with this number, and stores it at `count` of these providers. Returns those that took it.
    pub(crate) async fn copy_piece(
        &self,
        slice: &Slice,
        number: usize,
        among: &[ProviderId],
        count: usize,
    ) -> Result<Vec<ProviderId>, ServiceError> {
        let piece = slice.pieces()[number];
        let data = read_piece(self.holders(), slice, number, 0..piece.size).await?;
        self.store_replicas(&Upload { piece, data }, among, count).await
    }

    fn holders(&self) -> &Holders {
        &self.journal.holders
    }

    fn count_holders(&self, among: &[ProviderId]) -> HolderCounts {
        let found = among.iter().filter_map(|provider| self.holders().present(*provider)).count();
        HolderCounts { chosen: among.len(), found }
    }

    async fn store_among(
        &self,
        slice: &Encoded,
        replicas: usize,
        among: &[ProviderId],
    ) -> Result<Vec<ProviderId>, ServiceError> {
        if slice.shards.is_empty() {
            self.store_replicas(&slice.whole, among, replicas).await
        } else {
            self.store_shards(&slice.shards, among).await
        }
    }

    /// Stores a piece at `count` of these providers. The first holder that takes it passes it on to the next ones, so
    /// that this machine sends it only once. Where that pipeline fails, the piece is sent directly.
    async fn store_replicas(
        &self,
        upload: &Upload,
        among: &[ProviderId],
        count: usize,
    ) -> Result<Vec<ProviderId>, ServiceError> {
        let mut candidates = self.holders().for_writing(among, upload.piece.size);
        let mut stored = Vec::new();
        let mut last_refusal = self.count_holders(among).why_none_is_left(count);
        while stored.len() < count && !candidates.is_empty() {
            let (provider, holder) = candidates.remove(0);
            // Only the first copy goes through a pipeline. Its followers are the next candidates.
            let follower_count = if stored.is_empty() { count - 1 } else { 0 };
            let followers: Vec<Holder> =
                candidates.iter().take(follower_count).map(|(_, follower)| follower.clone()).collect();
            let followers_signed = match self.send(provider, &holder, &followers, upload).await {
                Ok(signed) => signed,
                Err(error) => {
                    last_refusal = error;
                    continue;
                }
            };
            stored.push(provider);
            for ((follower, _), has_signed) in candidates.iter().zip(followers_signed) {
                if has_signed {
                    stored.push(*follower);
                }
            }
            // A follower that has not signed stays a candidate, and is tried directly.
            candidates.retain(|(candidate, _)| !stored.contains(candidate));
        }
        if stored.len() < count {
            let message = format!("{} of {count} holders took a slice; {last_refusal}", stored.len());
            return Err(last_refusal.code.because(message));
        }
        Ok(stored)
    }

    /// Stores each shard at another of these providers, and returns them in the order of the shards.
    async fn store_shards(
        &self,
        shards: &[Upload],
        among: &[ProviderId],
    ) -> Result<Vec<ProviderId>, ServiceError> {
        // All shards draw from one list, so no holder gets two of them.
        let candidates = Mutex::new(self.holders().for_writing(among, shards[0].piece.size).into_iter());
        let store_shard = async |shard: &Upload| {
            let mut last_refusal = self.count_holders(among).why_none_is_left(SHARDS);
            loop {
                let Some((provider, holder)) = candidates.lock().next() else { return Err(last_refusal) };
                match self.send(provider, &holder, &[], shard).await {
                    Ok(_) => return Ok(provider),
                    Err(error) => last_refusal = error,
                }
            }
        };
        let uploads: Vec<_> = shards.iter().map(store_shard).collect();
        let outcomes = join_all(uploads).await;
        let count = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
        let providers: Result<Vec<ProviderId>, ServiceError> = outcomes.into_iter().collect();
        providers.map_err(|error| {
            error.code.because(format_args!("{count} of {SHARDS} holders took a shard; {error}"))
        })
    }

    /// Sends a piece to a holder, which passes it on to `followers`. Returns for each follower whether it has signed.
    async fn send(
        &self,
        provider: ProviderId,
        holder: &Holder,
        followers: &[Holder],
        upload: &Upload,
    ) -> Result<Vec<bool>, ServiceError> {
        // The first flag of the answer is for the holder itself, and the others are for its followers.
        let error = match holder.store(followers, upload.piece, upload.data.clone()).await {
            Ok(signed) if signed[0] => return Ok(signed[1..].to_vec()),
            Ok(_) => Code::Invalid.because("it did not sign for the piece"),
            Err(error) => error,
        };
        self.holders().note_failure(provider);
        Err(error.code.because(format_args!("provider {provider}: {error}")))
    }
}

fn upload_failure(error: ServiceError) -> Error {
    match error.code {
        Code::Unavailable | Code::Invalid => Error::from(error).hint(UNREACHED_HINT),
        _ => error.into(),
    }
}

/// How many holders a piece could go to.
struct HolderCounts {
    /// The number of holders at which the indexer wants new pieces. It also names those whose channel the fund has no
    /// money for.
    chosen: usize,
    /// The number of chosen holders that have a channel, and an address that this machine knows.
    found: usize,
}

impl HolderCounts {
    /// Why a piece was not stored often enough, although no holder has refused it.
    fn why_none_is_left(&self, needed: usize) -> ServiceError {
        if self.chosen < needed {
            Code::Unavailable.because("the vault has too few holders")
        } else if self.found < needed {
            Code::Unavailable
                .because("others were not found, or have no channel yet, which takes free money in the fund")
        } else {
            Code::Full.because("the others have no room")
        }
    }
}

#[cfg(test)]
mod tests;
