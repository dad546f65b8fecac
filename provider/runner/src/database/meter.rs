//! Counts the steps that one call of a database has taken, and notes the first forbidden thing that its SQL has tried.

/// What the hooks of a connection have seen of one call.
#[derive(Default)]
pub(super) struct Meter {
    pub(super) steps: u64,
    /// The first thing that was refused. It fails the call, and no later step is counted.
    pub(super) refusal: Option<String>,
    /// Whether the current statement is `ALTER TABLE`, for which SQLite runs checks that a caller may not run itself.
    pub(super) is_altering: bool,
}

impl Meter {
    pub(super) fn charge(&mut self, steps: u64) {
        if self.refusal.is_none() {
            self.steps += steps;
        }
    }

    pub(super) fn refuse(&mut self, what: &str) {
        self.refusal.get_or_insert_with(|| format!("{what} is not allowed in this database; remove it"));
    }
}
