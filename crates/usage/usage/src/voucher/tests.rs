use super::*;

/// It has paid 10,000 of 30,000, of which 2,000 were for traffic. The pool gets 4.5%.
fn channel() -> Channel {
    Channel {
        limit: U256::from(30_000),
        paid: U256::from(10_000),
        traffic: U256::from(2_000),
        poolShare: U256::from(450),
        ..Channel::default()
    }
}

fn pays(net: u64, fee: u64, pooled: u64) -> Payment {
    Payment { net: U256::from(net), fee: U256::from(fee), pooled: U256::from(pooled) }
}

#[test]
fn a_voucher_pays_its_increase_up_to_the_limit() {
    let cases = [
        ("nothing new", 10_000, 2_000, pays(0, 0, 0)),
        ("no more traffic", 20_000, 2_000, pays(9_950, 50, 0)),
        ("less traffic than before", 20_000, 0, pays(9_950, 50, 0)),
        ("some traffic", 20_000, 4_000, pays(9_860, 50, 90)),
        ("more traffic than is paid", 20_000, 20_000, pays(9_500, 50, 450)),
        ("above the limit", 99_000, 2_000, pays(19_900, 100, 0)),
        ("rounded against the payee", 10_001, 2_000, pays(0, 1, 0)),
    ];
    for (case, total, traffic, expected) in cases {
        assert_eq!(payment(&channel(), U256::from(total), U256::from(traffic)), expected, "{case}");
    }
}

#[test]
fn a_closed_channel_pays_nothing() {
    let closed = Channel { closed: true, ..channel() };
    assert_eq!(payment(&closed, U256::from(20_000), U256::ZERO), Payment::default());
}
