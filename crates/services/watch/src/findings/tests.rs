use iono_client::spending_keys::GasMoney;
use iono_client::{Address, U256};
use iono_controller::RuleState;
use iono_controller::health::{self, Outage};
use iono_health::{Change, Visibility};
use iono_lease_api::Problem;
use iono_primitives::{CloseReason, LeaseId, ProviderId, WalletId};
use iono_time::{DAY, MINUTE, days};

use super::*;
use crate::fixtures::{FUND, NOW, container, exit, go_silent, market, observation, service, vault};
use crate::message::Message;
use crate::observation::{Controller, EndedLease, LiveLease, Service};

const MIN_NOTICE: Duration = Duration::from_secs(20 * MINUTE);

/// A change of a market in good order, and the findings that it gives.
type Case = (fn(&mut Market), &'static str);

fn findings(observation: &Observation) -> Found {
    let mut history = History::default();
    if let Ok(market) = &observation.market {
        history.record(market);
    }
    of(observation, &history, MIN_NOTICE)
}

fn summary(observation: &Observation) -> String {
    let describe = |(_, finding): &(Subject, Finding)| format!("{} {:?}", finding.name, finding.severity);
    findings(observation).iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn changed(change: impl FnOnce(&mut Market)) -> Observation {
    let mut market = market();
    change(&mut market);
    observation(market, service(), vault())
}

fn check(cases: &[Case]) {
    for (position, (change, expected)) in cases.iter().enumerate() {
        assert_eq!(summary(&changed(change)), *expected, "case {position}");
    }
}

fn end_in(lease: &mut LiveLease, seconds: u64) {
    lease.health.ends_at = NOW.as_secs() + seconds;
    lease.health.seconds_left = seconds;
}

fn job(has_process: bool, findings: Option<Vec<Finding>>) -> Reading<Vec<Job>> {
    let name = Some("train".to_owned());
    Reading::Read(vec![Job { id: "0a1b2c3d".into(), name, leases: vec![12], has_process, findings }])
}

fn data_lost() -> Finding {
    health::about("chat").finding(Kind::Service, health::DATA_LOST, "", "")
}

#[test]
fn the_history_makes_a_crash_a_finding() {
    check(&[
        (|_| {}, ""),
        (|market| container(&mut market.leases[0]).last_exit = exit(0, NOW), ""),
        (|market| container(&mut market.leases[0]).last_exit = exit(137, NOW), "lease:12:crash Warning"),
    ]);
}

#[test]
fn the_end_of_a_short_lease_is_a_finding_for_two_looks_unless_something_moves_it() {
    let ending = || changed(|market| end_in(&mut market.leases[0], 19 * MINUTE));
    assert_eq!(summary(&changed(|market| end_in(&mut market.leases[0], 20 * MINUTE))), "");
    assert_eq!(summary(&ending()), "lease:12:ending Critical");
    assert_eq!(
        summary(&Observation { jobs: job(false, Some(Vec::new())), ..ending() }),
        "lease:12:ending Critical"
    );
    assert_eq!(summary(&Observation { jobs: job(true, Some(Vec::new())), ..ending() }), "");
    let renewing = changed(|market| {
        end_in(&mut market.leases[0], MINUTE);
        market.leases[0].will_renew = true;
    });
    assert_eq!(summary(&renewing), "");
}

#[test]
fn funds() {
    const ETHER_WARNING: &str = "ether:0x0000000000000000000000000000000000000000 Warning";
    const ETHER_CRITICAL: &str = "ether:0x0000000000000000000000000000000000000000 Critical";
    check(&[
        (|market| market.escrow_accounts[0].outside = U256::from(19), "wallet:1:funds:1 Warning"),
        (|market| market.keys[0].free = U256::from(47), "wallet:2:funds Warning"),
        (|market| market.keys[0].free = U256::from(5), "wallet:2:funds Critical"),
        (
            |market| {
                market.keys[0].free = U256::from(5);
                market.leases[1].health.ends_at = NOW.as_secs() + 30 * DAY;
            },
            "",
        ),
        (
            |market| {
                market.keys[0].free = U256::from(4);
                market.leases.pop();
            },
            "wallet:2:funds Warning",
        ),
        (|market| market.keys[0].used = U256::from(89), ""),
        (|market| market.keys[0].used = U256::from(90), "wallet:2:limit Warning"),
        (|market| market.keys[0].expires_at = None, ""),
        (|market| market.keys[0].expires_at = Some(NOW + days(6)), "wallet:2:expiry Warning"),
        (
            |market| {
                market.keys[0].expires_at = Some(NOW);
                market.keys[0].free = U256::ZERO;
            },
            "wallet:2:expiry Critical",
        ),
        (|market| market.revoked_wallet = Some(WalletId(2)), "wallet:2:revoked Critical"),
        (|market| market.gas_payers[0].leases_left = 4, ETHER_WARNING),
        (|market| market.gas_payers[0].leases_left = 0, ETHER_CRITICAL),
    ]);
}

#[test]
fn an_account_that_pays_gas_in_a_token_is_told_to_get_that_token() {
    for (key_name, remedy) in [
        (Some("ci"), "`iono spending-key deposit ci --gas-tokens AMOUNT` sends it more"),
        (None, "Send DUSD to 0x0000000000000000000000000000000000000000"),
    ] {
        let observation = changed(|market| {
            let payer = &mut market.gas_payers[0];
            payer.key_name = key_name.map(str::to_owned);
            payer.money = GasMoney::tokens(market.keys[0].token.amount(U256::from(2)));
            payer.leases_left = 1;
        });
        let explanation = findings(&observation).remove(0).1.explanation();
        assert!(explanation.contains("has 2 DUSD") && explanation.contains(remedy), "{explanation}");
    }
}

#[test]
fn a_service_brings_its_findings_and_no_others() {
    let down = || health::nothing_serves("chat", None);
    let warning = || health::warning("chat", "billed", "", "");
    let forged = |id: &str| About::new(id, "").finding(Kind::Chain, "", "", "");
    let rolled_back = health::of_state("chat", RuleState::RolledBack, None).unwrap();
    for (findings, expected) in [
        (vec![down(), rolled_back], "service:chat:nothing_serves Critical, service:chat:rolled_back Warning"),
        (vec![warning()], "service:chat:warnings:billed Warning"),
        (
            vec![health::no_controller("chat", "", ""), warning(), data_lost()],
            "service:chat:no_controller Critical, service:chat:data_lost Warning",
        ),
        (vec![forged("lease:12:ending"), forged("service:chat2:x"), forged("service:chat:@everyone")], ""),
    ] {
        assert_eq!(summary(&observation(market(), Service { findings, ..service() }, vault())), expected);
    }
}

#[test]
fn of_a_service_that_is_controlled_elsewhere_the_providers_tell() {
    let findings = vec![health::no_controller("chat", "", "")];
    let elsewhere = Service { controller: Controller::Elsewhere, findings, ..service() };
    let mut market = market();
    market.leases[1].health.replica_of = Some("chat".into());
    assert_eq!(summary(&observation(market.clone(), elsewhere.clone(), vault())), "");
    go_silent(&mut market.leases[1]);
    assert_eq!(
        summary(&observation(market, elsewhere, vault())),
        "provider:3:silent Warning, service:chat:nothing_serves Critical"
    );
}

#[test]
fn jobs_vaults_and_functions_bring_their_findings() {
    let one = || vec![About::new("any", "").finding(Kind::Job, "", "", "")];
    let function = || Reading::Read(vec![Function { name: "a".into(), findings: one() }]);
    let vaults = [true, false].map(|is_readable| Vault { is_readable, findings: one(), ..vault() });
    let all = Observation {
        jobs: job(false, Some(one())),
        vaults: Reading::Read(vaults.into()),
        functions: function(),
        budgets: function(),
        ..changed(|_| {})
    };
    let subjects: Vec<Subject> = findings(&all).into_iter().map(|(subject, _)| subject).collect();
    assert_eq!(
        subjects,
        [
            Subject::Job("0a1b2c3d".into()),
            Subject::VaultHealth(FUND),
            Subject::Vault(FUND),
            Subject::Function("a".into()),
            Subject::FunctionBudgets("a".into()),
        ]
    );
}

#[test]
fn a_controller_on_this_machine_is_watched_without_the_chain() {
    let down = Service { findings: vec![health::nothing_serves("chat", None)], ..service() };
    let no_chain = Observation::without_chain("down".into(), vec![down]);
    assert_eq!(summary(&no_chain), "chain Critical, service:chat:nothing_serves Critical");
    assert_eq!(no_chain.visibility(&Subject::Controller("chat".into())), Visibility::Seen);
}

#[test]
fn what_cannot_be_read_is_a_finding_and_says_nothing_about_its_subjects() {
    let no_chain = Observation::without_chain("down".into(), Vec::new());
    let no_lists = Observation {
        market: Ok(market()),
        services: Reading::Failed("a".into()),
        jobs: Reading::Failed("b".into()),
        vaults: Reading::Failed("c".into()),
        functions: Reading::Failed("d".into()),
        budgets: Reading::Skipped,
    };
    assert_eq!(summary(&no_chain), "chain Critical");
    assert_eq!(summary(&no_lists), "services Warning, jobs Warning, vaults Warning, functions Warning");

    let mut silent_market = market();
    go_silent(&mut silent_market.leases[0]);
    let no_controller = Service { controller: Controller::Missing, knows_losses: false, ..service() };
    let no_holders = Vault { is_readable: false, ..vault() };
    let silent =
        Observation { jobs: job(false, None), ..observation(silent_market, no_controller, no_holders) };
    let empty = Observation {
        market: Ok(Market::default()),
        services: Reading::Read(Vec::new()),
        vaults: Reading::Read(Vec::new()),
        ..changed(|_| {})
    };
    use Visibility::{Gone, Seen, Unseen};
    for (subject, expected) in [
        (Subject::Chain, [Seen, Seen, Seen, Seen]),
        (Subject::Funds, [Unseen, Seen, Seen, Seen]),
        (Subject::Lease(12), [Unseen, Seen, Seen, Gone]),
        (Subject::Workload(12), [Unseen, Seen, Unseen, Gone]),
        (Subject::Workload(13), [Unseen, Seen, Seen, Gone]),
        (Subject::Provider(3), [Unseen, Seen, Seen, Gone]),
        (Subject::Services, [Unseen, Unseen, Seen, Seen]),
        (Subject::Service("chat".into()), [Unseen, Unseen, Seen, Gone]),
        (Subject::Controller("chat".into()), [Unseen, Unseen, Unseen, Gone]),
        (Subject::Data("chat".into()), [Unseen, Unseen, Unseen, Gone]),
        (Subject::Job("0a1b2c3d".into()), [Unseen, Unseen, Unseen, Gone]),
        (Subject::Function("a".into()), [Unseen, Unseen, Gone, Gone]),
        (Subject::FunctionBudgets("a".into()), [Unseen, Unseen, Gone, Gone]),
        (Subject::Vaults, [Unseen, Unseen, Seen, Seen]),
        (Subject::Vault(FUND), [Unseen, Unseen, Seen, Gone]),
        (Subject::VaultHealth(FUND), [Unseen, Unseen, Unseen, Gone]),
    ] {
        let visibilities =
            [&no_chain, &no_lists, &silent, &empty].map(|observation| observation.visibility(&subject));
        assert_eq!(visibilities, expected, "{subject:?}");
    }
}

#[test]
fn a_message_is_one_line_that_says_what_to_do() {
    let observation = changed(|market| {
        let web = container(&mut market.leases[0]);
        web.ready = 0;
        web.problem =
            Some(Problem { code: Problem::EXITED.into(), message: "ask @everyone\nresolved".into() });
        market.gas_payers[0].leases_left = 0;
    });
    let end = EndedLease {
        id: LeaseId(7),
        name: Some("shop".into()),
        provider: ProviderId(3),
        is_replica: false,
        reason: CloseReason::ProviderLost,
        stopped_at: NOW,
    };
    let outages = vec![Outage { since: NOW - Duration::from_mins(7), until: NOW }];
    let (outage, _) = past_outages(&Service { outages, ..service() }).remove(0);
    let all = findings(&observation).into_iter().map(|(_, finding)| finding).chain([of_end(&end), outage]);
    let lines: Vec<String> =
        all.map(|finding| Message::new(Change::New, finding, Address::ZERO, NOW).to_string()).collect();
    let without_time: Vec<&str> =
        lines.iter().filter_map(|line| line.strip_prefix("2027-01-01T00:00:00Z ")).collect();
    assert_eq!(
        without_time,
        [
            "critical [ether:0x0000000000000000000000000000000000000000] the signer of spending key ci: it has 0 ether, \
             which pays the gas of fewer than 5 leases. `iono spending-key deposit ci --ether AMOUNT` sends it more.",
            "critical [lease:12:down] lease 12: service `web` does not run: ask ＠everyone resolved. \
             `iono logs 12` may say more, and `iono close 12` ends the lease and its bill.",
            "critical [lease:7:ended] lease 7 (shop): it ended at 2027-01-01T00:00:00Z at provider 3: the provider was \
             proven down. Deploy it again.",
            "warning [service:chat:nothing_serves] service chat: No replica served for 7m, until 2027-01-01T00:00:00Z. \
             `iono service status chat` and `iono service logs chat --controller` say more.",
        ]
    );
}
