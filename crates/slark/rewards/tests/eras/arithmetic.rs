//! Rust and Solidity compute the same budgets, rewards, penalties and tiers from random records.

use alloy::contract::Event;
use alloy_primitives::U256;
use iono_bindings::IEraManager::{EraClosed, ProviderEraApplied};
use iono_bindings::{IStakingManager, LicenseEra, ProviderEra};
use iono_rewards::math::{self, SPON};
use iono_rewards::tiers::Progress;
use iono_rewards::{Budget, Class, EraRecords};
use iono_testkit::{SlarkQuorum, events};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::market::{market, rules};

const TIER_STAKES: [u128; 7] = [500, 400, 300, 200, 150, 100, 50];

/// Providers with higher numbers are worse.
fn random_record(rng: &mut StdRng, provider: u32) -> ProviderEra {
    let mut worse = |step: u16| rng.random_range(0..step * (provider * provider) as u16);
    let (uptime, completion, response, rating) =
        (10_000 - worse(50), 10_000 - worse(80), worse(20), 500 - worse(8));
    let attributes: [u16; 4] =
        [(16, 0), (11, 4), (5, 8), (8, 11)].map(|(end, shift)| rng.random_range(0..end) << shift);
    ProviderEra {
        provider,
        tier: rng.random_range(1..=7),
        attributes: attributes.iter().sum(),
        capacity: rng.random::<u32>() >> rng.random_range(0..20),
        stake: rng.random::<u32>() >> rng.random_range(8..20),
        rewardedHours: rng.random_range(0..=24),
        uptime,
        completion,
        responseMs: response,
        // The best provider has the record of one without ratings, and has to rise all the same.
        rating: if provider == 1 { iono_rewards::tiers::rating(0) } else { rating },
        fees: rng.random_range(0..9_000 * SPON) * u128::from(rng.random_bool(0.3)),
        outages: rng.random_range(0..2),
        deployedDownHours: rng.random_range(0..3),
        lostFees: rng.random_range(0..SPON),
        ..ProviderEra::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rust_and_solidity_agree_on_random_eras() {
    let (net, setups) = market(&[100_000, 350, 1_000, 210, 5_000, 5_000]).await;
    let (quorum, rules) = (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), rules(&net).await);
    let (chain, manager) = (net.anvil.provider(), net.book.era_manager.unwrap());
    let staking = IStakingManager::new(net.book.staking_manager, chain);
    let (mut rng, mut budget, mut tiers) =
        (StdRng::seed_from_u64(1), Budget::default(), vec![Progress::new(4); setups.len()]);
    let (mut limited, eras) = (0, if std::env::var_os("REPLAY_ALL").is_some() { 150 } else { 15 });
    for _ in 0..eras {
        let records: Vec<_> =
            (1..=setups.len() as u32).map(|provider| random_record(&mut rng, provider)).collect();
        let license = LicenseEra {
            license: 1,
            owner: net.admin().address(),
            accuracy: 0,
            work: rng.random_range(0..3),
        };
        let era = EraRecords::new(quorum.end_era().await.unwrap(), 0, &rules, records.clone(), vec![license]);
        let mut slashable = Vec::new();
        for record in &records {
            slashable
                .push(staking.slashableOf(U256::from(record.provider)).call().await.unwrap().to::<u128>());
        }
        quorum.close(&era).await.unwrap();

        let (funds, minted) =
            budget.close_with_tips(&rules, 8_640 * SPON, era.summary.totals, era.summary.records);
        let closed = events::last::<EraClosed>(chain, manager, |_| true).await.unwrap().event;
        assert_eq!((closed.funds, closed.minted.to()), (funds.funds, minted));
        limited += u32::from(funds.funds[0] < funds.totals[0]);
        let applied =
            Event::<_, ProviderEraApplied>::new_sol(chain, &manager).from_block(0).topic2(closed.era);
        let applied = applied.query().await.unwrap();
        for (index, record) in records.iter().enumerate() {
            let (applied, _) = &applied[index];
            let hour = funds.scale(Class::Liveness, math::hourly(&rules, record));
            let penalty = math::penalty(&rules, record, hour, slashable[index]);
            let stake: u128 = staking.stakeOf(applied.provider).call().await.unwrap().counted.to();
            let is_unrated = true;
            tiers[index]
                .count(&rules, record, is_unrated, |tier| stake >= TIER_STAKES[usize::from(tier) - 1] * SPON);
            let expected = [
                funds.scale(Class::Liveness, math::liveness(&rules, record)),
                funds.scale(Class::Bonus, math::bonus(&rules, record)),
                penalty,
                tiers[index].tier.into(),
            ];
            assert_eq!(
                [applied.liveness, applied.bonus, applied.penalty, applied.tier],
                expected.map(U256::from),
                "{record:?}"
            );
        }
    }
    assert!(0 < limited && limited < eras, "{limited} eras reached the budget");
    assert!(tiers[0].tier < 4 && tiers[5].tier > 4, "{tiers:?}");
}

#[tokio::test]
async fn sp8_a_machine_split_into_ten_providers_earns_no_more() {
    let (rules, mut rng) = (rules(&market(&[]).await.0).await, StdRng::seed_from_u64(2));
    for _ in 0..1_000 {
        let mut whole = ProviderEra { capacity: 0, stake: 0, ..random_record(&mut rng, 1) };
        let mut sum = 0;
        for _ in 0..10 {
            let (capacity, stake) = (rng.random_range(0..9_000), rng.random_range(0..2_000));
            sum += math::liveness(&rules, &ProviderEra { capacity, stake, ..whole.clone() });
            (whole.capacity, whole.stake) = (whole.capacity + capacity, whole.stake + stake);
        }
        assert!(sum <= math::liveness(&rules, &whole), "{whole:?}");
    }
}
