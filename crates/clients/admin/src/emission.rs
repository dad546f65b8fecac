//! The schedule of emission: how much SPON each era mints, and who gets which part (ST-10, SB-5, SS-15).

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use iono_bindings::{EmissionStep, IERC20, IEraClock, IRewardRules, SplitStep};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::Eras;
use iono_client::spon::Spon;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_primitives::money::parse_decimal;
use iono_rewards::emission::Preset;
use serde::Serialize;

use crate::SPON_DECIMALS;

/// A split of all zeros in a schedule means that the split in the rules of the era applies.
pub(crate) const SPLIT_OF_RULES: [u16; 4] = [0; 4];

/// The schedule of emission.
#[derive(Debug, Clone, Serialize)]
pub struct Schedule {
    /// The present era.
    pub era: u32,
    /// The amounts, oldest first.
    pub steps: Vec<ScheduledAmount>,
    /// The splits, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub splits: Vec<ScheduledSplit>,
    /// What was sent to set it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub transactions: Vec<StepReceipt>,
}

/// What each era mints, until the next step of the schedule.
#[derive(Debug, Clone, Serialize)]
pub struct ScheduledAmount {
    /// The first era that mints this amount.
    pub from_era: u32,
    /// The SPON that each of these eras mints.
    pub per_era: Spon,
}

/// Who gets which part of the emission, until the next step of the schedule.
#[derive(Debug, Clone, Serialize)]
pub struct ScheduledSplit {
    /// The first era with this split.
    pub from_era: u32,
    /// Basis points for liveness, bonus, licenses and the foundation; `None` for the split of the rules.
    pub split: Option<[u16; 4]>,
}

/// A market's emission.
pub struct Emission<'a> {
    client: &'a Client,
    eras: Eras,
    /// The splits on the chain; `None` if the contract is of release 0.2.0, which has none.
    known_splits: Option<Vec<SplitStep>>,
}

impl<'a> Emission<'a> {
    /// Fails if the market has no rewards.
    pub async fn of(client: &'a Client) -> Result<Self> {
        let eras = Eras::of(client.chain().clone()).await?;
        let known_splits = eras.rules.splits().call().await.ok();
        Ok(Self { client, eras, known_splits })
    }

    /// The present era.
    pub fn era(&self) -> u32 {
        self.eras.era
    }

    /// Reads the schedule.
    pub async fn schedule(&self) -> Result<Schedule> {
        let amounts = self.eras.rules.emission().call().await.or_call("cannot read the emission")?;
        Ok(Schedule::new(self.era(), &amounts, self.known_splits.as_deref().unwrap_or_default()))
    }

    /// Replaces the schedule from an era on. `schedule` is the name of a preset, or whole SPON for each era.
    pub async fn set(&self, schedule: &str, from_era: u32) -> Result<Schedule> {
        let wanted = Steps::named(self.client.chain(), schedule, from_era).await?;
        let splits = splits_to_send(wanted.splits, self.known_splits.as_deref(), from_era);

        let contract = *self.eras.rules.address();
        let call = IRewardRules::setEmissionCall { steps: wanted.amounts.clone() };
        let mut steps = vec![Step::new("set_emission", "set the emission", contract, &call)];
        if !splits.is_empty() {
            let call = IRewardRules::setSplitsCall { steps: splits.clone() };
            steps.push(Step::new("set_splits", "set its splits", contract, &call));
        }
        let sender = self.client.sender().await?;
        let transactions = sender.send_each(steps).await?;
        sender.finish()?;
        Ok(Schedule { transactions, ..Schedule::new(self.era(), &wanted.amounts, &splits) })
    }
}

impl Schedule {
    fn new(era: u32, amounts: &[EmissionStep], splits: &[SplitStep]) -> Self {
        let steps = amounts
            .iter()
            .map(|step| ScheduledAmount { from_era: step.fromEra.max(1), per_era: Spon(step.perEra.to()) });
        let splits = splits.iter().map(|step| ScheduledSplit {
            from_era: step.fromEra,
            split: (step.split != SPLIT_OF_RULES).then_some(step.split),
        });
        Self { era, steps: steps.collect(), splits: splits.collect(), transactions: Vec::new() }
    }
}

/// A schedule as the contract takes it.
struct Steps {
    amounts: Vec<EmissionStep>,
    splits: Vec<SplitStep>,
}

impl Steps {
    async fn named(chain: &Chain, schedule: &str, from_era: u32) -> Result<Self> {
        let preset = match schedule.to_lowercase().as_str() {
            "weekly" => Preset::Weekly,
            "staspace" => Preset::Staspace,
            "spacebook" => Preset::Spacebook,
            "inflation" => {
                let spon = IERC20::new(chain.book.spon, &chain.rpc);
                let supply = spon.totalSupply().call().await.or_call("cannot read the supply")?;
                Preset::Inflation(supply.saturating_to::<U96>().to())
            }
            amount => {
                let per_era = parse_amount(amount).ok_or_else(|| unknown_schedule(schedule))?;
                let amounts = vec![EmissionStep { fromEra: from_era, perEra: per_era }];
                return Ok(Self { amounts, splits: Vec::new() });
            }
        };
        let clock = IEraClock::new(chain.book.era_clock, &chain.rpc);
        let length: U256 = clock.LENGTH().call().await.or_call("cannot read the length of an era")?;
        let era_seconds = length.saturating_to::<u64>().max(1);
        Ok(Self {
            amounts: preset.steps(from_era, era_seconds),
            splits: preset.splits(from_era, era_seconds),
        })
    }
}

/// Whole SPON in wei; `None` if the text is no amount, or one that the contract cannot hold.
fn parse_amount(text: &str) -> Option<U96> {
    let wei = parse_decimal(text, SPON_DECIMALS).ok()?;
    U96::try_from(wei.saturating_to::<u128>()).ok()
}

fn unknown_schedule(schedule: &str) -> Error {
    let why = format!(
        "`{schedule}` is neither a possible amount of SPON nor weekly, staspace, spacebook or inflation"
    );
    Error::new(ErrorKind::Usage, why)
}

/// The splits that a new schedule sets. `known` are those on the chain, or `None` if the contract cannot have any.
fn splits_to_send(wanted: Vec<SplitStep>, known: Option<&[SplitStep]>, from_era: u32) -> Vec<SplitStep> {
    let Some(known) = known else { return Vec::new() };
    if wanted.is_empty() && !known.is_empty() {
        // Without this step, the splits of the old schedule would go on.
        return vec![SplitStep { fromEra: from_era, split: SPLIT_OF_RULES }];
    }
    wanted
}
