//! The scenario of eras (SP-4, SP-7, SP-49, SP-50). A promotion takes three days, so the scenario moves the chain's clock
//! and signs the hourly reports itself. Real Slark nodes derive the records from them, close the eras and apply them.

mod accounts;

use std::time::Duration;

use alloy::primitives::U256;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_bindings::IEraManager::{self, EraClosed, ProviderEraApplied};
use iono_bindings::{IChallengeRules, ILeaseBook, IProviderRegistry, IRatings, IStakingManager};
use iono_challenge::{Outcome, REFERENCE_SPEED, SLOTS_PER_ERA};
use iono_primitives::money::format_decimal;
use iono_testkit::slark_quorum::result;
use iono_testkit::{Devnet, ProviderSetup, SlarkQuorum, events, eventually};
use serde::Serialize;

use crate::Network;
use crate::cli::{number, text};
use crate::quorum::StepReporter;
use crate::slark::SlarkNode;
use accounts::Accounts;

const NODES: usize = 3;
const ERAS: u64 = 3;
/// Names and trust tiers of providers 1 to 4, whose machines and leases are alike.
const PROVIDERS: [(&str, u8); 4] = [("veteran", 2), ("steady", 4), ("unreliable", 4), ("newcomer", 7)];
/// Provider 3 is offline in these hours of the last era.
const OUTAGE: std::ops::Range<u64> = 8..11;
const TIMEOUT: Duration = Duration::from_secs(120);

/// What the last era brought. Amounts are whole SPON.
#[derive(Debug, Clone, Default, Serialize)]
pub struct EraFigures {
    /// Eras that the Slark nodes closed.
    pub eras_closed: u64,
    /// Trust tier and liveness reward of each provider.
    pub era_rewards_by_tier: Vec<(u8, String)>,
    /// Providers that paid for downtime.
    pub providers_penalised: u64,
    /// Providers that rose a tier.
    pub providers_promoted: u64,
    /// What a delegator got for all eras.
    pub delegator_claimed: String,
    /// Wei that were minted or slashed and are in no account, or the other way round.
    pub era_rewards_unaccounted: u64,
}

/// Runs three eras on a chain of its own.
///
/// # Errors
/// When a part does not start, or an era is not closed in time.
pub async fn run_scenario(report: &mut StepReporter<'_>) -> Result<EraFigures> {
    let network = Network::from_devnet(Devnet::start().await?)?;
    network.sell_licenses(NODES).await?;
    let (mut nodes, mut keys) = (Vec::new(), Vec::new());
    for index in 1..=NODES {
        let mut node = network.slark_node(&format!("keeper-{index}")).await?;
        node.run(&network).await?;
        keys.push(node.key().await?);
        nodes.push(node);
    }
    report(
        "slark",
        "register, enter, start: three of them",
        None,
        "on a chain whose clock is moved by hours",
    );
    let key = network.anvil.key(7);
    let delegator = network.user("delegator", Some(&key)).await?;
    let net = network.devnet;
    let leases = start_providers(&net).await?;
    net.delegate(&key, net.book.staking_manager, U256::ONE, 1_600).await?;
    report("delegator", "delegate 1600 SPON to the veteran", None, "as much as its owner has staked");
    let quorum = SlarkQuorum::begin(&net, keys).await?;
    net.send(&key, net.book.staking_manager, IStakingManager::syncCall { provider: U256::ONE }).await?;
    let accounts = Accounts::open(&net, key.address()).await?;

    let mut figures = EraFigures::default();
    for count in 1..=ERAS {
        report_era(&net, &quorum, &leases, count).await?;
        let closed = until_closed(&net, count).await;
        let closed =
            closed.with_context(|| nodes.iter().map(SlarkNode::log).collect::<Vec<_>>().join("\n----\n"))?;
        let note = format!("from 24 scripted reports; {} SPON minted", spon(closed.event.minted));
        report("slark", &format!("close era {}", closed.event.era), Some((closed.block, closed.gas)), &note);
        figures.eras_closed += 1;
    }
    let applied = events::all::<ProviderEraApplied>(net.anvil.provider(), accounts.manager).await?;
    let last = applied.last_chunk::<{ PROVIDERS.len() }>().context("too few records")?;
    for ((name, _), applied) in PROVIDERS.into_iter().zip(last) {
        figures.add(name, &applied.event, report);
    }
    let claimed = delegator.json(&["rewards", "claim"]).await?;
    figures.delegator_claimed = text(&claimed, "/paid")?;
    let mined = (number(&claimed, "/transactions/0/block")?, number(&claimed, "/transactions/0/gas")?);
    report(
        "delegator",
        "claim three eras at once",
        Some(mined),
        &format!("{} SPON", figures.delegator_claimed),
    );
    let (unaccounted, sums) = accounts.compare().await?;
    report("chain", "sum all SPON of these eras", None, &sums);
    for node in &mut nodes {
        node.running()?.terminate(TIMEOUT).await?;
    }
    Ok(EraFigures { era_rewards_unaccounted: unaccounted.saturating_to(), ..figures })
}

