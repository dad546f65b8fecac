//! `iono operator list` and `status`: the current set, and details of one operator.

use alloy::primitives::{Address, B256, U256, keccak256};
use iono_client::spon::Spon;
use iono_client::staking::{StakingPools, UnbondingRequest};
use iono_client::token::{Token, Tokens};
use iono_client::{Amount, Result};
use iono_quorum::OperatorSet;
use serde::Serialize;

use crate::context::Context;
use crate::operator_sets::{OperatorKind, OperatorSets, weight_in};
use crate::operators::{self, Performance};
use crate::output::{Report, format_pairs, format_percent, table};

#[derive(Serialize)]
struct Member<'a> {
    operator: u32,
    endpoint: &'a str,
    ejected: bool,
    weight: Spon,
    weight_next: Spon,
}

#[derive(Serialize)]
struct Members<'a> {
    era: u32,
    weight: Spon,
    weight_next: Spon,
    operators: Vec<Member<'a>>,
}

pub(super) async fn list(context: &Context) -> Result<Report> {
    let sets = OperatorSets::open(context, OperatorKind::Matching).await?;
    let tokens = Tokens::load(&sets.chain).await?;
    let spon = tokens.by_id(0)?;
    let (roster, era) = (sets.roster().await?, sets.current_era().await?);
    let [now, next] = [era, era + 1].map(|era| roster.set_at(era));
    let [total, total_next] =
        [&now, &next].map(|set| set.as_ref().map(OperatorSet::weight).unwrap_or_default());
    let (mut rows, mut members) = (Vec::new(), Vec::new());
    for (number, operator) in roster.operators() {
        let [weight, weight_next] = [&now, &next].map(|set| weight_in(set.as_ref(), number));
        if weight == 0 && weight_next == 0 {
            continue;
        }
        rows.push(vec![
            number.to_string(),
            spon.plain(U256::from(weight)),
            format_percent(weight, total),
            spon.plain(U256::from(weight_next)),
            format_percent(weight_next, total_next),
            if operator.ejected { "ejected".to_owned() } else { operator.endpoint.clone() },
        ]);
        members.push(Member {
            operator: number,
            endpoint: &operator.endpoint,
            ejected: operator.ejected,
            weight: Spon(weight),
            weight_next: Spon(weight_next),
        });
    }
    let result = Members { era, weight: Spon(total), weight_next: Spon(total_next), operators: members };
    if rows.is_empty() {
        context.output.note("nobody is in the set: orders are resolved one by one");
        return Ok(Report::new(&result, ""));
    }
    let (now, next) = (format!("ERA {era}"), format!("ERA {}", era + 1));
    let head = ["ID", &now, "SHARE", &next, "SHARE", "ENDPOINT"];
    Ok(Report::new(&result, format!("SPON in the sets of this era and the next\n{}", table(&head, rows))))
}

#[derive(Serialize)]
struct Status<'a> {
    operator: u32,
    owner: Address,
    key_hash: B256,
    endpoint: &'a str,
    state: String,
    ejected: bool,
    era: u32,
    stake: Spon,
    weight: Spon,
    weight_next: Spon,
    unbonding: Vec<Unbonding>,
    eras: Vec<Era<'a>>,
}

pub(super) async fn status(context: &Context, asked: Option<u32>) -> Result<Report> {
    let sets = OperatorSets::open(context, OperatorKind::Matching).await?;
    let chain = &sets.chain;
    let number = operators::choose_operator(context, chain, asked).await?;
    let tokens = Tokens::load(chain).await?;
    let spon = tokens.by_id(0)?;
    let (roster, era) = (sets.roster().await?, sets.current_era().await?);
    let operator = sets.find(&roster, number)?;
    let owner = operators::owner(chain, number).await?;
    let pools = StakingPools::of_operators(chain);
    let stake = pools.counted(number).await?;
    let [now, next] = [era, era + 1].map(|era| weight_in(roster.set_at(era).as_ref(), number));
    let (_, time_now) = chain.head().await?;
    let mut unbonding = pools.unbonding_requests(chain, owner).await?;
    unbonding.retain(|request| request.provider == number);
    let eras = operators::recent_eras(chain, &roster, number).await?;
    let done = operators::performance(chain, &tokens, number, &eras).await?;
    let state = sets.describe_state(number, [now, next], era).await?;
    let key_hash = keccak256(operator.key.to_bytes());
    let endpoint = if operator.endpoint.is_empty() { "none" } else { &operator.endpoint };
    let mut pairs = vec![
        ("operator", number.to_string()),
        ("owner", owner.to_string()),
        ("key hash", key_hash.to_string()),
        ("endpoint", endpoint.to_owned()),
        ("state", state.clone()),
        ("stake", spon.show(stake)),
        (
            "weight",
            format!("{} in era {era}, {} in the next", format_weight(spon, now), format_weight(spon, next)),
        ),
    ];
    pairs.extend(unbonding.iter().map(|request| {
        let (tokens, when) = (request.tokens.exact(), request.describe_wait(time_now));
        ("unbonding", format!("request {}: {tokens} SPON withdrawable {when}", request.request))
    }));
    let mut text = format_pairs(&pairs);
    if !done.is_empty() {
        text = format!("{text}\n\n{}", performance_table(&done));
    }
    let result = Status {
        operator: number,
        owner,
        key_hash,
        endpoint: &operator.endpoint,
        state,
        ejected: operator.ejected,
        era,
        stake: stake.into(),
        weight: Spon(now),
        weight_next: Spon(next),
        unbonding: unbonding.iter().map(unbonding_of).collect(),
        eras: done.iter().map(era_of).collect(),
    };
    Ok(Report::new(&result, text))
}

fn performance_table(done: &[Performance<'_>]) -> String {
    let rows = done.iter().map(|part| {
        let numbers = [part.era.to_string(), part.matched.to_string(), part.missed.to_string()];
        [&numbers[..], &[part.token.show(part.unclaimed)]].concat()
    });
    table(&["ERA", "MATCHED", "MISSED", "UNCLAIMED"], rows)
}

#[derive(Serialize)]
struct Era<'a> {
    era: u32,
    token: &'a str,
    matched: u64,
    missed: u64,
    unclaimed: Amount,
}

fn era_of<'a>(part: &Performance<'a>) -> Era<'a> {
    Era {
        era: part.era,
        token: &part.token.symbol,
        matched: part.matched.saturating_to(),
        missed: part.missed.saturating_to(),
        unclaimed: part.token.amount(part.unclaimed),
    }
}

#[derive(Serialize)]
struct Unbonding {
    request: u64,
    tokens: Spon,
    until: u64,
}

fn unbonding_of(request: &UnbondingRequest) -> Unbonding {
    Unbonding { request: request.request, tokens: request.tokens, until: request.until }
}

fn format_weight(spon: &Token, wei: u128) -> String {
    spon.show(U256::from(wei))
}
