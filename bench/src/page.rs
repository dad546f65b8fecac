//! Writes `docs/reference/bench.md` and its chart from `bench/page.template` and the results.

mod chart;
mod comparison;
mod template;

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::results::{self, Results};

// These paths begin at the repository's root.
const TEMPLATE: &str = "bench/page.template";
const PAGE: &str = "docs/reference/bench.md";
const CHART: &str = "docs/reference/bench.svg";

/// Writes the page and the chart anew from the repository's results.
pub(crate) fn update(root: &Path) -> Result<()> {
    for (file, text) in generate(root)? {
        fs::write(root.join(file), text).with_context(|| format!("cannot write {file}"))?;
    }
    Ok(())
}

/// The path and the text of each generated file.
fn generate(root: &Path) -> Result<[(&'static str, String); 2]> {
    let results = Results::load(&root.join(results::FILE))?;
    let text = fs::read_to_string(root.join(TEMPLATE)).with_context(|| format!("cannot read {TEMPLATE}"))?;
    let comparisons = comparison::all(&results)?;
    let page = template::fill(&text, &results, &comparisons).context(TEMPLATE)?;
    Ok([(PAGE, page), (CHART, chart::draw(&comparisons))])
}

#[cfg(test)]
mod tests;
