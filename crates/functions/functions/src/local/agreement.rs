//! Judges the runs of a trial as the nodes would judge their answers.

use iono_function_protocol::definition::FullDefinition;
use iono_rounds::Tolerance;

use super::Run;

/// Turns each output that lacks the declared types into an error.
pub(super) fn check_types(definition: &FullDefinition, runs: &mut [Run]) {
    let Some(types) = &definition.output else { return };
    for run in runs {
        if let Some(Err(error)) = run.output.as_ref().map(|output| types.check(output)) {
            run.output = None;
            run.error = Some(error);
        }
    }
}

/// The largest number of runs that are equal, or that are near enough to their median.
pub(super) fn agreeing(definition: &FullDefinition, runs: &[Run]) -> usize {
    let count_equal =
        |one: &Run| runs.iter().filter(|run| run.output == one.output && run.error == one.error).count();
    let max_equal = runs.iter().map(count_equal).max().unwrap_or(0);
    let Some(tolerance) = Tolerance::of(definition.deviation, definition.output.as_ref()) else {
        return max_equal;
    };

    let outputs: Vec<&[u8]> =
        runs.iter().filter_map(|run| run.output.as_ref()).map(|output| &output[..]).collect();
    let Some(median) = tolerance.median(&outputs) else { return max_equal };
    let near_median = outputs.iter().filter(|output| tolerance.allows(&median, output)).count();
    max_equal.max(near_median)
}

#[cfg(test)]
mod tests {
    use alloy::sol_types::SolValue as _;

    use super::*;
    use crate::project::Project;

    #[test]
    fn a_trial_compares_each_field_by_its_type() {
        let folder = tempfile::tempdir().unwrap();
        let settings = "name: a\nimage: a\noutput: [string team, {type: uint256 price, deviation: 0.5%}]";
        std::fs::write(folder.path().join("function.yaml"), settings).unwrap();
        let definition = Project::open(folder.path()).unwrap().definition().unwrap();
        let bet = |team: &str, price: u64| (team.to_owned(), price).abi_encode_params();
        let outputs = [bet("Team A", 1_000), bet("Team A", 1_001), bet("Team B", 1_000), b"Team A".to_vec()];
        let mut runs = outputs.map(|output| Run {
            output: Some(output.into()),
            error: None,
            units: 0,
            requests: 0,
            milliseconds: 0.0,
        });

        check_types(&definition, &mut runs);
        assert_eq!(agreeing(&definition, &runs), 2);
        assert_eq!(runs.map(|run| run.error.is_some()), [false, false, false, true]);
    }
}
