use alloy::primitives::Address;
use alloy::primitives::aliases::U160;
use iono_reader::token::Token;
use iono_storage_api::{Channel, ChannelKey, Fund};
use iono_time::Timestamp;

use super::*;

const PROVIDER: ProviderId = ProviderId(1);
const SIZE: Size = Size { needed: 3, wanted: 5 };

fn channel() -> Channel {
    let mut channel = Channel::default();
    channel.key.payee = ChannelKey::payee_of(PROVIDER);
    channel
}

fn fund_with(own: Channel, other_holders: u32) -> FundView {
    let token = Token {
        id: 1,
        symbol: "USD".to_owned(),
        asset: Address::ZERO,
        decimals: 6,
        enabled: true,
        spon: false,
        price: 100_000_000,
    };
    let mut view = FundView::new(Fund::default(), token, vec![own], Timestamp::from_secs(1_000_000_000));
    for number in 1..=other_holders {
        let mut other = channel();
        other.key.payee = U160::from(PROVIDER.0 + number);
        view.channels.push(other);
    }
    view
}

#[test]
fn only_a_notice_of_the_indexer_beside_enough_holders_is_a_release() {
    let noticed = || Channel { closes_at: Some(Timestamp::from_secs(1)), ..channel() };
    for (what, own, other_holders, expected) in [
        ("nobody else offers storage", channel(), 2, Stage::NoReplacement),
        ("there are spare holders", channel(), 4, Stage::Waiting),
        ("one was added", channel(), 5, Stage::Moving),
        ("the indexer gave notice", noticed(), 3, Stage::Released),
        ("the notice is over", Channel { closed: true, ..noticed() }, 5, Stage::Released),
        ("the owner closed the fund", noticed(), 0, Stage::Ending),
        (
            "a new indexer frees money",
            Channel { signer: Address::repeat_byte(1), ..noticed() },
            4,
            Stage::Ending,
        ),
        ("the provider closed it", Channel { closed: true, ..channel() }, 4, Stage::Ending),
    ] {
        assert_eq!(Stage::of(&fund_with(own, other_holders), PROVIDER, SIZE, false), expected, "{what}");
    }
    assert_eq!(Stage::of(&fund_with(noticed(), 5), PROVIDER, SIZE, true), Stage::Redeeming);
}
