//! `iono admin emission` (ST-10, SB-5, SS-15).

use alloy::primitives::aliases::U96;
use iono_bindings::{EmissionStep, IERC20, IEraClock, IRewardRules, SplitStep};
use iono_client::chain::{CallContext, Chain};
use iono_client::eras::Eras;
use iono_client::spon::Spon;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use iono_primitives::money::parse_decimal;
use iono_rewards::emission::Preset;
use serde::Serialize;

use crate::args::rewards::Emission;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct ScheduleStep {
    from_era: u32,
    per_era: Spon,
}

#[derive(Serialize)]
struct ScheduledSplit {
    from_era: u32,
    /// `None` for that of the rules.
    split: Option<[u16; 4]>,
}

#[derive(Serialize)]
struct Schedule {
    era: u32,
    steps: Vec<ScheduleStep>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    splits: Vec<ScheduledSplit>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    transactions: Vec<StepReceipt>,
}

pub(super) async fn run(context: &Context, args: Emission) -> Result<Report> {
    let eras = Eras::of(context.chain().await?).await?;
    // The contract of 6f3f8b0 has no splits.
    let known = eras.rules.splits().call().await.ok();
    context.output.note(&format!("this is era {}", eras.era));
    let Emission::Set { schedule, from_era } = args else {
        let steps = eras.rules.emission().call().await.or_call("cannot read the emission")?;
        return Ok(report(eras.era, &steps, &known.unwrap_or_default(), Vec::new()));
    };
    let (steps, mut splits) = schedule_of(&eras.chain, &schedule, from_era).await?;
    match &known {
        None => splits.clear(),
        Some(known) if splits.is_empty() && !known.is_empty() => {
            splits.push(SplitStep { fromEra: from_era, split: [0; 4] })
        }
        Some(_) => {}
    }
    let (at, sender) = (*eras.rules.address(), context.sender().await?);
    let emit = Step::new(
        "set_emission",
        "set the emission",
        at,
        &IRewardRules::setEmissionCall { steps: steps.clone() },
    );
    let split =
        Step::new("set_splits", "set its splits", at, &IRewardRules::setSplitsCall { steps: splits.clone() });
    let transactions =
        sender.send_each([emit].into_iter().chain((!splits.is_empty()).then_some(split)).collect()).await?;
    sender.finish()?;
    Ok(report(eras.era, &steps, &splits, transactions))
}

fn report(era: u32, steps: &[EmissionStep], splits: &[SplitStep], transactions: Vec<StepReceipt>) -> Report {
    let steps = steps
        .iter()
        .map(|step| ScheduleStep { from_era: step.fromEra.max(1), per_era: Spon(step.perEra.to()) });
    let splits = splits.iter().map(|step| ScheduledSplit {
        from_era: step.fromEra,
        split: Some(step.split).filter(|parts| *parts != [0; 4]),
    });
    let schedule = Schedule { era, steps: steps.collect(), splits: splits.collect(), transactions };
    let rows = schedule.steps.iter().map(|step| vec![step.from_era.to_string(), step.per_era.to_string()]);
    let mut text = table(&["FROM ERA", "SPON PER ERA"], rows);
    if !schedule.splits.is_empty() {
        let parts = |split: Option<[u16; 4]>| {
            split.map_or("as the rules say".to_owned(), |parts| format!("{parts:?}"))
        };
        let rows = schedule.splits.iter().map(|step| vec![step.from_era.to_string(), parts(step.split)]);
        text += &format!("\n\n{}", table(&["FROM ERA", "BP OF LIVENESS, BONUS, LICENSES, FOUNDATION"], rows));
    }
    Report::new(&schedule, text)
}

async fn schedule_of(
    chain: &Chain,
    schedule: &str,
    from_era: u32,
) -> Result<(Vec<EmissionStep>, Vec<SplitStep>)> {
    let preset = match schedule.to_lowercase().as_str() {
        "weekly" => Preset::Weekly,
        "staspace" => Preset::Staspace,
        "spacebook" => Preset::Spacebook,
        "inflation" => {
            let supply = IERC20::new(chain.book.spon, &chain.rpc).totalSupply().call().await;
            Preset::Inflation(supply.or_call("cannot read the supply")?.saturating_to::<U96>().to())
        }
        amount => {
            let wei = parse_decimal(amount, 18)
                .ok()
                .and_then(|wei| U96::try_from(wei.saturating_to::<u128>()).ok());
            let message = format!(
                "`{schedule}` is neither a possible amount of SPON nor weekly, staspace, spacebook or inflation"
            );
            let per_era = wei.ok_or_else(|| Error::new(ErrorKind::Usage, message))?;
            return Ok((vec![EmissionStep { fromEra: from_era, perEra: per_era }], Vec::new()));
        }
    };
    let length = IEraClock::new(chain.book.era_clock, &chain.rpc).LENGTH().call().await;
    let length = length.or_call("cannot read the length of an era")?.saturating_to::<u64>().max(1);
    Ok((preset.steps(from_era, length), preset.splits(from_era, length)))
}
