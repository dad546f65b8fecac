use iono_lease_api::{CrashWarning, LastExit, Problem};

use super::*;

/// 2027-01-01T00:00:00Z.
const NOW: u64 = 1_798_761_600;

/// A change of a healthy lease, and the findings that it gives.
type Case = (fn(&mut LeaseHealth), &'static str);

fn healthy(id: u64) -> LeaseHealth {
    let service = ServiceSummary {
        name: "web".into(),
        ready: 1,
        desired: 1,
        restarts: 0,
        last_exit: None,
        problem: None,
        crash_warning: None,
        volumes_restored_to: None,
    };
    let seconds_left = 2 * DAY;
    let ends_at = NOW + seconds_left;
    LeaseHealth { id, provider: 3, ends_at, seconds_left, services: vec![service], ..LeaseHealth::default() }
}

fn check(start: &LeaseHealth, cases: &[Case]) {
    for (position, (change, expected)) in cases.iter().enumerate() {
        let mut lease = start.clone();
        change(&mut lease);
        let describe = |finding: &Finding| format!("{} {:?}", finding.name, finding.severity);
        let found: Vec<String> = lease.findings().iter().map(describe).collect();
        assert_eq!(found.join(", "), *expected, "case {position}");
    }
}

fn end_in(lease: &mut LeaseHealth, seconds: u64) {
    lease.ends_soon = true;
    lease.ends_at = NOW + seconds;
    lease.seconds_left = seconds;
}

/// Maintenance that begins in an hour, and takes so many seconds.
fn announce(lease: &mut LeaseHealth, seconds: Option<u64>) {
    let maintenance_until = seconds.map(|seconds| NOW + HOUR + seconds);
    lease.notice = Some(Notice { maintenance_at: Some(NOW + HOUR), maintenance_until });
}

fn stop(lease: &mut LeaseHealth, code: &str) {
    lease.services[0].ready = 0;
    lease.services[0].problem = Some(Problem { code: code.into(), message: "it is so".into() });
}

fn exit(lease: &mut LeaseHealth, code: i64) {
    lease.services[0].last_exit = Some(LastExit { code, reason: "failed".into(), at_ms: NOW * 1_000 });
    lease.crashing_since = Some(NOW);
}

fn keep_crashing(lease: &mut LeaseHealth) {
    lease.services[0].crash_warning = Some(CrashWarning { crashes: 3, limit: 10, message: String::new() });
}

fn go_silent(lease: &mut LeaseHealth) {
    lease.provider_error = Some("refused".into());
}

#[test]
fn each_matter_of_a_lease_is_a_finding() {
    let cases: [Case; 17] = [
        (|_| {}, ""),
        (|lease| end_in(lease, HOUR), "lease:12:ending Warning"),
        (|lease| end_in(lease, HOUR - 1), "lease:12:ending Critical"),
        (|lease| lease.renewal_problem = Some("no money"), "lease:12:renewal Warning"),
        (|lease| lease.is_paused = true, "lease:12:paused Critical"),
        (|lease| lease.lacks_manifest = true, "lease:12:no_manifest Warning"),
        (|lease| lease.services[0].volumes_restored_to = Some(NOW), "lease:12:restored Critical"),
        (|lease| stop(lease, Problem::EXITED), "lease:12:down Critical"),
        (|lease| stop(lease, Problem::STARTING), "lease:12:down Info"),
        (|lease| exit(lease, 0), ""),
        (|lease| exit(lease, 137), "lease:12:crash Warning"),
        (keep_crashing, "lease:12:crash Critical"),
        (go_silent, "provider:3:silent Critical"),
        (|lease| lease.notice = Some(Notice::default()), "provider:3:notice Warning"),
        (|lease| announce(lease, None), "provider:3:notice Critical"),
        (|lease| announce(lease, Some(600)), "provider:3:notice Info"),
        (|lease| announce(lease, Some(2 * HOUR)), "provider:3:notice Critical"),
    ];
    check(&healthy(12), &cases);
}

#[test]
fn a_long_maintenance_has_its_expected_end() {
    let mut lease = healthy(12);
    announce(&mut lease, Some(3 * HOUR));
    let text = &lease.findings()[0].text;
    assert!(text.contains("from 2027-01-01T01:00:00Z to 2027-01-01T04:00:00Z"), "{text}");
}

#[test]
fn of_a_replica_only_crashes_and_billed_silence_are_findings() {
    let replica = LeaseHealth { replica_of: Some("chat".into()), ..healthy(13) };
    let cases: [Case; 5] = [
        (|lease| end_in(lease, 60), ""),
        (|lease| stop(lease, Problem::EXITED), ""),
        (|lease| announce(lease, None), ""),
        (|lease| exit(lease, 1), "lease:13:crash Warning"),
        (go_silent, "provider:3:silent Warning"),
    ];
    check(&replica, &cases);
    check(&LeaseHealth { is_paused: true, ..replica }, &[(go_silent, "")]);
}

#[test]
fn a_finding_has_the_tenants_name_the_deadline_and_a_command() {
    let mut shop = LeaseHealth { name: Some("shop".into()), ..healthy(12) };
    end_in(&mut shop, 5 * HOUR);
    let mut leases: Vec<LeaseHealth> = [shop].into_iter().chain((20..26).map(healthy)).collect();
    leases.iter_mut().for_each(go_silent);
    let findings = LeaseHealth::findings_of(&leases);
    assert_eq!(findings[0].deadline, Some(NOW + 5 * HOUR));
    assert_eq!(
        findings.iter().map(ToString::to_string).collect::<Vec<_>>(),
        [
            "lease 12 (shop): it ends in 5h, at 2027-01-01T05:00:00Z. `iono extend 12 24h` pays for another day.",
            "provider 3: it does not answer for leases 12 (shop), 20, 21, 22, 23 and 2 more: refused. \
             A lease is billed unless it is paused; `iono close 12` gives it up with its data.",
        ]
    );
}
