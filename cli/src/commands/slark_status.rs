//! `iono slark status`: operators of Slark nodes, and how often they agreed with the majority (SP-42).

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::{Address, B256, U256, keccak256};
use iono_client::chain::CallContext;
use iono_client::licenses::{License, format_ranges};
use iono_client::measurements::{Measurements, ResponseTime};
use iono_client::{Result, slark, time};
use iono_rewards::LICENSE_RESPONSE_MS;
use serde::Serialize;

use crate::challenge_reports::{self, RECENT_ERAS, SlotReport};
use crate::context::Context;
use crate::operator_sets::{OperatorKind, OperatorSets, weight_in};
use crate::output::{Report, format_pairs, format_percent, table};

/// Seats of an operator and how many of them voted with the majority.
#[derive(Default, Clone, Copy)]
struct Seats {
    slots: u64,
    seats: u64,
    agreeing: u64,
}

#[derive(Serialize)]
struct EraSeats {
    era: u32,
    slots: u64,
    seats: u64,
    agreeing: u64,
}

impl Seats {
    /// Sums up an operator's seats in some reports.
    fn count<'a>(reports: impl IntoIterator<Item = &'a SlotReport>, operator: u32) -> Self {
        let votes = reports.into_iter().flat_map(|report| &report.votes);
        votes.filter(|votes| votes.operator == operator).fold(Self::default(), |sum, votes| Self {
            slots: sum.slots + 1,
            seats: sum.seats + u64::from(votes.seats),
            agreeing: sum.agreeing + u64::from(votes.agreeing),
        })
    }

    /// The same for each era that has reports.
    fn by_era(reports: &[SlotReport], operator: u32) -> BTreeMap<u32, Self> {
        let eras: BTreeSet<u32> = reports.iter().map(|report| report.era).collect();
        let count = |era| Self::count(reports.iter().filter(|report| report.era == era), operator);
        eras.into_iter().map(|era| (era, count(era))).collect()
    }

    fn in_era(self, era: u32) -> EraSeats {
        EraSeats { era, slots: self.slots, seats: self.seats, agreeing: self.agreeing }
    }

    fn agreed(self) -> String {
        if self.seats == 0 {
            "–".to_owned()
        } else {
            format_percent(self.agreeing.into(), self.seats.into())
        }
    }
}

#[derive(Serialize)]
struct OperatorSummary<'a> {
    operator: u32,
    licenses: usize,
    weight: u128,
    weight_next: u128,
    seats: u64,
    agreeing: u64,
    response: Option<ResponseTime>,
    endpoint: &'a str,
    ejected: bool,
}

#[derive(Serialize)]
struct Operators<'a> {
    era: u32,
    last_reported_slot: Option<u64>,
    operators: Vec<OperatorSummary<'a>>,
}

pub(super) async fn operators(context: &Context) -> Result<Report> {
    let sets = OperatorSets::open(context, OperatorKind::Slark).await?;
    let (roster, era) = (sets.roster().await?, sets.current_era().await?);
    let (licenses, reports) =
        tokio::try_join!(License::all(&sets.chain), challenge_reports::recent(&sets.chain))?;
    let [now, next] = [era, era + 1].map(|era| roster.set_at(era));
    let measured = Measurements::recent(&sets.chain).await?;
    let (mut rows, mut operators) = (Vec::new(), Vec::new());
    for (number, operator) in roster.operators() {
        let [weight, weight_next] = [&now, &next].map(|set| weight_in(set.as_ref(), number));
        let used = licenses.iter().filter(|one| one.operator == Some(number)).count();
        let seats = Seats::count(&reports, number);
        let response = measured.response_time(number);
        rows.push(vec![
            number.to_string(),
            used.to_string(),
            weight.to_string(),
            weight_next.to_string(),
            seats.seats.to_string(),
            seats.agreed(),
            response.map_or_else(|| "–".to_owned(), |time| format_response(time.millis)),
            if operator.ejected { "ejected".to_owned() } else { operator.endpoint.clone() },
        ]);
        operators.push(OperatorSummary {
            operator: number,
            licenses: used,
            weight,
            weight_next,
            seats: seats.seats,
            agreeing: seats.agreeing,
            response,
            endpoint: &operator.endpoint,
            ejected: operator.ejected,
        });
    }
    let last = reports.last().map(|report| report.slot);
    let result = Operators { era, last_reported_slot: last, operators };
    if rows.is_empty() {
        context.output.note("nobody runs a Slark node: providers are not challenged");
        return Ok(Report::new(&result, ""));
    }
    let (now, next) = (format!("ERA {era}"), format!("ERA {}", era + 1));
    let head = ["ID", "LICENSES", &now, &next, "SEATS", "AGREED", "RESPONSE", "ENDPOINT"];
    let text = format!("weights by era, and seats of the last {RECENT_ERAS} eras\n{}", table(&head, rows));
    Ok(Report::new(&result, text))
}

