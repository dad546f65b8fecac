//! The compiler's input for one contract, from the metadata of its artifact.

use std::collections::BTreeMap;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

/// The name of a padding source that `tools/solc` compiles before all others. The optimiser sorts the parser's node
/// numbers as text, so a contract's code would depend on what is compiled with it. The padding gives all those numbers
/// six digits, and a verifier needs it to get the same code.
const PAD_PATH: &str = "!";
/// The text of the source at [`PAD_PATH`], up to the first parameter of its only error.
const PAD_START: &str = "// SPDX-License-Identifier: Apache-2.0\npragma solidity *;\nerror Pad(uint";
/// The number of further parameters.
const PAD_PARAMETERS: usize = 50_000;

/// What the compiler says about a contract's compilation.
#[derive(Clone, PartialEq, Deserialize)]
pub(crate) struct Metadata {
    compiler: Compiler,
    settings: Map<String, Value>,
    /// Only the paths are needed.
    sources: BTreeMap<String, IgnoredAny>,
}

#[derive(Clone, PartialEq, Deserialize)]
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

    /// The paths of the contract's source and of all that it imports.
    pub(crate) fn source_paths(&self) -> impl Iterator<Item = &str> {
        self.sources.keys().map(String::as_str)
    }

    /// The rules of the EVM for which the contract is compiled, such as `osaka`.
    pub(crate) fn evm_version(&self) -> &str {
        self.settings.get("evmVersion").and_then(Value::as_str).unwrap_or_default()
    }

    /// The compiler's input. `source` returns the text of a path.
    pub(crate) fn standard_json(&self, source: impl Fn(&str) -> Result<String>) -> Result<Value> {
        let pad = format!("{PAD_START}{});", ",uint".repeat(PAD_PARAMETERS));
        let mut sources = Map::new();
        sources.insert(PAD_PATH.to_owned(), json!({ "content": pad }));
        for path in self.source_paths() {
            let content = source(path)?;
            sources.insert(path.to_owned(), json!({ "content": content }));
        }
        let mut settings = self.settings.clone();
        settings.remove("compilationTarget");
        let output = json!({ "*": { "*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object", "metadata"] } });
        settings.insert("outputSelection".to_owned(), output);
        Ok(json!({ "language": "Solidity", "sources": sources, "settings": settings }))
    }
}
