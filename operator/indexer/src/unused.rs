//! Which freed and released pieces a holder still keeps, and is paid for. The journal alone does not tell.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{Holder, PAGE_ITEMS, Refusal};
use iono_vault::{GRACE, Piece, RETENTION};

use crate::proof::{LARGE_BYTES, SAMPLE, is_unanswered, prove};
use crate::vault::Vault;

/// For the list of one holder, within an audit.
const MAX_TIME: Duration = Duration::from_secs(180);

impl Vault {
    /// Once after the journal has been read. False if the holder does not answer.
    pub(crate) async fn check_unused(&self, provider: u32, holder: &Holder) -> Result<bool, Refusal> {
        if self.checked_unused.lock().contains(&provider) {
            return Ok(true);
        }
        // Later the index knows them, and a holder must not renew their time.
        let is_new = self.members().get(&provider).is_some_and(|member| member.bytes == 0);
        let has_answered = self.check_freed(provider, holder).await?
            && (!is_new || self.add_unused(provider, holder).await?);
        self.checked_unused.lock().extend(has_answered.then_some(provider));
        Ok(has_answered)
    }

    /// Those that an earlier index has copied or released.
    async fn add_unused(&self, provider: u32, holder: &Holder) -> Result<bool, Refusal> {
        let (mut after, start) = (Some(B256::ZERO), Instant::now());
        while let Some(from) = after.filter(|_| start.elapsed() < MAX_TIME) {
            let Ok(page) = holder.roots(from, true).await else { return Ok(false) };
            after = page.get(PAGE_ITEMS - 1).copied().filter(|last| *last > from);
            let proofs =
                stream::iter(page).take(PAGE_ITEMS).map(|root| self.add_if_proven(provider, holder, root));
            proofs.buffer_unordered(SAMPLE as usize).try_collect::<()>().await?;
        }
        Ok(true)
    }

    async fn add_if_proven(&self, provider: u32, holder: &Holder, root: B256) -> Result<(), Refusal> {
        // A piece that is in use, or one that is freed and that another holder got first.
        let known = sqlx::query_as(
            "SELECT size, CAST(0 AS BIGINT) FROM index_pieces WHERE vault = $1 AND root = $2 AND is_temporary = 0
             UNION ALL SELECT size, number FROM index_copies WHERE vault = $1 AND root = $2 AND number < 0 AND NOT EXISTS
             (SELECT 1 FROM index_copies WHERE vault = $1 AND provider = $3 AND root = $2) LIMIT 1",
        );
        let known = known.bind(&self.id[..]).bind(&root[..]).bind(i64::from(provider));
        let Some((size, number)): Option<(i64, i64)> = known.fetch_optional(self.database()).await? else {
            return Ok(());
        };
        if prove(holder, Piece { root, size: size as u32 }).await.is_ok() {
            let add = sqlx::query(
                "INSERT INTO index_copies VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (vault, provider, root)
                 DO UPDATE SET kept_until = $6 WHERE index_copies.kept_until = 0",
            );
            let add =
                add.bind(&self.id[..]).bind(i64::from(provider)).bind(&root[..]).bind(size).bind(number);
            add.bind(-integer(if number < 0 { RETENTION } else { GRACE })).execute(self.database()).await?;
        }
        Ok(())
    }

    /// Commits have no time, so a journal that is read anew seems to free all its slices now. Holders delete them in the
    /// order of their commits: one that is missing ends the rent of all that were freed before it.
    async fn check_freed(&self, provider: u32, holder: &Holder) -> Result<bool, Refusal> {
        let mut proven = 0;
        while proven < 2 * SAMPLE {
            let mut found: Option<(Vec<u8>, i64, i64)> = None;
            for from in [B256::random(), B256::ZERO] {
                let row = sqlx::query_as(
                    "SELECT root, size, number FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND number < 0
                     AND size >= $4 ORDER BY root LIMIT 1",
                );
                if found.is_none() {
                    let row = row.bind(&self.id[..]).bind(i64::from(provider)).bind(&from[..]);
                    let row = row.bind(if proven % 2 == 0 { LARGE_BYTES } else { 0 });
                    found = row.fetch_optional(self.database()).await?;
                }
            }
            let Some((root, size, number)) = found else {
                proven += if proven % 2 == 0 { 1 } else { 2 * SAMPLE };
                continue;
            };
            match prove(holder, Piece { root: hash(&root)?, size: size as u32 }).await {
                Ok(()) => proven += 1,
                Err(refusal) if is_unanswered(&refusal) => return Ok(false),
                Err(_) => {
                    let forget = sqlx::query(
                        "DELETE FROM index_copies WHERE vault = $1 AND provider = $2 AND number < 0 AND number >= $3",
                    );
                    forget
                        .bind(&self.id[..])
                        .bind(i64::from(provider))
                        .bind(number)
                        .execute(self.database())
                        .await?;
                    proven = 0;
                }
            }
        }
        Ok(true)
    }
}