#[derive(Serialize)]
struct OperatorStatus<'a> {
    operator: u32,
    owner: Address,
    key_hash: B256,
    endpoint: &'a str,
    state: String,
    ejected: bool,
    era: u32,
    weight: u128,
    weight_next: u128,
    licenses: BTreeSet<u32>,
    offered: BTreeSet<u32>,
    secrets_from_era: Option<u32>,
    response: Option<ResponseTime>,
    eras: Vec<EraSeats>,
}

pub(super) async fn operator(context: &Context, number: u32) -> Result<Report> {
    let sets = OperatorSets::open(context, OperatorKind::Slark).await?;
    let chain = &sets.chain;
    let (roster, era) = (sets.roster().await?, sets.current_era().await?);
    let operator = sets.find(&roster, number)?;
    let (licenses, reports) = tokio::try_join!(License::all(chain), challenge_reports::recent(chain))?;
    let [now, next] = [era, era + 1].map(|era| weight_in(roster.set_at(era).as_ref(), number));
    let state = sets.describe_state(number, [now, next], era).await?;
    let (registry, id) = (slark::registry(chain)?, U256::from(number));
    let owner = registry.ownerOf(id).call().await.or_call("cannot read the operator's owner")?;
    let anchor = registry.anchorAt(id, U256::from(era + 1)).call().await;
    let anchor = anchor.or_call("cannot read the operator's secrets")?;
    let secrets = if anchor.tip.is_zero() {
        "none: the node, or its owner by `iono slark anchor`, has to commit to some".to_owned()
    } else {
        format!("committed from era {} on", anchor.fromEra)
    };
    let ids = |wanted: fn(&License) -> Option<u32>| {
        licenses
            .iter()
            .filter(|one| wanted(one) == Some(number))
            .map(|one| one.license)
            .collect::<BTreeSet<u32>>()
    };
    let (used, offered) = (ids(|one| one.operator), ids(|one| one.offered_to));
    let key_hash = keccak256(operator.key.to_bytes());
    let or_none = |text: String| if text.is_empty() { "none".to_owned() } else { text };
    let response = Measurements::recent(chain).await?.response_time(number);
    let pairs = [
        ("operator", number.to_string()),
        ("owner", owner.to_string()),
        ("key hash", key_hash.to_string()),
        ("endpoint", or_none(operator.endpoint.clone())),
        ("state", state.clone()),
        ("weight", format!("{now} in era {era}, {next} in the next")),
        ("licenses", or_none(format_ranges(&used))),
        ("offered", or_none(format_ranges(&offered))),
        ("secrets", secrets),
        ("response", response.map_or_else(|| "not measured yet".to_owned(), describe_response)),
    ];
    let eras = Seats::by_era(&reports, number);
    let result = OperatorStatus {
        operator: number,
        owner,
        key_hash,
        endpoint: &operator.endpoint,
        state,
        ejected: operator.ejected,
        era,
        weight: now,
        weight_next: next,
        licenses: used,
        offered,
        secrets_from_era: (!anchor.tip.is_zero()).then(|| anchor.fromEra.saturating_to()),
        response,
        eras: eras.iter().map(|(era, seats)| seats.in_era(*era)).collect(),
    };
    let mut text = format_pairs(&pairs);
    if !eras.is_empty() {
        let rows = eras.iter().map(|(era, seats)| {
            vec![era.to_string(), seats.slots.to_string(), seats.seats.to_string(), seats.agreed()]
        });
        text = format!("{text}\n\n{}", table(&["ERA", "SLOTS", "SEATS", "AGREED"], rows));
    }
    Ok(Report::new(&result, text))
}

fn describe_response(response: ResponseTime) -> String {
    let tiers = match LICENSE_RESPONSE_MS.iter().take_while(|bound| response.millis < **bound).count() {
        0 => "too slow for any tier".to_owned(),
        tier => format!("fast enough for tier {tier}"),
    };
    format!("{}, {} ago: {tiers}", format_response(response.millis), time::format_span(response.age_seconds))
}

fn format_response(millis: u16) -> String {
    if millis == u16::MAX { "no answer".to_owned() } else { format!("{millis} ms") }
}
