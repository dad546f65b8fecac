//! Finds what a page asks its reader to do.

use std::ops::Range;
use std::path::{Component, Path};
use std::sync::LazyLock;

use anyhow::{Context as _, Result, bail, ensure};
use regex::Regex;

const FENCE: &str = "```";
const PROMPT: &str = "$ ";

/// `<<EOF`, `<<'EOF'` or `<<-"EOF"`, but not the `<<<` of a here-string.
static HERE_DOCUMENT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#"(?:^|[^<])<<-? ?['"]?([A-Za-z_]\w*)"#).expect("the pattern is valid"));

/// One thing that the reader does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Step {
    /// The line at which it begins, counted from 1.
    pub(super) line: usize,
    /// The heading of the second level above it; empty before the first.
    pub(super) section: String,
    pub(super) action: Action,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    /// A block marked `file=PATH`.
    WriteFile { path: String, content: String },
    /// A block marked `sh run`.
    Script(String),
    /// One command of a block marked `console run`.
    Command(ShownCommand),
}

impl Action {
    /// What the reader types into the shell.
    pub(super) fn commands(&self) -> Option<&str> {
        match self {
            Self::WriteFile { .. } => None,
            Self::Script(commands) => Some(commands),
            Self::Command(command) => Some(&command.text),
        }
    }
}

/// A command with the output that the page shows under it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ShownCommand {
    /// The command without its prompt.
    pub(super) text: String,
    pub(super) output: String,
    /// Where the output stands in the page, as indexes of lines.
    pub(super) output_lines: Range<usize>,
    /// The spaces in front of each line, for a block in a list.
    pub(super) indent: String,
}

impl ShownCommand {
    pub(super) fn runs_in_background(&self) -> bool {
        self.text.trim_end().ends_with('&')
    }

    pub(super) fn shows_an_error(&self) -> bool {
        self.output.lines().any(|line| line.starts_with("error"))
    }
}

/// A fenced block of any kind.
struct Block<'a> {
    /// What follows the opening fence, such as `sh run`.
    marks: &'a str,
    indent: &'a str,
    /// The index of the first line inside the fences.
    start: usize,
    /// The lines inside the fences, without the indent.
    lines: Vec<&'a str>,
}

/// The steps of a page, in order.
pub(super) fn parse(page: &str) -> Result<Vec<Step>> {
    let lines: Vec<&str> = page.lines().collect();
    let mut steps = Vec::new();
    let mut section = "";
    let mut index = 0;
    while let Some(line) = lines.get(index) {
        if let Some(heading) = line.strip_prefix("## ") {
            section = heading.trim();
        }
        if line.trim_start().starts_with(FENCE) {
            let place = || format!("the block at line {}", index + 1);
            let block = read_block(&lines, index).with_context(place)?;
            for (line, action) in actions(&block).with_context(place)? {
                steps.push(Step { line, section: section.to_owned(), action });
            }
            index = block.start + block.lines.len();
        }
        index += 1;
    }
    Ok(steps)
}

/// The block whose opening fence is the line with this index.
fn read_block<'a>(lines: &[&'a str], opening: usize) -> Result<Block<'a>> {
    let (indent, marks) = lines[opening].split_once(FENCE).context("it has no fence")?;
    let start = opening + 1;
    let length = lines[start..].iter().position(|line| line.trim() == FENCE).context("it never ends")?;
    let inside = lines[start..start + length].iter().map(|line| line.strip_prefix(indent).unwrap_or(line));
    Ok(Block { marks, indent, start, lines: inside.collect() })
}

/// What a block asks for, each with the number of its first line.
fn actions(block: &Block) -> Result<Vec<(usize, Action)>> {
    let marks: Vec<&str> = block.marks.split_whitespace().collect();
    let first_line = block.start + 1;
    if let Some(path) = marks.iter().find_map(|mark| mark.strip_prefix("file=")) {
        ensure!(stays_in_folder(path), "the file `{path}` is not in the reader's folder");
        let content = block.lines.join("\n") + "\n";
        return Ok(vec![(first_line, Action::WriteFile { path: path.to_owned(), content })]);
    }
    match marks[..] {
        ["console", "run"] => shown_commands(block),
        ["sh", "run"] => Ok(vec![(first_line, Action::Script(block.lines.join("\n")))]),
        [language, "run"] => bail!("`{language}` cannot be run: mark it `file=NAME`, and run that file"),
        _ => Ok(Vec::new()),
    }
}

fn stays_in_folder(path: &str) -> bool {
    !path.is_empty() && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
}

fn shown_commands(block: &Block) -> Result<Vec<(usize, Action)>> {
    let mut commands = Vec::new();
    let mut start = 0;
    while start < block.lines.len() {
        let output_start = start + command_length(&block.lines[start..])?;
        let output = block.lines[output_start..].iter().take_while(|line| !line.starts_with(PROMPT));
        let output_end = output_start + output.count();
        let typed = block.lines[start..output_start].join("\n");
        let command = ShownCommand {
            text: typed.strip_prefix(PROMPT).context("it does not begin with `$ `")?.to_owned(),
            output: block.lines[output_start..output_end].join("\n"),
            output_lines: block.start + output_start..block.start + output_end,
            indent: block.indent.to_owned(),
        };
        commands.push((block.start + start + 1, Action::Command(command)));
        start = output_end;
    }
    Ok(commands)
}

/// How many of these lines belong to the command in the first, with its continuations and its here-document.
fn command_length(lines: &[&str]) -> Result<usize> {
    let last = lines.iter().position(|line| !line.ends_with('\\')).context("its last line ends with `\\`")?;
    let typed = &lines[..=last];
    let Some(found) = typed.iter().find_map(|line| HERE_DOCUMENT.captures(line)) else {
        return Ok(typed.len());
    };
    let delimiter = &found[1];
    let end = lines.iter().position(|line| line.trim_start_matches('\t') == delimiter);
    Ok(end.with_context(|| format!("its here-document lacks the line `{delimiter}`"))? + 1)
}

#[cfg(test)]
mod tests;
