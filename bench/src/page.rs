//! The tables of `docs/reference/bench.md`, generated from the results.

use std::fs;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::figure::{Bound, Figure, format_number};
use crate::results::{self, Machine, Results, Run};

/// Relative to the repository's root.
const FILE: &str = "docs/reference/bench.md";

/// Rewrites the page from the repository's results.
pub(crate) fn update(root: &Path) -> Result<()> {
    let page = render(fs::read_to_string(root.join(FILE))?, &Results::load(&root.join(results::FILE))?)?;
    fs::write(root.join(FILE), page).with_context(|| format!("cannot write {FILE}"))
}

/// Replaces the section of each part that has results.
fn render(mut page: String, results: &Results) -> Result<String> {
    for (part, run) in &results.parts {
        page.replace_range(section(&page, part)?, &table(run));
    }
    Ok(page)
}

/// The text between a part's heading and the next heading.
fn section(page: &str, part: &str) -> Result<Range<usize>> {
    let heading = format!("### {part}\n");
    let start = page.find(&heading).with_context(|| format!("{FILE} lacks `### {part}`"))? + heading.len();
    Ok(start..page[start..].find("\n#").map_or(page.len(), |length| start + length))
}

fn table(Run { machine: Machine { processor, cores, memory_gib }, figures }: &Run) -> String {
    let rows: String = figures.iter().filter(|figure| !figure.is_detail).map(row).collect();
    format!(
        "{processor}, {cores} cores, {memory_gib} GiB.\n\n\
         | figure | what | result | bound |\n|---|---|--:|---|\n{rows}"
    )
}

fn row(figure: &Figure) -> String {
    let Figure { name, what, unit, .. } = figure;
    let bound = figure.bound.map(Bound::describe).unwrap_or_default();
    let missed = if figure.holds() == Some(false) { ", **missed**" } else { "" };
    format!("| `{name}` | {} | {} {unit} | {bound}{missed} |\n", what.trim(), format_number(figure.value))
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;
    use crate::Part;

    #[test]
    fn the_page_shows_the_committed_results() {
        let root = iono_testkit::repo_root().unwrap();
        let page = fs::read_to_string(root.join(FILE)).unwrap();
        let results = Results::load(&root.join(results::FILE)).unwrap();
        for part in Part::value_variants().iter().map(|part| part.name()) {
            let text = &page[section(&page, &part).unwrap()];
            match results.parts.get(&part) {
                Some(run) => assert_eq!(text, table(run), "`tools/bench {part}` writes this section"),
                None => assert!(text.starts_with("No run is recorded."), "{part} has no results"),
            }
        }
    }

    #[test]
    fn a_run_replaces_its_section_and_shows_a_missed_bound() {
        let machine = Machine { processor: "Z80".to_owned(), cores: 2, memory_gib: 4 };
        let figures = vec![
            Figure::new("slow", "  too slow", 3.0, "s").at_most(2.0),
            Figure::new("hidden", "", 1.0, "s").detail(),
        ];
        let results = Results { parts: [("a".to_owned(), Run { machine, figures })].into() };
        assert_eq!(
            render("### a-b\nkept\n\n### a\nold\n\n## End\n".to_owned(), &results).unwrap(),
            "### a-b\nkept\n\n### a\nZ80, 2 cores, 4 GiB.\n\n| figure | what | result | bound |\n|---|---|--:|---|\n\
             | `slow` | too slow | 3 s | ≤ 2, **missed** |\n\n## End\n"
        );
        assert!(render(String::new(), &results).is_err());
    }
}
