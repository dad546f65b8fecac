use super::*;

const OPEN: LinkUse = LinkUse {
    ending: None,
    has_copy: true,
    readable_until: Timestamp::from_secs(100),
    has_downloads_left: true,
};

#[test]
fn a_link_ends_by_time_by_downloads_or_by_hand() {
    for (link, now, state) in [
        (OPEN, 99, LinkState::Open),
        (OPEN, 100, LinkState::Expired),
        (LinkUse { has_copy: false, ..OPEN }, 99, LinkState::Expired),
        (LinkUse { has_downloads_left: false, ..OPEN }, 99, LinkState::Claimed),
        (LinkUse { has_downloads_left: false, ..OPEN }, 100, LinkState::Used),
        (LinkUse { ending: Ending::parse("revoked"), ..OPEN }, 99, LinkState::Revoked),
        (LinkUse { ending: Ending::parse("removed"), ..OPEN }, 100, LinkState::Removed),
        (LinkUse { ending: Ending::parse(""), ..OPEN }, 99, LinkState::Open),
    ] {
        assert_eq!(link.state(Timestamp::from_secs(now)), state, "{link:?} at {now}");
    }
}
