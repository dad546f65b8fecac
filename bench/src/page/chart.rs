//! The comparisons as a bar chart in SVG. Lengths are in pixels.

use super::comparison::Comparison;

const TITLE: &str = "Speed of Ionosphere ÷ speed of the other program";
const WIDTH: f64 = 720.0;
/// Where the bars begin. The names of the tasks are on their left.
const BARS_LEFT: f64 = 230.0;
const BARS_TOP: f64 = 34.0;
const LONGEST_BAR: f64 = 360.0;
const BAR_HEIGHT: f64 = 14.0;
const ROW_HEIGHT: f64 = 20.0;
/// Room below the bars, for the label of the line of equal speed.
const FOOTER_HEIGHT: f64 = 22.0;
/// Distance between a bar and the text beside it.
const GAP: f64 = 8.0;
/// Distance from the top of a bar to the baseline of its text.
const TEXT_BASELINE: f64 = 11.0;
// Two of Okabe and Ito's colours, which people with colour blindness can tell apart.
const FASTER_COLOUR: &str = "#0072b2";
const SLOWER_COLOUR: &str = "#d55e00";

pub(super) fn draw(comparisons: &[Comparison]) -> String {
    let highest_speed = comparisons.iter().map(|comparison| comparison.relative_speed).fold(1.0, f64::max);
    let equal_speed_length = LONGEST_BAR / highest_speed;
    let bars_bottom = BARS_TOP + ROW_HEIGHT * comparisons.len() as f64;
    let height = bars_bottom + FOOTER_HEIGHT;

    let mut elements = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="12">"#
        ),
        format!("<title>{TITLE}</title>"),
        // Without a background of its own, the black text could not be read on a dark page.
        format!(r#"<rect width="{WIDTH}" height="{height}" fill="white"/>"#),
        format!(r#"<text x="{BARS_LEFT}" y="20" font-weight="bold">{TITLE}</text>"#),
    ];
    for (position, comparison) in comparisons.iter().enumerate() {
        let top = BARS_TOP + ROW_HEIGHT * position as f64;
        elements.extend(row(comparison, top, equal_speed_length));
    }
    elements.extend(line_of_equal_speed(BARS_LEFT + equal_speed_length, bars_bottom));
    elements.join("\n") + "\n</svg>\n"
}

/// The name of a task, its bar and its result.
fn row(comparison: &Comparison, top: f64, equal_speed_length: f64) -> [String; 3] {
    let Comparison { task, peer, relative_speed, .. } = comparison;
    let length = relative_speed * equal_speed_length;
    let colour = if *relative_speed >= 1.0 { FASTER_COLOUR } else { SLOWER_COLOUR };
    let baseline = top + TEXT_BASELINE;
    let task_right = BARS_LEFT - GAP;
    let result_left = BARS_LEFT + LONGEST_BAR + GAP;
    [
        format!(r#"<text x="{task_right}" y="{baseline}" text-anchor="end">{task}</text>"#),
        format!(
            r#"<rect x="{BARS_LEFT}" y="{top}" width="{length:.1}" height="{BAR_HEIGHT}" fill="{colour}"/>"#
        ),
        format!(r#"<text x="{result_left}" y="{baseline}">{relative_speed:.2} × {peer}</text>"#),
    ]
}

fn line_of_equal_speed(x: f64, bottom: f64) -> [String; 2] {
    let top = BARS_TOP - GAP / 2.0;
    let baseline = bottom + TEXT_BASELINE;
    [
        format!(r#"<path d="M{x:.1} {top}V{bottom}" stroke="black" stroke-dasharray="3"/>"#),
        format!(r#"<text x="{x:.1}" y="{baseline}" text-anchor="middle">equally fast</text>"#),
    ]
}
