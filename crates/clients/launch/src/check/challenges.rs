//! What the checks of providers lack: licenses, judges and the rule about speeds.

use alloy::primitives::U256;
use iono_bindings::IChallengeRules;
use iono_error::Result;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::slark;
use iono_time::format::format_span;

use super::{Finding, State, UNREAD, finding};
use crate::plan::LICENSE_TIERS;

/// The weight of a license of the highest tier.
const MAX_LICENSE_WEIGHT: u64 = 20;

/// Whether enough licenses are issued or for sale for the smallest set of Slark operators that may check providers.
/// That set needs a number of operators and a total weight, and both come from licenses.
pub(super) async fn licenses(chain: &Chain) -> Result<Finding> {
    let contract = slark::licenses(chain)?;
    let issued: u64 = contract.licenseCount().call().await.or_call(UNREAD)?.saturating_to();
    let mut for_sale = 0;
    for tier in LICENSE_TIERS {
        for_sale += u64::from(contract.saleOf(U256::from(tier)).call().await.or_call(UNREAD)?.left);
    }
    let needed = match slark::registry(chain)?.smallestSet().call().await {
        Ok(smallest) => {
            let for_weight = smallest.weight.saturating_to::<u64>().div_ceil(MAX_LICENSE_WEIGHT);
            for_weight.max(smallest.size.saturating_to())
        }
        // Markets of 0.2.0 lack the function, and need one operator.
        Err(_) => 1,
    };
    let present = format!("{issued} are issued and {for_sale} for sale");
    Ok(if issued + for_sale < needed {
        finding(
            "licenses",
            State::Lacks,
            format!("{present}, but checks of providers need {needed}: `iono admin slark sale`"),
        )
    } else {
        finding("licenses", State::Ok, present)
    })
}

/// Whether the contracts that act on the results of checks are *judges*, which the arbiter lets record downtime and
/// slash. An appointment takes effect only after a delay.
pub(super) async fn judges(chain: &Chain) -> Result<Finding> {
    let arbiter = chain.arbiter()?;
    let judges = [chain.book.challenge_manager, chain.book.penalties, chain.book.function_judge];
    let mut latest = 0;
    for judge in judges.into_iter().flatten() {
        let from: u64 = arbiter.judgeFrom(judge).call().await.or_call(UNREAD)?.saturating_to();
        if from == 0 {
            let name = chain.book.name_of(judge).unwrap_or_default();
            return Ok(finding(
                "judges",
                State::Lacks,
                format!("{name} is none: appoint {judge} with `iono admin judge appoint`"),
            ));
        }
        latest = latest.max(from);
    }
    let (_, now) = chain.head().await?;
    Ok(match latest.saturating_sub(now) {
        0 => finding("judges", State::Ok, "results of challenges count"),
        left => {
            finding("judges", State::Later, format!("results of challenges count in {}", format_span(left)))
        }
    })
}

/// Whether governance has set an era from which each provider must have registered the speed of its processors.
pub(super) async fn speeds(chain: &Chain) -> Result<Option<Finding>> {
    let Some(at) = chain.book.challenge_rules else { return Ok(None) };
    let from = IChallengeRules::new(at, &chain.rpc).speedRequiredFrom().call().await.or_call(UNREAD)?;
    Ok(Some(if from == 0 {
        finding(
            "speeds",
            State::Later,
            "providers may keep the easier puzzles: `iono admin challenge-rules require-speed --from-era ERA`",
        )
    } else {
        finding("speeds", State::Ok, format!("providers need one from era {from} on"))
    }))
}
