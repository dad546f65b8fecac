use iono_vpn_protocol::wire::{State, Usage};

use super::render;

#[test]
fn the_page_says_what_is_left_and_why_traffic_stops() {
    let cases = [
        (State::Active, 0, "<h1>1000 B of 1000 B left</h1>\n<p>Traffic flows.</p>"),
        (State::Active, 900, "<h1>100 B of 1000 B left</h1>\n<p>Traffic flows, but the pass has used 80%"),
        (
            State::LimitReached,
            1_000,
            "<h1>0 B of 1000 B left</h1>\n<p>No traffic flows, because the limit is",
        ),
        (State::NoChain, 1_001, "<h1>0 B of 1000 B left</h1>\n<p>No traffic flows, because the exit cannot"),
    ];
    for (state, used, expected) in cases {
        let page = render(&Usage { state, used, limit: 1_000, signed: 0, devices: Vec::new() });
        assert!(page.contains(expected), "{page}");
    }
}
