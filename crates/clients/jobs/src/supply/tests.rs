use iono_client::order::ProviderFilter::{self, Allowed, Anyone, Denied};

use super::*;
use crate::spec::tests::spec;

/// The shortest order costs 163.
fn price() -> OrderPrice {
    OrderPrice { fixed: U256::from(100), full_seconds: 1_000, full_rent: U256::from(997) }
}

fn plan(supply: &mut Supply, avoided: &[u32]) -> Result<OrderPlan, NoOrder> {
    let avoided: Vec<ProviderId> = avoided.iter().copied().map(ProviderId).collect();
    supply.plan_order(&avoided, 1, &price(), U256::MAX)
}

fn bidders(supply: &mut Supply, avoided: &[u32]) -> Result<ProviderFilter, NoOrder> {
    plan(supply, avoided).map(|plan| plan.bidders)
}

fn error(kind: ErrorKind) -> Error {
    Error::new(kind, "it has failed")
}

fn fail_order(supply: &mut Supply, avoided: &[u32], stage: Stage, kind: ErrorKind) -> Consequence {
    let plan = plan(supply, avoided).unwrap();
    supply.order_failed(plan, stage, error(kind))
}

#[test]
fn a_failed_order_is_repeated_only_if_another_provider_may_do_better() {
    let leased = Stage::Leased { provider: ProviderId(7) };
    for (stage, kind, consequence, next_order) in [
        (leased, ErrorKind::Provider, Consequence::AvoidProvider(ProviderId(7)), Ok(Denied(vec![7]))),
        (leased, ErrorKind::Timeout, Consequence::AvoidProvider(ProviderId(7)), Ok(Denied(vec![7]))),
        (leased, ErrorKind::NoMatch, Consequence::AvoidProvider(ProviderId(7)), Ok(Denied(vec![7]))),
        (leased, ErrorKind::Workload, Consequence::StopOrdering, Err(NoOrder::StoppedOrdering)),
        (Stage::Unmatched, ErrorKind::NoMatch, Consequence::WaitForRoom, Err(NoOrder::NobodyBids)),
        (Stage::Unmatched, ErrorKind::Funds, Consequence::StopOrdering, Err(NoOrder::StoppedOrdering)),
        (Stage::Unmatched, ErrorKind::Rpc, Consequence::OrderAgain, Ok(Anyone)),
        (leased, ErrorKind::Rpc, Consequence::OrderAgain, Ok(Anyone)),
    ] {
        let mut supply = Supply::new(&spec());
        assert_eq!(fail_order(&mut supply, &[], stage, kind), consequence, "{stage:?} {kind:?}");
        assert_eq!(bidders(&mut supply, &[]), next_order, "{stage:?} {kind:?}");
    }
}

#[test]
fn only_an_rpc_that_keeps_failing_ends_the_ordering() {
    let mut supply = Supply::new(&JobSpec { array: None, ..spec() });
    fail_order(&mut supply, &[], Stage::Unmatched, ErrorKind::Rpc);
    supply.task_ended_on_usable_lease();
    for expected in [Consequence::OrderAgain, Consequence::OrderAgain, Consequence::StopOrdering] {
        assert_eq!(fail_order(&mut supply, &[], Stage::Unmatched, ErrorKind::Rpc), expected);
    }
}

#[test]
fn an_image_that_has_run_is_tried_elsewhere() {
    let mut supply = Supply::new(&spec());
    supply.task_ended_on_usable_lease();
    let consequence =
        fail_order(&mut supply, &[], Stage::Leased { provider: ProviderId(7) }, ErrorKind::Workload);
    assert_eq!(consequence, Consequence::AvoidProvider(ProviderId(7)));
}

#[test]
fn a_market_without_bids_is_asked_again_when_a_lease_is_gone() {
    let mut supply = Supply::new(&spec());
    fail_order(&mut supply, &[], Stage::Unmatched, ErrorKind::NoMatch);
    fail_order(&mut supply, &[1], Stage::Unmatched, ErrorKind::NoMatch);
    supply.lease_closed();
    assert_eq!(bidders(&mut supply, &[]), Ok(Anyone));
    assert_eq!(bidders(&mut supply, &[1]), Err(NoOrder::NobodyBids));
    supply.provider_failed(ProviderId(2), error(ErrorKind::Provider));
    assert_eq!(bidders(&mut supply, &[1]), Ok(Denied(vec![1, 2])));
}

#[test]
fn three_different_providers_in_a_row_end_the_ordering() {
    // `None` is a task that has run.
    for (history, gives_up) in [
        (vec![Some(1), Some(2)], false),
        (vec![Some(1), Some(2), Some(3)], true),
        (vec![Some(1), Some(2), Some(2), Some(1)], false),
        (vec![Some(1), Some(2), None, Some(3)], false),
        (vec![Some(1), Some(2), Some(3), None], true),
    ] {
        let mut supply = Supply::new(&spec());
        for step in &history {
            match step {
                Some(provider) => supply.provider_failed(ProviderId(*provider), error(ErrorKind::Provider)),
                None => supply.task_ended_on_usable_lease(),
            }
        }
        assert_eq!(plan(&mut supply, &[]) == Err(NoOrder::StoppedOrdering), gives_up, "{history:?}");
    }
}

#[test]
fn only_allowed_providers_are_asked() {
    let terms = Terms { allow: vec![1, 2], ..Terms::default() };
    let mut supply = Supply::new(&JobSpec { terms, ..spec() });
    assert_eq!(bidders(&mut supply, &[1]), Ok(Allowed(vec![2])));
    assert_eq!(bidders(&mut supply, &[1, 2]), Err(NoOrder::NoProviderLeft));
    assert_eq!(supply.last_obstacle(), &Obstacle::NoProviderLeft);
}

#[test]
fn a_spread_job_needs_the_money_for_all_of_its_nodes() {
    let left = U256::from(400);
    assert!(Supply::new(&spec()).plan_order(&[], 3, &price(), left).is_ok());
    let mut spread = Supply::new(&JobSpec { is_spread: true, ..spec() });
    assert_eq!(spread.plan_order(&[], 3, &price(), left), Err(NoOrder::BudgetTooSmall));
    assert_eq!(spread.last_obstacle(), &Obstacle::BudgetTooSmall { needed: U256::from(489), left });
}

#[test]
fn the_reason_for_giving_up_outlasts_later_failures() {
    let mut supply = Supply::new(&spec());
    fail_order(&mut supply, &[], Stage::Unmatched, ErrorKind::Funds);
    supply.provider_failed(ProviderId(1), error(ErrorKind::Provider));
    assert_eq!(supply.last_obstacle(), &Obstacle::Failure(error(ErrorKind::Funds)));
}
