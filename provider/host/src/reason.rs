//! Why there was no bid, or why a bid lost: a category for programs and a sentence for people.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A reason for not bidding or for losing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reason {
    /// The resource or rule: `cpu`, `memory`, `gpu`, `price`, `region`, …
    pub dimension: String,
    /// The explanation, with numbers.
    pub message: String,
    /// What tenants are told instead, where `message` has advice for the owner or details of the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    for_tenants: Option<String>,
}

impl Reason {
    /// A reason of this category.
    #[must_use]
    pub fn new(dimension: impl Into<String>, message: impl Into<String>) -> Self {
        Self { dimension: dimension.into(), message: message.into(), for_tenants: None }
    }

    /// The same reason, with another explanation for tenants.
    #[must_use]
    pub fn told_to_tenants_as(self, message: impl Into<String>) -> Self {
        Self { for_tenants: Some(message.into()), ..self }
    }

    /// The same reason, with a remedy that only the owner is shown.
    #[must_use]
    pub fn with_advice(self, advice: &str) -> Self {
        let for_tenants = Some(self.public_message().to_owned());
        Self { message: format!("{}; {advice}", self.message), for_tenants, ..self }
    }

    /// The explanation that anybody may read.
    #[must_use]
    pub fn public_message(&self) -> &str {
        self.for_tenants.as_deref().unwrap_or(&self.message)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.dimension, self.message)
    }
}
