//! Gathers what a copy could not keep. The same loss in a million files gives one warning.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};

/// Largest number of different losses that are named. The others are only counted.
const MAX_KINDS: usize = 100;

/// A property that a file has and its copy lacks.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Loss {
    what: String,
    why: String,
}

impl Loss {
    /// Neither text names the file, so that equal losses can be counted together.
    pub(super) fn new(what: impl Display, why: impl Display) -> Self {
        Self { what: what.to_string(), why: why.to_string() }
    }
}

#[derive(Default)]
pub(super) struct Losses {
    files_by_loss: BTreeMap<Loss, Files>,
    unnamed: usize,
}

/// The files that have one loss in common.
struct Files {
    first: PathBuf,
    others: usize,
}

impl Losses {
    pub(super) fn add(&mut self, path: &Path, losses: impl IntoIterator<Item = Loss>) {
        for loss in losses {
            if let Some(files) = self.files_by_loss.get_mut(&loss) {
                files.others += 1;
            } else if self.files_by_loss.len() < MAX_KINDS {
                self.files_by_loss.insert(loss, Files { first: path.to_owned(), others: 0 });
            } else {
                self.unnamed += 1;
            }
        }
    }

    /// One line for each kind of loss.
    pub(super) fn into_reasons(self) -> Vec<String> {
        let mut reasons = Vec::new();
        for (Loss { what, why }, Files { first, others }) in self.files_by_loss {
            let more = if others == 0 { String::new() } else { format!(" and {others} more") };
            reasons.push(format!("{what} of {}{more}: {why}", first.display()));
        }
        if self.unnamed > 0 {
            reasons.push(format!("{} more properties of files", self.unnamed));
        }
        reasons
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_losses_share_a_line_and_the_lines_are_few() {
        let mut losses = Losses::default();
        for path in ["a", "b", "c"] {
            losses.add(Path::new(path), [Loss::new("an owner", "no right")]);
        }
        losses.add(Path::new("d"), (0..MAX_KINDS + 4).map(|number| Loss::new("the mark", number)));

        let reasons = losses.into_reasons();
        assert_eq!(reasons[..2], ["an owner of a and 2 more: no right", "the mark of d: 0"]);
        assert_eq!(reasons[MAX_KINDS..], ["5 more properties of files"]);
    }
}
