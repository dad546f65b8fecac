//! A vault's health and costs.

use alloy::primitives::aliases::U160;
use alloy::primitives::{B256, U256};
use iono_client::{Amount, Result};
use iono_storage_api::{Fee, HolderHealth, HolderInfo};
use iono_vault::{Endpoint, MONTH};
use serde::Serialize;
use ts_rs::TS;

use crate::vault::Vault;

/// What the journal, the chain and the indexer say of a vault.
#[derive(Debug, Clone, Serialize, TS)]
#[ts(rename = "VaultStatus")]
pub struct Status {
    /// The id of its fund.
    #[ts(as = "String")]
    pub fund: B256,
    /// Where its indexer is.
    #[ts(as = "String")]
    pub indexer: Endpoint,
    /// Where its standby is.
    #[ts(as = "Option<String>")]
    pub standby: Option<Endpoint>,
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
    /// Whether large slices are ten shards, of which six restore them.
    pub is_coded: bool,
    /// The fewest shards that such a slice has.
    pub min_shards: Option<u32>,
    /// Empty if the indexer does not answer.
    pub holders: Vec<HolderStatus>,
    /// The symbol of the fund's token.
    pub token: String,
    /// Of all holders, for 30 days.
    pub monthly_rent: Amount,
    /// What the indexer charges.
    #[ts(skip)]
    pub fee: Fee,
    /// That, for 30 days.
    pub monthly_fee: Amount,
    /// The fund's money that no voucher has promised.
    pub money_left: Amount,
    /// How long that pays rent and fee; `None` without them.
    pub days_left: Option<u64>,
    /// What the indexer cannot do, or why it does not answer.
    pub problem: Option<String>,
}

/// One holder of a vault.
#[derive(Debug, Clone, Serialize, TS)]
pub struct HolderStatus {
    /// Its provider.
    pub provider: u32,
    /// By the indexer's heartbeats and audits.
    #[ts(as = "String")]
    pub health: HolderHealth,
    /// What it was paid for at the last audit.
    pub bytes: u64,
    /// Dollars for a terabyte and 30 days.
    pub price: Option<f64>,
    /// Dollars for a terabyte that it sends.
    pub traffic_price: Option<f64>,
    /// For 30 days.
    pub monthly_rent: Amount,
    /// What its vouchers promise in total.
    pub earned: Amount,
    /// The part of that for traffic.
    pub earned_by_traffic: Amount,
}

impl Vault {
    /// Works without the indexer, and then says so.
    pub async fn status(&self) -> Result<Status> {
        let terms = self.terms();
        let (view, descriptor, indexer) = (&terms.fund, &terms.signed.descriptor, &terms.indexer);
        let (state, slices, problem) = match tokio::try_join!(indexer.state(), indexer.slices()) {
            Ok((state, slices)) => (Some(state.clone()), Some(slices), state.problem),
            Err(refusal) => (None, None, Some(self.indexer_failure(refusal).message)),
        };
        let (holders, fee, signed_fee) =
            state.map(|state| (state.holders, state.fee, state.signed_fee)).unwrap_or_default();
        let rent = |holder: &HolderInfo| {
            holder
                .prices
                .map_or(U256::ZERO, |prices| prices.storage.rent(holder.bytes, MONTH, view.token.price))
        };
        let payees = holders
            .iter()
            .map(|holder| (U160::from(holder.provider), holder.signed))
            .chain([(view.fund.settings.manager.into(), signed_fee)]);
        let unredeemed = payees.map(|(payee, signed)| {
            signed.saturating_sub(
                view.channels
                    .iter()
                    .rfind(|channel| channel.key.payee == payee)
                    .map_or(U256::ZERO, |channel| channel.paid),
            )
        });
        let left = unredeemed.fold(view.fund.free + view.fund.reserved, U256::saturating_sub);
        let monthly = holders.iter().map(rent).fold(U256::ZERO, U256::saturating_add);
        let monthly_fee = monthly / U256::from(100) * U256::from(fee.percent)
            + view.precise(view.cents(1)) * U256::from(fee.monthly_cents);
        let holders = holders.iter().map(|holder| HolderStatus {
            provider: holder.provider,
            health: holder.health,
            bytes: holder.bytes,
            price: holder.prices.map(|prices| prices.storage.dollars()),
            traffic_price: holder.prices.map(|prices| prices.traffic.dollars()),
            monthly_rent: view.token.amount(view.units(rent(holder))),
            earned: view.token.amount(holder.signed),
            earned_by_traffic: view.token.amount(view.units(holder.traffic).min(holder.signed)),
        });
        let (objects, bytes) = self.index.totals().await?;
        Ok(Status {
            fund: self.id,
            indexer: indexer.endpoint.clone(),
            standby: descriptor
                .standby
                .clone()
                .map(|standby| standby.endpoint)
                .filter(|standby| *standby != indexer.endpoint),
            commits: self.index.head().await?.number,
            objects,
            bytes,
            replicas: descriptor.replicas,
            min_replicas: slices.as_ref().and_then(|slices| slices.min_replicas),
            is_coded: descriptor.is_coded,
            min_shards: slices.and_then(|slices| slices.min_shards),
            token: view.token.symbol.clone(),
            fee,
            monthly_fee: view.token.amount(view.units(monthly_fee)),
            holders: holders.collect(),
            monthly_rent: view.token.amount(view.units(monthly)),
            money_left: view.token.amount(left),
            days_left: (view.precise(left) * U256::from(30))
                .checked_div(monthly + monthly_fee)
                .map(|days| days.saturating_to()),
            problem,
        })
    }
}
