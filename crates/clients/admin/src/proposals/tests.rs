use super::*;

fn planned(names: &[&'static str]) -> Vec<PlannedStep> {
    let step = |&name| PlannedStep {
        step: name,
        contract: String::new(),
        to: Address::ZERO,
        function: "",
        data: Bytes::new(),
        gas: None,
    };
    names.iter().map(step).collect()
}

#[test]
fn no_step_may_undo_another() {
    assert_eq!(calls(planned(&["set_terms", "set_rules", "approve", "approve"])).unwrap().len(), 4);
    let failure = calls(planned(&["set_terms", "approve", "set_terms"])).unwrap_err();
    assert_eq!(failure.kind, ErrorKind::Usage);
}
