//! The configuration of an uploaded image. The engine gets a new one with only the known keys: Go matches keys in any
//! case, so it could find other layers or labels in the tenant's document than this module does.

use iono_runtime::blobs::BlobDigest;
use serde_json::{Map, Value, json};

use crate::engine::labels::UPLOADED_IMAGE;

pub(super) const MAX_CONFIG_BYTES: u64 = 1 << 20;
/// Maximum number of layers of an uploaded image; the engine's overlay driver stacks no more.
const MAX_LAYERS: usize = 128;
const IMAGE_KEYS: [&str; 4] = ["architecture", "variant", "os", "created"];
const PROCESS_KEYS: [&str; 8] =
    ["User", "Env", "Entrypoint", "Cmd", "WorkingDir", "Volumes", "ExposedPorts", "StopSignal"];

#[derive(Debug)]
pub(super) struct ImageConfig {
    document: Value,
    /// The digests of the uncompressed layers, the lowest first.
    pub(super) layers: Vec<BlobDigest>,
}

impl ImageConfig {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let document: Value = serde_json::from_slice(bytes).map_err(|_| "its configuration is not JSON")?;
        let layers: Vec<BlobDigest> = serde_json::from_value(document["rootfs"]["diff_ids"].clone())
            .map_err(|_| "its configuration has no list of SHA-256 digests in `rootfs.diff_ids`")?;
        if !(1..=MAX_LAYERS).contains(&layers.len()) {
            return Err(format!("it has {} layers, and must have 1 to {MAX_LAYERS}", layers.len()));
        }
        if document["os"] != "linux" {
            return Err("it is not an image for Linux".to_owned());
        }
        Ok(Self { document, layers })
    }

    /// The document for the engine, with these layers in place of the tenant's.
    pub(super) fn for_engine(&self, layers: &[BlobDigest], owner_hash: &str) -> String {
        let mut image = only(&self.document, &IMAGE_KEYS);
        image["rootfs"] = json!({"type": "layers", "diff_ids": layers});
        image["config"] = only(&self.document["config"], &PROCESS_KEYS);
        image["config"]["Labels"] = json!({UPLOADED_IMAGE: owner_hash});
        image.to_string()
    }
}

fn only(object: &Value, keys: &[&str]) -> Value {
    let present = keys.iter().filter_map(|key| Some(((*key).to_owned(), object.get(*key)?.clone())));
    Value::Object(present.collect::<Map<_, _>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SENT: BlobDigest = BlobDigest([1; 32]);
    const SALTED: BlobDigest = BlobDigest([2; 32]);

    #[test]
    fn the_engine_gets_the_process_and_none_of_the_tenants_layers_or_labels() {
        let sent = json!({
            "os": "linux",
            "rootfs": {"diff_ids": [SENT]},
            "RootFS": {"diff_ids": [SENT, SENT]},
            "config": {"Cmd": ["train"], "Labels": {"a": "b"}, "labels": null},
        });
        let config = ImageConfig::parse(sent.to_string().as_bytes()).unwrap();
        assert_eq!(config.layers, [SENT]);
        let expected = json!({
            "os": "linux",
            "rootfs": {"type": "layers", "diff_ids": [SALTED]},
            "config": {"Cmd": ["train"], "Labels": {UPLOADED_IMAGE: "owner"}},
        });
        assert_eq!(serde_json::from_str::<Value>(&config.for_engine(&[SALTED], "owner")).unwrap(), expected);
    }

    #[test]
    fn a_configuration_that_cannot_run_is_refused() {
        for sent in [
            json!([]),
            json!({"os": "linux", "rootfs": {"diff_ids": []}}),
            json!({"os": "linux", "rootfs": {"diff_ids": ["../2/ab"]}}),
            json!({"os": "linux", "rootfs": {"diff_ids": vec![SENT; 129]}}),
            json!({"os": "windows", "rootfs": {"diff_ids": [SENT]}}),
        ] {
            assert!(ImageConfig::parse(sent.to_string().as_bytes()).is_err(), "{sent}");
        }
    }
}
