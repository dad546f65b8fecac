use iono_client::lease::Notice;
use iono_client::{Address, U256};
use iono_lease_api::{CrashWarning, Problem};
use iono_primitives::CloseReason;

use super::*;
use crate::fixtures::{FUND, GWEI, NOW, container, exit, lease, market, observation, service, vault};
use crate::message::{Change, Message};
use crate::observation::{
    Condition, Deletion, EndedLease, LiveLease, Market, Reading, Service, Sight, Vault, VaultHealth,
};

/// A change of a market in good order, and the findings that it gives.
type Case = (fn(&mut Market), &'static str);

fn findings(observation: &Observation) -> Vec<Finding> {
    let mut history = History::default();
    if let Ok(market) = &observation.market {
        history.record(market);
    }
    of(observation, &history, NOW)
}

fn summary(observation: &Observation) -> String {
    let describe = |finding: &Finding| format!("{} {:?}", finding.name, finding.severity);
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
    lease.ends_soon = true;
    lease.ends_at = NOW + seconds;
}

/// Maintenance that begins in an hour, and takes so many seconds.
fn announce(lease: &mut LiveLease, seconds: Option<u64>) {
    let maintenance_until = seconds.map(|seconds| NOW + HOUR + seconds);
    lease.notice = Some(Notice { maintenance_at: Some(NOW + HOUR), maintenance_until });
}

fn stop(lease: &mut LiveLease, code: &str, message: &str) {
    container(lease).ready = 0;
    container(lease).problem = Some(Problem { code: code.into(), message: message.into() });
}

#[test]
fn leases() {
    check(&[
        (|_| {}, ""),
        (|market| end_in(&mut market.leases[0], HOUR), "lease:12:ending Warning"),
        (|market| end_in(&mut market.leases[0], HOUR - 1), "lease:12:ending Critical"),
        (|market| market.leases[1].renewal_problem = Some("no money"), "lease:13:renewal Warning"),
        (|market| market.leases[0].is_paused = true, "lease:12:paused Critical"),
        (
            |market| container(&mut market.leases[0]).volumes_restored_to = Some(NOW),
            "lease:12:restored Critical",
        ),
        (|market| stop(&mut market.leases[0], Problem::EXITED, ""), "lease:12:down Critical"),
        (|market| stop(&mut market.leases[0], Problem::STARTING, ""), "lease:12:down Info"),
        (|market| container(&mut market.leases[0]).last_exit = exit(0, NOW), ""),
        (|market| container(&mut market.leases[0]).last_exit = exit(137, NOW), "lease:12:crash Warning"),
        (
            |market| {
                let container = container(&mut market.leases[0]);
                container.last_exit = exit(1, NOW);
                container.crash_warning =
                    Some(CrashWarning { crashes: 3, limit: 10, message: String::new() });
            },
            "lease:12:crash Critical",
        ),
    ]);
}

#[test]
fn providers() {
    check(&[
        (|market| market.leases[0].workload = Err("refused".into()), "provider:3:silent Critical"),
        (|market| market.leases[0].notice = Some(Notice::default()), "provider:3:notice Warning"),
        (|market| announce(&mut market.leases[0], None), "provider:3:notice Critical"),
        (|market| announce(&mut market.leases[0], Some(600)), "provider:3:notice Info"),
        (|market| announce(&mut market.leases[0], Some(2 * HOUR)), "provider:3:notice Critical"),
    ]);
}

#[test]
fn of_a_replica_only_crashes_are_reported() {
    let observation = changed(|market| {
        let replica = &mut market.leases[1];
        replica.is_replica = true;
        replica.notice = Some(Notice::default());
        end_in(replica, 60);
        stop(replica, Problem::EXITED, "");
        container(replica).last_exit = exit(1, NOW);
    });
    assert_eq!(summary(&observation), "lease:13:crash Warning");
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
                market.leases[1].ends_at = NOW + 30 * DAY;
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
        (|market| market.keys[0].expires_at = Some(NOW + 6 * DAY), "wallet:2:expiry Warning"),
        (
            |market| {
                market.keys[0].expires_at = Some(NOW);
                market.keys[0].free = U256::ZERO;
            },
            "wallet:2:expiry Critical",
        ),
        (|market| market.revoked_wallet = Some(2), "wallet:2:revoked Critical"),
        (|market| market.wei_per_lease = U256::from(500_001 * GWEI), ETHER_WARNING),
        (|market| market.gas_payers[0].wei = U256::ZERO, ETHER_CRITICAL),
    ]);
}

#[test]
fn services() {
    let warned = |condition| Service { condition, warnings: vec!["little ether".into()], ..service() };
    for (service, expected) in [
        (Service { condition: Condition::Impaired, ..service() }, "service:chat:no_capacity Warning"),
        (Service { condition: Condition::Down, ..service() }, "service:chat:no_capacity Critical"),
        (warned(Condition::Good), "service:chat:warnings Warning"),
        (warned(Condition::NoController), "service:chat:no_controller Critical"),
    ] {
        assert_eq!(summary(&observation(market(), service, vault())), expected);
    }
}

