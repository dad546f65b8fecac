//! The table at the end of the demo. It checks the figures that tell whether something has worked, such as lost bytes.
//! Speeds and gas are only shown: a busy machine is no failure, and the bounds of gas are in `contracts/test/gas`.

use std::fmt;

use iono_e2e::economy::EconomyFigures;
use iono_e2e::eras::EraFigures;
use iono_e2e::functions::scenario::FunctionFigures;
use iono_e2e::services::scenario::ServiceFigures;
use iono_e2e::storage_recovery::StorageFigures;
use iono_e2e::vpn::scenario::VpnFigures;

use self::Expectation::{AtLeast, AtMost, Exactly};
use crate::figures::{
    Figures, JobFigures, LightNodeFigures, MarketFigures, PortalFigures, QuorumFigures, RentFigures,
    SlarkFigures, UpdateFigures,
};

/// The values that a figure has if its stage has worked.
#[derive(Debug, Clone, Copy)]
enum Expectation {
    Exactly(f64),
    AtLeast(f64),
    AtMost(f64),
}

impl Expectation {
    fn is_met_by(self, value: f64) -> bool {
        match self {
            Exactly(expected) => value == expected,
            AtLeast(minimum) => value >= minimum,
            AtMost(maximum) => value <= maximum,
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exactly(expected) => write!(formatter, "exactly {expected}"),
            AtLeast(minimum) => write!(formatter, "at least {minimum}"),
            AtMost(maximum) => write!(formatter, "at most {maximum}"),
        }
    }
}

/// One line of the table.
struct Row {
    name: &'static str,
    value: f64,
    /// A figure without an expectation is only shown.
    expectation: Option<Expectation>,
}

fn shown(name: &'static str, value: f64) -> Row {
    Row { name, value, expectation: None }
}

fn checked(name: &'static str, value: f64, expectation: Expectation) -> Row {
    Row { name, value, expectation: Some(expectation) }
}

impl Row {
    /// What is wrong with the figure, if anything.
    fn failure(&self) -> Option<String> {
        let missed = self.expectation.filter(|expectation| !expectation.is_met_by(self.value))?;
        Some(format!("{}: {}, and should be {missed}", self.name, self.value))
    }
}

impl fmt::Display for Row {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, value, expectation } = self;
        let decimals = if value.fract() == 0.0 { 0 } else { 2 };
        let figure = format!("{name:<50} {value:>10.decimals$}");
        match expectation {
            None => write!(formatter, "    {figure}"),
            Some(expectation) if expectation.is_met_by(*value) => write!(formatter, "  ✓ {figure}"),
            Some(expectation) => write!(formatter, "  ✗ {figure}   should be {expectation}"),
        }
    }
}

/// The rows of all stages that have run.
pub(crate) struct Report(Vec<Row>);

impl Report {
    pub(crate) fn of(figures: &Figures) -> Self {
        let mut rows = vec![checked("wei unaccounted for", figures.wei_unaccounted as f64, Exactly(0.0))];
        rows.extend(figures.rent.iter().flat_map(rent));
        rows.extend(figures.update.iter().flat_map(update));
        rows.extend(figures.market.iter().flat_map(market));
        rows.extend(figures.light_node.iter().flat_map(light_node));
        rows.extend(figures.jobs.iter().flat_map(jobs));
        rows.extend(figures.quorum.iter().flat_map(quorum));
        rows.extend(figures.portal.iter().flat_map(portal));
        rows.extend(figures.slark.iter().flat_map(slark));
        rows.extend(figures.eras.iter().flat_map(eras));
        rows.extend(figures.services.iter().flat_map(services));
        rows.extend(figures.storage.iter().flat_map(storage));
        rows.extend(figures.functions.iter().flat_map(functions));
        rows.extend(figures.vpn.iter().flat_map(vpn));
        rows.extend(figures.economy.iter().flat_map(economy));
        Self(rows)
    }

    /// A description of each figure which shows that something has not worked.
    pub(crate) fn failures(&self) -> Vec<String> {
        self.0.iter().filter_map(Row::failure).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|row| writeln!(formatter, "{row}"))
    }
}

