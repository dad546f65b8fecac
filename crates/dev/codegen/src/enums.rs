//! The members of Solidity's enums as Rust constants. An ABI does not name them, so they come from the syntax tree.

use std::fmt::Write as _;

use anyhow::{Context as _, Result};
use foundry_compilers::artifacts::{Ast, Node, NodeType};
use heck::{ToShoutySnakeCase as _, ToSnakeCase as _};
use serde::Deserialize;

#[derive(Deserialize)]
struct Member {
    name: String,
}

/// A module for each enum, with a constant for each member.
pub(crate) fn render<'a>(sources: impl Iterator<Item = &'a Ast>) -> Result<String> {
    let mut text = String::new();
    sources.flat_map(|source| &source.nodes).try_for_each(|node| write_enums(node, &mut text))?;
    Ok(text)
}

fn write_enums(node: &Node, text: &mut String) -> Result<()> {
    if node.node_type == NodeType::EnumDefinition {
        let name: String = node.attribute("name").context("an enum without a name")?;
        writeln!(text, "pub mod {} {{", name.to_snake_case())?;
        let members: Vec<Member> = node.attribute("members").context("an enum without members")?;
        for (number, member) in members.iter().enumerate() {
            writeln!(text, "pub const {}: u8 = {number};", member.name.to_shouty_snake_case())?;
        }
        text.push_str("}\n");
    }
    node.nodes.iter().try_for_each(|child| write_enums(child, text))
}
