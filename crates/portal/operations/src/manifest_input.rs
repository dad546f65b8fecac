//! A manifest that comes in a request, with the files that it refers to.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use iono_client::{Error, ErrorContext, ErrorKind, Manifest, Result};
use iono_manifest::{MAX_FILE_BYTES, MAX_TEXT_BYTES};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::local_access::LocalAccess;

/// Largest number of attached files.
const MAX_ATTACHMENTS: usize = 32;

/// A manifest with the files that it refers to.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ManifestInput {
    /// The text of the manifest: ICL, Akash SDL or Compose.
    text: String,
    /// The files in Base64, by the names that the manifest uses.
    #[serde(default)]
    attachments: BTreeMap<String, String>,
}

impl ManifestInput {
    /// The manifest with its attachments. It reads no file of this machine.
    pub fn decode(self) -> Result<Manifest> {
        self.check()?;
        let mut manifest = Manifest::from_text(self.text);
        for (name, content) in &self.attachments {
            let content = STANDARD.decode(content);
            let content = content
                .or_fail(ErrorKind::Manifest, format_args!("`{name}` did not arrive as it was sent"))?;
            manifest = manifest.attach(name, content);
        }
        Ok(manifest)
    }

    /// Refuses large input, and names that no attachment can have.
    pub fn check(&self) -> Result<()> {
        let refuse = |message: String| Err(Error::new(ErrorKind::Manifest, message));
        if self.text.len() > MAX_FILE_BYTES {
            return refuse(format!(
                "the manifest has {} bytes; at most {MAX_FILE_BYTES} are read",
                self.text.len()
            ));
        }
        if self.attachments.len() > MAX_ATTACHMENTS {
            return refuse(format!("at most {MAX_ATTACHMENTS} files can be attached"));
        }
        for (name, content) in &self.attachments {
            if !is_inside(Path::new(name)) {
                return refuse(format!("`{name}` cannot be the name of an attached file"));
            }
            // Four characters of Base64 hold three bytes, of which the last two may be padding.
            if content.len() / 4 * 3 > MAX_TEXT_BYTES + 2 {
                return refuse(format!(
                    "`{name}` is larger than the {MAX_TEXT_BYTES} bytes that are allowed"
                ));
            }
        }

        // Refuse secret files outside of the manifest's folder. The closure only sees their paths, and reads nothing.
        let Ok(deployment) = iono_manifest::parse(&self.text) else { return Ok(()) };
        let mut outside = None;
        let _ = iono_manifest::resolve(&deployment, |file| {
            if !is_inside(file) {
                outside = Some(file.display().to_string());
            }
            Ok(Vec::new())
        });
        match outside {
            Some(file) => refuse(format!(
                "the secret file `{file}` is outside of the manifest's folder: write only its name, and attach it"
            )),
            None => Ok(()),
        }
    }
}

/// The manifest that a request has or names, if any.
pub(crate) fn given_manifest(
    input: Option<ManifestInput>,
    file: Option<&Path>,
    access: &LocalAccess,
) -> Result<Option<Manifest>> {
    match (input, file) {
        (Some(_), Some(_)) => Err(Error::new(ErrorKind::Usage, "`manifest` and `file` exclude each other")),
        (Some(input), None) => input.decode().map(Some),
        (None, Some(file)) => {
            access.require_everything("file")?;
            Manifest::from_file(file).map(Some)
        }
        (None, None) => Ok(None),
    }
}

/// Whether a path names something in its folder.
fn is_inside(path: &Path) -> bool {
    path.file_name().is_some()
        && path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn input(text: String, attachments: &[(&str, &str)]) -> ManifestInput {
        let attachments =
            attachments.iter().map(|(name, text)| ((*name).to_owned(), STANDARD.encode(text))).collect();
        ManifestInput { text, attachments }
    }

    fn with_secret(file: &str) -> String {
        include_str!("../../../../examples/secrets.yaml").replace("./secrets/tls.key", file)
    }

    #[tokio::test]
    async fn only_attached_files_are_read() {
        for outside in ["/etc/passwd", "../passphrase", "a/../../passphrase"] {
            let failure = input(with_secret(outside), &[]).decode().map(|_| ()).unwrap_err();
            assert!(failure.message.contains(outside), "{failure}");
            let failure = input(String::new(), &[(outside, "x")]).decode().map(|_| ()).unwrap_err();
            assert!(failure.message.contains("cannot be the name"), "{failure}");
        }
        for (attached, is_missing) in [("./a/tls.key", false), ("other.key", true)] {
            let manifest = input(with_secret("./a/tls.key"), &[(attached, "hush")]).decode().unwrap();
            let check = manifest.check(async { Err(Error::new(ErrorKind::Rpc, "no chain")) }).await;
            let missing = check.summary.unwrap().missing_secrets.unwrap_or_default();
            assert_eq!(
                missing.iter().any(|one| one.message.contains("a/tls.key")),
                is_missing,
                "{missing:?}"
            );
        }
    }

    #[test]
    fn large_input_is_refused() {
        assert!(input("x".repeat(MAX_FILE_BYTES + 1), &[]).decode().is_err());
        assert!(input(String::new(), &[("a", &"x".repeat(MAX_TEXT_BYTES + 3))]).decode().is_err());
    }
}
