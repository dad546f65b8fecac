//! Copies slices that have too few replicas.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::{StreamExt as _, stream};
use iono_storage_api::{Code, Refusal, database};
use iono_telemetry::fail_point;
use iono_vault::{Piece, choose};
use parking_lot::Mutex;

use crate::vault::Vault;

/// Copies at a time, of all vaults.
pub(crate) const MAX_COPIES: usize = 4;
/// After this time heartbeats and rent have their turn.
const MAX_TIME: Duration = Duration::from_secs(600);

/// Holders that did not answer in this repair, and are not asked again.
type Unavailable = Mutex<BTreeSet<u32>>;

impl Vault {
    /// Those with the fewest replicas come first. Fails if any is left.
    pub(crate) async fn repair(&self) -> Result<(), Refusal> {
        let (start, unavailable, mut outcome) = (Instant::now(), Unavailable::default(), Ok(()));
        for replicas in 0..self.descriptor().replicas {
            let mut after = Vec::new();
            loop {
                let page = sqlx::query_as(
                    "SELECT root, size FROM slices WHERE vault = ? AND root > ? AND NOT is_freed AND ? =
                     (SELECT COUNT(*) FROM replicas WHERE slice = slices.id AND provider IN (SELECT value FROM json_each(?)))
                     ORDER BY root LIMIT 64",
                );
                let page =
                    page.bind(&self.id[..]).bind(&after).bind(replicas).bind(format!("{:?}", self.counted()));
                let page: Vec<(Vec<u8>, u32)> = page.fetch_all(self.database()).await?;
                let Some((last, _)) = page.last() else { break };
                after.clone_from(last);
                let copies: Vec<_> =
                    page.iter().map(|(root, size)| self.copy(root, *size, &unavailable)).collect();
                let copied: Vec<_> = stream::iter(copies).buffer_unordered(MAX_COPIES).collect().await;
                outcome = outcome.and(copied.into_iter().collect());
                if start.elapsed() > MAX_TIME {
                    return Err(Code::Unavailable.because("more slices wait for their repair"));
                }
            }
        }
        outcome
    }

    async fn copy(&self, root: &[u8], size: u32, unavailable: &Unavailable) -> Result<(), Refusal> {
        let (piece, members, counted) =
            (Piece { root: database::hash(root)?, size }, self.members(), self.counted());
        let have = sqlx::query_scalar(
            "SELECT provider FROM replicas JOIN slices ON id = slice WHERE vault = ? AND root = ?",
        );
        let have: Vec<u32> = have.bind(&self.id[..]).bind(root).fetch_all(self.database()).await?;
        let present = have.iter().filter(|provider| counted.contains(provider)).count();
        let mut missing = usize::from(self.descriptor().replicas).saturating_sub(present);
        let others = self
            .healthy()
            .into_iter()
            .filter(|provider| !have.contains(provider) && !unavailable.lock().contains(provider));
        let weighted = others.filter_map(|provider| {
            Some((provider, members.get(&provider)?.free.saturating_sub(size.into()) as f64))
        });
        let targets = choose(weighted, usize::MAX, &mut rand::rng());
        let mut refusal = Code::Unavailable.because("a slice needs a replica, and no other holder has room");
        if targets.is_empty() {
            return Err(refusal);
        }

        let _turn = self.parts.copies.acquire().await;
        // A holder may have it without the database knowing.
        let mut sources: Vec<u32> = members.keys().copied().collect();
        sources.sort_by_key(|provider| {
            (!have.contains(provider), members[provider].silent_since.is_some(), rand::random::<u8>())
        });
        let data = self.fetch(piece, sources, unavailable).await?;
        for provider in targets {
            if missing == 0 {
                break;
            }
            match self.holder(provider)?.store(&[], &self.parts.key, piece, data.clone()).await {
                Ok(signed) if signed == [true] => {
                    fail_point("indexer.after_copy");
                    self.note_replica(self.database(), piece.root, provider).await?;
                    metrics::counter!("iono_indexer_repaired_bytes_total").increment(size.into());
                    missing -= 1;
                }
                other => {
                    unavailable.lock().insert(provider);
                    let why = other.err().map_or("it signed nothing".to_owned(), |refusal| refusal.message);
                    refusal = Code::Unavailable
                        .because(format_args!("provider {provider} takes no replica: {why}"));
                }
            }
        }
        if missing == 0 { Ok(()) } else { Err(refusal) }
    }

    async fn fetch(
        &self,
        piece: Piece,
        sources: Vec<u32>,
        unavailable: &Unavailable,
    ) -> Result<Bytes, Refusal> {
        for provider in sources {
            let Some(holder) = self.holder(provider).ok().filter(|_| !unavailable.lock().contains(&provider))
            else {
                continue;
            };
            match holder.read(piece, 0..piece.size).await {
                Ok(data) => return Ok(data),
                Err(refusal) if refusal.code == Code::Unavailable => _ = unavailable.lock().insert(provider),
                Err(_) => {}
            }
        }
        Err(Code::Unavailable.because(format_args!("no holder that answers has slice {}", piece.root)))
    }
}
