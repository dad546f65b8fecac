//! The compiler's input for one contract, from the metadata of its artifact.

use std::path::Path;

use iono_client::{ErrorContext as _, ErrorKind, Result, files};
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// `tools/solc` compiles this source first, and says why. The code would differ without it.
const PAD: (&str, &str) = ("!", "// SPDX-License-Identifier: Apache-2.0\npragma solidity *;\nerror Pad(uint");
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

    /// `path:Name`.
    pub(crate) fn identifier(&self) -> String {
        let target =
            self.settings.get("compilationTarget").and_then(|target| target.as_object()?.iter().next());
        target.and_then(|(path, name)| Some(format!("{path}:{}", name.as_str()?))).unwrap_or_default()
    }

    /// With the sources below `root`.
    pub(crate) fn standard_json(&self, root: &Path) -> Result<Value> {
        let pad = format!("{}{});", PAD.1, ",uint".repeat(PAD_PARAMETERS));
        let mut sources = Map::from_iter([(PAD.0.to_owned(), json!({ "content": pad }))]);
        for path in self.sources.keys() {
            sources.insert(
                path.clone(),
                json!({ "content": files::read_text(&root.join(path), ErrorKind::Setup)? }),
            );
        }
        let mut settings = self.settings.clone();
        settings.remove("compilationTarget");
        let output = json!({ "*": { "*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object", "metadata"] } });
        settings.insert("outputSelection".to_owned(), output);
        Ok(json!({ "language": "Solidity", "sources": sources, "settings": settings }))
    }
}
