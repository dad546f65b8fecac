use super::*;

const FROM_ERA: u32 = 9;
const EVEN: [u16; 4] = [2_500; 4];

fn sent(wanted: Vec<SplitStep>, known: Option<&[SplitStep]>) -> Vec<(u32, [u16; 4])> {
    splits_to_send(wanted, known, FROM_ERA).iter().map(|step| (step.fromEra, step.split)).collect()
}

fn even_from(era: u32) -> Vec<SplitStep> {
    vec![SplitStep { fromEra: era, split: EVEN }]
}

#[test]
fn a_contract_without_splits_gets_none() {
    assert!(sent(even_from(FROM_ERA), None).is_empty());
}

#[test]
fn a_schedule_without_splits_ends_the_old_ones() {
    assert_eq!(sent(Vec::new(), Some(&even_from(1))), [(FROM_ERA, SPLIT_OF_RULES)]);
    assert!(sent(Vec::new(), Some(&[])).is_empty());
}

#[test]
fn the_splits_of_a_schedule_are_sent() {
    assert_eq!(sent(even_from(FROM_ERA), Some(&even_from(1))), [(FROM_ERA, EVEN)]);
}

#[test]
fn amounts_fit_the_contract() {
    assert_eq!(parse_amount("2"), Some(U96::from(2_000_000_000_000_000_000_u64)));
    assert_eq!(parse_amount("100000000000"), None);
    assert_eq!(parse_amount("monthly"), None);
}
