//! Writes types and signatures in one form, however their source spells them: without modules, aliases of imports,
//! `Self`, and the names of parameters and lifetimes.

use proc_macro2::Span;
use quote::ToTokens;
use syn::visit_mut::{self, VisitMut};
use syn::{FnArg, GenericParam, Generics, Ident, Lifetime, ReceiverKind, ReturnType, Signature, Type};

use super::names::{Definition, Resolver};
use super::sources::Sources;

/// Writes the signatures of one module.
pub(super) struct SignatureWriter<'a> {
    resolver: Resolver<'a>,
    module: &'a [String],
    /// The name for which `Self` stands.
    own_type: Option<String>,
    /// The types and traits of the workspace that were written so far.
    pub(super) mentioned: Vec<Definition<'a>>,
}

impl<'a> SignatureWriter<'a> {
    pub(super) fn new(sources: &'a Sources, module: &'a [String], own_type: Option<String>) -> Self {
        Self { resolver: Resolver::new(sources), module, own_type, mentioned: Vec::new() }
    }

    /// Such as `Option<Amount>`.
    pub(super) fn of_type(&mut self, written: &Type) -> String {
        let mut plain = written.clone();
        self.visit_type_mut(&mut plain);
        text_of(&plain)
    }

    /// Such as `From<Amount>`.
    pub(super) fn of_trait(&mut self, written: &syn::Path) -> String {
        let mut plain = written.clone();
        self.visit_path_mut(&mut plain);
        text_of(&plain)
    }

    /// Such as `<T: Send>`; empty without parameters other than lifetimes.
    pub(super) fn of_generics(&mut self, written: &Generics) -> String {
        let mut plain = written.clone();
        self.visit_generics_mut(&mut plain);
        let parameters =
            plain.params.iter().filter(|parameter| !matches!(parameter, GenericParam::Lifetime(_)));
        let conditions = plain.where_clause.iter().flat_map(|clause| &clause.predicates);
        let all: Vec<String> = parameters.map(text_of).chain(conditions.map(text_of)).collect();
        if all.is_empty() { String::new() } else { format!("<{}>", all.join(", ")) }
    }

    /// Such as `async fn(&self, u64) -> Result<Lease>`.
    pub(super) fn of_function(&mut self, function: &Signature) -> String {
        let keyword = if function.asyncness.is_some() { "async fn" } else { "fn" };
        let generics = self.of_generics(&function.generics);
        let inputs: Vec<String> = function.inputs.iter().map(|input| self.of_input(input)).collect();
        let output = match &function.output {
            ReturnType::Default => String::new(),
            ReturnType::Type(_, output) => format!(" -> {}", self.of_type(output)),
        };
        format!("{keyword}{generics}({}){output}", inputs.join(", "))
    }

    fn of_input(&mut self, input: &FnArg) -> String {
        match input {
            FnArg::Typed(parameter) => self.of_type(&parameter.ty),
            FnArg::Receiver(own) => match &own.kind {
                ReceiverKind::Typed(_, own_type) => format!("self: {}", self.of_type(own_type)),
                ReceiverKind::Reference(_, _, Some(_)) => "&mut self".to_owned(),
                ReceiverKind::Reference(..) => "&self".to_owned(),
                _ => "self".to_owned(),
            },
        }
    }
}

impl VisitMut for SignatureWriter<'_> {
    fn visit_path_mut(&mut self, path: &mut syn::Path) {
        visit_mut::visit_path_mut(self, path);
        let definition = self.resolver.type_at(self.module, path);
        let Some(mut last) = path.segments.last().cloned() else { return };
        let name = match &definition {
            Some(definition) => Some(&definition.name),
            None => self.own_type.as_ref().filter(|_| last.ident == "Self"),
        };
        if let Some(name) = name {
            last.ident = Ident::new(name, Span::call_site());
        }
        *path = last.into();
        self.mentioned.extend(definition);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        reference.lifetime.take_if(|lifetime| lifetime.ident != "static");
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident != "static" {
            *lifetime = Lifetime::new("'_", Span::call_site());
        }
    }

    fn visit_named_arg_mut(&mut self, parameter: &mut syn::NamedArg) {
        parameter.name = None;
        visit_mut::visit_named_arg_mut(self, parameter);
    }
}

/// Prints tokens with spaces at fixed places, and without the commas that end a list of several lines.
fn text_of(tokens: &impl ToTokens) -> String {
    let is_in_word = |character: char| character.is_alphanumeric() || character == '_';
    let mut text = String::new();
    for token in tokens.to_token_stream().to_string().split_whitespace() {
        if text.ends_with(is_in_word) && token.starts_with(is_in_word) {
            text.push(' ');
        }
        text.push_str(token);
    }
    let spacing = [
        (",>", ">"),
        (",)", ")"),
        (",", ", "),
        (";", "; "),
        (":", ": "),
        ("+", " + "),
        ("=", " = "),
        ("->", " -> "),
    ];
    spacing.iter().fold(text, |text, (tight, spaced)| text.replace(tight, spaced))
}
