//! Puts the results into the page's template, which has these placeholders:
//!
//! | placeholder | becomes |
//! |---|---|
//! | `{{gas_close}}` | the value of that figure |
//! | `{{bound backfill_ratio}}` | its bound |
//! | `{{interval storage_large_put_ratio}}` | its confidence interval |
//! | `{{comparisons}}` | the table of comparisons with other programs |
//! | `{{origins}}` | a table of the builds that were measured, and on which machines |
//! | `{{missed}}` | the figures that miss their bounds |

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};

use super::comparison::Comparison;
use crate::figure::{Figure, format_interval, format_number};
use crate::results::{Machine, Results};

pub(super) fn fill(template: &str, results: &Results, comparisons: &[Comparison]) -> Result<String> {
    let mut page = String::new();
    let mut rest = template;
    while let Some((before, opened)) = rest.split_once("{{") {
        let (placeholder, after) = opened.split_once("}}").context("a placeholder lacks its `}}`")?;
        page += before;
        page += &expand(placeholder, results, comparisons)?;
        rest = after;
    }
    Ok(page + rest)
}

fn expand(placeholder: &str, results: &Results, comparisons: &[Comparison]) -> Result<String> {
    if let Some(name) = placeholder.strip_prefix("bound ") {
        let bound = results.figure(name)?.bound.with_context(|| format!("`{name}` has no bound"))?;
        return Ok(bound.describe());
    }
    if let Some(name) = placeholder.strip_prefix("interval ") {
        let interval = results.figure(name)?.interval.with_context(|| format!("`{name}` has no interval"))?;
        return Ok(format_interval(interval));
    }
    Ok(match placeholder {
        "comparisons" => comparison_table(comparisons),
        "origins" => origins(results),
        "missed" => missed_bounds(results),
        name => format_number(results.figure(name)?.value),
    })
}

fn comparison_table(comparisons: &[Comparison]) -> String {
    let mut lines = vec!["| task | Ionosphere | relative speed | compared with |".to_owned()];
    lines.push("|---|--:|--:|---|".to_owned());
    for Comparison { task, own, peer, relative_speed } in comparisons {
        lines.push(format!("| {task} | {} | {relative_speed:.2} | {peer} |", with_unit(own)));
    }
    lines.join("\n")
}

/// Has a row for each pair of a build and a machine, with its parts.
fn origins(results: &Results) -> String {
    let mut parts_by_origin: BTreeMap<(&str, String), Vec<String>> = BTreeMap::new();
    for (part, run) in &results.parts {
        let build = run.build.as_deref().unwrap_or("not recorded");
        let Machine { processor, cores, memory_gib } = &run.machine;
        let machine = format!("{processor}, {cores} cores, {memory_gib} GiB");
        parts_by_origin.entry((build, machine)).or_default().push(format!("`{part}`"));
    }
    let mut lines = vec!["| build | machine | parts |".to_owned(), "|---|---|---|".to_owned()];
    for ((build, machine), parts) in parts_by_origin {
        lines.push(format!("| {build} | {machine} | {} |", parts.join(", ")));
    }
    lines.join("\n")
}

fn missed_bounds(results: &Results) -> String {
    let mut lines = Vec::new();
    for figure in results.figures() {
        let Some(bound) = figure.bound else { continue };
        if figure.holds() == Some(false) {
            lines.push(format!(
                "- `{}` is {}, and should be {}.",
                figure.name,
                with_unit(figure),
                bound.describe()
            ));
        }
    }
    if lines.is_empty() {
        return "Every figure meets its bound.".to_owned();
    }
    format!("These figures miss their bounds:\n\n{}", lines.join("\n"))
}

fn with_unit(figure: &Figure) -> String {
    format!("{} {}", format_number(figure.value), figure.unit)
}
