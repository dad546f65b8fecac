//! Generates `interfaces.rs` and `enums.rs` of `iono-bindings` from the Solidity interfaces. They are committed, so that
//! building the Rust code needs neither Node.js nor the Solidity compiler. `tools/bindings` runs this program in the
//! repository's root, with the folder for the two files as its argument.

mod enums;
mod interfaces;

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use foundry_compilers::artifacts::Settings;
use foundry_compilers::artifacts::output_selection::OutputSelection;
use foundry_compilers::solc::{Solc, SolcCompiler, SolcSettings};
use foundry_compilers::{ProjectBuilder, ProjectCompileOutput, ProjectPathsConfig};

const HEADER: &str = "// Made from contracts/src/interfaces by `make bindings`; do not edit.";

fn main() -> Result<()> {
    let folder = PathBuf::from(env::args_os().nth(1).context("name the folder for the generated files")?);
    let output = compile(&env::current_dir()?)?.into_output();
    let enums = enums::render(output.sources.sources().filter_map(|(_, source)| source.ast.as_ref()))?;
    let abis = output.contracts_into_iter().filter_map(|(name, contract)| Some((name, contract.abi?)));
    let interfaces = interfaces::render(abis.filter(|(name, _)| name.starts_with('I')).collect())?;
    for (name, text) in [("interfaces.rs", interfaces), ("enums.rs", enums)] {
        let file = folder.join(name);
        fs::write(&file, format!("{HEADER}\n\n{}", indent(&text)))
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(())
}

/// Compiles the interfaces and their imports to ABIs and syntax trees, without code.
fn compile(root: &Path) -> Result<ProjectCompileOutput<SolcCompiler>> {
    let solc = Solc::new(root.join("tools/solc")).context("tools/solc does not start: run `make setup`")?;
    let settings = Settings::new(OutputSelection::common_output_selection(["abi".to_owned()])).with_ast();
    let paths = ProjectPathsConfig::builder().sources(root.join("contracts/src/interfaces")).no_libs();
    let output = ProjectBuilder::<SolcCompiler>::default()
        .paths(paths.build_with_root(root))
        .settings(SolcSettings { settings, ..SolcSettings::default() })
        .ephemeral()
        .no_artifacts()
        .build(SolcCompiler::Specific(solc))?
        .compile()?;
    ensure!(!output.has_compiler_errors(), "the contracts' interfaces do not compile:\n{output}");
    Ok(output)
}

/// Indents by braces and leaves out empty lines.
fn indent(text: &str) -> String {
    let (mut indented, mut depth) = (String::new(), 0_usize);
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if line.starts_with('}') {
            depth -= 1;
        }
        indented.push_str(&"    ".repeat(depth));
        indented.push_str(line);
        indented.push('\n');
        if line.ends_with('{') {
            depth += 1;
        }
    }
    indented
}
