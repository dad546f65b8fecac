use super::*;

#[test]
fn an_election_goes_through_its_phases_and_waits_to_be_counted() {
    let running = Schedule { voting_from: 10, ends_at: 20, is_counted: false, next_election_at: 100 };
    let counted = Schedule { is_counted: true, ..running };
    let never_held = Schedule { voting_from: 0, ends_at: 0, is_counted: false, next_election_at: 0 };
    let cases = [
        (running, 9, Phase::Nomination),
        (running, 10, Phase::Vote),
        (running, 20, Phase::Counting),
        (running, 100, Phase::Counting),
        (counted, 99, Phase::Between),
        (counted, 100, Phase::Due),
        (never_held, 1, Phase::Due),
    ];
    for (schedule, now, expected) in cases {
        assert_eq!(schedule.phase(now), expected, "{now}");
    }
}
