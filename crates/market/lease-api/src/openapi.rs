//! The OpenAPI document, served at `/v1/openapi.json`: the file `openapi.json` in this crate's folder. A test
//! compares it with the list in `operations` and with the types.

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod description;
#[cfg(test)]
mod operations;
#[cfg(test)]
mod queries;

use axum::response::{IntoResponse as _, Response};
use http::header;

#[cfg(test)]
pub(crate) use self::description::AnyObject;

/// The OpenAPI document as JSON text.
#[must_use]
pub fn text() -> &'static str {
    include_str!("../openapi.json")
}

pub(crate) fn document() -> Response {
    ([(header::CONTENT_TYPE, "application/json")], text()).into_response()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use serde_json::Value;

    use super::{description, operations};

    /// Checks rules of OpenAPI 3.1 that the types do not enforce, for the parts that this document uses.
    fn faults(document: &Value) -> Vec<String> {
        let mut faults = Vec::new();
        let schemas = &document["components"]["schemas"];
        walk(document, "", &mut |place, value| {
            if let Some(to) = value.get("$ref").and_then(Value::as_str)
                && to.strip_prefix("#/components/schemas/").is_none_or(|name| schemas.get(name).is_none())
            {
                faults.push(format!("{place}: {to} is not there"));
            }
        });
        for (path, item) in document["paths"].as_object().unwrap() {
            for (method, operation) in item.as_object().unwrap() {
                let mut need = |holds: bool, what: &str| {
                    if !holds {
                        faults.push(format!("{method} {path}: {what}"));
                    }
                };
                let parameters = operation["parameters"].as_array().map_or(&[][..], Vec::as_slice);
                let in_path = |name: &str| {
                    parameters.iter().any(|p| p["name"] == name && p["in"] == "path" && p["required"] == true)
                };
                let names = path.split(['{', '}']).skip(1).step_by(2);
                need(names.clone().all(in_path), "a parameter of the path is not described");
                need(parameters.iter().all(|p| p["schema"].is_object()), "a parameter has no schema");
                let responses = operation["responses"].as_object().unwrap();
                need(!responses.is_empty(), "there is no response");
                need(
                    responses.values().all(|r| r["description"].is_string()),
                    "a response has no description",
                );
                let bodies = responses.values().chain(operation.get("requestBody"));
                for (media, content) in bodies.filter_map(|body| body["content"].as_object()).flatten() {
                    let kind = &content["schema"]["type"];
                    let right = match media.as_str() {
                        "application/x-tar" | "application/octet-stream" => {
                            kind == "string" && content["schema"]["format"] == "binary"
                        }
                        _ => kind == "object" || content["schema"]["$ref"].is_string(),
                    };
                    need(right, &format!("a body of {media} is typed as {kind}"));
                }
            }
        }
        faults
    }

    fn walk(value: &Value, place: &str, look: &mut impl FnMut(&str, &Value)) {
        look(place, value);
        match value {
            Value::Object(fields) => {
                fields.iter().for_each(|(name, inner)| walk(inner, &format!("{place}/{name}"), look));
            }
            Value::Array(items) => items.iter().for_each(|inner| walk(inner, place, look)),
            _ => {}
        }
    }

    #[test]
    fn clients_can_be_made_from_the_document() {
        let document: Value = serde_json::from_str(super::text()).unwrap();
        assert_eq!(document["openapi"], "3.1.0");
        assert_eq!(faults(&document), Vec::<String>::new());
    }

    /// `UPDATE=1 cargo test -p iono-lease-api openapi` updates the file.
    #[test]
    fn the_committed_document_describes_the_operations() {
        let described = format!("{:#}\n", description::document(operations::by_tag()));
        if std::env::var_os("UPDATE").is_some() {
            let path = concat!(env!("CARGO_MANIFEST_DIR"), "/openapi.json");
            return std::fs::write(path, described).unwrap();
        }
        assert_eq!(super::text(), described, "run it with UPDATE=1 and review the diff");
    }
}
