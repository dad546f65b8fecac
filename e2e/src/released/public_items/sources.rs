//! Parses crates of the workspace into their modules.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use syn::{Item, ItemMod, UseTree};

use super::item;

/// A crate's name, followed by the modules that lead to one of them.
pub(super) type ModulePath = Vec<String>;

/// The modules of some crates, and of all crates of the workspace on which they depend.
#[derive(Default)]
pub(super) struct Sources {
    pub(super) modules: BTreeMap<ModulePath, Module>,
}

/// The content of a module.
#[derive(Default)]
pub(super) struct Module {
    pub(super) items: Vec<Item>,
    pub(super) imports: Vec<Import>,
}

/// One name of a `use` declaration.
pub(super) struct Import {
    /// What it is called in the importing module; `None` for `path::*`.
    pub(super) name: Option<String>,
    pub(super) path: Vec<String>,
    pub(super) is_public: bool,
}

impl Sources {
    /// Finds the crates by their names in the workspace's manifest, so their folders do not matter.
    pub(super) fn load(workspace: &Path, crates: &[&str]) -> Result<Self> {
        let folders = crate_folders(workspace)?;
        let mut sources = Self::default();
        let mut waiting: Vec<String> = crates.iter().map(|name| (*name).to_owned()).collect();
        while let Some(name) = waiting.pop() {
            let folder = folders.get(&name).with_context(|| format!("the workspace has no crate {name}"))?;
            let root = vec![name];
            if sources.modules.contains_key(&root) {
                continue;
            }
            sources.add_module(root, parse(&folder.join("src/lib.rs"))?, &folder.join("src"))?;
            waiting.extend(dependencies(folder)?.into_iter().filter(|name| folders.contains_key(name)));
        }
        Ok(sources)
    }

    /// Adds a module and those below it, whose files are in `folder`.
    fn add_module(&mut self, path: ModulePath, items: Vec<Item>, folder: &Path) -> Result<()> {
        let mut module = Module::default();
        for mut item in items {
            match &mut item {
                Item::Mod(child) if item::is_for_tests(&child.attrs) => continue,
                Item::Mod(child) => self.add_child(&path, child, folder)?,
                Item::Use(declaration) => {
                    let is_public = item::is_offered(&declaration.vis, &declaration.attrs);
                    module.add_imports(&[], &declaration.tree, is_public);
                }
                _ => {}
            }
            module.items.push(item);
        }
        self.modules.insert(path, module);
        Ok(())
    }

    fn add_child(&mut self, parent: &[String], child: &mut ItemMod, parent_folder: &Path) -> Result<()> {
        let name = child.ident.to_string();
        let folder = parent_folder.join(&name);
        let items = match child.content.take() {
            Some((_braces, items)) => items,
            None if folder.join("mod.rs").is_file() => parse(&folder.join("mod.rs"))?,
            None => parse(&folder.with_extension("rs"))?,
        };
        self.add_module([parent, &[name]].concat(), items, &folder)
    }
}

impl Module {
    /// Adds each name of a tree such as `a::{self, b as c, d::*}`.
    fn add_imports(&mut self, prefix: &[String], tree: &UseTree, is_public: bool) {
        // In a list, `self` stands for the module before the list.
        let path_to = |last: &syn::Ident| {
            let mut path = prefix.to_vec();
            if last != "self" {
                path.push(last.to_string());
            }
            path
        };
        match tree {
            UseTree::Path(step) => self.add_imports(&path_to(&step.ident), &step.tree, is_public),
            UseTree::Group(list) => {
                list.items.iter().for_each(|tree| self.add_imports(prefix, tree, is_public))
            }
            UseTree::Glob(_) => self.imports.push(Import { name: None, path: prefix.to_vec(), is_public }),
            UseTree::Name(last) => {
                let path = path_to(&last.ident);
                self.imports.push(Import { name: path.last().cloned(), path, is_public });
            }
            UseTree::Rename(last) => {
                let name = Some(last.rename.to_string());
                self.imports.push(Import { name, path: path_to(&last.ident), is_public });
            }
        }
    }
}

fn parse(file: &Path) -> Result<Vec<Item>> {
    let text = fs::read_to_string(file).with_context(|| file.display().to_string())?;
    Ok(syn::parse_file(&text).with_context(|| file.display().to_string())?.items)
}

/// The folder of each library of the workspace, by its name in Rust.
fn crate_folders(workspace: &Path) -> Result<BTreeMap<String, PathBuf>> {
    let manifest = read_manifest(workspace)?;
    let listed = manifest.get("workspace").and_then(|table| table.get("dependencies")?.as_table());
    let folders =
        listed.context("the workspace lists no dependencies")?.iter().filter_map(|(name, entry)| {
            let folder = workspace.join(entry.get("path")?.as_str()?);
            Some((rust_name(name), folder))
        });
    Ok(folders.collect())
}

fn dependencies(folder: &Path) -> Result<Vec<String>> {
    let manifest = read_manifest(folder)?;
    let listed = manifest.get("dependencies").and_then(toml::Value::as_table);
    Ok(listed.into_iter().flatten().map(|(name, _)| rust_name(name)).collect())
}

fn read_manifest(folder: &Path) -> Result<toml::Table> {
    let file = folder.join("Cargo.toml");
    let text = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
    Ok(toml::from_str(&text)?)
}

fn rust_name(package: &str) -> String {
    package.replace('-', "_")
}