fn rent(figures: &RentFigures) -> Vec<Row> {
    vec![
        checked("HTTP status of the URL", figures.http_status.into(), Exactly(200.0)),
        shown("seconds from the command to the URL's answer", figures.seconds_to_first_url),
        shown("blocks from order to lease", figures.blocks_order_to_lease as f64),
        shown("blocks from lease to confirmation", figures.blocks_lease_to_confirm as f64),
    ]
}

fn update(figures: &UpdateFigures) -> Vec<Row> {
    vec![
        checked("requests during the update", figures.requests_during_update as f64, AtLeast(1.0)),
        checked("of them failed", figures.failed_requests_during_update as f64, Exactly(0.0)),
    ]
}

fn market(figures: &MarketFigures) -> Vec<Row> {
    let gas = figures.gas;
    vec![
        checked("bids for the second order", figures.bids_at_second_order as f64, AtLeast(1.0)),
        shown("manifest to HTTP, times the engine alone", figures.manifest_to_http_ratio),
        shown("gas: create order", gas.create_order as f64),
        shown("gas: place bid", gas.place_bid as f64),
        shown("gas: resolve, lease included", gas.resolve as f64),
        shown("gas: confirm", gas.confirm as f64),
        shown("gas: settle", gas.settle as f64),
        shown("gas: cash out", gas.cash_out as f64),
        shown("gas: close", gas.close as f64),
        shown("gas: permit and create", gas.permit_and_create as f64),
    ]
}

fn light_node(figures: &LightNodeFigures) -> Vec<Row> {
    vec![
        checked("HTTP status of the light node's URL", figures.fizz_http_status.into(), Exactly(200.0)),
        checked("wei billed while it was offline", figures.fizz_wei_billed_while_down as f64, Exactly(0.0)),
        shown("seconds until the light node serves again", figures.fizz_seconds_to_resume),
    ]
}

fn jobs(figures: &JobFigures) -> Vec<Row> {
    vec![
        checked("tasks with the right output", figures.job_tasks_done as f64, Exactly(40.0)),
        checked("leases that the job has left", figures.job_leases_left as f64, Exactly(0.0)),
        checked("dollars above the job's budget", figures.job_over_budget, Exactly(0.0)),
    ]
}

fn quorum(figures: &QuorumFigures) -> Vec<Row> {
    vec![
        checked("operators", figures.operators as f64, Exactly(7.0)),
        checked("faulty operators", figures.operators_faulty as f64, Exactly(2.0)),
        checked("orders matched after the faults", figures.matches_after_fault as f64, AtLeast(10.0)),
        checked("operators slashed for a wrong result", figures.liars_slashed as f64, Exactly(1.0)),
    ]
}

fn portal(figures: &PortalFigures) -> Vec<Row> {
    vec![
        shown("seconds from a click to the URL's answer", figures.portal_seconds_to_url),
        checked("requests for the browser wallet meanwhile", figures.portal_prompts as f64, AtMost(4.0)),
    ]
}

fn slark(figures: &SlarkFigures) -> Vec<Row> {
    vec![
        checked("challenges", figures.challenges as f64, AtLeast(20.0)),
        checked("cheating providers found", figures.cheaters_found as f64, Exactly(2.0)),
        checked("honest providers accused", figures.honest_failed as f64, Exactly(0.0)),
        checked("tenants refunded", figures.tenants_refunded as f64, AtLeast(1.0)),
    ]
}

fn eras(figures: &EraFigures) -> Vec<Row> {
    let claimed = figures.delegator_claimed.parse().unwrap_or(0.0);
    vec![
        checked("eras closed", figures.eras_closed as f64, Exactly(3.0)),
        checked("providers penalised", figures.providers_penalised as f64, Exactly(1.0)),
        checked("providers promoted", figures.providers_promoted as f64, Exactly(1.0)),
        checked("SPON that the delegator claimed", claimed, AtLeast(2.0)),
        checked("wei of rewards unaccounted for", figures.era_rewards_unaccounted as f64, Exactly(0.0)),
    ]
}

fn services(figures: &ServiceFigures) -> Vec<Row> {
    vec![
        checked("requests to the service", figures.service_requests as f64, AtLeast(100.0)),
        checked("of them failed", figures.service_failed_requests as f64, Exactly(0.0)),
        checked("leases that the service has left", figures.service_leases_left as f64, Exactly(0.0)),
        checked("dollars above its daily limit", figures.service_over_limit, Exactly(0.0)),
    ]
}

