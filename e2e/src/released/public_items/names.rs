//! Follows paths and imports to the items that they name.

use syn::Item;

use super::item;
use super::sources::{ModulePath, Sources};

/// An item of the workspace, at the place where it is written.
#[derive(Clone)]
pub(super) struct Definition<'a> {
    pub(super) module: &'a [String],
    pub(super) name: String,
    pub(super) item: &'a Item,
}

/// A name that a module offers to other crates.
pub(super) struct Export<'a> {
    pub(super) name: String,
    /// `None` for an item of a third party.
    pub(super) definition: Option<Definition<'a>>,
}

impl Definition<'_> {
    /// Its path through all modules, including private ones.
    pub(super) fn full_path(&self) -> Vec<String> {
        [self.module, std::slice::from_ref(&self.name)].concat()
    }

    fn is_module(&self) -> bool {
        matches!(self.item, Item::Mod(_))
    }
}

/// Looks names up in parsed crates.
pub(super) struct Resolver<'a> {
    sources: &'a Sources,
    /// The lookups that have not returned yet, by module and name. Imports can form circles, as in
    /// `mod parse; use parse::parse;`.
    pending: Vec<(ModulePath, String)>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(sources: &'a Sources) -> Self {
        Self { sources, pending: Vec::new() }
    }

    /// The public items of a module, and what it re-exports.
    pub(super) fn exports(&mut self, module: &[String]) -> Vec<Export<'a>> {
        let own = self.definitions(module).filter(|definition| item::is_public(definition.item));
        let mut exports: Vec<Export<'a>> =
            own.map(|own| Export { name: own.name.clone(), definition: Some(own) }).collect();
        let sources = self.sources;
        for import in sources.modules[module].imports.iter().filter(|import| import.is_public) {
            let Some(name) = &import.name else {
                if let Some(other) = self.module_at(module, &import.path) {
                    exports.extend(self.exports(&other));
                }
                continue;
            };
            let found = self.items_at(module, &import.path);
            if found.is_empty() {
                exports.push(Export { name: name.clone(), definition: None });
            }
            let public = found.into_iter().filter(|definition| item::is_public(definition.item));
            exports.extend(public.map(|found| Export { name: name.clone(), definition: Some(found) }));
        }
        exports
    }

    /// The type or trait that a path in a module names; `None` if it is not of the workspace.
    pub(super) fn type_at(&mut self, from: &[String], path: &syn::Path) -> Option<Definition<'a>> {
        let path: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        self.items_at(from, &path).into_iter().find(|definition| !definition.is_module())
    }

    /// There can be several, since a function may have the name of a module.
    fn items_at(&mut self, from: &[String], path: &[String]) -> Vec<Definition<'a>> {
        let Some((name, modules)) = path.split_last() else { return Vec::new() };
        match self.module_at(from, modules) {
            Some(module) => self.look_up(&module, name),
            None => Vec::new(),
        }
    }

    fn module_at(&mut self, from: &[String], path: &[String]) -> Option<ModulePath> {
        let mut module = from.to_vec();
        for segment in path {
            match segment.as_str() {
                "self" => {}
                "crate" => module.truncate(1),
                "super" => module.truncate(module.len() - 1),
                name if self.sources.modules.contains_key(std::slice::from_ref(segment)) => {
                    module = vec![name.to_owned()];
                }
                name => {
                    module = self.look_up(&module, name).iter().find(|found| found.is_module())?.full_path()
                }
            }
        }
        Some(module)
    }

    /// What a name means inside a module.
    fn look_up(&mut self, module: &[String], name: &str) -> Vec<Definition<'a>> {
        let mut found: Vec<_> =
            self.definitions(module).filter(|definition| definition.name == name).collect();
        let lookup = (module.to_vec(), name.to_owned());
        if self.pending.contains(&lookup) {
            return found;
        }
        self.pending.push(lookup);
        let sources = self.sources;
        let imports = &sources.modules[module].imports;
        let mut is_imported = false;
        for import in imports.iter().filter(|import| import.name.as_deref() == Some(name)) {
            is_imported = true;
            found.extend(self.items_at(module, &import.path));
        }
        // A name that is defined or imported by itself hides those of `path::*`.
        if found.is_empty() && !is_imported {
            for glob in imports.iter().filter(|import| import.name.is_none()) {
                if let Some(other) = self.module_at(module, &glob.path) {
                    found.extend(self.look_up(&other, name));
                }
            }
        }
        self.pending.pop();
        found
    }

    /// The items that are written in a module.
    fn definitions(&self, module: &[String]) -> impl Iterator<Item = Definition<'a>> + use<'a> {
        self.sources.modules.get_key_value(module).into_iter().flat_map(|(module, content)| {
            content.items.iter().filter_map(|item| Some(Definition { module, name: item::name(item)?, item }))
        })
    }
}
