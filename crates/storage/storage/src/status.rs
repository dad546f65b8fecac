//! A vault's health and costs, as `iono storage status` shows them.
//!
//! The numbers of objects come from this machine's index, the money from the fund on the chain, and the holders with
//! their prices from the indexer. A *voucher* is a signed promise of the total that the fund owes one payee. Money that
//! vouchers promise is still in the fund until the payee redeems it, and does not count as left.

mod costs;

use std::time::Duration;

use alloy_primitives::aliases::U160;
use alloy_primitives::{B256, U256};
use iono_client::{Amount, Result};
use iono_storage_api::{Code, Fee, FundView, HolderHealth, HolderInfo, Indexer, PreciseAmount, ServiceError};
use iono_vault::{Endpoint, MONTH, SHARDS};
use schemars::JsonSchema;
use serde::Serialize;

use self::costs::Promise;
use crate::undo;
use crate::vault::Vault;
use crate::verification::{self, Copies, Effort};

/// What the journal, the chain and the indexer say of a vault.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "VaultStatus")]
pub struct Status {
    /// The id of the vault's fund.
    #[schemars(with = "String")]
    pub fund: B256,
    /// The endpoint of the indexer that works for the vault.
    #[schemars(with = "String")]
    pub indexer: Endpoint,
    /// The endpoint of the standby indexer, if the vault has one.
    #[schemars(with = "Option<String>")]
    pub standby: Option<Endpoint>,
    /// The number of commits in the vault's journal.
    pub commits: u64,
    /// The number of objects in the vault.
    pub objects: u64,
    /// The size of all objects together, in bytes.
    pub bytes: u64,
    /// The number of replicas that each replicated slice should have.
    pub replicas: u8,
    /// The fewest replicas that any replicated slice has; `None` without such slices, or if the indexer does not
    /// answer.
    pub min_replicas: Option<u32>,
    /// Whether large slices are ten shards, of which six restore them.
    pub is_coded: bool,
    /// The fewest shards that any coded slice has.
    pub min_shards: Option<u32>,
    /// The vault's holders. The list is empty if the indexer does not answer, or the fund is closed.
    pub holders: Vec<HolderStatus>,
    /// The symbol of the fund's token.
    pub token: String,
    /// The rent of all holders for 30 days.
    pub monthly_rent: Amount,
    /// What the indexer charges.
    #[schemars(skip)]
    pub fee: Fee,
    /// The indexer's fee for 30 days.
    pub monthly_fee: Amount,
    /// The fund's money that no voucher has promised.
    pub money_left: Amount,
    /// The whole days for which `money_left` pays the rent and the fee; `None` if both are zero.
    pub days_left: Option<u64>,
    /// What the indexer cannot do or why it does not answer, and what else is wrong, such as missing copies.
    pub problem: Option<String>,
}

impl Status {
    /// Whether the indexer has a problem, or a slice has too few copies. [`Vault::alarm`] is about the money.
    #[must_use]
    pub fn needs_attention(&self) -> bool {
        let lacks_replicas = self.min_replicas.is_some_and(|fewest| fewest < u32::from(self.replicas));
        let lacks_shards = self.min_shards.is_some_and(|fewest| (fewest as usize) < SHARDS);
        self.problem.is_some() || lacks_replicas || lacks_shards
    }

    pub(crate) fn add_problem(&mut self, problem: &str) {
        let earlier = self.problem.take().map(|earlier| earlier + "; ").unwrap_or_default();
        self.problem = Some(earlier + problem);
    }
}

/// One holder of a vault.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct HolderStatus {
    /// The id of the holder's provider.
    pub provider: u32,
    /// The holder's health, by the indexer's heartbeats and audits.
    #[schemars(with = "String")]
    pub health: HolderHealth,
    /// The bytes for which the holder was paid at the last audit.
    pub bytes: u64,
    /// The holder's price for keeping a terabyte for 30 days, in dollars.
    pub price: Option<f64>,
    /// The holder's price for sending a terabyte, in dollars.
    pub traffic_price: Option<f64>,
    /// The holder's rent for 30 days.
    pub monthly_rent: Amount,
    /// The total that the holder's vouchers promise.
    pub earned: Amount,
    /// The part of `earned` that is for traffic.
    pub earned_by_traffic: Amount,
}

/// What the indexer says of the vault. The default is for an indexer that does not answer.
#[derive(Default)]
struct IndexerReport {
    is_answering: bool,
    holders: Vec<HolderInfo>,
    fee: Fee,
    /// The total of the indexer's own highest voucher.
    signed_fee: U256,
    min_replicas: Option<u32>,
    min_shards: Option<u32>,
    problem: Option<String>,
}

/// A [`Status`], and what else was learnt on the way to it.
pub(crate) struct Examined {
    pub(crate) status: Status,
    /// The copies of the slice that is closest to being lost, by the holders' own lists.
    pub(crate) weakest: Option<Copies>,
    pub(crate) is_indexer_answering: bool,
    pub(crate) has_indexer_problem: bool,
}

