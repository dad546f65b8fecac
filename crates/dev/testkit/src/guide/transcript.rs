//! Tells the author of a page what its commands really printed, ready to paste.

use std::fmt::Write as _;

use anyhow::{Context as _, Result};

use super::page::ShownCommand;

/// A command that printed something else than the page shows.
pub(super) struct Difference {
    /// The command's line in the page.
    pub(super) line: usize,
    pub(super) command: ShownCommand,
    pub(super) printed: String,
}

/// Lists the real transcripts, and saves a copy of the page that has them. Empty if there is no difference.
pub(super) fn report(name: &str, page: &str, differences: &[Difference]) -> Result<String> {
    let mut report = String::new();
    if differences.is_empty() {
        return Ok(report);
    }
    for Difference { line, command, printed } in differences {
        writeln!(report, "{name}:{line} shows other output than this:\n$ {}\n{printed}", command.text)?;
    }
    let copy = std::env::temp_dir().join("ionosphere-tests/pages").join(name);
    std::fs::create_dir_all(copy.parent().context("the page has no folder")?)?;
    std::fs::write(&copy, with_real_output(page, differences))?;
    write!(report, "The page with this output is in {}", copy.display())?;
    Ok(report)
}

/// The page with the real output in place of what it shows. `differences` have to be in the page's order.
fn with_real_output(page: &str, differences: &[Difference]) -> String {
    let mut lines: Vec<String> = page.lines().map(str::to_owned).collect();
    // From the end, so that a replacement does not move the lines of those that are still to be made.
    for Difference { command, printed, .. } in differences.iter().rev() {
        let indented = printed.lines().map(|line| format!("{}{line}", command.indent).trim_end().to_owned());
        lines.splice(command.output_lines.clone(), indented);
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests;
