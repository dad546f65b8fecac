//! Values that count from an era on.

use serde::{Deserialize, Serialize};

/// The values of something by era, the newest last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History<T>(Vec<(u32, T)>);

impl<T> Default for History<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> History<T> {
    /// Sets the value from an era on, which is not before that of the newest value.
    pub(crate) fn set(&mut self, era: u32, value: T) {
        self.0.pop_if(|(newest, _)| *newest == era);
        self.0.push((era, value));
    }

    /// Removes the values that count only after an era.
    pub(crate) fn cancel_after(&mut self, era: u32) {
        self.0.retain(|(from, _)| *from <= era);
    }

    /// The value in an era.
    pub(crate) fn at(&self, era: u32) -> Option<&T> {
        self.0.iter().rfind(|(from, _)| *from <= era).map(|(_, value)| value)
    }
}
