//! The compiler's input for one contract, from the metadata of its artifact.

use std::path::Path;

use iono_client::{ErrorContext as _, ErrorKind, Result, files};
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The name of a source that `tools/solc` compiles first, and says why. The code would differ without it.
const PAD_PATH: &str = "!";
/// That source up to the first parameter of its only error.
const PAD_START: &str = "// SPDX-License-Identifier: Apache-2.0\npragma solidity *;\nerror Pad(uint";
/// The number of further parameters.
const PAD_PARAMETERS: usize = 50_000;

/// What the compiler says about a contract's compilation.
#[derive(Deserialize)]
pub(crate) struct Metadata {
    compiler: Compiler,
    settings: Map<String, Value>,
    sources: Map<String, Value>,
}

#[derive(Deserialize)]
struct Compiler {
    version: String,
}

impl Metadata {
    pub(crate) fn read(text: &str) -> Result<Self> {
        serde_json::from_str(text).or_fail(ErrorKind::Setup, "cannot read a contract's metadata")
    }

    pub(crate) fn compiler(&self) -> &str {
        &self.compiler.version
    }

    /// The contract as `path:Name`, or `None` if the metadata names none.
    pub(crate) fn identifier(&self) -> Option<String> {
        let targets = self.settings.get("compilationTarget")?.as_object()?;
        let (path, name) = targets.iter().next()?;
        Some(format!("{path}:{}", name.as_str()?))
    }

    /// The compiler's input, with the sources below `root`.
    pub(crate) fn standard_json(&self, root: &Path) -> Result<Value> {
        let pad = format!("{PAD_START}{});", ",uint".repeat(PAD_PARAMETERS));
        let mut sources = Map::new();
        sources.insert(PAD_PATH.to_owned(), json!({ "content": pad }));
        for path in self.sources.keys() {
            let content = files::read_text(&root.join(path), ErrorKind::Setup)?;
            sources.insert(path.clone(), json!({ "content": content }));
        }
        let mut settings = self.settings.clone();
        settings.remove("compilationTarget");
        let output = json!({ "*": { "*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object", "metadata"] } });
        settings.insert("outputSelection".to_owned(), output);
        Ok(json!({ "language": "Solidity", "sources": sources, "settings": settings }))
    }
}
