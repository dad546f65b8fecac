//! A definition of any format: the fields of the first, and those that the second adds (SS-6).

use std::ops::Deref;

use iono_rounds::OutputTypes;
use serde::{Deserialize, Serialize};

use super::topics::Topics;
use super::{Code, Definition, FORMAT, format_of, malformed, within};
use crate::trigger::Trigger;

/// Most values that a filter allows for one topic.
const MAX_TOPIC_VALUES: u64 = 32;

/// All that a version publishes. It dereferences to the fields that every format has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FullDefinition {
    /// The fields that every format has.
    #[serde(flatten)]
    pub base: Definition,
    /// The types of the output, if they are declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output: Option<OutputTypes>,
    /// The filter of each trigger, in their order. The list is empty if no trigger has one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<Topics>,
}

impl From<Definition> for FullDefinition {
    fn from(base: Definition) -> Self {
        Self { base, output: None, topics: Vec::new() }
    }
}

impl Deref for FullDefinition {
    type Target = Definition;

    fn deref(&self) -> &Definition {
        &self.base
    }
}

impl FullDefinition {
    /// Reads what a stranger has published, in any format of this release. The error says what is wrong.
    pub fn decode(bytes: &[u8]) -> Result<Self, String> {
        if format_of(bytes)? == FORMAT {
            return Definition::decode(bytes).map(Self::from);
        }
        let definition: Self = serde_json::from_slice(bytes).map_err(|error| malformed(&error))?;
        // Only the canonical encoding is accepted. `Complaints.sol` lets nodes be slashed for a result only if the
        // function has no hosts, and finds that out by searching these bytes for a text. An owner could put that text
        // into a field that nodes skip, and so get the honest nodes of a function with hosts slashed.
        if definition.encode() != bytes {
            return Err(
                "the definition is malformed: it has unknown fields, spaces or another order".to_owned()
            );
        }
        definition.base.check()?;
        definition.check_output()?;
        definition.check_topics()?;
        Ok(definition)
    }

    /// The bytes to publish. Without added fields, they are those of [`Definition::encode`].
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("plain data always becomes JSON")
    }

    /// The filter of the trigger at this place in the list of triggers.
    #[must_use]
    pub fn topics_of(&self, trigger: usize) -> Topics {
        self.topics.get(trigger).cloned().unwrap_or_default()
    }

    fn check_output(&self) -> Result<(), String> {
        if self.output.is_none() {
            return Ok(());
        }
        if self.deviation.is_some() {
            return Err("with `output`, write `deviation` at each field that may differ".to_owned());
        }
        if matches!(self.code, Code::Database | Code::Storage(_)) {
            return Err("only a function with `code` or `image` can declare its `output`".to_owned());
        }
        Ok(())
    }

    fn check_topics(&self) -> Result<(), String> {
        if !self.topics.is_empty() && self.topics.len() != self.triggers.len() {
            return Err(
                "the definition is malformed: it needs one entry of `topics` for each trigger".to_owned()
            );
        }
        for (trigger, topics) in self.triggers.iter().zip(&self.topics) {
            if !topics.allows_all() && !matches!(trigger, Trigger::Log { .. }) {
                return Err("only a `log` trigger has `topics`".to_owned());
            }
            for values in &topics.0 {
                within("the number of a topic's values", values.len() as u64, 0, MAX_TOPIC_VALUES)?;
            }
        }
        Ok(())
    }
}
