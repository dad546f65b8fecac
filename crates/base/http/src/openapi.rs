//! Parts of OpenAPI documents, from the JSON schemas that `schemars` derives for Rust's types.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

/// Settings with which schemas refer to each other as those of an OpenAPI document do.
#[must_use]
pub fn schema_settings() -> SchemaSettings {
    let mut settings = SchemaSettings::draft2020_12();
    settings.definitions_path = "/components/schemas".into();
    settings.with_transform(RecursiveTransform(reword_description))
}

/// Describes a query, in which each field of `T` is a parameter.
pub fn query_parameters<T: JsonSchema>(generator: &mut SchemaGenerator) -> Vec<Value> {
    let object = T::json_schema(generator).to_value();
    let required = object["required"].as_array().cloned().unwrap_or_default();
    let fields = object["properties"].as_object().into_iter().flatten();
    let describe = |(name, field): (&String, &Value)| {
        json!({
            "name": name,
            "in": "query",
            "required": required.iter().any(|other| other == name),
            "description": field["description"],
            "schema": parameter_schema(field),
        })
    };
    fields.map(describe).collect()
}

/// The schema of a body of any bytes.
#[must_use]
pub fn binary_schema() -> Value {
    json!({"type": "string", "format": "binary"})
}

fn parameter_schema(field: &Value) -> Value {
    let mut schema = field.clone();
    // A query has no `null`: a parameter is left out instead.
    if let Some(kind) = field["type"].as_array().and_then(|kinds| kinds.first()) {
        schema["type"] = kind.clone();
    }
    if let Some(keywords) = schema.as_object_mut() {
        keywords.retain(|keyword, value| keyword != "description" && !value.is_null());
    }
    schema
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
