//! Releases copies that are too many, as after a holder has come back.

use alloy::primitives::B256;
use iono_storage_api::Refusal;
use iono_storage_api::database::{hash, integer};
use iono_vault::{GRACE, Piece};

use crate::vault::Vault;

/// Pieces in one round.
const BATCH: i64 = 1_000;

fn random_byte(piece: Piece) -> u32 {
    rand::random_range(0..piece.size)
}

impl Vault {
    /// Has holders delete those of the slices that are temporary. One that does not answer does so after its next audit.
    pub(crate) async fn delete_temporary(&self, roots: &[B256]) -> Result<(), Refusal> {
        for root in roots {
            let end = sqlx::query(
                "UPDATE index_pieces SET wanted = 0 WHERE vault = $1 AND slice = $2 AND is_temporary = 1",
            );
            if end.bind(&self.id[..]).bind(&root[..]).execute(self.database()).await?.rows_affected() > 0 {
                for (piece, provider) in self.copies_of(&self.slice(&root[..]).await?).await? {
                    self.release_copy(provider, piece, true).await?;
                }
            }
        }
        Ok(())
    }

    /// The fullest holders lose theirs, after the others have proven that they have it.
    pub(crate) async fn release_surplus(&self) -> Result<(), Refusal> {
        let rows = sqlx::query_as(
            "SELECT root, size, wanted, is_temporary FROM index_health WHERE vault = $1 AND healthy_copies > wanted LIMIT $2",
        );
        let rows: Vec<(Vec<u8>, i64, i64, i64)> =
            rows.bind(&self.id[..]).bind(BATCH).fetch_all(self.database()).await?;
        let (members, healthy) = (self.members(), self.healthy());
        for (root, size, mut wanted, is_temporary) in rows {
            let piece = Piece { root: hash(&root)?, size: size as u32 };
            let holders = sqlx::query_scalar(
                "SELECT provider FROM index_copies WHERE vault = $1 AND root = $2 AND kept_until = 0",
            );
            let holders: Vec<i64> = holders.bind(&self.id[..]).bind(root).fetch_all(self.database()).await?;
            let mut holders: Vec<u32> = holders
                .into_iter()
                .map(|provider| provider as u32)
                .filter(|provider| healthy.contains(provider))
                .collect();
            holders.sort_by_key(|provider| std::cmp::Reverse(members[provider].free));
            for provider in holders {
                if wanted == 0 {
                    self.release_copy(provider, piece.root, is_temporary == 1).await?;
                } else if self.holder(provider)?.audit(piece, random_byte(piece)).await.is_ok() {
                    wanted -= 1;
                } else {
                    break;
                }
            }
        }
        Ok(())
    }

    async fn release_copy(&self, provider: u32, root: B256, is_temporary: bool) -> Result<(), Refusal> {
        let Ok(holder) = self.holder(provider) else { return Ok(()) };
        if holder.release(&[root]).await.is_err() {
            return Ok(());
        } else if is_temporary {
            return self.remove_copy(provider, root).await;
        }
        let end = sqlx::query(
            "UPDATE index_copies SET kept_until = $4 WHERE vault = $1 AND provider = $2 AND root = $3 AND kept_until = 0",
        );
        end.bind(&self.id[..])
            .bind(i64::from(provider))
            .bind(&root[..])
            .bind(-integer(GRACE))
            .execute(self.database())
            .await?;
        Ok(())
    }
}
