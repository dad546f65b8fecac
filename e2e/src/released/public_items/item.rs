//! What the source of a single item says: its name, whether it is public, and its derived traits.

use proc_macro2::{Ident, TokenStream, TokenTree};
use syn::punctuated::Punctuated;
use syn::{Attribute, Item, ItemMacro, Token, Visibility};

/// The name that an item defines in its module.
pub(super) fn name(item: &Item) -> Option<String> {
    match item {
        Item::Macro(call) => type_defined_by(call),
        _ => head(item).map(|head| head.name.to_string()),
    }
}

/// Whether other crates may use an item, provided that a public path leads to it.
pub(super) fn is_public(item: &Item) -> bool {
    match item {
        Item::Macro(call) => type_defined_by(call).is_some(),
        _ => head(item).is_some_and(|head| is_offered(head.visibility, head.attributes)),
    }
}

/// Whether something is `pub`, and neither hidden from the reference nor only for tests.
pub(super) fn is_offered(visibility: &Visibility, attributes: &[Attribute]) -> bool {
    matches!(visibility, Visibility::Public(_))
        && !has_attribute(attributes, "doc", "hidden")
        && !is_for_tests(attributes)
}

/// Whether something is compiled only for tests.
pub(super) fn is_for_tests(attributes: &[Attribute]) -> bool {
    has_attribute(attributes, "cfg", "test")
}

/// The traits in `#[derive(..)]`, without their modules.
pub(super) fn derived_traits(attributes: &[Attribute]) -> Vec<String> {
    attributes
        .iter()
        .filter(|attribute| attribute.path().is_ident("derive"))
        .filter_map(|derive| {
            derive.parse_args_with(Punctuated::<syn::Path, Token![,]>::parse_terminated).ok()
        })
        .flatten()
        .filter_map(|path| path.segments.last().map(|last| last.ident.to_string()))
        .collect()
}

/// The variants in a call such as `tiers! { Compute { Basic = "basic", .. } }`.
pub(super) fn variants_defined_by(call: &ItemMacro) -> Vec<String> {
    match call.mac.tokens.clone().into_iter().last() {
        Some(TokenTree::Group(body)) => words(body.stream()).collect(),
        _ => Vec::new(),
    }
}

/// The type of a call such as `id!(LeaseId, u64)`. Macros are not expanded: those of the workspace define a public
/// type, whose name is their first word. A call with a path, such as `alloy::sol!`, is not one of them.
fn type_defined_by(call: &ItemMacro) -> Option<String> {
    let is_macro_definition = call.ident.is_some();
    if is_macro_definition || call.mac.path.get_ident().is_none() {
        return None;
    }
    words(call.mac.tokens.clone()).next().filter(|word| word.starts_with(char::is_uppercase))
}

/// The identifiers outside of all brackets, which leaves out doc comments.
fn words(tokens: TokenStream) -> impl Iterator<Item = String> {
    tokens.into_iter().filter_map(|token| match token {
        TokenTree::Ident(word) => Some(word.to_string()),
        _ => None,
    })
}

fn has_attribute(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    attributes
        .iter()
        .filter(|attribute| attribute.path().is_ident(name))
        .any(|attribute| attribute.parse_args::<Ident>().is_ok_and(|found| found == argument))
}

/// What all named items have in common.
struct Head<'a> {
    name: &'a Ident,
    visibility: &'a Visibility,
    attributes: &'a [Attribute],
}

fn head(item: &Item) -> Option<Head<'_>> {
    Some(match item {
        Item::Const(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Enum(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Fn(it) => Head { name: &it.sig.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Mod(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Static(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Struct(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Trait(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        Item::Type(it) => Head { name: &it.ident, visibility: &it.vis, attributes: &it.attrs },
        _ => return None,
    })
}
