//! The bytes of recent reading sessions that have been paid, so that no receipt is paid twice.

use std::collections::BTreeMap;

use alloy::primitives::B256;
use iono_storage_api::ServiceError;
use iono_storage_api::database::integer;
use iono_time::Timestamp;
use iono_vault::{PublicKey, Session};
use sqlx::AnyConnection;

/// The paid sessions of one holder. They change in the transaction that credits the holder's account.
pub(crate) struct PaidSessions {
    pub(crate) vault: B256,
    pub(crate) holder: PublicKey,
}

impl PaidSessions {
    /// Notes the total bytes of each session as paid. Returns how many of them had not been paid before.
    pub(crate) async fn raise(
        &self,
        writing: &mut AnyConnection,
        totals: &BTreeMap<Session, u64>,
    ) -> Result<u64, ServiceError> {
        let rows: Vec<(i64, i64)> =
            sqlx::query_as("SELECT session, bytes FROM index_receipts WHERE vault = $1 AND holder = $2")
                .bind(&self.vault[..])
                .bind(&self.holder.0[..])
                .fetch_all(&mut *writing)
                .await?;
        let paid_by_session = BTreeMap::from_iter(rows);
        let mut new_bytes = 0_u64;
        for (session, total) in totals {
            let session = integer(session.0);
            let total = integer(*total);
            let paid = paid_by_session.get(&session).copied().unwrap_or(0);
            if total <= paid {
                continue;
            }
            new_bytes = new_bytes.saturating_add(total.abs_diff(paid));
            sqlx::query(
                "INSERT INTO index_receipts VALUES ($1, $2, $3, $4)
                 ON CONFLICT (vault, holder, session) DO UPDATE SET bytes = $4",
            )
            .bind(&self.vault[..])
            .bind(&self.holder.0[..])
            .bind(session)
            .bind(total)
            .execute(&mut *writing)
            .await?;
        }
        Ok(new_bytes)
    }

    /// Forgets the sessions that began before `time`.
    pub(crate) async fn forget_before(
        &self,
        writing: &mut AnyConnection,
        time: Timestamp,
    ) -> Result<(), ServiceError> {
        sqlx::query("DELETE FROM index_receipts WHERE vault = $1 AND holder = $2 AND session < $3")
            .bind(&self.vault[..])
            .bind(&self.holder.0[..])
            .bind(integer(Session::first_at(time).0))
            .execute(writing)
            .await?;
        Ok(())
    }
}
