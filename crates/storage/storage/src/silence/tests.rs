use super::*;

#[test]
fn a_silent_party_is_asked_once_in_each_pause() {
    let start = Instant::now();
    let at = |second| start + Duration::from_secs(second);
    let mut silence = Silence::default();
    let mut asked_at = Vec::new();
    for second in 0..100 {
        if silence.is_worth_asking(at(second)) {
            asked_at.push(second);
            silence.note_miss(at(second));
        }
    }
    assert_eq!(asked_at, [0, 1, 31, 61, 91]);

    silence.end();
    silence.note_miss(at(100));
    assert!(silence.is_worth_asking(at(100)), "an answer makes up for all earlier misses");
}

#[test]
fn only_failures_that_took_long_count_as_silence() {
    let start = Instant::now();
    for (seconds, is_worth_asking) in [(0, true), (9, true), (10, false)] {
        let now = start + Duration::from_secs(seconds);
        let mut silence = Silence::default();
        silence.note_failure(start, now);
        silence.note_failure(start, now);
        assert_eq!(silence.is_worth_asking(now), is_worth_asking, "{seconds} seconds");
    }
}

#[test]
fn a_holder_that_tells_its_state_but_sends_no_piece_gets_one_read_in_each_pause() {
    let start = Instant::now();
    let mut hang = Hang::default();
    let mut read_at = Vec::new();
    for second in 0..100 {
        let now = start + Duration::from_secs(second);
        hang.note_state(now);
        if !hang.is_hung() {
            read_at.push(second);
            // Two reads have waited together.
            hang.note_timeout(now);
            hang.note_timeout(now);
        }
    }
    assert_eq!(read_at, [0, 1, 31, 61, 91]);
}
