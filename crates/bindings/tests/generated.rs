//! `src/interfaces.rs` and `src/enums.rs` are made from the Solidity interfaces and committed, so that building the Rust
//! code needs neither Node.js nor the Solidity compiler. This test makes them anew and compares; `make bindings` writes
//! them. Only ABIs are compiled, no code. A struct that several interfaces share becomes one Rust type. An ABI does not
//! name the members of enums: those are read from the syntax tree.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use alloy::json_abi::{InternalType, JsonAbi, Param, ToSolConfig};
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// Folders and files of `contracts/src` that Rust needs: the interfaces and the types that they import.
const SOURCES: [&str; 4] = ["interfaces", "lib/Types.sol", "lib/OrderWord.sol", "lib/LeaseWord.sol"];
/// Set to write the files instead of comparing them.
const UPDATE: &str = "UPDATE_BINDINGS";

#[test]
fn bindings_match_the_contracts() -> Result<(), Box<dyn Error>> {
    let package = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    let root = package.join("../..").canonicalize()?;
    let (interfaces, enums) = compile(&root, &root.join("contracts/src"))?;
    for (name, text) in [("interfaces.rs", render(interfaces)?), ("enums.rs", enums)] {
        let file = package.join("src").join(name);
        let text = format!(
            "// Made from contracts/src/interfaces by `make bindings`; do not edit.\n\n{}",
            indent(&text)
        );
        if env::var_os(UPDATE).is_some() {
            fs::write(&file, text)?;
        } else {
            let committed = fs::read_to_string(&file)?;
            assert!(committed == text, "{} is out of date: run `make bindings`", file.display());
        }
    }
    Ok(())
}

/// The part of the compiler's answer that counts here.
#[derive(Deserialize)]
struct Output {
    #[serde(default)]
    errors: Vec<Message>,
    #[serde(default)]
    contracts: BTreeMap<String, BTreeMap<String, Contract>>,
    #[serde(default)]
    sources: BTreeMap<String, Source>,
}

#[derive(Deserialize)]
struct Source {
    ast: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Message {
    severity: String,
    formatted_message: String,
}

#[derive(Deserialize)]
struct Contract {
    abi: JsonAbi,
}

/// ABIs of all interfaces by name, and the numbers of all enums' members as Rust constants.
fn compile(root: &Path, contracts: &Path) -> Result<(BTreeMap<String, JsonAbi>, String), Box<dyn Error>> {
    if !root.join("node_modules/solc").is_dir() {
        return Err("the Solidity compiler is missing: run `npm ci` in the repository's root (and see that `node` is in PATH)".into());
    }
    let mut sources = Map::new();
    for source in SOURCES {
        read(root, &contracts.join(source), &mut sources)?;
    }
    let output = solc(
        root,
        &json!({
            "language": "Solidity",
            "sources": sources,
            "settings": { "evmVersion": "osaka", "outputSelection": { "*": { "*": ["abi"], "": ["ast"] } } },
        }),
    )?;
    let errors: Vec<String> = output
        .errors
        .into_iter()
        .filter(|message| message.severity == "error")
        .map(|message| message.formatted_message)
        .collect();
    if !errors.is_empty() {
        return Err(format!("the contracts' interfaces do not compile:\n{}", errors.concat()).into());
    }
    let mut enums = String::new();
    output.sources.values().try_for_each(|source| write_enums(&source.ast, &mut enums))?;
    let contracts = output.contracts.into_values().flatten();
    let interfaces = contracts.filter(|(name, _)| name.starts_with('I'));
    Ok((interfaces.map(|(name, contract)| (name, contract.abi)).collect(), enums))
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

/// Writes a module with a constant for each member, for every enum in this part of the syntax tree.
fn write_enums(node: &Value, text: &mut String) -> Result<(), Box<dyn Error>> {
    let name = |node: &Value| node["name"].as_str().map(snake).ok_or("an enum without a name");
    if node["nodeType"] == "EnumDefinition" {
        writeln!(text, "pub mod {} {{", name(node)?)?;
        for (number, member) in node["members"].as_array().into_iter().flatten().enumerate() {
            writeln!(text, "    pub const {}: u8 = {number};", name(member)?.to_uppercase())?;
        }
        text.push_str("}\n");
    }
    node["nodes"].as_array().into_iter().flatten().try_for_each(|child| write_enums(child, text))
}

/// `OverLimit` as `over_limit`.
fn snake(name: &str) -> String {
    let mut text = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !text.is_empty() {
            text.push('_');
        }
        text.extend(letter.to_lowercase());
    }
    text
}

/// Adds a file, or all files below a folder, by their paths from the root.
fn read(root: &Path, path: &Path, sources: &mut Map<String, Value>) -> Result<(), Box<dyn Error>> {
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| read(root, &entry?.path(), sources));
    }
    let name = path.strip_prefix(root)?.to_str().ok_or("a source whose name is not UTF-8")?;
    sources.insert(name.to_owned(), json!({ "content": fs::read_to_string(path)? }));
    Ok(())
}

