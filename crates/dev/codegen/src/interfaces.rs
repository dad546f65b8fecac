//! The ABIs of the interfaces as input for alloy's `sol!`. A struct that several of them share becomes one Rust type.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use alloy_json_abi::{InternalType, JsonAbi, Param, ToSolConfig};
use anyhow::{Context as _, Result};

/// One `sol!` block: the shared structs first, then the interfaces that use them.
pub(crate) fn render(interfaces: BTreeMap<String, JsonAbi>) -> Result<String> {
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
        let (head, members) = rest.split_once("{\n").context("an interface without a body")?;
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
