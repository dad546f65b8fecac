use alloy::primitives::Address;
use iono_rounds::Kind;
use iono_time::days;

use super::*;

#[tokio::test]
async fn a_restart_resets_no_timer() {
    let store = iono_database::connect("sqlite::memory:", "functions").await.unwrap();
    let at = Timestamp::from_secs;
    let version = B256::repeat_byte(1);
    let account = Account { payer: Address::ZERO, caller: Address::ZERO, kind: Kind::Signed, epoch: 0 };
    Timers::load(&store, version, at(1_000)).await.unwrap();
    let mut timers = Timers::load(&store, version, at(2_000)).await.unwrap();
    assert_eq!(timers.next_claim_at, at(1_000) + days(1));

    timers.lease_lost_at = Some(at(2_100));
    timers.set_day_start(&account, at(2_200));
    timers.save(&store, version).await.unwrap();
    let restarted = Timers::load(&store, version, at(3_000)).await.unwrap();
    assert_eq!(restarted, timers);
    assert_eq!(restarted.day_start(&account), Some(at(2_200)));
}
