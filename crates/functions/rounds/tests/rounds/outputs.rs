//! Outputs with declared types (SS-6).

use std::sync::Arc;

use alloy_primitives::{Bytes, I256, U256};
use alloy_sol_types::SolValue as _;
use iono_rounds::{Deviation, Field, FieldType, NodeResult, Outcome, OutputTypes, Rules, Setup, Status};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::group::{Group, set};
use crate::keys::{RULES, answer, setups};
use crate::output_bytes::{Values, exact, is_accepted, types_of, within};

const HALF_A_PERCENT: Deviation = Deviation::Relative(50);

fn group(deviation: Option<Deviation>, types: Option<&OutputTypes>) -> Group {
    let untyped = setups(4, Rules { deviation, max_output: 1_024, ..RULES });
    let typed = untyped.iter().map(|setup| Arc::new(Setup { output: types.cloned(), ..Setup::clone(setup) }));
    Group::of(typed.collect())
}

fn end(mut group: Group, outputs: [Vec<u8>; 4]) -> Outcome {
    for (round, output) in group.rounds.iter_mut().zip(outputs) {
        round.answer(NodeResult { output: output.into(), ..answer(0) });
    }
    group.end()
}

fn outcome_of(fields: &[Field], outputs: [Vec<u8>; 4]) -> Outcome {
    end(group(None, Some(&types_of(fields))), outputs)
}

fn bet_fields() -> [Field; 2] {
    [exact("string"), within("uint256", HALF_A_PERCENT)]
}

fn bet(team: &str, price: u64) -> Vec<u8> {
    (team.to_owned(), price).abi_encode_params()
}

fn two_against_two() -> [Vec<u8>; 4] {
    ["Team A", "Team A", "Team B", "Team B"].map(|team| bet(team, 1_000))
}

#[test]
fn different_texts_do_not_agree_beside_a_number_with_a_deviation() {
    assert_eq!(outcome_of(&bet_fields(), two_against_two()).report.status, Status::Disagreed);
}

#[test]
fn a_deviation_without_types_keeps_its_released_meaning() {
    let outcome = end(group(Some(HALF_A_PERCENT), None), two_against_two());
    assert_eq!(outcome.output.to_vec(), bet("Team A", 1_000));
    assert_eq!(outcome.report.paid.count(), 4);
}

#[test]
fn a_node_with_another_text_is_unpaid_and_does_not_move_the_median() {
    let outputs = [bet("Team A", 1_004), bet("Team B", 999), bet("Team A", 1_000), bet("Team A", 1_002)];
    let outcome = outcome_of(&bet_fields(), outputs);
    assert_eq!(outcome.output.to_vec(), bet("Team A", 1_002));
    assert_eq!(outcome.report.paid, set(&[0, 2, 3]));
}

#[test]
fn each_field_has_its_own_deviation_and_is_exact_by_default() {
    let fields = [within("int64", HALF_A_PERCENT), within("int64", Deviation::Absolute(2)), exact("int64")];
    let usual = [-1_000_i64, 1, 1_000_000];
    for (last, agreeing) in [
        ([-1_005, 3, 1_000_000], 4),
        ([-995, -1, 1_000_000], 4),
        ([-1_006, 1, 1_000_000], 3),
        ([-1_000, -2, 1_000_000], 3),
        ([-1_000, 1, 1_000_001], 3),
    ] {
        let outcome = outcome_of(&fields, [usual, usual, usual, last].map(|numbers| numbers.abi_encode()));
        assert_eq!(outcome.output.to_vec(), usual.abi_encode(), "{last:?}");
        assert_eq!(outcome.report.paid.count(), agreeing, "{last:?}");
    }
}

#[test]
fn the_type_says_whether_a_word_is_negative() {
    let words = [-1_i64, -1, 0, 1].map(|number| number.abi_encode());
    let signed = outcome_of(&[within("int256", Deviation::Absolute(2))], words.clone());
    assert_eq!(signed.output.to_vec(), words[0]);
    let unsigned = outcome_of(&[within("uint256", Deviation::Absolute(2))], words);
    assert_eq!(unsigned.report.status, Status::Disagreed);
}

#[test]
fn lists_of_the_same_length_have_a_median_for_each_item() {
    let lists = [vec![10_u64, 22], vec![11, 20], vec![12, 21], vec![11, 21, 0]];
    let fields = [within("uint64[]", Deviation::Absolute(1))];
    let outcome = outcome_of(&fields, lists.map(|list| list.abi_encode()));
    assert_eq!(outcome.output.to_vec(), vec![11_u64, 21].abi_encode());
    assert_eq!(outcome.report.paid, set(&[0, 1, 2]));
}

#[test]
fn outputs_of_other_types_fail_with_one_error_and_an_empty_one_passes() {
    let failed = outcome_of(&bet_fields(), [1, 2, 32, 128].map(|length| vec![7; length]));
    assert_eq!(failed.report.status, Status::Failed);
    let error = String::from_utf8_lossy(&failed.output);
    assert_eq!(error, "the output is not the ABI encoding of its declared types (string, uint256)");

    let empty = outcome_of(&bet_fields(), [Vec::new(), Vec::new(), Vec::new(), bet("Team A", 1)]);
    assert_eq!(empty.report.status, Status::Ok);
    assert!(empty.output.is_empty());
}

#[test]
fn a_word_has_to_be_in_the_range_of_its_type() {
    let signed = |number: i64| I256::unchecked_from(number).into_raw();
    let bit = |place: usize| U256::from(1) << place;
    for (type_name, inside, outside) in [
        ("uint8", signed(255), signed(256)),
        ("int8", signed(127), signed(128)),
        ("int8", signed(-128), signed(-129)),
        ("bool", signed(1), signed(2)),
        ("address", bit(159), bit(160)),
        ("bytes1", bit(248), bit(247)),
    ] {
        let types = types_of(&[exact(type_name)]);
        assert!(types.check(&inside.abi_encode()).is_ok(), "{type_name} {inside}");
        assert!(types.check(&outside.abi_encode()).is_err(), "{type_name} {outside}");
    }
}

#[test]
fn types_have_the_names_of_solidity() {
    for name in ["uint8", "int256", "bytes32", "address[]", "bool", "bytes", "string"] {
        assert_eq!(exact(name).kind.to_string(), name);
    }
    assert_eq!(exact("uint[]"), exact("uint256[]"));
    for name in ["", "uint7", "uint264", "bytes0", "bytes33", "string[]", "int8[2]", "int8[][]", "(bool)"] {
        assert!(name.parse::<FieldType>().is_err(), "{name}");
    }
}

#[test]
fn only_the_standard_encoding_is_accepted() {
    let mut random = SmallRng::seed_from_u64(1);
    let mut refused = 0;
    for _ in 0..2_000 {
        let text = Bytes::from(vec![7_u8; random.random_range(0..70)]);
        let list = vec![I256::unchecked_from(random.random::<i64>()); random.random_range(0..4)];
        let values: Values = (text, U256::MAX, list, random.random(), random.random());
        let mut bytes = values.abi_encode_params();
        assert!(is_accepted(&bytes), "{values:?}");
        assert!(!is_accepted(&[&bytes[..], &[0; 32]].concat()), "{values:?}");

        let place = random.random_range(0..bytes.len());
        assert!(!is_accepted(&bytes[..place]), "{values:?} up to {place}");
        bytes[place] = random.random();
        refused += usize::from(!is_accepted(&bytes));
    }
    assert!((500..1_900).contains(&refused), "{refused} changed outputs were refused");
}
