use super::*;

fn read(unit: Unit, toml: &str) -> Option<u128> {
    let table: toml::Table = format!("value = {toml}").parse().unwrap();
    unit.read(&table["value"]).map(|number| number.to())
}

#[test]
fn a_number_is_read_with_its_unit_or_in_that_of_the_script() {
    for (unit, toml, expected) in [
        (Unit::Seconds, "90", 90),
        (Unit::Seconds, "'7d'", 604_800),
        (Unit::Wei, "'8640 SPON'", 8_640 * 10_u128.pow(18)),
        (Unit::Wei, "'0.5SPON'", 5 * 10_u128.pow(17)),
        (Unit::Wei, "'8640000000000000000000'", 8_640 * 10_u128.pow(18)),
        (Unit::Wei, "'1 wei'", 1),
        (Unit::BasisPoints, "'2.5%'", 250),
        (Unit::BasisPoints, "1500", 1_500),
        (Unit::Cents, "'$0.05'", 5),
        (Unit::Price, "'$1'", 100_000_000),
        (Unit::Count("blocks"), "'0x10'", 16),
    ] {
        assert_eq!(read(unit, toml), Some(expected), "{toml}");
    }
}

#[test]
fn other_values_are_no_numbers() {
    for (unit, toml) in [
        (Unit::Seconds, "'500ms'"),
        (Unit::Seconds, "-1"),
        (Unit::Wei, "'8640 USD'"),
        (Unit::Wei, "'1,5 SPON'"),
        (Unit::BasisPoints, "true"),
        (Unit::BasisPoints, "0.2"),
        (Unit::BasisPoints, "'0.001%'"),
        (Unit::BasisPoints, "[1]"),
        (Unit::Cents, "'5%'"),
        (Unit::Price, "'1.00'"),
        (Unit::Count("blocks"), "''"),
    ] {
        assert_eq!(read(unit, toml), None, "{toml}");
    }
}

#[test]
fn a_number_is_shown_exactly() {
    for (unit, number, expected) in [
        (Unit::Seconds, 0, "0 seconds"),
        (Unit::Seconds, 10_800, "3 hours"),
        (Unit::Seconds, 31_622_461, "1 year 1 day 1 minute 1 second"),
        (Unit::Wei, 8_640, "0.00000000000000864 SPON"),
        (Unit::Wei, 10_u128.pow(25), "10,000,000 SPON"),
        (Unit::BasisPoints, 15, "0.15%"),
        (Unit::Cents, 150, "$1.50"),
        (Unit::Cents, 100_000, "$1,000"),
        (Unit::Price, 1, "$0.00000001"),
        (Unit::Count("blocks"), 100, "100 blocks"),
    ] {
        assert_eq!(unit.show(U256::from(number)), expected);
    }
}
