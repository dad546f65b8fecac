//! What an image runs when it is given no command.

use iono_error::{Error, ErrorKind, Result};
use iono_manifest::{BlobDigest, Credentials};
use serde_json::Value;

use super::{own, registry};
use crate::client::Client;
use crate::docker;

/// What `docker run IMAGE` would start.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ImageCommand {
    /// `ENTRYPOINT`, followed by `CMD`. It is empty if the image has neither.
    pub words: Vec<String>,
    /// `WORKDIR`, or else `/`.
    pub workdir: String,
}

impl ImageCommand {
    /// Reads the section `config` of an image's configuration.
    fn read(config: &Value) -> Self {
        let lists = ["Entrypoint", "Cmd"].into_iter().filter_map(|key| config[key].as_array());
        let words = lists.flatten().filter_map(Value::as_str);
        // `ENTRYPOINT [""]` removes the entry point of the base image.
        let words = words.skip_while(|word| word.is_empty()).map(str::to_owned).collect();
        let workdir = config["WorkingDir"].as_str().unwrap_or_default();
        Self { words, workdir: format!("/{}", workdir.trim_start_matches('/')) }
    }
}

impl Client {
    /// Reads an image's command from its registry. For an own image, and on a devnet, this machine's Docker tells it.
    pub async fn image_command(&self, image: &str, login: Option<&Credentials>) -> Result<ImageCommand> {
        if let Some(digest) = BlobDigest::of_image_name(image) {
            return Ok(ImageCommand::read(&own::configuration(self, digest).await?.document["config"]));
        }
        let Some(query) = registry::query(self, image, login) else {
            return Ok(ImageCommand::read(&docker::inspect(image).await?["Config"]));
        };
        match query.configuration().await {
            Ok(configuration) => Ok(ImageCommand::read(&configuration["config"])),
            Err(why) => {
                Err(Error::new(ErrorKind::Failed, format!("cannot read {image} at its registry: {why}")))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_command_is_the_one_that_docker_would_run() {
        for (config, words, workdir) in [
            (
                json!({ "Entrypoint": ["a", "b"], "Cmd": ["c", ""], "WorkingDir": "/app" }),
                &["a", "b", "c", ""][..],
                "/app",
            ),
            (json!({ "Entrypoint": null, "Cmd": ["c"], "WorkingDir": "" }), &["c"], "/"),
            (json!({ "Entrypoint": [""], "Cmd": ["c"] }), &["c"], "/"),
            (json!(null), &[], "/"),
        ] {
            let command = ImageCommand::read(&config);
            assert_eq!(command.words, words, "{config}");
            assert_eq!(command.workdir, workdir, "{config}");
        }
    }
}
