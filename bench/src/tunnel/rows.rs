//! One row of the comparison: the runs of both tunnels, and the ratio of their medians with its confidence
//! interval.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::figure::Figure;
use crate::stats::median;

/// Bound for the lower end of the ratio's interval.
const MIN_RATIO: f64 = 0.95;
/// Ratios are capped here: a cost near zero would make them infinite.
const MAX_RATIO: f64 = 100.0;
/// Number of bootstrap samples.
const BOOTSTRAP_SAMPLES: usize = 5_000;

/// Which values are better.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Better {
    Higher,
    Lower,
}

/// The runs of both tunnels for one measurement.
#[derive(Debug)]
pub(crate) struct Row {
    name: String,
    what: String,
    unit: &'static str,
    better: Better,
    runs: [Vec<f64>; 2],
}

impl Row {
    pub(crate) fn new(
        name: impl Into<String>,
        what: impl Into<String>,
        unit: &'static str,
        better: Better,
    ) -> Self {
        Self { name: name.into(), what: what.into(), unit, better, runs: [Vec::new(), Vec::new()] }
    }

    /// Adds a run of tunnel 0 (ours) or 1 (rathole). Runs with the same index are a pair.
    pub(crate) fn push(&mut self, side: usize, value: f64) {
        self.runs[side].push(value);
    }

    /// The ratio of the medians, inverted where lower values are better; at most [`MAX_RATIO`].
    fn ratio(&self, ours: &[f64], theirs: &[f64]) -> f64 {
        let (ours, theirs) = (median(ours), median(theirs));
        let (numerator, denominator) = match self.better {
            Better::Higher => (ours, theirs),
            Better::Lower => (theirs, ours),
        };
        (numerator / denominator.max(f64::MIN_POSITIVE)).min(MAX_RATIO)
    }

    /// The 95% confidence interval of the ratio, by bootstrap over the pairs.
    pub(crate) fn interval(&self) -> (f64, f64) {
        let [ours, theirs] = &self.runs;
        let mut random = StdRng::seed_from_u64(95);
        let mut ratios: Vec<f64> = (0..BOOTSTRAP_SAMPLES)
            .map(|_| {
                let sample: Vec<usize> = ours.iter().map(|_| random.random_range(0..ours.len())).collect();
                let pick = |runs: &[f64]| sample.iter().map(|at| runs[*at]).collect::<Vec<f64>>();
                self.ratio(&pick(ours), &pick(theirs))
            })
            .collect();
        ratios.sort_by(f64::total_cmp);
        (ratios[BOOTSTRAP_SAMPLES / 40], ratios[BOOTSTRAP_SAMPLES - 1 - BOOTSTRAP_SAMPLES / 40])
    }

    /// Description, medians, ratio and interval in one line.
    fn summary(&self) -> String {
        let Self { what, unit, runs: [ours, theirs], .. } = self;
        let ratio = self.ratio(ours, theirs);
        let (low, high) = self.interval();
        let (ours, theirs) = (median(ours), median(theirs));
        format!(
            "{what}: {ours:.2} against {theirs:.2} {unit}, ratio {ratio:.2}, 95% in {low:.2} to {high:.2}"
        )
    }

    /// Prints the row as progress.
    #[allow(clippy::print_stderr)] // progress goes to stderr
    pub(crate) fn print_progress(self) -> Self {
        eprintln!("  {}", self.summary());
        self
    }

    /// The lower end of the interval with its bound, the ratio, and the medians of both tunnels.
    pub(crate) fn figures(&self) -> Vec<Figure> {
        let Self { name, unit, runs: [ours, theirs], .. } = self;
        let ratio = self.ratio(ours, theirs);
        let (low, _) = self.interval();
        let summary = format!("{}; lower end", self.summary());
        vec![
            Figure::new(format!("tunnel_{name}_ratio_low"), summary, low, "times").at_least(MIN_RATIO),
            Figure::new(format!("tunnel_{name}_ratio"), "  ratio of the medians", ratio, "times").detail(),
            Figure::new(format!("tunnel_{name}"), "  ours", median(ours), unit).runs(ours).detail(),
            Figure::new(format!("tunnel_{name}_rathole"), "  rathole", median(theirs), unit)
                .runs(theirs)
                .detail(),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ratio_above_one_is_better_and_lies_in_its_interval() {
        let mut more = Row::new("a", "a", "x", Better::Higher);
        let mut less = Row::new("b", "b", "x", Better::Lower);
        for value in [4.0, 5.0, 6.0, 4.5, 5.5, 4.8, 5.2] {
            for row in [&mut more, &mut less] {
                row.push(0, value);
                row.push(1, value * 2.0);
            }
        }
        assert!((more.ratio(&more.runs[0], &more.runs[1]) - 0.5).abs() < 1e-9);
        assert!((less.ratio(&less.runs[0], &less.runs[1]) - 2.0).abs() < 1e-9);
        let (low, high) = less.interval();
        assert!(low <= 2.0 && 2.0 <= high, "{low} {high}");
        assert_eq!(less.figures().len(), 4);
    }
}
