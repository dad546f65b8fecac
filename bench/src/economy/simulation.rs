//! Providers and delegators over eras. Budgets, rewards, penalties and tiers are computed by `iono-rewards`, whose tests
//! compare it with the contracts. Everybody claims after each era, and half of the stakers restake.

use iono_bindings::{EraRules, ProviderEra};
use iono_rewards::math::{self, SPON, mul_div};
use iono_rewards::tiers::{Progress, WORST};
use iono_rewards::{Budget, Class, Funds, totals};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::providers::Behaviour;

/// Chances in each era that a newcomer replaces a provider, and that a delegator moves.
const PROVIDER_CHURN: f64 = 0.001;
const DELEGATOR_CHURN: f64 = 0.005;
/// Eras in which a delegation that moves earns nothing: the unbonding time, and the era in which it arrives.
const MOVING_ERAS: usize = 8;
const COMMISSION_PERCENT: u128 = 10;

/// What the contracts of a deployment say.
pub(super) struct Terms {
    pub(super) rules: EraRules,
    pub(super) emission: u128,
    pub(super) tier_stakes: [u128; 7],
}

/// Wei that were staked in an era, and what they gained after commissions and slashes.
#[derive(Clone, Copy, Default)]
pub(super) struct Income {
    pub(super) stake: f64,
    pub(super) gain: f64,
}

#[derive(Default)]
pub(super) struct EraTotals {
    pub(super) minted: u128,
    pub(super) funds: [u128; 3],
    pub(super) slashed: u128,
    /// Of honest providers.
    pub(super) tiers: [Income; 7],
    pub(super) cheats: Income,
    /// Percent that the tenth of the providers with the most has.
    pub(super) top_stake: f64,
    pub(super) top_rewards: f64,
}

struct Staker {
    wei: u128,
    restakes: bool,
}

struct Pool {
    behaviour: Behaviour,
    progress: Progress,
    /// The owner first.
    stakers: Vec<Staker>,
    /// What a staked wei gained in the last era.
    last_return: f64,
}

impl Pool {
    fn stake(&self) -> u128 {
        self.stakers.iter().map(|staker| staker.wei).sum()
    }
}

pub(super) struct Economy<'a> {
    terms: &'a Terms,
    rng: StdRng,
    era: usize,
    budget: Budget,
    pools: Vec<Pool>,
    /// Delegators, with the era from which they count at their next provider.
    moving: Vec<(usize, Staker)>,
    /// Wei that were brought or minted, and wei that were paid out or burnt.
    entered: u128,
    left: u128,
}

impl<'a> Economy<'a> {
    pub(super) fn new(terms: &'a Terms, providers: usize, delegators: usize) -> Self {
        let (rng, budget) = (StdRng::seed_from_u64(1), Budget::default());
        let mut economy =
            Self { terms, rng, era: 0, budget, pools: Vec::new(), moving: Vec::new(), entered: 0, left: 0 };
        economy.pools = (0..providers).map(|_| economy.newcomer()).collect();
        economy.moving = (0..delegators).map(|index| (0, economy.staker(10 << (index % 6)))).collect();
        economy
    }

    pub(super) fn run_era(&mut self) -> EraTotals {
        self.era += 1;
        self.churn();
        let Terms { rules, emission, .. } = self.terms;
        let records: Vec<_> = self
            .pools
            .iter()
            .map(|pool| pool.behaviour.era(&mut self.rng, pool.progress.tier, pool.stake()))
            .collect();
        let [liveness, bonus, _] = totals(rules, &records, &[]);
        // Licenses share their budget whatever their work is.
        let (funds, minted) = self.budget.close(rules, *emission, [liveness, bonus, 1]);
        let mut era = EraTotals { minted, funds: funds.funds, ..EraTotals::default() };
        let rewards: Vec<u128> = records
            .iter()
            .enumerate()
            .map(|(index, record)| self.apply(index, record, &funds, &mut era))
            .collect();
        self.entered += minted;
        // The foundation's part, the licenses' part, and remainders.
        self.left += mul_div(*emission, rules.split[3].into(), math::BP) + funds.funds.iter().sum::<u128>()
            - rewards.iter().sum::<u128>();
        EraTotals {
            top_stake: top_tenth(self.pools.iter().map(Pool::stake).collect()),
            top_rewards: top_tenth(rewards),
            ..era
        }
    }

