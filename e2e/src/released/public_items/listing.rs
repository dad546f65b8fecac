//! Walks from the roots of crates along public paths, and writes a line for each item on the way.

use std::collections::{BTreeMap, BTreeSet};

use syn::{
    Attribute, Fields, Generics, ImplItem, Item, ItemImpl, ItemTrait, TraitItem, Type, TypeParamBound,
};

use super::item;
use super::names::{Definition, Resolver};
use super::signature::SignatureWriter;
use super::sources::Sources;
use crate::released::Interface;

/// No program of a user relies on these traits: nobody can call the first, and the others generate the portal's
/// types and the OpenAPI document.
const UNLISTED_TRAITS: [&str; 3] = ["Drop", "TS", "ToSchema"];

/// An `impl` block, and the module in which it is written.
#[derive(Clone, Copy)]
struct Implementation<'a> {
    module: &'a [String],
    block: &'a ItemImpl,
}

/// The lines so far.
pub(super) struct Listing<'a> {
    sources: &'a Sources,
    /// By the full path of their type.
    implementations: BTreeMap<Vec<String>, Vec<Implementation<'a>>>,
    /// The types and traits that the lines name.
    mentioned: Vec<Definition<'a>>,
    interface: Interface,
}

impl<'a> Listing<'a> {
    /// Lists all public items of `crates`.
    pub(super) fn of(sources: &'a Sources, crates: &[&str]) -> Interface {
        let implementations = implementations(sources);
        let mut listing =
            Self { sources, implementations, mentioned: Vec::new(), interface: Interface::default() };
        for name in crates {
            listing.add_exports(name, &[(*name).to_owned()]);
        }
        listing.add_types_outside_of(crates);
        listing.interface
    }

    /// A user can read the fields and call the methods of any type in a signature, also without linking its crate.
    /// Such a type is listed as `crate::Name`, for its own crate and for each that re-exports it. So it may move to
    /// another crate, as long as its earlier path still leads to it.
    fn add_types_outside_of(&mut self, crates: &[&str]) {
        let mut foreign = BTreeSet::new();
        for definition in std::mem::take(&mut self.mentioned) {
            let home = definition.module[0].as_str();
            if !crates.contains(&home) && foreign.insert(definition.full_path()) {
                self.add_item(&format!("{home}::{}", definition.name), &definition);
            }
        }
        let sources = self.sources;
        for module in sources.modules.keys() {
            if let [name] = &module[..]
                && !crates.contains(&name.as_str())
            {
                self.add_re_exports(name, &foreign);
            }
        }
    }

    /// Lists those of `types`, given by their full paths, that a crate exports at its root.
    fn add_re_exports(&mut self, crate_name: &str, types: &BTreeSet<Vec<String>>) {
        for export in Resolver::new(self.sources).exports(&[crate_name.to_owned()]) {
            if let Some(definition) = export.definition
                && types.contains(&definition.full_path())
            {
                self.add_item(&format!("{crate_name}::{}", export.name), &definition);
            }
        }
    }

    fn add_exports(&mut self, path: &str, module: &[String]) {
        for export in Resolver::new(self.sources).exports(module) {
            let path = format!("{path}::{}", export.name);
            match export.definition {
                Some(definition) => self.add_item(&path, &definition),
                None => self.add(&path, "re-export"),
            }
        }
    }

    fn add_item(&mut self, path: &str, definition: &Definition<'a>) {
        let mut writer = SignatureWriter::new(self.sources, definition.module, Some(definition.name.clone()));
        match definition.item {
            Item::Mod(_) => {
                self.add(path, "mod");
                self.add_exports(path, &definition.full_path());
            }
            Item::Fn(function) => self.add(path, &writer.of_function(&function.sig)),
            Item::Const(constant) => self.add(path, &format!("const {}", writer.of_type(&constant.ty))),
            Item::Static(value) => self.add(path, &format!("static {}", writer.of_type(&value.ty))),
            Item::Type(alias) => {
                let generics = writer.of_generics(&alias.generics);
                self.add(path, &format!("type{generics} = {}", writer.of_type(&alias.ty)));
            }
            Item::Struct(data) => {
                self.add_type(path, &data.generics, &data.attrs, &mut writer);
                self.add_fields(
                    path,
                    &data.fields,
                    |field| item::is_offered(&field.vis, &field.attrs),
                    &mut writer,
                );
            }
            Item::Enum(data) => {
                self.add_type(path, &data.generics, &data.attrs, &mut writer);
                for variant in &data.variants {
                    let path = format!("{path}::{}", variant.ident);
                    self.add(&path, "variant");
                    self.add_fields(&path, &variant.fields, |_| true, &mut writer);
                }
            }
            Item::Macro(call) => {
                self.add(path, "type");
                for variant in item::variants_defined_by(call) {
                    self.add(&format!("{path}::{variant}"), "variant");
                }
            }
            Item::Trait(declared) => self.add_trait(path, declared, &mut writer),
            _ => {}
        }
        self.mentioned.extend(writer.mentioned);
        for implementation in self.implementations.get(&definition.full_path()).cloned().unwrap_or_default() {
            self.add_implementation(path, &definition.name, implementation);
        }
    }

