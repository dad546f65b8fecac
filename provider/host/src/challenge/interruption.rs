//! Why a solution in parts ends early, and who is at fault.

use iono_lease_api::ErrorBody;
use iono_primitives::LightNodeId;

/// Failures after which a light node gets no further part in the slot, and after which own machines end the challenge.
pub(super) const ATTEMPTS: u8 = 3;

/// Why the task has to be split again.
#[derive(Debug)]
pub(super) struct Interruption {
    pub(super) code: &'static str,
    pub(super) message: String,
    /// Who is at fault, and how many attempts that takes; `None` for this provider's own machines.
    pub(super) faults: Vec<(Option<LightNodeId>, u8)>,
}

impl Interruption {
    pub(super) fn new(
        code: &'static str,
        message: impl ToString,
        faults: Vec<(Option<LightNodeId>, u8)>,
    ) -> Self {
        Self { code, message: message.to_string(), faults }
    }

    /// The reason for the interruption, as the operators are told it.
    pub(super) fn reason(&self) -> ErrorBody {
        ErrorBody { code: self.code.into(), message: self.message.clone(), hint: String::new() }
    }

    /// The results of all parts, or their failures.
    pub(super) fn unless_all<T>(
        results: Vec<(Option<LightNodeId>, anyhow::Result<T>)>,
    ) -> Result<Vec<T>, Self> {
        let (mut all, mut failed) = (Vec::new(), Self::new("not_solved", "", Vec::new()));
        for (light_node, result) in results {
            match result {
                Ok(value) => all.push(value),
                Err(error) => {
                    let of = light_node.map(|light_node| format!("light node {light_node}: "));
                    failed.message = format!("{}{error:#}", of.unwrap_or_default());
                    failed.faults.push((light_node, 1));
                }
            }
        }
        failed.faults.dedup();
        if failed.faults.is_empty() { Ok(all) } else { Err(failed) }
    }
}
