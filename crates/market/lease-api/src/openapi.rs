//! The OpenAPI document, served at `/v1/openapi.json`: the file `openapi.json` in this crate's folder. A test
//! compares it with the handlers and types.

use axum::response::{IntoResponse as _, Response};
use http::header;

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
    use utoipa::OpenApi as _;

    use crate::ErrorBody;
    use crate::handlers::{
        self, accesses, blobs, challenge, files, gpu_check, network, replicas, round, volumes,
    };

    /// The document as the handlers and types describe it.
    #[derive(utoipa::OpenApi)]
    #[openapi(
        info(
            title = "Ionosphere lease API",
            version = "1",
            description = "A lease's interface at its provider. Callers show a client certificate that their key has authorised; docs/reference/lease-api.md says how one is made.",
            license(name = "Apache-2.0", identifier = "Apache-2.0")
        ),
        servers(),
        components(schemas(ErrorBody)),
        paths(
            handlers::provider, handlers::bid, handlers::put_manifest, handlers::get_manifest, handlers::status,
            handlers::logs, handlers::events, handlers::shell, handlers::quote, handlers::restart, files::copy_in,
            files::copy_out, files::upload_state, files::upload_file, files::download, files::delete_volumes,
            replicas::forward, replicas::stats, replicas::unfinished_lines, accesses::accesses, handlers::earnings,
            blobs::blob_states, blobs::put_blob, blobs::copy_in_blob,
            volumes::snapshot, volumes::restore_volume, volumes::finish_restore,
            network::join_network, network::network, network::leave_network,
            challenge::heartbeat, challenge::put_secret, challenge::challenge, challenge::answer,
            challenge::upload, challenge::download, round::join_round, round::ask_round, round::round_work,
            round::part_proof,
            gpu_check::join_gpu_check, gpu_check::gpu_work, gpu_check::gpu_opening,
        ),
        tags(
            (name = "public", description = "For everybody"),
            (name = "lease", description = "For the escrow account's owner and delegates"),
            (name = "challenge", description = "For Slark operators, which prove by their secrets who they are")
        )
    )]
    struct Document;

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
    fn the_committed_document_describes_the_handlers() {
        let described = Document::openapi().to_pretty_json().unwrap() + "\n";
        if std::env::var_os("UPDATE").is_some() {
            let path = concat!(env!("CARGO_MANIFEST_DIR"), "/openapi.json");
            return std::fs::write(path, described).unwrap();
        }
        assert_eq!(super::text(), described, "run it with UPDATE=1 and review the diff");
    }
}
