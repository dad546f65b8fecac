//! A simulated year of rewards with the rules of a default deployment, and the gas of eras. Writes the curves of
//! docs/concepts/rewards.md.

mod chart;
mod providers;
mod simulation;

use std::path::Path;

use alloy::primitives::U256;
use anyhow::{Context as _, Result};
use iono_bindings::{IRewardRules, IStakingManager};
use iono_rewards::math::SPON;
use iono_testkit::{Devnet, repo_root};

use crate::figure::Figure;
use crate::gas_snapshot;
use simulation::{Economy, EraTotals, Income, Terms};

const PROVIDERS: usize = 1_000;
const DELEGATORS: usize = 10_000;
const ERAS: usize = 365;
/// Eras over which the curves of returns are averaged.
const WINDOW: usize = 14;
const GAS: [(&str, &str, &str); 8] = [
    ("gas_claim_30_eras", "claim_30_eras", "first claim of 30 eras"),
    ("gas_claim_300_eras", "claim_300_eras", "  of 300 eras"),
    ("gas_seize_1", "seize_1_delegators", "slash by a judge, 1 delegator"),
    ("gas_seize_1000", "seize_1000_delegators", "  1,000 delegators"),
    ("gas_slash_and_burn", "slash_and_burn", "  with the burning of the tokens"),
    ("gas_close_era_10", "close_10_providers", "closing an era of 10 providers"),
    ("gas_close_era_100000", "close_100000_providers", "  of 100,000 providers"),
    ("gas_apply_record", "apply_provider", "a provider's record, sent alone"),
];

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let terms = deployed_terms().await?;
    let mut economy = Economy::new(&terms, PROVIDERS, DELEGATORS);
    let eras: Vec<_> = (0..ERAS).map(|_| economy.run_era()).collect();
    write_charts(&repo_root()?.join("docs/concepts/rewards"), &terms, &eras)?;
    let mut figures = figures(&terms, &eras);
    figures.push(
        Figure::new("economy_unaccounted", "SPON in no account", economy.unaccounted() as f64, "wei")
            .at_most(0.0),
    );
    figures.extend(gas_snapshot::measure("EraGasTest", "eras", &GAS).await?);
    Ok(figures)
}

async fn deployed_terms() -> Result<Terms> {
    let net = Devnet::start().await?;
    let rules = IRewardRules::new(net.book.reward_rules.context("no rewards")?, net.anvil.provider());
    let (staking, mut tier_stakes) =
        (IStakingManager::new(net.book.staking_manager, net.anvil.provider()), [0; 7]);
    for (tier, stake) in (1_u8..).zip(&mut tier_stakes) {
        *stake = staking.tierStake(U256::from(tier)).call().await?.to();
    }
    Ok(Terms {
        rules: rules.rulesAt(U256::ONE).call().await?,
        emission: rules.emissionAt(U256::ONE).call().await?.to(),
        tier_stakes,
    })
}

fn figures(terms: &Terms, eras: &[EraTotals]) -> Vec<Figure> {
    let sum = |value: fn(&EraTotals) -> u128| whole(eras.iter().map(value).sum());
    let last = &eras[eras.len() - 1];
    let mut figures = vec![
        Figure::new("economy_minted", "minted in a year", sum(|era| era.minted), "SPON")
            .at_most(whole(terms.emission) * eras.len() as f64),
        Figure::new("economy_slashed", "slashed in it", sum(|era| era.slashed), "SPON"),
        Figure::new(
            "economy_top_stake_start",
            "stake of the largest tenth of providers, first era",
            eras[0].top_stake,
            "%",
        ),
        Figure::new("economy_top_stake", "  last era", last.top_stake, "%"),
        Figure::new("economy_top_rewards", "rewards of the best-paid tenth, last era", last.top_rewards, "%"),
        Figure::new(
            "economy_return_cheats",
            "yearly return of stake with cheats",
            yearly(eras, |era| era.cheats),
            "%",
        )
        .at_most(0.0),
    ];
    figures.extend((1..=7).map(|tier| {
        let value = yearly(eras, |era| era.tiers[tier - 1]);
        Figure::new(
            format!("economy_return_tier_{tier}"),
            format!("  with others in tier {tier}"),
            value,
            "%",
        )
    }));
    figures
}

/// Percent a year, without compounding; not a number without any stake.
fn yearly(eras: &[EraTotals], income: impl Fn(&EraTotals) -> Income) -> f64 {
    let sum = |value: fn(Income) -> f64| eras.iter().map(&income).map(value).sum::<f64>();
    100.0 * 365.0 * sum(|income| income.gain) / sum(|income| income.stake)
}

fn whole(wei: u128) -> f64 {
    wei as f64 / SPON as f64
}

fn write_charts(folder: &Path, terms: &Terms, eras: &[EraTotals]) -> Result<()> {
    let curve =
        |name: &str, value: &dyn Fn(&EraTotals) -> f64| (name.to_owned(), eras.iter().map(value).collect());
    let emission = [
        curve("budget", &|_| whole(terms.emission)),
        curve("minted", &|era| whole(era.minted)),
        curve("liveness", &|era| whole(era.funds[0])),
        curve("bonus", &|era| whole(era.funds[1])),
        curve("licenses", &|era| whole(era.funds[2])),
    ];
    let returns: [_; 7] = std::array::from_fn(|index| {
        let average = |end: usize| yearly(&eras[end.saturating_sub(WINDOW)..end], |era| era.tiers[index]);
        (format!("tier {}", index + 1), (1..=eras.len()).map(average).collect())
    });
    let concentration = [curve("stake", &|era| era.top_stake), curve("rewards", &|era| era.top_rewards)];
    std::fs::create_dir_all(folder)?;
    for (name, title, curves) in [
        ("emission.svg", "SPON in each era", &emission[..]),
        ("returns.svg", "Yearly return of delegated SPON in %, average of 14 eras", &returns),
        ("concentration.svg", "Share of the largest tenth of providers in %", &concentration),
    ] {
        std::fs::write(folder.join(name), chart::lines(title, curves))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_small_economy_loses_no_wei_and_pays_good_providers_best() {
        let terms = deployed_terms().await.unwrap();
        let mut economy = Economy::new(&terms, 200, 600);
        let eras: Vec<_> = (0..90).map(|_| economy.run_era()).collect();
        assert_eq!(economy.unaccounted(), 0);
        let [good, poor] = [1, 5].map(|index| yearly(&eras, |era| era.tiers[index]));
        assert!(good > poor && yearly(&eras, |era| era.cheats) < 0.0, "{good}, {poor}");
    }
}