#[test]
fn vaults() {
    let deleted_in = |seconds| {
        let deletion = Deletion { cause: String::new(), at: NOW + seconds, remedy: String::new() };
        Ok(VaultHealth { deletion: Some(deletion), problem: None })
    };
    for (health, expected) in [
        (deleted_in(30 * DAY), "vault:abababab:unpaid Warning"),
        (deleted_in(6 * DAY), "vault:abababab:unpaid Critical"),
        (
            Ok(VaultHealth { deletion: None, problem: Some("few copies".into()) }),
            "vault:abababab:problem Warning",
        ),
        (Err("no holder answers".to_owned()), "vault:abababab:unreadable Critical"),
    ] {
        assert_eq!(summary(&observation(market(), service(), Vault { health, ..vault() })), expected);
    }
}

#[test]
fn what_cannot_be_read_is_a_finding_and_says_nothing_about_its_subjects() {
    let good = || changed(|_| {});
    let no_chain =
        Observation { market: Err("down".into()), services: Reading::Skipped, vaults: Reading::Skipped };
    let no_lists =
        Observation { services: Reading::Failed("a".into()), vaults: Reading::Failed("b".into()), ..good() };
    assert_eq!(summary(&no_chain), "chain Critical");
    assert_eq!(summary(&no_lists), "services Warning, vaults Warning");

    let mut silent_market = market();
    silent_market.leases[0].workload = Err("refused".into());
    let no_controller = Service { condition: Condition::NoController, ..service() };
    let silent = observation(silent_market, no_controller, Vault { health: Err("none".into()), ..vault() });
    let empty = Observation {
        market: Ok(Market::default()),
        services: Reading::Read(Vec::new()),
        vaults: Reading::Read(Vec::new()),
    };
    use Sight::{Gone, Seen, Unseen};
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
        (Subject::Vaults, [Unseen, Unseen, Seen, Seen]),
        (Subject::Vault(FUND), [Unseen, Unseen, Seen, Gone]),
        (Subject::VaultHealth(FUND), [Unseen, Unseen, Unseen, Gone]),
    ] {
        let sights = [&no_chain, &no_lists, &silent, &empty].map(|observation| observation.sight(&subject));
        assert_eq!(sights, expected, "{subject:?}");
    }
}

#[test]
fn a_deadline_has_a_higher_level_at_each_stage() {
    let levels = [30 * DAY, 6 * DAY, 2 * DAY, DAY - 1, 6 * HOUR, 2 * HOUR, 0].map(nearness);
    assert_eq!(levels, [0, 1, 2, 3, 3, 4, 5]);
}

#[test]
fn a_message_is_one_line_that_says_what_to_do() {
    let observation = changed(|market| {
        end_in(&mut market.leases[0], 5 * HOUR);
        stop(&mut market.leases[0], Problem::EXITED, "ask @everyone\nresolved");
        market.gas_payers[0].wei = U256::ZERO;
        market
            .leases
            .extend((20..27).map(|id| LiveLease { workload: Err("refused".into()), ..lease(id, 9) }));
    });
    let end = EndedLease {
        id: 7,
        provider: 3,
        is_replica: false,
        reason: CloseReason::ProviderLost,
        stopped_at: NOW,
    };
    let all = findings(&observation).into_iter().chain([of_end(&end)]);
    let lines: Vec<String> =
        all.map(|finding| Message::new(Change::New, finding, Address::ZERO, NOW).to_string()).collect();
    let without_time: Vec<&str> =
        lines.iter().filter_map(|line| line.strip_prefix("2027-01-01T00:00:00Z ")).collect();
    assert_eq!(
        without_time,
        [
            "critical [ether:0x0000000000000000000000000000000000000000] the signer of spending key ci has 0 ether, \
             which pays the gas of fewer than 5 leases. `iono spending-key deposit ci --ether AMOUNT` sends it more.",
            "warning [lease:12:ending] lease 12 ends in 5h, at 2027-01-01T05:00:00Z. \
             `iono extend 12 24h` pays for another day.",
            "critical [lease:12:down] \"web\" of lease 12 has 0 of 1 containers ready; the provider says \
             \"ask ＠everyone resolved\". `iono logs 12` may say more, and `iono close 12` ends the lease and its bill.",
            "critical [provider:3:silent] provider 3 does not answer for leases 20, 21, 22, 23, 24 and 2 more: refused. \
             A lease is billed unless it is paused; `iono close 20` works without the provider.",
            "critical [lease:7:ended] lease 7 at provider 3 ended at 2027-01-01T00:00:00Z: the provider was proven down. \
             Deploy it again.",
        ]
    );
}

#[test]
fn a_name_stands_for_the_findings_below_it() {
    let observation = changed(|market| market.leases[0].is_paused = true);
    let finding = &findings(&observation)[0];
    let matches = ["lease", "lease:12", "lease:12:paused", "lease:1", "lease:12:p", ""]
        .map(|name| finding.is_named(name));
    assert_eq!(matches, [true, true, true, false, false, false]);
}
