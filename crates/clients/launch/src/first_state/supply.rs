//! The plan's `[supply]`: a schedule of emission, and allocations with their locks (SB-5, SS-15, ST-10).

use alloy::primitives::{Address, U256};
use iono_client::Result;
use iono_rewards::emission::Preset;

use super::{CAP, Emission, Launch, Lock, Split};
use crate::addresses::address_of;
use crate::parameters::seconds;
use crate::plan::{Allocations, Plan, Supply, account, wrong};

/// The script's default, in seconds.
const ERA_LENGTH: u32 = 86_400;
const YEAR: u64 = 365 * 86_400;

/// `launch` has the plan's other balances.
pub(super) fn add(plan: &Plan, deployer: Address, launch: &mut Launch) -> Result<()> {
    let Some(supply) = &plan.supply else { return Ok(()) };
    let first: U256 = launch.balances.iter().sum();
    let preset = match supply {
        Supply::Inflation {} if first.is_zero() => {
            return Err(wrong("supply", "inflation needs [balances] to begin with"));
        }
        Supply::Inflation {} => Preset::Inflation(first.to()),
        Supply::Staspace {} => Preset::Staspace,
        Supply::Spacebook(_) if !first.is_zero() => {
            return Err(wrong(
                "supply",
                "spacebook shares out all SPON, so [balances] and [faucet] can have none",
            ));
        }
        Supply::Spacebook(_) => Preset::Spacebook,
    };
    let era_length = u64::from(plan.delays.get("era_length").and_then(seconds).unwrap_or(ERA_LENGTH).max(1));
    let (steps, splits) = (preset.steps(0, era_length).into_iter(), preset.splits(0, era_length).into_iter());
    launch.emission = steps.map(|step| Emission { fromEra: step.fromEra, perEra: step.perEra }).collect();
    launch.splits = splits.map(|step| Split { fromEra: step.fromEra, split: step.split }).collect();
    if let Supply::Spacebook(allocations) = supply {
        allocate(allocations, deployer, launch)?;
    }
    Ok(())
}

fn allocate(all: &Allocations, deployer: Address, launch: &mut Launch) -> Result<()> {
    if all.liquidity_percent > 20 {
        return Err(wrong("supply.liquidity_percent", "it is at most 20"));
    }
    if all.scheduling_percent > 35 {
        return Err(wrong("supply.scheduling_percent", "it is at most 35"));
    }
    let over = seconds(&all.investors_over)
        .ok_or_else(|| wrong("supply.investors_over", "it is a time such as \"730d\""))?;
    let share = |percent: u8| U256::from(CAP / 100 * u128::from(percent));
    launch.accounts.push(account(&all.liquidity, deployer, "supply.liquidity")?);
    launch.balances.push(share(all.liquidity_percent));
    for (name, owner, percent, cliff, duration) in [
        ("Deposits", &all.deposits, 20 - all.liquidity_percent, YEAR, 0),
        ("Ecosystem", &all.ecosystem, 15, 0, 5 * YEAR),
        ("Team", &all.team, 15, 0, 6 * YEAR),
        ("Investors", &all.investors, 5, YEAR / 2, over.into()),
    ] {
        let beneficiary = account(owner, deployer, &format!("supply.{}", name.to_lowercase()))?;
        let name = format!("{name}Lock");
        launch.accounts.push(address_of(deployer, &name));
        launch.balances.push(share(percent));
        launch.locks.push(Lock { name, beneficiary, cliff, duration });
    }
    // Providers get what billing and scheduling leave, as 3 : 1 for liveness and bonus.
    let (scheduling, providers) = (u16::from(all.scheduling_percent), 99 - u16::from(all.scheduling_percent));
    launch.splits =
        vec![Split { fromEra: 0, split: [75 * providers, 25 * providers, 100, 100 * scheduling] }];
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spacebook(scheduling: u8, more: &str) -> Result<Launch> {
        let owners = ["deposits", "liquidity", "ecosystem", "team", "investors"]
            .map(|key| format!("{key} = 'deployer'\n"))
            .concat();
        let rest =
            format!("investors_over = '730d'\nliquidity_percent = 8\nscheduling_percent = {scheduling}");
        let plan: Plan =
            toml::from_str(&format!("{more}\n[supply]\npreset = 'spacebook'\n{owners}{rest}")).unwrap();
        let mut launch = crate::first_state::balances(&plan, Address::ZERO)?;
        add(&plan, Address::repeat_byte(1), &mut launch).map(|()| launch)
    }

    /// The paper has ten billion tokens, and SPON one.
    #[test]
    fn sb5_allocations_and_mining_have_the_papers_shares() {
        let launch = spacebook(0, "").unwrap();
        let millions = launch.balances.iter().map(|wei| wei.to::<u128>() / 10_u128.pow(24));
        assert!(millions.eq([80, 120, 150, 150, 50]));
        let days = launch.locks.iter().map(|lock| (lock.cliff / 86_400, lock.duration / 86_400));
        assert!(days.eq([(365, 0), (0, 1_825), (0, 2_190), (182, 730)]));
        for (scheduling, expected) in [(0, [9_900, 100, 0]), (35, [6_400, 100, 3_500])] {
            let [liveness, bonus, licenses, foundation] = spacebook(scheduling, "").unwrap().splits[0].split;
            assert_eq!([liveness + bonus, licenses, foundation], expected);
        }
    }

    #[test]
    fn more_than_the_whole_is_refused() {
        assert!(spacebook(36, "").err().unwrap().message.contains("at most 35"));
        assert!(spacebook(0, "balances.deployer = 1").err().unwrap().message.contains("shares out all"));
    }
}