/// Gathers the status. `effort` says how thoroughly the holders' own lists of pieces are compared with the journal.
pub(crate) async fn examine(vault: &Vault, effort: Effort) -> Result<Examined> {
    let terms = vault.terms.get();
    let fund = &terms.fund;
    let descriptor = &terms.signed.descriptor;
    let report = ask_indexer(vault, &terms.indexer).await;

    let balance = fund.fund.free + fund.fund.reserved;
    let money_left = costs::money_left(balance, &promises(fund, &report));
    // Rent and fee are in 1e-18 whole tokens, since a small vault costs less than the token's smallest unit.
    let rents = report.holders.iter().map(|holder| monthly_rent(fund, holder));
    let monthly_rent = rents.fold(PreciseAmount::ZERO, PreciseAmount::saturating_add);
    let one_cent = fund.precise(fund.cents(1));
    let monthly_fee = costs::monthly_fee(report.fee, monthly_rent, one_cent);

    // The indexer of a closed fund no longer asks the holders, and would call them unreachable and empty.
    let is_managed = !fund.fund.settings.manager.is_zero();
    let watched_holders = if is_managed { report.holders } else { Vec::new() };

    let indexer = terms.indexer.endpoint.clone();
    let standby = descriptor.standby.as_ref().map(|standby| standby.endpoint.clone());
    let has_indexer_problem = report.problem.is_some();
    let mut problems: Vec<String> = report.problem.into_iter().collect();
    let verification = verification::verify(vault, effort).await?;
    problems.extend(verification.problem);
    if effort == Effort::Thorough {
        problems.extend(undo::warning(vault).await?);
    }
    let totals = vault.index().totals().await?;
    let head = vault.index().head().await?;
    let status = Status {
        fund: vault.id,
        // A standby that has taken over is shown as the indexer.
        standby: standby.filter(|standby| *standby != indexer),
        indexer,
        commits: head.number,
        objects: totals.objects,
        bytes: totals.bytes,
        replicas: descriptor.replicas,
        min_replicas: report.min_replicas,
        is_coded: descriptor.is_coded,
        min_shards: report.min_shards,
        holders: watched_holders.iter().map(|holder| holder_status(fund, holder)).collect(),
        token: fund.token.symbol.clone(),
        monthly_rent: fund.token.amount(fund.units(monthly_rent)),
        fee: report.fee,
        monthly_fee: fund.token.amount(fund.units(monthly_fee)),
        money_left: fund.token.amount(money_left),
        days_left: costs::days_left(fund.precise(money_left), monthly_rent + monthly_fee),
        problem: (!problems.is_empty()).then(|| problems.join("; ")),
    };
    Ok(Examined {
        status,
        weakest: verification.weakest,
        is_indexer_answering: report.is_answering,
        has_indexer_problem,
    })
}

/// Asks the indexer for the vault's state and its slices. A failure becomes the report's `problem`.
async fn ask_indexer(vault: &Vault, indexer: &Indexer) -> IndexerReport {
    match tokio::try_join!(indexer.state(), indexer.slices()) {
        Ok((state, slices)) => IndexerReport {
            is_answering: true,
            holders: state.holders,
            fee: state.fee,
            signed_fee: state.signed_fee,
            min_replicas: slices.min_replicas,
            min_shards: slices.min_shards,
            problem: state.problem,
        },
        Err(refusal) => {
            IndexerReport { problem: Some(describe_refusal(vault, refusal)), ..IndexerReport::default() }
        }
    }
}

/// Says why the indexer has given no report, and what the owner can do.
fn describe_refusal(vault: &Vault, refusal: ServiceError) -> String {
    if refusal.code == Code::UnknownVault {
        return crate::catalog::forgotten_by_indexer(vault.id);
    }
    let failure = vault.terms.indexer_failure(refusal);
    match failure.hint {
        Some(hint) => format!("{}; {hint}", failure.message),
        None => failure.message,
    }
}

/// What each holder and the indexer have been promised, and what their latest channels have paid out.
fn promises(fund: &FundView, report: &IndexerReport) -> Vec<Promise> {
    let promise = |payee: U160, signed: U256| {
        let channel = fund.channels.iter().rfind(|channel| channel.key.payee == payee);
        Promise { signed, redeemed: channel.map_or(U256::ZERO, |channel| channel.paid) }
    };
    let mut promises = vec![promise(fund.fund.settings.manager.into(), report.signed_fee)];
    promises.extend(report.holders.iter().map(|holder| promise(U160::from(holder.provider), holder.signed)));
    promises
}

/// A holder's rent for 30 days.
fn monthly_rent(fund: &FundView, holder: &HolderInfo) -> PreciseAmount {
    let Some(prices) = holder.prices else { return PreciseAmount::ZERO };
    fund.rent(prices.storage, holder.bytes, Duration::from_secs(MONTH))
}

fn holder_status(fund: &FundView, holder: &HolderInfo) -> HolderStatus {
    HolderStatus {
        provider: holder.provider,
        health: holder.health,
        bytes: holder.bytes,
        price: holder.prices.map(|prices| prices.storage.dollars()),
        traffic_price: holder.prices.map(|prices| prices.traffic.dollars()),
        monthly_rent: fund.token.amount(fund.units(monthly_rent(fund, holder))),
        earned: fund.token.amount(holder.signed),
        earned_by_traffic: fund.token.amount(fund.units(holder.traffic).min(holder.signed)),
    }
}
