//! Which freed and released pieces a holder still keeps, and is paid for. The journal alone does not tell.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage_api::database::{hash, integer};
use iono_storage_api::{PAGE_ITEMS, Refusal};
use iono_vault::{GRACE, Piece, RETENTION};

use crate::audit::{Audit, MAX_NEW_COPIES};
use crate::proof::{LARGE_BYTES, SAMPLE};
use crate::verdict::Verdict;

/// For the list of one holder, within an audit.
const MAX_TIME: Duration = Duration::from_secs(180);

impl Audit<'_> {
    /// Checks a holder once after the journal has been read.
    pub(crate) async fn check_unused(&self) -> Result<Verdict, Refusal> {
        if self.vault.checked_unused.lock().contains(&self.provider) {
            return Ok(Verdict::Passed);
        }
        // Later the index knows them, and a holder must not renew their time.
        let is_new = self.vault.members().get(&self.provider).is_some_and(|member| member.bytes == 0);
        let mut verdict = self.check_freed().await?;
        if verdict == Verdict::Passed && is_new {
            verdict = self.add_unused().await?;
        }
        if verdict == Verdict::Passed {
            self.vault.checked_unused.lock().insert(self.provider);
        }
        Ok(verdict)
    }

    /// Those that an earlier index has copied or released.
    async fn add_unused(&self) -> Result<Verdict, Refusal> {
        let start = Instant::now();
        let mut from = B256::ZERO;
        for _ in 0..MAX_NEW_COPIES.div_ceil(PAGE_ITEMS) {
            let page = match self.holder.roots(from, true).await {
                Ok(page) => page,
                Err(refusal) => return Ok(Verdict::of_refusal(&refusal)),
            };
            let next = page.get(PAGE_ITEMS - 1).copied().filter(|last| *last > from);
            let proofs = stream::iter(page).take(PAGE_ITEMS).map(|root| self.add_if_proven(root));
            let mut proofs = proofs.buffer_unordered(SAMPLE as usize);
            while let Some(verdict) = proofs.try_next().await? {
                if verdict == Verdict::Unanswered {
                    return Ok(verdict);
                }
            }
            match next {
                Some(next) if start.elapsed() < MAX_TIME => from = next,
                _ => break,
            }
        }
        Ok(Verdict::Passed)
    }

    /// A piece that is not proven is only left out, since nobody needs it.
    async fn add_if_proven(&self, root: B256) -> Result<Verdict, Refusal> {
        // A piece that is in use, or one that is freed and that another holder got first.
        let known = sqlx::query_as(
            "SELECT size, CAST(0 AS BIGINT) FROM index_pieces WHERE vault = $1 AND root = $2 AND is_temporary = 0
             UNION ALL SELECT size, number FROM index_copies WHERE vault = $1 AND root = $2 AND number < 0 AND NOT EXISTS
             (SELECT 1 FROM index_copies WHERE vault = $1 AND provider = $3 AND root = $2) LIMIT 1",
        );
        let known = known.bind(&self.vault.id[..]).bind(&root[..]).bind(i64::from(self.provider));
        let Some((size, number)): Option<(i64, i64)> = known.fetch_optional(self.vault.database()).await?
        else {
            return Ok(Verdict::Passed);
        };
        let verdict = self.prove(Piece { root, size: size as u32 }).await;
        if verdict == Verdict::Passed {
            let add = sqlx::query(
                "INSERT INTO index_copies VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (vault, provider, root)
                 DO UPDATE SET kept_until = $6 WHERE index_copies.kept_until = 0",
            );
            let add = add
                .bind(&self.vault.id[..])
                .bind(i64::from(self.provider))
                .bind(&root[..])
                .bind(size)
                .bind(number);
            add.bind(-integer(if number < 0 { RETENTION } else { GRACE }))
                .execute(self.vault.database())
                .await?;
        }
        Ok(verdict)
    }

    /// Commits have no time, so a journal that is read anew seems to free all its slices now. Holders delete them in the
    /// order of their commits: one that is missing ends the rent of all that were freed before it.
    async fn check_freed(&self) -> Result<Verdict, Refusal> {
        let mut proven = 0;
        while proven < 2 * SAMPLE {
            let mut found: Option<(Vec<u8>, i64, i64)> = None;
            for from in [self.questions.start_of_sample(proven as u64), B256::ZERO] {
                let row = sqlx::query_as(
                    "SELECT root, size, number FROM index_copies WHERE vault = $1 AND provider = $2 AND root >= $3 AND number < 0
                     AND size >= $4 ORDER BY root LIMIT 1",
                );
                if found.is_none() {
                    let row = row.bind(&self.vault.id[..]).bind(i64::from(self.provider)).bind(&from[..]);
                    let row = row.bind(if proven % 2 == 0 { LARGE_BYTES } else { 0 });
                    found = row.fetch_optional(self.vault.database()).await?;
                }
            }
            let Some((root, size, number)) = found else {
                proven += if proven % 2 == 0 { 1 } else { 2 * SAMPLE };
                continue;
            };
            match self.prove(Piece { root: hash(&root)?, size: size as u32 }).await {
                Verdict::Passed => proven += 1,
                Verdict::Unanswered => return Ok(Verdict::Unanswered),
                // A holder may delete a freed piece, so this is no failure of the audit.
                Verdict::Failed => {
                    let forget = sqlx::query(
                        "DELETE FROM index_copies WHERE vault = $1 AND provider = $2 AND number < 0 AND number >= $3",
                    );
                    forget
                        .bind(&self.vault.id[..])
                        .bind(i64::from(self.provider))
                        .bind(number)
                        .execute(self.vault.database())
                        .await?;
                    proven = 0;
                }
            }
        }
        Ok(Verdict::Passed)
    }
}