impl EraFigures {
    fn add(&mut self, name: &str, applied: &ProviderEraApplied, report: &mut StepReporter<'_>) {
        let ProviderEraApplied { record, liveness, bonus, penalty, tier, .. } = applied;
        let note =
            format!("{} SPON for {} hours, bonus {}", spon(*liveness), record.rewardedHours, spon(*bonus));
        report(name, &format!("earn in trust tier {}", record.tier), None, &note);
        self.era_rewards_by_tier.push((record.tier, spon(*liveness)));
        if !penalty.is_zero() {
            let note = format!(
                "{} SPON for {} hours offline with a lease",
                spon(*penalty),
                record.deployedDownHours
            );
            report(name, "pay a penalty", None, &note);
            self.providers_penalised += 1;
        }
        if *tier < U256::from(record.tier) {
            report(
                name,
                &format!("rise to trust tier {tier}"),
                None,
                "it met that tier in three eras in a row",
            );
            self.providers_promoted += 1;
        }
    }
}

/// Registers the providers, each with a lease and a rating; returns the leases.
async fn start_providers(net: &Devnet) -> Result<Vec<U256>> {
    let (book, tenant, mut leases) = (&net.book, net.anvil.key(8), Vec::new());
    for (_, tier) in PROVIDERS {
        let setup = ProviderSetup {
            stake: 1_600,
            ..ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random())
        };
        let provider = net.provider(&setup).await?.into();
        net.send(
            &net.admin(),
            book.provider_registry,
            IProviderRegistry::setTrustTierCall { provider, tier: U256::from(tier) },
        )
        .await?;
        let call = IChallengeRules::registerSpeedCall { provider, speed: REFERENCE_SPEED };
        net.send(&setup.hot, book.challenge_rules.context("the market has no speeds")?, call).await?;
        let lease = net.rent(&tenant, &setup.hot, "0.36", 6 * 24).await?.into();
        net.anvil.advance(3 * 3_600).await?;
        net.send(&tenant, book.lease_book, ILeaseBook::settleCall { lease }).await?;
        // Enough to keep its tier.
        let stars = U256::from(if tier < 4 { 5 } else { 4 });
        net.send(&tenant, book.ratings, IRatings::rateCall { lease, stars }).await?;
        leases.push(lease);
    }
    Ok(leases)
}

/// All providers pass a challenge in the first hour, and settle their leases in the last.
async fn report_era(net: &Devnet, quorum: &SlarkQuorum<'_>, leases: &[U256], count: u64) -> Result<()> {
    for hour in 0..SLOTS_PER_ERA {
        let results = match hour {
            0 => (1..=PROVIDERS.len() as u32).map(|provider| result(provider, Outcome::Verified)).collect(),
            _ if count == ERAS && OUTAGE.contains(&hour) => vec![result(3, Outcome::Down)],
            _ if count == ERAS && hour == OUTAGE.end => vec![result(3, Outcome::Verified)],
            _ => Vec::new(),
        };
        if hour + 1 == SLOTS_PER_ERA {
            net.send(
                &net.admin(),
                net.book.lease_book,
                ILeaseBook::settleManyCall { leases: leases.to_vec() },
            )
            .await?;
        }
        quorum.end_slot(&results).await?;
    }
    Ok(())
}

/// Waits until so many eras are closed, and all their records are applied.
async fn until_closed(net: &Devnet, count: u64) -> Result<events::MinedEvent<EraClosed>> {
    let closed = async || {
        let (chain, manager) = (net.anvil.provider(), net.book.era_manager?);
        let closed = events::all(chain, manager).await.ok()?.into_iter().nth(count as usize - 1)?;
        IEraManager::new(manager, chain).latest().call().await.ok()?.pending.is_zero().then_some(closed)
    };
    eventually("the closing of the era", TIMEOUT, closed).await
}

fn spon(wei: U256) -> String {
    format_decimal(wei, 18)
}
