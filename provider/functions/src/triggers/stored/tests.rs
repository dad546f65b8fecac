use iono_time::Timestamp;

use super::*;
use crate::triggers::firing::Firing;
use crate::triggers::queue::{Due, Searched};
use crate::triggers::timing::Timing;

#[tokio::test]
async fn a_restart_keeps_what_waits_what_has_ended_and_what_was_dropped() {
    let store = iono_database::connect("sqlite::memory:", "functions").await.unwrap();
    let function = B256::repeat_byte(1);
    let version = B256::ZERO;
    let fired_at = Timestamp::from_secs(1_000);
    let restarted_at = Timestamp::from_secs(1_010);
    let too_long = Firing { input: vec![0; 9_000].into(), ..Firing::example(2) };
    let found = vec![Firing::example(0), Firing::example(1), too_long];
    let before = StoredQueue::load(&store, function).await.unwrap();
    before.lock().add(found.clone(), fired_at);
    before
        .lock()
        .progress
        .searched
        .insert(version, Searched { since: Timestamp::EPOCH, time: fired_at, block: 100 });
    before.lock().finish(found[0].nonce);
    before.lock().start(found[1].nonce, B256::repeat_byte(7));
    before.save(&store).await.unwrap();

    let after = StoredQueue::load(&store, function).await.unwrap();
    after.lock().add(found, restarted_at);
    assert_eq!(after.report(version, &[]), before.report(version, &[]));
    let due = after.lock().review(&Timing::example(restarted_at));
    assert_eq!(due, [Due { firing: Firing::example(1), call_time: fired_at, output_bytes: 0 }]);

    store.change(&after.deletions()).await.unwrap();
    assert!(store.documents(PROGRESS).await.unwrap().is_empty());
    assert!(store.documents(&entries_of(function)).await.unwrap().is_empty());
}
