//! Proof of traffic: compares a holder's report with the receipts of its readers, and pays for the receipts.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_identity::unix_now;
use iono_storage_api::database::integer;
use iono_storage_api::{FundView, Holder, HolderState, PAGE_ITEMS, Refusal};
use iono_vault::{MAX_CLOCK_SKEW, Session, UNRECEIPTED_BYTES};

use crate::database;
use crate::member::Member;
use crate::vault::Vault;

/// Of receipts, from one holder in a cycle.
const MAX_PAGES: usize = 50;
/// On top of a holder's pay for traffic, for the vault's other holders.
const SHARED_PERCENT: u64 = 10;

impl Member {
    pub(crate) fn has_new_traffic(&self, state: &HolderState) -> bool {
        let traffic = &self.traffic;
        self.prices.is_some()
            && (traffic.proven.is_none() || traffic.reported != state.sent || traffic.mismatches > 0)
    }
}

impl Vault {
    /// Returns what it has added to the holders' accounts.
    pub(crate) async fn count_traffic(
        &self,
        view: &FundView,
        provider: u32,
        state: &HolderState,
    ) -> Result<U256, Refusal> {
        let (Some(mut member), holder) = (self.members().remove(&provider), self.holder(provider)?) else {
            return Ok(U256::ZERO);
        };
        let Some(prices) = member.prices else { return Ok(U256::ZERO) };
        let (sessions, read_until) = self.receipts(&holder, member.traffic.paid_before).await?;
        // After the receipts, so that it has all of them.
        let first_report = if member.traffic.proven.is_none() { holder.state().await?.sent } else { 0 };

        let (mut writing, mut bytes, key) =
            (database::write(self.database()).await?, 0_u64, holder.endpoint.key.0);
        let paid =
            sqlx::query_as("SELECT session, bytes FROM index_receipts WHERE vault = $1 AND holder = $2");
        let paid: Vec<(i64, i64)> = paid.bind(&self.id[..]).bind(&key[..]).fetch_all(&mut *writing).await?;
        let paid = BTreeMap::from_iter(paid);
        for (session, total) in
            sessions.into_iter().map(|(session, total)| (integer(session.0), integer(total)))
        {
            let known = paid.get(&session).copied().unwrap_or(0);
            if total > known {
                bytes = bytes.saturating_add(total.abs_diff(known));
                let save = sqlx::query(
                    "INSERT INTO index_receipts VALUES ($1, $2, $3, $4) ON CONFLICT (vault, holder, session) DO UPDATE SET bytes = $4",
                );
                save.bind(&self.id[..])
                    .bind(&key[..])
                    .bind(session)
                    .bind(total)
                    .execute(&mut *writing)
                    .await?;
            }
        }
        let price = |bytes| prices.traffic.of(bytes, view.token.price);
        let (traffic, mut amount) = (&mut member.traffic, price(bytes));
        if traffic.proven.is_none() {
            // Another indexer, or a lost database, has paid some of these sessions.
            let since = price(first_report.saturating_sub(state.sent));
            amount = amount.min(member.account.uncounted(state.debt, view).saturating_add(since));
        }
        // No receipt of an older session reaches a holder.
        traffic.paid_before = traffic.paid_before.max(read_until.min(unix_now() - 2 * MAX_CLOCK_SKEW));
        let prune =
            sqlx::query("DELETE FROM index_receipts WHERE vault = $1 AND holder = $2 AND session < $3");
        prune
            .bind(&self.id[..])
            .bind(&key[..])
            .bind(integer(Session::first_at(traffic.paid_before).0))
            .execute(&mut *writing)
            .await?;
        let proven = traffic.proven.map_or(first_report, |proven| proven.saturating_add(bytes));
        let is_mismatch = state.sent > proven.saturating_add(UNRECEIPTED_BYTES) && read_until == u64::MAX;
        (traffic.proven, traffic.reported) = (Some(proven), state.sent);
        traffic.mismatches = if is_mismatch { traffic.mismatches.saturating_add(1) } else { 0 };
        if is_mismatch {
            tracing::warn!(vault = %self.id, provider, reported = state.sent, proven, "a holder reports more traffic than its receipts show");
            metrics::counter!("iono_indexer_traffic_mismatches_total").increment(1);
            member.owes_audit = true;
        }
        (member.account.earned, member.account.traffic) =
            (member.account.earned + amount, member.account.traffic + amount);

        let mut changed = self.members();
        // One that has failed an audit lately may have caused this traffic, by a repair.
        changed.retain(|other, member| {
            *other != provider && member.health().counts() && member.prices.is_some() && member.penalty == 0
        });
        let (all, mut total) = (changed.values().map(|other| u128::from(other.bytes)).sum::<u128>(), amount);
        for other in changed.values_mut() {
            let share =
                amount * U256::from(SHARED_PERCENT) * U256::from(other.bytes) / U256::from(100 * all.max(1));
            (other.account.earned, other.account.traffic) =
                (other.account.earned + share, other.account.traffic + share);
            total += share;
        }
        changed.insert(provider, member);
        self.save(writing, changed).await?;
        Ok(total)
    }

    /// A standby or a former manager could sign for any amount, so theirs do not count.
    /// The valid ones of sessions that began at `since` or later, and the time up to which it has read all.
    async fn receipts(&self, holder: &Holder, since: u64) -> Result<(BTreeMap<Session, u64>, u64), Refusal> {
        let (keys, first, mut sessions) =
            ([self.descriptor().key, self.parts.key.public()], Session::first_at(since), BTreeMap::new());
        let mut after = Session(first.0.saturating_sub(1));
        for _ in 0..MAX_PAGES {
            let (page, before) = (holder.receipts(after).await?, after);
            for signed in page.iter().take(PAGE_ITEMS) {
                let receipt = keys.iter().find_map(|key| signed.verify(key).ok());
                if let Some(receipt) = receipt.filter(|receipt| {
                    (receipt.vault, receipt.holder) == (self.id, holder.endpoint.key)
                        && receipt.session > after
                }) {
                    sessions.insert(receipt.session, receipt.bytes);
                    after = receipt.session;
                }
            }
            if page.len() < PAGE_ITEMS || after == before {
                return Ok((sessions, u64::MAX));
            }
        }
        Ok((sessions, after.began_at()))
    }
}