/// Asks the compiler by its standard JSON interface.
fn solc(root: &Path, input: &Value) -> Result<Output, Box<dyn Error>> {
    let mut solc = Command::new(root.join("tools/solc"))
        .arg("--standard-json")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("tools/solc did not start (is `node` in PATH?): {error}"))?;
    solc.stdin.take().ok_or("no input")?.write_all(&serde_json::to_vec(input)?)?;
    let output = solc.wait_with_output()?;
    if !output.status.success() {
        return Err(format!("tools/solc ended with {}", output.status).into());
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// One `sol!` block: the shared structs first, then the interfaces that use them.
fn render(interfaces: BTreeMap<String, JsonAbi>) -> Result<String, Box<dyn Error>> {
    let mut printed = Vec::new();
    let mut bodies: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (name, mut abi) in interfaces {
        plain_types(&mut abi);
        let (structs, rest) = split(&abi.to_sol(&name, Some(ToSolConfig::new().for_sol_macro(true))));
        for (name, body) in &structs {
            bodies.entry(name.clone()).or_default().insert(body.clone());
        }
        printed.push((structs, rest));
    }
    let is_shared = |name: &str| bodies.get(name).is_some_and(|bodies| bodies.len() == 1);
    let derives = "#[derive(serde::Serialize, serde::Deserialize)]";
    let mut text = String::from("alloy::sol! {\n#![sol(all_derives)]\n\n");
    for body in bodies.iter().filter(|(name, _)| is_shared(name)).flat_map(|(_, bodies)| bodies) {
        writeln!(text, "{derives}\n{body}\n")?;
    }
    for (structs, rest) in printed {
        // What several interfaces name alike and mean differently stays with each of them.
        let own: Vec<String> = structs
            .into_iter()
            .filter(|(name, _)| !is_shared(name))
            .map(|(_, body)| format!("{derives}\n{body}"))
            .collect();
        let (head, members) = rest.split_once("{\n").ok_or("an interface without a body")?;
        writeln!(text, "#[sol(rpc)]\n{head}{{\n{}{members}\n", own.concat())?;
    }
    text.push_str("}\n");
    Ok(text)
}

/// The structs of one printed interface by name, and the rest of it.
fn split(text: &str) -> (Vec<(String, String)>, String) {
    let (mut structs, mut rest) = (Vec::new(), String::new());
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        let Some(head) = line.trim().strip_prefix("struct ") else {
            rest.push_str(line);
            rest.push('\n');
            continue;
        };
        let mut body = format!("struct {head}\n");
        for field in lines.by_ref() {
            body.push_str(field);
            body.push('\n');
            if field.trim() == "}" {
                break;
            }
        }
        structs.push((head.trim_end_matches(" {").to_owned(), body));
    }
    (structs, rest)
}

/// Enums and user-defined value types become the numbers they are stored as; `words.rs` and `iono-primitives` give
/// them their meaning.
fn plain_types(abi: &mut JsonAbi) {
    fn plain(internal: &mut Option<InternalType>) {
        if matches!(internal, Some(InternalType::Enum { .. } | InternalType::Other { .. })) {
            *internal = None;
        }
    }
    fn visit(params: &mut [Param]) {
        for param in params {
            plain(&mut param.internal_type);
            visit(&mut param.components);
        }
    }
    for function in abi.functions.values_mut().flatten() {
        visit(&mut function.inputs);
        visit(&mut function.outputs);
    }
    for error in abi.errors.values_mut().flatten() {
        visit(&mut error.inputs);
    }
    for event in abi.events.values_mut().flatten() {
        for input in &mut event.inputs {
            plain(&mut input.internal_type);
            visit(&mut input.components);
        }
    }
}
