//! `build` of a service, which manifests and Compose files write alike.

use std::path::PathBuf;

use crate::build::Dockerfile;
use crate::interpolate::Lookup;
use crate::yaml::YamlNode;

use super::env;
use super::reader::Reader;

/// Keys of the Compose specification that do not change what the image does.
const LEFT_OUT: [&str; 9] =
    ["cache_from", "cache_to", "labels", "no_cache", "platforms", "provenance", "pull", "sbom", "tags"];

/// Reads `build`, which is either the path of a folder or a map with that path under `context`. A build argument that
/// is named without a value gets its value from `lookup`.
pub(crate) fn read(node: &YamlNode, lookup: Lookup<'_>, reader: &mut Reader) -> Dockerfile {
    if node.as_text().is_none() {
        reader.compose_keys(node, "build", &["context", "dockerfile", "target", "args"], &LEFT_OUT);
    }
    let context = node.as_text().or_else(|| reader.text_at(node, "context")).unwrap_or(".");
    if context.contains("://") || context.starts_with("git@") {
        reader.error(node.position, "build: the context is a folder of this machine; clone the repository");
    }
    let context = PathBuf::from(context);
    let mut args = std::collections::BTreeMap::new();
    if let Some(node) = node.get("args") {
        env::assign(&mut args, node, "args", lookup, reader);
    }
    Dockerfile {
        path: context.join(reader.text_at(node, "dockerfile").unwrap_or("Dockerfile")),
        context,
        target: reader.text_at(node, "target").map(str::to_owned),
        args,
    }
}
