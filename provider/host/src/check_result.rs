//! What one check of `provider check` or `fizz check` has found.

use std::borrow::Cow;

use iono_primitives::GpuModel;
use serde::{Deserialize, Serialize};

/// The result of one check.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CheckResult {
    /// What was checked.
    pub name: Cow<'static, str>,
    /// Whether the check passed.
    pub ok: bool,
    /// What was found, and what to do about it.
    pub message: String,
    /// The lines of `[prices.gpu]` that the message reports as unknown GPU models. Only that table's check has any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_gpu_models: Vec<GpuModel>,
}

impl CheckResult {
    /// The result of the check `name`, which has passed if `ok` is true.
    #[must_use]
    pub fn new(name: &'static str, ok: bool, message: impl Into<String>) -> Self {
        Self { name: name.into(), ok, message: message.into(), unknown_gpu_models: Vec::new() }
    }
}

/// A check that passed.
pub fn passed(name: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult::new(name, true, message)
}

/// A check that failed.
pub fn failed(name: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult::new(name, false, message)
}