fn storage(figures: &StorageFigures) -> Vec<Row> {
    vec![
        checked("stored bytes lost", figures.storage_bytes_lost as f64, Exactly(0.0)),
        checked("fewest replicas after the repair", figures.storage_min_replicas as f64, Exactly(3.0)),
        checked("wei of storage unaccounted for", figures.storage_wei_unaccounted as f64, Exactly(0.0)),
    ]
}

fn functions(figures: &FunctionFigures) -> Vec<Row> {
    vec![
        checked("calls of the function", figures.function_calls as f64, AtLeast(20.0)),
        checked("wrong results", figures.function_wrong_results as f64, Exactly(0.0)),
        checked("nodes paid for a wrong result", figures.function_wrong_nodes_paid as f64, Exactly(0.0)),
        checked("lying nodes slashed", figures.function_liars_slashed as f64, Exactly(1.0)),
        checked("honest nodes slashed", figures.function_honest_slashed as f64, Exactly(0.0)),
        checked("wei of functions unaccounted for", figures.function_wei_unaccounted as f64, Exactly(0.0)),
    ]
}

fn vpn(figures: &VpnFigures) -> Vec<Row> {
    vec![
        checked("protocols of the VPN", figures.vpn_protocols as f64, Exactly(4.0)),
        checked("lowest bill, in percent of the traffic", figures.vpn_bill_lowest_percent, AtLeast(98.0)),
        checked("highest bill, in percent of the traffic", figures.vpn_bill_highest_percent, AtMost(100.0)),
        checked("wei of the VPN unaccounted for", figures.vpn_wei_unaccounted as f64, Exactly(0.0)),
    ]
}

fn economy(figures: &EconomyFigures) -> Vec<Row> {
    vec![
        checked("dollars of call fees for the nodes", figures.economy_node_dollars, Exactly(150.0)),
        checked("dollars of call fees for the reserve", figures.economy_reserve_dollars, Exactly(50.0)),
        checked("SPON burnt", figures.economy_spon_burnt, AtLeast(29.4)),
        checked("SPON for support", figures.economy_spon_supported, AtLeast(19.6)),
        checked("complaints upheld", figures.economy_complaints_upheld as f64, Exactly(1.0)),
        checked("SPON of a complaint's deposit returned", figures.economy_deposit_returned, Exactly(80.0)),
        checked("wei of fees unaccounted for", figures.economy_wei_unaccounted as f64, Exactly(0.0)),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::Gas;

    fn failures_of(light_node: LightNodeFigures) -> Vec<String> {
        Report::of(&Figures { light_node: Some(light_node), ..Figures::default() }).failures()
    }

    #[test]
    fn slow_steps_and_dear_transactions_are_shown_and_fail_nothing() {
        let market = MarketFigures {
            manifest_to_http_ratio: 9.25,
            bids_at_second_order: 3,
            gas: Gas { close: 99_000, ..Gas::default() },
            ..MarketFigures::default()
        };
        let report = Report::of(&Figures { market: Some(market), ..Figures::default() });
        assert_eq!(report.failures(), Vec::<String>::new());
        let table = report.to_string();
        assert!(table.contains(" 9.25\n") && table.contains(" 99000\n"), "{table}");
    }

    #[test]
    fn what_has_not_worked_is_named() {
        let good = LightNodeFigures {
            fizz_http_status: 200,
            fizz_seconds_to_resume: 60.0,
            fizz_wei_billed_while_down: 0,
        };
        assert_eq!(failures_of(good.clone()), Vec::<String>::new());
        assert_eq!(
            failures_of(LightNodeFigures { fizz_wei_billed_while_down: 1, ..good.clone() }),
            ["wei billed while it was offline: 1, and should be exactly 0"]
        );
        assert_eq!(
            failures_of(LightNodeFigures { fizz_http_status: 502, ..good }),
            ["HTTP status of the light node's URL: 502, and should be exactly 200"]
        );
    }

    #[test]
    fn a_figure_that_is_no_number_meets_no_expectation() {
        for expectation in [Exactly(0.0), AtLeast(0.0), AtMost(0.0)] {
            assert!(!expectation.is_met_by(f64::NAN), "{expectation}");
        }
    }
}
