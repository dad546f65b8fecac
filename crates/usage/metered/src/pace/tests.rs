use super::*;

const KIB: usize = 1 << 10;

#[test]
fn a_request_earns_a_second_for_each_16_kib() {
    let started = Instant::now();
    for (received_bytes, seconds) in [(0, 15), (16 * KIB - 1, 15), (16 * KIB, 16), (1_600 * KIB, 115)] {
        let allowed = request_deadline(started, received_bytes) - started;
        assert_eq!(allowed, Duration::from_secs(seconds), "{received_bytes} bytes");
    }
}

#[test]
fn an_answer_may_neither_trickle_nor_pause() {
    let started = Instant::now();
    // The columns are the bytes so far, the present second, and the second of the deadline.
    let cases = [
        (0, 0, 15),
        // A slow server gets only the time that its bytes have earned.
        (32 * KIB, 10, 17),
        // A fast one may pause for 15 seconds, and no longer.
        (1_600 * KIB, 1, 16),
    ];
    for (received_bytes, second, expected) in cases {
        let now = started + Duration::from_secs(second);
        let allowed = answer_deadline(started, received_bytes, now) - started;
        assert_eq!(allowed, Duration::from_secs(expected), "{received_bytes} bytes");
    }
}
