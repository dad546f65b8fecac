//! Curves over eras as SVG.

/// Okabe and Ito's colours, which people with colour blindness can tell apart.
const COLOURS: [&str; 7] = ["#000000", "#0072b2", "#009e73", "#d55e00", "#cc79a7", "#e69f00", "#56b4e9"];
/// The area of the curves, in a picture of 720 × 300.
const LEFT: f64 = 56.0;
const RIGHT: f64 = 620.0;
const TOP: f64 = 40.0;
const BOTTOM: f64 = 264.0;

/// A chart of named curves with a value for each era. Values that are not numbers are left out.
pub(super) fn lines(title: &str, curves: &[(String, Vec<f64>)]) -> String {
    let values = curves.iter().flat_map(|(_, values)| values.iter().copied());
    let (low, high) = (values.clone().fold(0.0, f64::min), values.fold(1.0, f64::max));
    let power = 10_f64.powf((high - low).log10().floor());
    let step =
        [0.2, 0.5, 1.0].into_iter().find(|factor| (high - low) / (factor * power) <= 7.0).unwrap_or(2.0)
            * power;
    let (first, last) = ((low / step).floor(), (high / step).ceil());
    let eras = curves.first().map_or(1, |(_, values)| values.len());
    let x = |era: usize| LEFT + (RIGHT - LEFT) * era as f64 / eras as f64;
    let y = |value: f64| BOTTOM - (BOTTOM - TOP) * (value / step - first) / (last - first);

    let mut parts = vec![
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 300" font-family="sans-serif" font-size="12">"#.to_owned(),
        format!(r#"<title>{title}</title><rect width="720" height="300" fill="white"/>"#),
        format!(r#"<text x="{LEFT}" y="22" font-size="14" font-weight="bold">{title}</text>"#),
        r#"<text x="660" y="284">era</text>"#.to_owned(),
    ];
    for value in (first as i32..=last as i32).map(|line| f64::from(line) * step) {
        parts.push(format!(r#"<path d="M{LEFT} {:.1}H{RIGHT}" stroke="lightgray"/>"#, y(value)));
        parts.push(format!(r#"<text x="50" y="{:.1}" text-anchor="end">{value}</text>"#, y(value) + 4.0));
    }
    parts.extend(
        (0..=eras)
            .step_by(60)
            .map(|era| format!(r#"<text x="{:.1}" y="284" text-anchor="middle">{era}</text>"#, x(era))),
    );
    for (((name, values), colour), row) in curves.iter().zip(COLOURS).zip((48..).step_by(20)) {
        let points = (1..).zip(values).filter(|(_, value)| value.is_finite());
        let points = points
            .map(|(era, value)| format!("{:.1},{:.1}", x(era), y(*value)))
            .collect::<Vec<_>>()
            .join(" ");
        parts.push(format!(
            r#"<polyline fill="none" stroke="{colour}" stroke-width="1.5" points="{points}"/>"#
        ));
        parts.push(format!(r#"<path d="M634 {row}h18" stroke="{colour}" stroke-width="3"/>"#));
        parts.push(format!(r#"<text x="660" y="{}">{name}</text>"#, row + 4));
    }
    parts.join("\n") + "\n</svg>\n"
}
