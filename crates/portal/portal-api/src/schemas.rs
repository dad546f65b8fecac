//! The JSON schemas of answers, from which the clients' types are generated.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value};

/// A generator whose schemas refer to each other as those of an OpenAPI document do.
pub(crate) fn generator_of_answers() -> SchemaGenerator {
    let mut settings = SchemaSettings::draft2020_12().for_serialize();
    settings.definitions_path = "/components/schemas".into();
    settings.with_transform(RecursiveTransform(reword_description)).into_generator()
}

/// The schemas of all named types that the generator has seen.
pub(crate) fn definitions(generator: &mut SchemaGenerator) -> Map<String, Value> {
    generator.take_definitions(true)
}

fn reword_description(schema: &mut Schema) {
    if let Some(Value::String(comment)) = schema.get_mut("description") {
        *comment = for_json(comment);
    }
}

/// Adapts a doc comment for a JSON schema. Descriptions are the comments of Rust's types, which have its `None`, its
/// links and its line breaks.
fn for_json(comment: &str) -> String {
    let paragraphs: Vec<String> =
        comment.split("\n\n").map(|paragraph| paragraph.replace('\n', " ")).collect();
    let mut text = paragraphs.join("\n\n").replace("`None`", "`null`");
    while let Some(start) = text.find("`](")
        && let Some(length) = text[start..].find(')')
    {
        text.replace_range(start..=start + length, "`]");
    }
    text.replace("[`", "`").replace("`]", "`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_has_nothing_of_rust() {
        let comment = "Set by [`refresh`](Self::refresh) (or not);\n`None` for [`Gap`].\n\nMore.";
        assert_eq!(for_json(comment), "Set by `refresh` (or not); `null` for `Gap`.\n\nMore.");
    }
}
