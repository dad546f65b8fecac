use super::*;
use crate::{decode, encode};

/// Compiles only if the type lacks the trait. With the trait both implementations apply, and `Marker` is ambiguous.
macro_rules! assert_lacks_trait {
    ($subject:ty, $bound:path) => {{
        trait AmbiguousIfImplemented<Marker> {
            fn check() {}
        }
        impl<T> AmbiguousIfImplemented<()> for T {}
        impl<T: $bound> AmbiguousIfImplemented<u8> for T {}
        <$subject as AmbiguousIfImplemented<_>>::check();
    }};
}

fn amount(attotokens: u64) -> PreciseAmount {
    PreciseAmount::from_attotokens(U256::from(attotokens))
}

#[test]
fn a_precise_amount_does_not_mix_with_the_chains_units() {
    assert_lacks_trait!(PreciseAmount, Add<U256>);
    assert_lacks_trait!(PreciseAmount, AddAssign<U256>);
    assert_lacks_trait!(PreciseAmount, Sub<U256>);
    assert_lacks_trait!(PreciseAmount, Mul<U256>);
    assert_lacks_trait!(PreciseAmount, PartialEq<U256>);
    assert_lacks_trait!(PreciseAmount, From<U256>);
    assert_lacks_trait!(U256, Add<PreciseAmount>);
    assert_lacks_trait!(U256, AddAssign<PreciseAmount>);
    assert_lacks_trait!(U256, Sub<PreciseAmount>);
    assert_lacks_trait!(U256, From<PreciseAmount>);
}

#[test]
fn records_and_json_have_the_bare_number() {
    for number in [U256::ZERO, U256::from(1_000_000), U256::MAX] {
        let precise = PreciseAmount::from_attotokens(number);
        assert_eq!(encode(&precise), encode(&number));
        assert_eq!(decode::<PreciseAmount>(&encode(&number)).unwrap(), precise);
        assert_eq!(serde_json::to_string(&precise).unwrap(), serde_json::to_string(&number).unwrap());
    }
}

#[test]
fn money_lasts_for_whole_units_of_time() {
    assert_eq!(amount(59).lasts(30, amount(60)), Some(29));
    assert_eq!(amount(59).lasts(30, PreciseAmount::ZERO), None);
    assert_eq!(PreciseAmount::MAX.lasts(30, amount(1)), Some(u64::MAX));
}