    fn add_type(
        &mut self,
        path: &str,
        generics: &Generics,
        attributes: &[Attribute],
        writer: &mut SignatureWriter,
    ) {
        self.add(path, &format!("type{}", writer.of_generics(generics)));
        for name in item::derived_traits(attributes) {
            self.add_implemented_trait(path, &name);
        }
    }

    fn add_fields(
        &mut self,
        path: &str,
        fields: &Fields,
        is_public: fn(&syn::Field) -> bool,
        writer: &mut SignatureWriter,
    ) {
        for (position, field) in fields.iter().enumerate().filter(|(_, field)| is_public(field)) {
            let name = field.ident.as_ref().map_or_else(|| position.to_string(), ToString::to_string);
            self.add(&format!("{path}.{name}"), &writer.of_type(&field.ty));
        }
    }

    /// Users implement traits, so each member without a default and each supertrait is a requirement.
    fn add_trait(&mut self, path: &str, declared: &ItemTrait, writer: &mut SignatureWriter) {
        let line = format!("{path}: trait{}", writer.of_generics(&declared.generics));
        self.interface.add(&line);
        for bound in &declared.supertraits {
            if let TypeParamBound::Trait(supertrait) = bound {
                self.interface.add_requirement(&line, &writer.of_trait(&supertrait.path));
            }
        }
        for member in &declared.items {
            let (name, signature, has_default) = match member {
                TraitItem::Fn(it) => (&it.sig.ident, writer.of_function(&it.sig), it.default.is_some()),
                TraitItem::Const(it) => {
                    (&it.ident, format!("const {}", writer.of_type(&it.ty)), it.default.is_some())
                }
                TraitItem::Type(it) => (&it.ident, "type".to_owned(), it.default.is_some()),
                _ => continue,
            };
            self.add(&format!("{path}::{name}"), &signature);
            if !has_default {
                self.interface.add_requirement(&line, &name.to_string());
            }
        }
    }

    fn add_implementation(&mut self, path: &str, own_type: &str, implementation: Implementation<'a>) {
        let mut writer = SignatureWriter::new(self.sources, implementation.module, Some(own_type.to_owned()));
        if let Some((implemented, _)) = &implementation.block.trait_ {
            let name = writer.of_trait(implemented);
            // Users cannot see `From<Private>`.
            if writer.mentioned.iter().all(|definition| item::is_public(definition.item)) {
                self.add_implemented_trait(path, &name);
            }
            return;
        }
        for member in &implementation.block.items {
            match member {
                ImplItem::Fn(it) if item::is_offered(&it.vis, &it.attrs) => {
                    self.add(&format!("{path}::{}", it.sig.ident), &writer.of_function(&it.sig));
                }
                ImplItem::Const(it) if item::is_offered(&it.vis, &it.attrs) => {
                    self.add(&format!("{path}::{}", it.ident), &format!("const {}", writer.of_type(&it.ty)));
                }
                _ => {}
            }
        }
        self.mentioned.extend(writer.mentioned);
    }

    fn add_implemented_trait(&mut self, path: &str, name: &str) {
        if !UNLISTED_TRAITS.contains(&name) {
            self.add(path, &format!("impl {name}"));
        }
    }

    fn add(&mut self, path: &str, signature: &str) {
        self.interface.add(format!("{path}: {signature}"));
    }
}

/// Sorts all `impl` blocks by their type, since they can be in any module of its crate.
fn implementations(sources: &Sources) -> BTreeMap<Vec<String>, Vec<Implementation<'_>>> {
    let mut resolver = Resolver::new(sources);
    let mut by_type: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (module, content) in &sources.modules {
        for item in &content.items {
            if let Item::Impl(block) = item
                && !item::is_for_tests(&block.attrs)
                && let Type::Path(own_type) = &*block.self_ty
                && let Some(definition) = resolver.type_at(module, &own_type.path)
            {
                by_type.entry(definition.full_path()).or_default().push(Implementation { module, block });
            }
        }
    }
    by_type
}
