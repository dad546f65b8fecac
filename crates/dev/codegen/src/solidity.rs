//! Prints the ABI of an interface as Solidity, with its structs apart from its other members.

use std::collections::BTreeMap;

use alloy_json_abi::{InternalType, JsonAbi, Param, ToSolConfig};

/// The Solidity of one interface.
pub(crate) struct Interface {
    pub(crate) name: String,
    /// The declarations of all structs that it uses, also through other structs, by their names.
    pub(crate) structs: BTreeMap<String, String>,
    /// Its errors, events and functions, one a line.
    pub(crate) members: String,
}

impl Interface {
    pub(crate) fn print(name: String, mut abi: JsonAbi) -> Self {
        plain_types(&mut abi);
        let text = abi.to_sol(&name, Some(ToSolConfig::new().for_sol_macro(true)));
        let mut interface = Self { name, structs: BTreeMap::new(), members: String::new() };
        let mut lines = text.lines().map(str::trim);
        while let Some(line) = lines.next() {
            if let Some(head) = line.strip_prefix("struct ") {
                let fields: Vec<&str> = lines.by_ref().take_while(|field| *field != "}").collect();
                let declaration = format!("{line}\n{}\n}}\n", fields.join("\n"));
                interface.structs.insert(head.trim_end_matches(" {").to_owned(), declaration);
            } else if line.ends_with(';') {
                interface.members.push_str(line);
                interface.members.push('\n');
            }
        }
        interface
    }
}

/// Enums and user-defined value types become the numbers they are stored as; `iono-words` and `iono-primitives`
/// give them their meaning.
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