    pub(super) fn unaccounted(&self) -> u128 {
        let staked =
            self.pools.iter().map(Pool::stake).chain(self.moving.iter().map(|(_, staker)| staker.wei));
        self.entered.abs_diff(self.left + staked.sum::<u128>() + self.budget.reporter_shares)
    }

    /// Returns the provider's reward.
    fn apply(&mut self, index: usize, record: &ProviderEra, funds: &Funds, era: &mut EraTotals) -> u128 {
        let (Terms { rules, tier_stakes, .. }, pool) = (self.terms, &mut self.pools[index]);
        let (stake, hour) = (pool.stake(), funds.scale(Class::Liveness, math::hourly(rules, record)));
        let slashed = record.seized + math::penalty(rules, record, hour, stake - record.seized);
        let reward = funds.scale(Class::Liveness, math::liveness(rules, record))
            + funds.scale(Class::Bonus, math::bonus(rules, record));
        let shared = reward - reward * COMMISSION_PERCENT / 100;
        let (mut lost, mut restaked) = (0, 0);
        for staker in &mut pool.stakers {
            let kept = mul_div(staker.wei, stake - slashed, stake);
            let added = if staker.restakes { math::staker_share(shared, staker.wei, stake) } else { 0 };
            (lost, restaked) = (lost + staker.wei - kept, restaked + added);
            staker.wei = kept + added;
        }
        let reporters = math::reporter_share(rules, slashed);
        self.budget.reporter_shares += reporters;
        self.left += (reward - restaked) + (lost - reporters);
        let is_unrated = false;
        pool.progress
            .count(rules, record, is_unrated, |tier| stake - slashed >= tier_stakes[usize::from(tier) - 1]);

        let gain = shared as f64 - slashed as f64;
        pool.last_return = gain / stake as f64;
        let income = if pool.behaviour.cheats {
            &mut era.cheats
        } else {
            &mut era.tiers[usize::from(record.tier) - 1]
        };
        *income = Income { stake: income.stake + stake as f64, gain: income.gain + gain };
        era.slashed += slashed;
        reward
    }

    /// Providers leave by chance, and when they can no longer bid. A delegator goes to the better of two random ones.
    fn churn(&mut self) {
        let arrival = self.era + MOVING_ERAS;
        for index in 0..self.pools.len() {
            let leaves =
                self.rng.random_bool(PROVIDER_CHURN) || self.pools[index].stake() < self.terms.tier_stakes[6];
            let movers = self.pools[index]
                .stakers
                .extract_if(1.., |_| leaves || self.rng.random_bool(DELEGATOR_CHURN));
            self.moving.extend(movers.map(|staker| (arrival, staker)));
            if leaves {
                self.left += self.pools[index].stake();
                self.pools[index] = self.newcomer();
            }
        }
        for (_, staker) in self.moving.extract_if(.., |(arrival, _)| *arrival <= self.era) {
            let [one, other] = [(); 2].map(|()| self.rng.random_range(0..self.pools.len()));
            let better =
                if self.pools[one].last_return < self.pools[other].last_return { other } else { one };
            self.pools[better].stakers.push(staker);
        }
    }

    /// Its owner stakes for half of its capacity.
    fn newcomer(&mut self) -> Pool {
        let behaviour = Behaviour::random(&mut self.rng);
        let owner = self.staker(behaviour.units * self.terms.rules.stakePerUnit / 2);
        Pool { behaviour, progress: Progress::new(WORST), stakers: vec![owner], last_return: 0.0 }
    }

    fn staker(&mut self, spon: u32) -> Staker {
        let wei = u128::from(spon) * SPON;
        self.entered += wei;
        Staker { wei, restakes: self.rng.random() }
    }
}

fn top_tenth(mut amounts: Vec<u128>) -> f64 {
    amounts.sort_unstable();
    100.0 * amounts.iter().rev().take(amounts.len() / 10).sum::<u128>() as f64
        / amounts.iter().sum::<u128>() as f64
}
