use super::*;

const NOW: u64 = 1_000;

fn channel(closed: bool, closes_at: u64) -> Channel {
    Channel { closed, closesAt: U256::from(closes_at), ..Channel::default() }
}

#[test]
fn a_channel_gets_its_notice_and_is_closed_when_that_has_ended() {
    let cases = [
        (channel(false, 0), NextStep::GiveNotice),
        (channel(false, NOW + 1), NextStep::AwaitNotice),
        (channel(false, NOW), NextStep::Close),
        (channel(true, NOW), NextStep::Done),
        (channel(true, 0), NextStep::Done),
    ];
    for (channel, expected) in cases {
        assert_eq!(next_step(&channel, U256::from(NOW)), expected);
    }
}

#[test]
fn the_owner_comes_back_when_the_last_notice_ends() {
    let cases = [
        (vec![], None),
        (vec![channel(true, NOW + 9)], None),
        (vec![channel(false, NOW + 5), channel(false, NOW + 7)], Some(NOW + 7)),
        (vec![channel(false, 0)], Some(NOW)),
    ];
    for (channels, expected) in cases {
        assert_eq!(end_of_last_notice(&channels, U256::from(NOW)), expected);
    }
}
