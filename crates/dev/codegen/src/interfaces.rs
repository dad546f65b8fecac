//! Writes the interfaces as input for Alloy's `sol!`, in a module for each subject. A struct that several interfaces
//! use becomes one Rust type.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use anyhow::{Context as _, Result};

use crate::solidity::Interface;
use crate::subjects::{SUBJECTS, Subject};

/// The module of the structs that several subjects use.
const SHARED: &str = "shared";
const STRUCT_ATTRIBUTES: &str = "#[derive(serde::Serialize, serde::Deserialize)]";

/// The text of each module by its name. `mod` exports the items of all others.
pub(crate) fn render(interfaces: &[Interface]) -> Result<BTreeMap<&'static str, String>> {
    let structs = Structs::collect(interfaces)?;
    let mut modules = BTreeMap::from([(SHARED, render_shared(&structs)?)]);
    for subject in SUBJECTS {
        modules.insert(subject.name, render_subject(subject, interfaces, &structs)?);
    }
    let mut root = String::new();
    for name in modules.keys() {
        writeln!(root, "mod {name};\npub use {name}::*;")?;
    }
    modules.insert("mod", root);
    Ok(modules)
}

/// How the interfaces use one name of a struct.
#[derive(Default)]
struct Uses<'a> {
    declarations: BTreeSet<&'a str>,
    subjects: BTreeSet<&'static str>,
}

/// Where a struct is defined.
#[derive(PartialEq)]
enum Home {
    /// In each interface that uses it, since they name it alike and mean different things.
    Interface,
    /// In the module of the only subject that uses it.
    Subject(&'static str),
    /// In the module [`SHARED`].
    Shared,
}

impl Uses<'_> {
    fn home(&self) -> Home {
        match self.subjects.first() {
            _ if self.declarations.len() > 1 => Home::Interface,
            Some(subject) if self.subjects.len() == 1 => Home::Subject(subject),
            _ => Home::Shared,
        }
    }
}

/// The structs of all interfaces, by their names.
struct Structs<'a>(BTreeMap<&'a str, Uses<'a>>);

impl<'a> Structs<'a> {
    fn collect(interfaces: &'a [Interface]) -> Result<Self> {
        let mut structs: BTreeMap<&str, Uses> = BTreeMap::new();
        for interface in interfaces {
            let subject = SUBJECTS
                .iter()
                .find(|subject| subject.interfaces.contains(&interface.name.as_str()))
                .with_context(|| format!("add {} to crates/dev/codegen/src/subjects.rs", interface.name))?;
            for (name, declaration) in &interface.structs {
                let uses = structs.entry(name).or_default();
                uses.declarations.insert(declaration);
                uses.subjects.insert(subject.name);
            }
        }
        Ok(Self(structs))
    }

    fn has_home(&self, name: &str, home: &Home) -> bool {
        self.0.get(name).is_some_and(|uses| uses.home() == *home)
    }

    /// The declarations of the structs that meet a condition, sorted by name.
    fn declarations(&self, condition: impl Fn(&Uses) -> bool) -> Vec<&'a str> {
        let selected = self.0.values().filter(|uses| condition(uses));
        selected.flat_map(|uses| uses.declarations.iter().copied()).collect()
    }

    /// Writes `shared.Quorum` for `Quorum`, wherever Solidity names a shared struct as a type.
    fn qualify_shared(&self, solidity: &str) -> String {
        let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
        let mut qualified = String::new();
        for word_and_separator in solidity.split_inclusive(is_separator) {
            let word = word_and_separator.trim_end_matches(is_separator);
            // An event may have the name of a struct.
            let names_a_member = word_and_separator.ends_with('(');
            if !names_a_member && self.has_home(word, &Home::Shared) {
                qualified.push_str(SHARED);
                qualified.push('.');
            }
            qualified.push_str(word_and_separator);
        }
        qualified
    }
}

fn render_shared(structs: &Structs) -> Result<String> {
    let mut text = String::from("//! The structs that several subjects use.\n");
    writeln!(text, "alloy::sol! {{\n#![sol(all_derives)]")?;
    for declaration in structs.declarations(|uses| uses.home() == Home::Shared) {
        writeln!(text, "{STRUCT_ATTRIBUTES}\n{declaration}")?;
    }
    text.push_str("}\n");
    Ok(text)
}

fn render_subject(subject: &Subject, interfaces: &[Interface], structs: &Structs) -> Result<String> {
    let mut own_items = String::new();
    for declaration in structs.declarations(|uses| uses.home() == Home::Subject(subject.name)) {
        writeln!(own_items, "{STRUCT_ATTRIBUTES}\n{declaration}")?;
    }
    for name in subject.interfaces {
        let interface = interfaces.iter().find(|interface| interface.name == *name);
        let interface = interface.with_context(|| format!("the contracts have no interface {name}"))?;
        write_interface(interface, structs, &mut own_items)?;
    }

    let shared =
        structs.declarations(|uses| uses.home() == Home::Shared && uses.subjects.contains(subject.name));
    let mut text = format!("//! {}\n", subject.summary);
    if !shared.is_empty() {
        writeln!(text, "use super::{SHARED};")?;
    }
    writeln!(text, "alloy::sol! {{\n#![sol(all_derives)]")?;
    if !shared.is_empty() {
        writeln!(
            text,
            "// The macro needs these fields to compute selectors. The Rust types are those of the module `{SHARED}`."
        )?;
        writeln!(text, "#[cfg(false)]\nlibrary {SHARED} {{\n{}}}", shared.concat())?;
    }
    writeln!(text, "{}}}", structs.qualify_shared(&own_items))?;
    Ok(text)
}

fn write_interface(interface: &Interface, structs: &Structs, text: &mut String) -> Result<()> {
    writeln!(text, "#[sol(rpc)]\ninterface {} {{", interface.name)?;
    for (name, declaration) in &interface.structs {
        if structs.has_home(name, &Home::Interface) {
            writeln!(text, "{STRUCT_ATTRIBUTES}\n{declaration}")?;
        }
    }
    writeln!(text, "{}}}", interface.members)?;
    Ok(())
}
