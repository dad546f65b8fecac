//! What somebody has to know of a function before calling it.

use iono_client::Result;
use iono_rounds::OutputTypes;
use serde::Serialize;

use crate::function::Function;

/// Who can call the version that is shown, and what it returns.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Interface {
    /// The format of the version's definition.
    pub format: u32,
    /// Whether only the function's owner and its `callers` may call.
    pub is_private: bool,
    /// The types of the function's output, if it declares them.
    pub output: Option<OutputTypes>,
}

impl Function {
    /// The interface of the version that takes calls, or else of the latest.
    pub async fn interface(&self) -> Result<Interface> {
        let version = self.version(self.shown_version()).await?;
        Ok(Interface {
            format: version.definition.format,
            is_private: version.record.terms.allowedOnly,
            output: version.definition.output,
        })
    }
}
