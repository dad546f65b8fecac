//! Judges the record of a month.

use super::record::{Bill, Outage, Product, Record, StatedLoss, Write};

/// How far an estimated bill may be from what was paid: a tenth of a cent.
const MAX_ESTIMATE_ERROR_UNITS: u128 = 1_000;
/// A lease renews when half of its period of a week is over.
const DAYS_UNTIL_A_RENEWAL: u64 = 5;

/// All that is wrong with the month.
pub(super) fn complaints(record: &Record) -> Vec<String> {
    let mut complaints = record.failed_steps.clone();
    for bill in record.bills.iter().filter(|bill| !adds_up(bill)) {
        complaints.push(format!("the money does not add up: {bill:?}"));
    }
    for write in record.lost_writes().filter(|write| !is_stated(write, &record.stated_losses)) {
        complaints.push(format!("an acknowledged write is lost: {write:?}"));
    }
    // Every party of the month is honest, and no fault lasts as long as the manual needs for a penalty.
    for penalty in &record.penalties {
        complaints.push(format!("an honest party was penalised: {penalty}"));
    }
    for outage in record.outages.iter().filter(|outage| !is_reported(outage)) {
        complaints.push(format!("`iono watch` has not reported an outage: {outage:?}"));
    }
    for work in work_never_done(record) {
        complaints.push(format!("the month shows too little, since it had no {work}"));
    }
    complaints
}

fn adds_up(bill: &Bill) -> bool {
    let max_error = if bill.is_estimate { MAX_ESTIMATE_ERROR_UNITS } else { 0 };
    bill.paid.abs_diff(bill.shown) <= max_error
}

fn is_stated(write: &Write, losses: &[StatedLoss]) -> bool {
    losses.iter().any(|loss| loss.product == write.product && loss.written.contains(&write.at))
}

/// Whether a finding tells the tenant that this product does not work. A warning about something else does not count.
pub(super) fn is_reported(outage: &Outage) -> bool {
    outage.findings.iter().any(|finding| {
        let parts: Vec<&str> = finding.split(':').collect();
        matches!(
            (outage.product, parts.as_slice()),
            (_, ["chain"])
                | (Product::Lease, ["lease", _, "down" | "paused" | "ended"] | ["provider", _, "silent"])
                | (Product::Database, ["service", _, "nothing_serves" | "no_controller"])
                | (Product::Vault, ["vault", _, "problem" | "unreadable"])
                | (Product::Function, ["function", _, "stopped" | "unavailable"])
        )
    })
}

/// A part of the market that has done nothing cannot have done wrong, so it must not pass.
fn work_never_done(record: &Record) -> Vec<&'static str> {
    let activity = &record.activity;
    let required = [
        ("write", !record.writes.is_empty()),
        ("match by the quorum", activity.matched_by_quorum > 0),
        ("challenge", activity.challenges > 0),
        ("closed era", activity.eras_closed > 0),
        ("gas paid to the paymaster", record.bills.iter().any(|bill| bill.paymaster_units > 0)),
        ("renewal", activity.renewals > 0 || record.days < DAYS_UNTIL_A_RENEWAL),
    ];
    required.into_iter().filter(|(_, was_done)| !was_done).map(|(work, _)| work).collect()
}

mod tests {
    use super::super::record::Activity;
    use super::*;

    fn outage(product: Product, finding: &str) -> Outage {
        Outage { product, cause: String::new(), findings: [finding.to_owned()].into() }
    }

    /// The database has lost its second write, as the manual states.
    fn good_month() -> Record {
        let write = |note, at| Write { product: Product::Database, note, at };
        Record {
            days: 30,
            writes: vec![write(1, 100), write(2, 200)],
            stated_losses: vec![StatedLoss { product: Product::Database, written: 150..=250 }],
            notes_kept: [(Product::Database, [1].into())].into(),
            outages: vec![outage(Product::Database, "service:shop:nothing_serves")],
            bills: vec![Bill { paid: 5_000, shown: 5_000, paymaster_units: 1, ..Bill::default() }],
            activity: Activity {
                matched_by_quorum: 1,
                renewals: 1,
                challenges: 1,
                eras_closed: 1,
                ..Activity::default()
            },
            ..Record::default()
        }
    }

    #[test]
    fn each_flaw_of_a_month_is_one_complaint() {
        type Flaw = fn(&mut Record);
        let cases: [(Flaw, &str); 9] = [
            (|month| month.failed_steps.push("day 3 failed".to_owned()), "day 3 failed"),
            (|month| month.bills[0].paid += 1, "does not add up"),
            (|month| month.notes_kept.clear(), "note: 1"),
            (|month| month.stated_losses[0].written = 201..=250, "note: 2"),
            (|month| month.stated_losses[0].product = Product::Lease, "note: 2"),
            (|month| month.penalties.push("a slash".to_owned()), "a slash"),
            (|month| month.outages[0].findings.clear(), "has not reported"),
            (|month| month.activity.challenges = 0, "no challenge"),
            (|month| month.activity.renewals = 0, "no renewal"),
        ];
        assert_eq!(complaints(&good_month()), [""; 0]);
        for (flaw, expected) in cases {
            let mut month = good_month();
            flaw(&mut month);
            let found = complaints(&month);
            assert!(matches!(&found[..], [only] if only.contains(expected)), "{expected}: {found:?}");
        }
    }

    #[test]
    fn only_an_estimate_may_be_off_by_a_tenth_of_a_cent() {
        for (shown, is_estimate, expected) in
            [(5_000, false, true), (4_999, false, false), (4_000, true, true), (6_001, true, false)]
        {
            let bill = Bill { paid: 5_000, shown, is_estimate, ..Bill::default() };
            assert_eq!(adds_up(&bill), expected, "{bill:?}");
        }
    }

    #[test]
    fn a_finding_counts_only_if_it_says_that_the_product_is_down() {
        for (product, finding, expected) in [
            (Product::Lease, "provider:4:silent", true),
            (Product::Lease, "lease:1:ending", false),
            (Product::Database, "service:shop:no_controller", true),
            (Product::Database, "service:shop:low_ether", false),
            (Product::Database, "vault:3fa9c2d1:problem", false),
            (Product::Vault, "vault:3fa9c2d1:problem", true),
            (Product::Function, "function:hello:unavailable", true),
            (Product::Function, "provider:1:silent", false),
            (Product::Function, "chain", true),
        ] {
            assert_eq!(is_reported(&outage(product, finding)), expected, "{product:?}, {finding}");
        }
    }
}
