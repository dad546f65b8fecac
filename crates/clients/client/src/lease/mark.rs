//! Marks the end of a lease as false (SP-9).
//!
//! An end is *false* if the provider lied about why it closed the lease, or did not serve it. A *mark* is the tenant's
//! public statement of that, by which other tenants may leave the provider out of their orders. Its weight is half of
//! the market fees that the tenant has paid and not yet used for a mark, so marks with weight cost money to fake.

use std::cmp::Reverse;

use alloy::primitives::U256;
use iono_bindings::IRatings::{FalseEndMarked, markFalseEndCall, uncountedFeesOfCall};
use iono_bindings::{LeaseWords, Stage};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::CloseReason;
use iono_reader::false_ends::market_has_marks;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use super::Lease;
use crate::event::Event;
use crate::funds::holdings::orders_of;
use crate::funds::wallets_of;
use crate::leases::existing_lease;
use crate::spending_keys::{SpendingKey, route};

/// Largest number of leases whose fees one mark counts, since each costs gas. Later marks count the others.
const MAX_COUNTED_LEASES: usize = 32;

/// A mark of a false end.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Marked {
    /// The lease's number.
    pub lease: u64,
    /// The provider's number.
    pub provider: u32,
    /// What the mark weighs for other tenants.
    pub weight_cents: u64,
    /// When the mark expires, in unix seconds.
    pub expires_at: u64,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A lease with the fees that no mark has counted yet.
struct PaidLease {
    lease: u64,
    fee_cents: u64,
}

impl Lease {
    /// Says in public that the provider lied when it closed the lease as completed or as the tenant's fault, or that
    /// it ran nothing until the lease ended. Until the mark expires, the orders of this account and of its
    /// spending keys leave the provider out. It moves no money.
    pub async fn mark_false_end(&self) -> Result<Marked> {
        let chain = self.client.chain();
        let LeaseWords { provider, wallet, .. } = existing_lease(chain, self.id).await?;
        chain.book.require(Stage::Keys)?;
        if !market_has_marks(chain).await? {
            return Err(Error::new(ErrorKind::Setup, "this market's contracts have no marks of false ends")
                .hint(format!("--deny {provider} keeps the provider out of an order")));
        }
        if self.has_ended_by_outage().await? {
            let why = format!("lease {} has no false end: {}", self.id, Self::OUTAGE_REASON);
            return Err(Error::new(ErrorKind::Refused, why).hint("nothing was marked; order again"));
        }
        let key = self.client.spending_key_of(wallet).await?;
        let counted = worth_counting(self.paid_leases(key.as_ref()).await?);
        let call = markFalseEndCall { lease: U256::from(self.id), paidLeases: counted };
        let doing = format!("mark the end of lease {}", self.id);
        let step = Step::new("mark", doing, chain.book.ratings, &call);
        let sent = self.client.send(route(key.as_ref(), step)).await?;
        let event = sent
            .event::<FalseEndMarked>()
            .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no mark"))?;
        Ok(Marked {
            lease: self.id,
            provider,
            weight_cents: event.weightCents.saturating_to(),
            expires_at: event.until.saturating_to(),
            transactions: vec![sent],
        })
    }

    /// Reports [`Event::EndCanBeMarked`] if the lease has ended on its provider's word alone. That is only advice, so
    /// a failure to read the chain is ignored.
    pub async fn suggest_mark(&self) {
        let chain = self.client.chain();
        let Ok(words) = existing_lease(chain, self.id).await else { return };
        if words.close_reason().is_some_and(rests_on_providers_word)
            && market_has_marks(chain).await == Ok(true)
        {
            self.client.emit(Event::EndCanBeMarked { lease: self.id, provider: words.provider });
        }
    }

    /// The leases whose fees can add to the mark's weight. The contract records the mark for the owner of the lease's
    /// wallet, so these are the leases of the spending key if one owns it, and else those of all wallets of the
    /// client's account.
    async fn paid_leases(&self, key: Option<&SpendingKey>) -> Result<Vec<PaidLease>> {
        let chain = self.client.chain();
        let wallets = match key {
            Some(key) => vec![key.wallet()],
            None => wallets_of(chain, self.client.address().await?).await?,
        };
        let orders = orders_of(chain, &wallets).await?;
        let calls =
            orders.iter().map(|(lease, _)| uncountedFeesOfCall { lease: U256::from(*lease) }).collect();
        let fees = chain.view_all(chain.book.ratings, calls).await?;
        let paid = orders.into_iter().zip(fees);
        Ok(paid.map(|((lease, _), cents)| PaidLease { lease, fee_cents: cents.saturating_to() }).collect())
    }
}

/// The leases that add the most weight.
fn worth_counting(mut leases: Vec<PaidLease>) -> Vec<U256> {
    leases.retain(|paid| paid.fee_cents > 0);
    leases.sort_by_key(|paid| Reverse(paid.fee_cents));
    leases.iter().take(MAX_COUNTED_LEASES).map(|paid| U256::from(paid.lease)).collect()
}

/// Whether the contract takes this reason from the provider without proof. Other ends can be marked too, but no mark is
/// suggested for them: they are too usual, or have already cost the provider a penalty.
fn rests_on_providers_word(reason: CloseReason) -> bool {
    use CloseReason::{Completed, CrashLoop, ImageUnavailable, ManifestMissing, PolicyViolation};
    matches!(reason, Completed | ImageUnavailable | CrashLoop | ManifestMissing | PolicyViolation)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_counts_the_dearest_leases() {
        let leases = |count: u64| (0..count).map(|lease| PaidLease { lease, fee_cents: lease }).collect();
        assert_eq!(worth_counting(leases(3)), [U256::from(2), U256::ONE]);
        let counted = worth_counting(leases(1_000));
        assert_eq!(counted.len(), MAX_COUNTED_LEASES);
        assert_eq!(counted[0], U256::from(999));
    }
}
