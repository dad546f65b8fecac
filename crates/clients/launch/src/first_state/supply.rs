//! The plan's `[supply]`: a schedule of emission, and allocations with their locks (SB-5, SS-15, ST-10).
//!
//! The *emission* is the SPON that are minted as rewards in each era. Its presets are named after the papers that
//! describe them. Only `spacebook` has allocations, whose percentages come from its paper.

use alloy::primitives::{Address, U256};
use iono_bindings::create3::address_of;
use iono_error::Result;
use iono_rewards::emission::Preset;
use iono_time::{DAY, YEAR};

use super::{Emission, Launch, Lock, Split};
use crate::plan::{Allocations, Plan, Supply, account, wrong};
use crate::units::{CAP, seconds};

/// The script's default for the length of an era, in seconds.
const DEFAULT_ERA_LENGTH: u64 = DAY;
/// The share of all SPON that liquidity and deposits have together.
const LIQUIDITY_AND_DEPOSITS_PERCENT: u8 = 20;
/// The largest share of the emission that the foundation can get for scheduling.
const MAX_SCHEDULING_PERCENT: u8 = 35;
/// The share of the emission that licenses get.
const LICENSES_PERCENT: u16 = 1;

/// A share of all SPON that a lock releases over time.
struct LockedShare<'a> {
    name: &'static str,
    /// The account as the plan writes it.
    owner: &'a str,
    percent: u8,
    /// Seconds before the release begins.
    cliff: u64,
    /// Seconds over which the share is released.
    duration: u64,
}

/// Adds the emission, and the allocations if the plan has some. `launch` has the plan's other balances.
pub(super) fn add(plan: &Plan, deployer: Address, origin: Address, launch: &mut Launch) -> Result<()> {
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
    let era_length =
        plan.delays.get("era_length").and_then(seconds).map_or(DEFAULT_ERA_LENGTH, u64::from).max(1);
    let steps = preset.steps(0, era_length).into_iter();
    launch.emission = steps.map(|step| Emission { fromEra: step.fromEra, perEra: step.perEra }).collect();
    let splits = preset.splits(0, era_length).into_iter();
    launch.splits = splits.map(|step| Split { fromEra: step.fromEra, split: step.split }).collect();
    if let Supply::Spacebook(allocations) = supply {
        allocate(allocations, deployer, origin, launch)?;
    }
    Ok(())
}

/// Shares out the SPON as the Spacebook paper does.
fn allocate(all: &Allocations, deployer: Address, origin: Address, launch: &mut Launch) -> Result<()> {
    if all.liquidity_percent > LIQUIDITY_AND_DEPOSITS_PERCENT {
        return Err(wrong(
            "supply.liquidity_percent",
            format!("it is at most {LIQUIDITY_AND_DEPOSITS_PERCENT}"),
        ));
    }
    if all.scheduling_percent > MAX_SCHEDULING_PERCENT {
        return Err(wrong("supply.scheduling_percent", format!("it is at most {MAX_SCHEDULING_PERCENT}")));
    }
    let investors_over = release_seconds(&all.investors_over)?;
    launch.accounts.push(account(&all.liquidity, deployer, "supply.liquidity")?);
    launch.balances.push(share_of_cap(all.liquidity_percent));
    for LockedShare { name, owner, percent, cliff, duration } in locked_shares(all, investors_over) {
        let beneficiary = account(owner, deployer, &format!("supply.{}", name.to_lowercase()))?;
        let name = format!("{name}Lock");
        launch.accounts.push(address_of(origin, &name));
        launch.balances.push(share_of_cap(percent));
        launch.locks.push(Lock { name, beneficiary, cliff, duration });
    }
    launch.splits = vec![Split { fromEra: 0, split: emission_split(all.scheduling_percent.into()) }];
    Ok(())
}

/// Less than a day is a mistake of the unit: `730` are seconds, and `"24m"` are minutes.
fn release_seconds(value: &toml::Value) -> Result<u64> {
    let key = "supply.investors_over";
    match seconds(value).map(u64::from) {
        None => Err(wrong(key, "it is a time such as \"730d\"")),
        Some(time @ 1..DAY) => Err(wrong(
            key,
            format!("it is {time} seconds, and has to be 0 or at least a day, such as \"730d\""),
        )),
        Some(time) => Ok(time),
    }
}

fn locked_shares(all: &Allocations, investors_over: u64) -> [LockedShare<'_>; 4] {
    let deposits_percent = LIQUIDITY_AND_DEPOSITS_PERCENT - all.liquidity_percent;
    [
        LockedShare {
            name: "Deposits",
            owner: &all.deposits,
            percent: deposits_percent,
            cliff: YEAR,
            duration: 0,
        },
        LockedShare { name: "Ecosystem", owner: &all.ecosystem, percent: 15, cliff: 0, duration: 5 * YEAR },
        LockedShare { name: "Team", owner: &all.team, percent: 15, cliff: 0, duration: 6 * YEAR },
        LockedShare {
            name: "Investors",
            owner: &all.investors,
            percent: 5,
            cliff: YEAR / 2,
            duration: investors_over,
        },
    ]
}

/// The emission's split in basis points. Providers get what licenses and scheduling leave: three quarters of it for
/// liveness, and one as bonus.
fn emission_split(scheduling_percent: u16) -> [u16; 4] {
    let providers_percent = 100 - LICENSES_PERCENT - scheduling_percent;
    let liveness = 75 * providers_percent;
    let bonus = 25 * providers_percent;
    let licenses = 100 * LICENSES_PERCENT;
    let foundation = 100 * scheduling_percent;
    [liveness, bonus, licenses, foundation]
}

/// A share of all SPON, in wei.
fn share_of_cap(percent: u8) -> U256 {
    U256::from(CAP / 100 * u128::from(percent))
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
        let mut launch = crate::first_state::balances(&plan, Address::ZERO, Address::ZERO)?;
        add(&plan, Address::repeat_byte(1), Address::repeat_byte(1), &mut launch).map(|()| launch)
    }

    /// The paper has ten billion tokens, and SPON one.
    #[test]
    fn sb5_allocations_and_mining_have_the_papers_shares() {
        let launch = spacebook(0, "").unwrap();
        let millions = launch.balances.iter().map(|wei| wei.to::<u128>() / 10_u128.pow(24));
        assert!(millions.eq([80, 120, 150, 150, 50]));
        let days = launch.locks.iter().map(|lock| (lock.cliff / DAY, lock.duration / DAY));
        assert!(days.eq([(365, 0), (0, 1_825), (0, 2_190), (182, 730)]));
        for (scheduling, expected) in [(0, [9_900, 100, 0]), (35, [6_400, 100, 3_500])] {
            let [liveness, bonus, licenses, foundation] = spacebook(scheduling, "").unwrap().splits[0].split;
            assert_eq!([liveness + bonus, licenses, foundation], expected);
        }
    }

    #[test]
    fn a_release_within_less_than_a_day_is_a_mistake_of_the_unit() {
        assert_eq!(release_seconds(&0.into()).unwrap(), 0);
        assert_eq!(release_seconds(&"1d".into()).unwrap(), DAY);
        assert!(release_seconds(&730.into()).unwrap_err().message.contains("730 seconds"));
        assert!(release_seconds(&"24m".into()).unwrap_err().message.contains("1440 seconds"));
    }

    #[test]
    fn more_than_the_whole_is_refused() {
        assert!(spacebook(36, "").err().unwrap().message.contains("at most 35"));
        assert!(spacebook(0, "balances.deployer = 1").err().unwrap().message.contains("shares out all"));
    }
}
