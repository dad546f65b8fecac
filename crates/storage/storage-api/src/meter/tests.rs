use super::*;

const START: Timestamp = Timestamp::from_secs(1_000_000);
const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_receipt_has_the_total_of_its_session() {
    for (what, later, total) in
        [("the same session", SESSION_LENGTH - SECOND, 30), ("a new session", SESSION_LENGTH, 20)]
    {
        let mut counts = Counts { unsigned_bytes: 10, ..Counts::default() };
        counts.sign(START);
        counts.unsigned_bytes = 20;
        counts.sign(START + later);
        assert_eq!(counts.signed_bytes, total, "{what}");
    }
}

#[test]
fn a_receipt_is_needed_until_the_holder_confirms_it() {
    let mut counts = Counts::default();
    assert!(!counts.needs_receipt());
    counts.unsigned_bytes = 10;
    counts.sign(START);
    assert!(counts.needs_receipt());
}

#[test]
fn a_claim_is_believed_once_in_the_time_of_a_session() {
    for (later, believed_claims) in [(SESSION_LENGTH - SECOND, 1), (SESSION_LENGTH, 2)] {
        let mut counts = Counts::default();
        counts.accept_claim(START);
        counts.accept_claim(START + later);
        assert_eq!(counts.unsigned_bytes, believed_claims * UNRECEIPTED_BYTES);
    }
}

#[tokio::test]
async fn reads_wait_for_receipts_instead_of_overrunning_the_holder() {
    use futures::FutureExt as _;

    let holder = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("{}@{}", "ab".repeat(32), holder.local_addr().unwrap()).parse().unwrap();
    let key = SigningKey::random();
    let peer = iono_metered::Dialer::new(&key, true).unwrap().peer(&endpoint).unwrap();
    let meter = Arc::new(Meter::new(peer, Arc::new(key), B256::ZERO, endpoint.key));
    let begin = || Reading::begin(&meter, MAX_PIECE_BYTES.into());

    let mut readings: Vec<_> = std::iter::from_fn(|| begin().now_or_never()).take(10).collect();
    assert_eq!(readings.len(), 4);
    readings.pop().unwrap().count_nothing();
    drop(begin().now_or_never().expect("a failed read needs no receipt"));
    assert!(begin().now_or_never().is_none(), "a finished read does");

    // The holder hangs up on the receipt, which must not stop the reader for good.
    drop(holder.accept().await.unwrap());
    tokio::time::timeout(Duration::from_secs(60), begin()).await.unwrap();
}
