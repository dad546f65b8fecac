//! Tenants' marks against providers that have ended a lease for a false reason (SP-9), and how much they count.
//!
//! A mark moves no money, and counts for 30 to 60 days. Its *weight* comes from the fees that the tenant has paid.
//! Against the weight stands the provider's *trust*: a base amount, and a part of its *praise*, which is the money
//! behind its ratings in proportion to their stars. Other tenants' orders leave the provider out with the chance weight
//! / (weight + trust).

use std::collections::BTreeMap;

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256};
use iono_bindings::IRatings::{falseEndsOfCall, markedProvidersCall, markedUntilCall, praiseOfCall};
use iono_error::Result;
use serde::Serialize;

use crate::chain::Chain;

/// The weight of marks that keeps a provider without ratings out of half of all orders.
pub const BASE_TRUST_CENTS: u64 = 2_500;
/// Ten cents of praise add one cent of trust. That tenth is less than the fees on the money, so a provider that rents
/// from itself pays no less for trust than a tenant pays for weight.
const PRAISE_PER_TRUST_CENT: u64 = 10;

/// The marks of a provider that have not expired.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct FalseEnds {
    /// Number of owners of escrow accounts that have marked the provider.
    pub owners: u64,
    /// The fees that these owners have put behind their marks.
    pub weight_cents: u64,
    /// The chance, from 0 to 1, that an order of another tenant leaves the provider out.
    pub left_out_chance: f64,
}

impl FalseEnds {
    /// The marks of one provider; `None` on markets of earlier releases.
    pub async fn of(chain: &Chain, provider: u32) -> Result<Option<Self>> {
        if !market_has_marks(chain).await? {
            return Ok(None);
        }
        Ok(Self::read(chain, &[provider]).await?.remove(&provider))
    }

    /// The marks of all providers that have any. The contract lists those, so the others cost no request.
    pub async fn all(chain: &Chain) -> Result<BTreeMap<u32, Self>> {
        let page = |from: usize| markedProvidersCall { from: U256::from(from) };
        let marked = chain.list(chain.book.ratings, page).await?.unwrap_or_default();
        Self::read(chain, &marked).await
    }

    async fn read(chain: &Chain, providers: &[u32]) -> Result<BTreeMap<u32, Self>> {
        let mut marks = BTreeMap::new();
        if providers.is_empty() {
            return Ok(marks);
        }
        let ids = || providers.iter().copied().map(U256::from);
        let ratings = chain.book.ratings;
        let tallies =
            chain.view_all(ratings, ids().map(|provider| falseEndsOfCall { provider }).collect()).await?;
        let praises =
            chain.view_all(ratings, ids().map(|provider| praiseOfCall { provider }).collect()).await?;
        for ((provider, tally), praise_cents) in providers.iter().zip(tallies).zip(praises) {
            let weight_cents = tally.weightCents.saturating_to();
            let left_out_chance = left_out_chance(weight_cents, praise_cents.saturating_to());
            marks.insert(
                *provider,
                Self { owners: tally.owners.saturating_to(), weight_cents, left_out_chance },
            );
        }
        Ok(marks)
    }

    /// The marks and their effect, for people.
    pub fn describe(&self) -> String {
        let tenants = match self.owners {
            0 => return "none marked".to_owned(),
            1 => "1 tenant".to_owned(),
            owners => format!("{owners} tenants"),
        };
        let weight = format_cents(self.weight_cents);
        let percent = self.left_out_chance * 100.0;
        format!("marked by {tenants} with {weight} of fees; left out of {percent:.0}% of orders")
    }
}

/// Formats the weight of marks, such as `$12.50`.
pub fn format_cents(cents: u64) -> String {
    format!("${}.{:02}", cents / 100, cents % 100)
}

/// Whether tenants can mark false ends in this market. Contracts of earlier releases lack that.
pub async fn market_has_marks(chain: &Chain) -> Result<bool> {
    let call = falseEndsOfCall { provider: U256::ZERO };
    Ok(chain.view_if_present(chain.book.ratings, call, BlockId::latest()).await?.is_some())
}

/// The providers among the given ones that have an unexpired mark of this owner.
pub async fn marked_by(chain: &Chain, owner: Address, providers: Vec<u32>) -> Result<Vec<u32>> {
    let calls = providers.iter().map(|id| markedUntilCall { owner, provider: U256::from(*id) }).collect();
    let expiries = chain.view_all(chain.book.ratings, calls).await?;
    let (_, now) = chain.head().await?;
    let marked = providers.into_iter().zip(expiries).filter(|(_, until)| *until > U256::from(now));
    Ok(marked.map(|(provider, _)| provider).collect())
}

/// A mark proves nothing, so there is no weight from which a provider gets no orders at all. A rival could buy that
/// weight, and its victim could then earn no ratings to answer with.
fn left_out_chance(weight_cents: u64, praise_cents: u64) -> f64 {
    let trust_cents = BASE_TRUST_CENTS + praise_cents / PRAISE_PER_TRUST_CENT;
    weight_cents as f64 / (weight_cents as f64 + trust_cents as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These are the figures of docs/concepts/reputation.md.
    #[test]
    fn marks_count_against_the_money_behind_good_ratings() {
        for (weight_dollars, praise_dollars, expected) in
            [(0, 0, 0.0), (25, 0, 0.5), (225, 0, 0.9), (1_025, 10_000, 0.5), (9_225, 10_000, 0.9)]
        {
            let chance = left_out_chance(weight_dollars * 100, praise_dollars * 100);
            assert!(
                (chance - expected).abs() < 1e-9,
                "${weight_dollars} against ${praise_dollars}: {chance}"
            );
        }
        assert!(left_out_chance(u64::MAX, u64::MAX) < 1.0);
    }
}
