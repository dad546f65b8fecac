//! A measured figure with its bound, and the printed table of figures.

use std::borrow::Cow;

use comfy_table::{Cell, CellAlignment, Color, Table, presets};
use serde::{Deserialize, Serialize};

use crate::stats::Interval;

/// The bound that a figure must meet.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Bound {
    /// The value must not be lower.
    AtLeast(f64),
    /// The value must not be higher.
    AtMost(f64),
}

impl Bound {
    fn holds(self, value: f64) -> bool {
        match self {
            Self::AtLeast(bound) => value >= bound,
            Self::AtMost(bound) => value <= bound,
        }
    }

    pub(crate) fn describe(self) -> String {
        match self {
            Self::AtLeast(bound) => format!("≥ {}", format_number(bound)),
            Self::AtMost(bound) => format!("≤ {}", format_number(bound)),
        }
    }
}

/// One measured number.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Figure {
    /// Key in the results, such as `backfill_ratio`.
    pub(crate) name: Cow<'static, str>,
    /// Description in the table.
    pub(crate) what: String,
    pub(crate) value: f64,
    pub(crate) unit: Cow<'static, str>,
    /// `None` for figures that are only reported.
    #[serde(flatten)]
    pub(crate) bound: Option<Bound>,
    /// Values of the single runs, if there were several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) runs: Vec<f64>,
    /// Where the median of very many runs would be, with a confidence of 95%.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) interval: Option<Interval>,
    /// Whether the printed table leaves it out, since another row has its value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_detail: bool,
}

impl Figure {
    /// A figure without a bound.
    pub(crate) fn new(
        name: impl Into<Cow<'static, str>>,
        what: impl Into<String>,
        value: f64,
        unit: &'static str,
    ) -> Self {
        let name = name.into();
        Self {
            name,
            what: what.into(),
            value,
            unit: unit.into(),
            bound: None,
            runs: Vec::new(),
            interval: None,
            is_detail: false,
        }
    }

    pub(crate) fn at_least(mut self, bound: f64) -> Self {
        self.bound = Some(Bound::AtLeast(bound));
        self
    }

    pub(crate) fn at_most(mut self, bound: f64) -> Self {
        self.bound = Some(Bound::AtMost(bound));
        self
    }

    pub(crate) fn runs(mut self, runs: &[f64]) -> Self {
        self.runs = runs.to_vec();
        self
    }

    pub(crate) fn within(mut self, interval: Option<Interval>) -> Self {
        self.interval = interval;
        self
    }

    pub(crate) fn detail(mut self) -> Self {
        self.is_detail = true;
        self
    }

    /// Whether the value meets the bound; `None` without a bound.
    pub(crate) fn holds(&self) -> Option<bool> {
        self.bound.map(|bound| bound.holds(self.value))
    }

    /// Whether the bound lies within the interval, so that another measurement may well end on its other side.
    fn is_undecided(&self) -> bool {
        let (Some(bound), Some(interval)) = (self.bound, self.interval) else { return false };
        bound.holds(interval.low) != bound.holds(interval.high)
    }
}

/// All measured figures.
#[derive(Debug, Default)]
pub(crate) struct Report(Vec<Figure>);

impl Report {
    pub(crate) fn extend(&mut self, figures: Vec<Figure>) {
        self.0.extend(figures);
    }

    /// Names of the figures that miss their bounds.
    pub(crate) fn missed(&self) -> Vec<&str> {
        self.0
            .iter()
            .filter(|figure| figure.holds() == Some(false))
            .map(|figure| figure.name.as_ref())
            .collect()
    }

    pub(crate) fn table(&self) -> Table {
        let mut table = Table::new();
        table.load_style(presets::UTF8_BORDERS_ONLY);
        table.set_header(["what", "measured", "interval", "unit", "bound", ""]);
        for figure in self.0.iter().filter(|figure| !figure.is_detail) {
            let (mark, color) = match figure.holds() {
                Some(true) if figure.is_undecided() => ("holds, within the noise", Color::Yellow),
                Some(false) if figure.is_undecided() => ("MISSED, within the noise", Color::Red),
                Some(true) => ("holds", Color::Green),
                Some(false) => ("MISSED", Color::Red),
                None => ("", Color::Reset),
            };
            table.add_row([
                Cell::new(&figure.what),
                Cell::new(format_number(figure.value)).set_alignment(CellAlignment::Right),
                Cell::new(figure.interval.map(format_interval).unwrap_or_default()),
                Cell::new(&figure.unit),
                Cell::new(figure.bound.map(Bound::describe).unwrap_or_default()),
                Cell::new(mark).fg(color),
            ]);
        }
        table
    }
}

pub(crate) fn format_interval(interval: Interval) -> String {
    format!("{} to {}", format_number(interval.low), format_number(interval.high))
}

/// Separates thousands, and shows about three digits of a number below 100.
pub(crate) fn format_number(value: f64) -> String {
    let decimals = match value.abs() {
        ..1.0 => 3,
        ..10.0 => 2,
        ..100.0 => 1,
        _ => return with_separators(&format!("{value:.0}")),
    };
    let text = format!("{value:.decimals$}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Puts a comma between the thousands of a whole number.
fn with_separators(digits: &str) -> String {
    let mut text = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) && !text.ends_with('-') {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_and_grouped() {
        let cases = [
            (0.0, "0"),
            (0.8341, "0.834"),
            (1.2, "1.2"),
            (-2.053, "-2.05"),
            (26.361, "26.4"),
            (60.0, "60"),
            (99.99, "100"),
            (-250.4, "-250"),
            (1_183_113.2, "1,183,113"),
        ];
        for (value, text) in cases {
            assert_eq!(format_number(value), text);
        }
    }

    #[test]
    fn a_bound_within_the_interval_is_undecided() {
        for (low, high, is_undecided) in [(0.9, 1.2, true), (1.0, 1.2, false), (0.7, 0.9, false)] {
            let figure = Figure::new("ratio", "", low, "times").at_least(1.0);
            assert_eq!(figure.within(Some(Interval { low, high })).is_undecided(), is_undecided);
        }
    }

    #[test]
    fn a_bound_is_met_or_missed() {
        let mut report = Report::default();
        report.extend(vec![
            Figure::new("fast", "fast enough", 1_000_000.0, "a second").at_least(1_000_000.0),
            Figure::new("slow", "too slow", 1.21, "times").at_most(1.2).runs(&[1.21]),
            Figure::new("plain", "reported", -7.0, "things"),
        ]);
        assert_eq!(report.missed(), ["slow"]);
        let table = report.table().to_string();
        assert!(
            table.contains("1,000,000") && table.contains("≤ 1.2") && table.contains("MISSED"),
            "{table}"
        );
    }
}
