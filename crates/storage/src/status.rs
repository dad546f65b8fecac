//! A vault's health and costs.

use alloy::primitives::{B256, U256};
use iono_client::{Amount, Result};
use iono_storage_api::{HolderHealth, HolderInfo};
use iono_vault::{DAY, Endpoint, Price};
use serde::Serialize;

use crate::setup::indexer_failure;
use crate::vault::Vault;

/// What the journal, the chain and the indexer say of a vault.
#[derive(Debug, Clone, Serialize)]
pub struct Status {
    /// The id of its fund.
    pub fund: B256,
    /// Where its indexer is.
    pub indexer: Endpoint,
    /// In its journal.
    pub commits: u64,
    /// Their number.
    pub objects: u64,
    /// Of all objects.
    pub bytes: u64,
    /// What each slice should have.
    pub replicas: u8,
    /// The fewest that one has; `None` without slices, or if the indexer does not answer.
    pub min_replicas: Option<u32>,
    /// Empty if the indexer does not answer.
    pub holders: Vec<HolderStatus>,
    /// Of all holders, for 30 days.
    pub monthly_rent: Amount,
    /// The fund's money that no voucher has promised.
    pub money_left: Amount,
    /// How long that pays the rent; `None` without rent.
    pub days_left: Option<u64>,
    /// What the indexer cannot do, or why it does not answer.
    pub problem: Option<String>,
}

/// One holder of a vault.
#[derive(Debug, Clone, Serialize)]
pub struct HolderStatus {
    /// Its provider.
    pub provider: u32,
    /// By the indexer's heartbeats and audits.
    pub health: HolderHealth,
    /// What it was paid for at the last audit.
    pub bytes: u64,
    /// Dollars for a terabyte and 30 days.
    pub price: Option<f64>,
    /// For 30 days.
    pub monthly_rent: Amount,
    /// What its vouchers promise in total.
    pub earned: Amount,
}

impl Vault {
    /// Works without the indexer, and then says so.
    pub async fn status(&self) -> Result<Status> {
        let (view, descriptor) = (&self.fund, self.descriptor());
        let (holders, min_replicas, problem) =
            match tokio::try_join!(self.indexer.state(), self.indexer.slices()) {
                Ok((state, slices)) => (state.holders, slices.min_replicas, state.problem),
                Err(refusal) => {
                    (Vec::new(), None, Some(indexer_failure(&descriptor.indexer, refusal).message))
                }
            };
        let rent = |holder: &HolderInfo| {
            holder.price.unwrap_or(Price(0)).rent(holder.bytes, 30 * DAY, view.token.price)
        };
        let unredeemed = holders.iter().map(|holder| {
            holder.signed.saturating_sub(
                view.channels_of(holder.provider).next_back().map_or(U256::ZERO, |channel| channel.paid),
            )
        });
        let left = unredeemed.fold(view.fund.free + view.fund.reserved, U256::saturating_sub);
        let monthly = holders.iter().map(rent).fold(U256::ZERO, U256::saturating_add);
        let holders = holders.iter().map(|holder| HolderStatus {
            provider: holder.provider,
            health: holder.health,
            bytes: holder.bytes,
            price: holder.price.map(Price::dollars),
            monthly_rent: view.token.amount(view.units(rent(holder))),
            earned: view.token.amount(holder.signed),
        });
        let (objects, bytes) = self.index.totals().await?;
        Ok(Status {
            fund: self.id,
            indexer: descriptor.indexer.clone(),
            commits: self.index.head().await?.number,
            objects,
            bytes,
            replicas: descriptor.replicas,
            min_replicas,
            holders: holders.collect(),
            monthly_rent: view.token.amount(view.units(monthly)),
            money_left: view.token.amount(left),
            days_left: (view.precise(left) * U256::from(30))
                .checked_div(monthly)
                .map(|days| days.saturating_to()),
            problem,
        })
    }
}
