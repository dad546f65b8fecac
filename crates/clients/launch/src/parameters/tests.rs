use std::collections::BTreeSet;

use super::*;

const REFUSED: &str = "the constructor of X refuses its parameters";

fn read(text: &str) -> Result<Parameters> {
    Parameters::from_plan(&toml::from_str(text).unwrap(), Address::repeat_byte(0x11))
}

fn used(values: &[(&str, &str)]) -> UsedValues {
    values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn a_plan_can_set_all_that_the_script_reads() {
    let scripts = [
        include_str!("../../../../../contracts/script/Parameters.sol"),
        include_str!("../../../../../contracts/script/DeployLaunch.sol"),
    ];
    let scripts = scripts.concat();
    let mut read = BTreeSet::new();
    for function in ["vm.envOr(\"", "_number(\"", "_flag(\"", "_account(\""] {
        let calls = scripts.split(function).skip(1);
        read.extend(calls.map(|call| call.split('"').next().unwrap().to_owned()));
    }
    assert_eq!(read, names().collect());
}

#[test]
fn the_reference_has_every_key() {
    let page = include_str!("../../../../../docs/reference/plan.md");
    for parameter in table::all() {
        assert!(page.contains(&format!("`{}`", parameter.name)), "{}", parameter.key());
    }
}

#[test]
fn values_are_passed_as_the_script_reads_them() {
    let address = Address::repeat_byte(0x11).to_string();
    let strategies = format!("parameters.eigenlayer_strategies = '{address}'");
    for (plan, variable, expected) in [
        ("roles.admin = 'Deployer'", "ADMIN", address.as_str()),
        ("delays.unbonding = '7d'", "UNBONDING", "604800"),
        ("delays.holdback = 90", "HOLDBACK", "90"),
        ("delays.slark_lock = '6M'", "SLARK_LOCK", "15780096"),
        ("parameters.drand = true", "DRAND", "true"),
        ("parameters.emission = '8640000000000000000000'", "EMISSION", "8640000000000000000000"),
        ("parameters.emission = '8640 SPON'", "EMISSION", "8640000000000000000000"),
        ("parameters.emission = 0", "EMISSION", "0"),
        ("parameters.min_operator_weight = '1 wei'", "MIN_OPERATOR_WEIGHT", "1"),
        ("parameters.commission = 1500", "COMMISSION", "1500"),
        ("parameters.commission = '50%'", "COMMISSION", "5000"),
        ("parameters.spon_price = 100_000_000", "SPON_PRICE", "100000000"),
        ("parameters.eigenlayer_tokens = [1, 2]", "EIGENLAYER_TOKENS", "1,2"),
        (&strategies, "EIGENLAYER_STRATEGIES", &address),
        (
            "parameters.weights = '0x100000000000000000000000000002710'",
            "WEIGHTS",
            "340282366920938463463374607431768221456",
        ),
    ] {
        assert_eq!(read(plan).unwrap().get(variable), Some(expected), "{plan}");
    }
}

#[test]
fn a_wrong_value_is_refused_with_its_key_and_its_bound() {
    for (plan, why) in [
        ("delays.unbond = '7d'", "none of amendment_period, "),
        ("parameters.unbonding = 5", "it belongs in [delays]"),
        ("delays.holdback = '500ms'", "it has to be a time"),
        ("delays.holdback = -1", "it has to be a time"),
        ("delays.holdback = '180M'", "from 0 seconds to 30 days; M stands for months"),
        ("parameters.emission = 8640", r#"8640 is 0.00000000000000864 SPON; write "8640 SPON""#),
        ("parameters.emission = '1000000001 SPON'", "to 1,000,000,000 SPON"),
        ("parameters.spon_price = 1", "1 is $0.00000001, but it has to be from $0.00001 to $1,000,000"),
        ("parameters.commission = true", r#"a share such as "15%", not true"#),
        ("parameters.commission = 0.2", "a share such as"),
        ("parameters.commission = [1, 2]", "a share such as"),
        ("parameters.commission = 65_536", "from 0% to 50%"),
        ("parameters.bid_blocks = 65", "from 1 block to 64 blocks"),
        ("parameters.council = 1", "true or false"),
        ("parameters.drand = 'yes'", "true or false"),
        ("parameters.drand_key = '0x12'", "256 bytes"),
        ("parameters.swap_router = '0x12'", "address"),
        ("parameters.eigenlayer = 5", "an address in quotes"),
        ("parameters.weights = 1", "have to sum to 10000"),
        ("parameters.weights = 10_000", "the stake cap has to be"),
        ("roles.guardian = '0x0000000000000000000000000000000000000000'", "zero address"),
    ] {
        let message = read(plan).unwrap_err().message;
        let key = plan.split(' ').next().unwrap();
        assert!(message.contains(key) && message.contains(why), "{message}");
    }
}

#[test]
fn a_unit_that_may_not_be_meant_is_doubted() {
    for (plan, expected) in [
        ("parameters.commission = 15", Some("`parameters.commission`: 15 is 0.15%")),
        ("delays.max_pause = '30M'", Some("M stands for months")),
        ("parameters.commission = '0.15%'", None),
        ("parameters.commission = 0", None),
        ("parameters.commission = 1500", None),
        ("delays.max_pause = '30m'", None),
    ] {
        let doubts = doubts(&toml::from_str(plan).unwrap());
        match expected {
            Some(text) => assert!(doubts.concat().contains(text), "{plan}: {doubts:?}"),
            None => assert!(doubts.is_empty(), "{plan}: {doubts:?}"),
        }
    }
}

#[test]
fn resulting_values_have_their_unit_and_their_origin() {
    let parameters = read("delays.holdback = '4h'").unwrap();
    let used = used(&[("HOLDBACK", "14400"), ("MATCH_FEE", "5"), ("COUNCIL", "false"), ("DEVNET", "false")]);
    let rows = |phase| -> Vec<String> {
        let values = resulting_values(&parameters, &used, phase).into_iter();
        values.map(|value| format!("{}: {}, {:?}", value.key, value.text, value.from)).collect()
    };
    let council = "parameters.council: false, Default";
    assert_eq!(
        rows(Phase::New),
        ["delays.holdback: 4 hours, Plan", "parameters.match_fee: $0.05, Default", council]
    );
    assert_eq!(rows(Phase::Launched), [council]);
}

#[test]
fn a_new_market_is_warned_of_eras_without_slots_and_of_keys_without_effect() {
    let parameters = read("delays.era_length = 100\nparameters.pool_limit = '5 SPON'").unwrap();
    let used = used(&[("ERA_LENGTH", "100")]);
    assert_eq!(
        consequences(&parameters, &used, Phase::New),
        [
            "`delays.era_length` is 1 minute 40 seconds, which is no multiple of 24 seconds: the market will have no \
             challenges and no rewards",
            "`parameters.pool_limit` has no effect: no part of this market uses it",
        ]
    );
    assert!(consequences(&parameters, &used, Phase::Launched).is_empty());
}

#[test]
fn only_a_new_market_needs_a_foundation_in_its_plan() {
    let named = read("roles.foundation = 'deployer'").unwrap();
    let unnamed = read("chain_id = 1").unwrap();
    let without_plan = Parameters::default();
    let mut devnet = read("chain_id = 1").unwrap();
    devnet.set_devnet(true);
    for (parameters, phase, expected) in [
        (&named, Phase::New, "accepted"),
        (&unnamed, Phase::New, "refused"),
        (&unnamed, Phase::Begun, "warned"),
        (&unnamed, Phase::Launched, "accepted"),
        (&without_plan, Phase::New, "warned"),
        (&devnet, Phase::New, "accepted"),
    ] {
        let outcome = match check_foundation(parameters, phase) {
            Ok(None) => "accepted",
            Ok(Some(_)) => "warned",
            Err(_) => "refused",
        };
        assert_eq!(outcome, expected, "{parameters:?}, {phase:?}");
    }
}

#[test]
fn a_refusal_of_the_script_names_keys_and_values() {
    let plan = read("chain_id = 1").unwrap();
    let environment = Parameters::default();
    let eigenlayer = Address::repeat_byte(1).to_string();
    for (parameters, values, reason, expected) in [
        (
            &plan,
            vec![("JUDGE_DELAY", "86400"), ("UNBONDING", "604800")],
            "JUDGE_DELAY must exceed UNBONDING, so that stakers can leave",
            "`delays.judge_delay` must exceed `delays.unbonding`, so that stakers can leave\n  \
             `delays.judge_delay` is 1 day\n  `delays.unbonding` is 7 days",
        ),
        (
            &plan,
            vec![("SLARK_MIN_OPERATORS", "101"), ("SLARK_CAPACITY", "100")],
            REFUSED,
            "`parameters.slark_min_operators` is 101 operators, but a set cannot have so many: \
             `parameters.slark_capacity` is 100 operators",
        ),
        (
            &plan,
            vec![("SPON_PRICE", "1000"), ("MIN_DEPOSIT", "10000")],
            REFUSED,
            "`parameters.spon_price` is $0.00001, but it has to be at least $0.00008272 while \
             `parameters.min_deposit` is $100",
        ),
        (
            &plan,
            vec![("EIGENLAYER", eigenlayer.as_str())],
            REFUSED,
            "`parameters.eigenlayer_strategies` is not set, but EigenLayer needs from 1 to 16 of them",
        ),
        (
            &environment,
            vec![("COMMISSION", "6000")],
            REFUSED,
            "`COMMISSION` is 60%, but it has to be from 0% to 50%",
        ),
        (&environment, vec![("COMMISSION", "6000")], "the RPC does not answer", "the RPC does not answer"),
        (&plan, vec![], REFUSED, REFUSED),
    ] {
        assert_eq!(explain_refusal(parameters, &used(&values), reason), expected);
    }
}

#[test]
fn the_script_has_the_marker_of_a_refusing_constructor() {
    let script = include_str!("../../../../../contracts/script/Deployer.sol");
    assert!(script.contains(super::review::CONSTRUCTOR_REFUSED));
}
