//! `secrets` and `configs`: files that a service gets from a file, a variable or the Compose file itself.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::draft::{Draft, ImageCopy};
use super::outside::warn_if_outside;
use super::variables::Variables;
use crate::deployment::{SecretSource, SecretTarget};
use crate::lease::SecretFile;
use crate::limits::MAX_SECRETS;
use crate::parse::reader::{Reader, excerpt};
use crate::rules;
use crate::secret::Secret;
use crate::yaml::YamlNode;

enum Content<'n> {
    File(&'n str),
    Text(String),
}

pub(super) fn read(draft: &mut Draft<'_>, root: &YamlNode, variables: &Variables<'_>, reader: &mut Reader) {
    for (section, folder) in [("secrets", "/run/secrets"), ("configs", "")] {
        for item in reader.items_at(draft.node, section, MAX_SECRETS) {
            let position = item.position;
            let Some(name) =
                reader.short_or_long(item, section, &["source", "target"], &["uid", "gid", "mode"])
            else {
                continue;
            };
            let target = reader.text_at(item, "target").unwrap_or(name);
            let target =
                if target.starts_with('/') { target.to_owned() } else { format!("{folder}/{target}") };
            reader.check(position, rules::mount(&target));
            let Some(definition) = reader.definition(root, section, name, position) else { continue };
            match content(definition, section, variables, reader) {
                // A config from a file is copied into the image, since every user of the container has to be able to
                // read it. Only one user can read a lease's secret file.
                Some(Content::File(file)) if section == "configs" => {
                    draft.copies.push(ImageCopy { position, source: file.into(), target });
                }
                Some(Content::File(file)) => {
                    warn_if_outside(file.as_ref(), position, reader);
                    draft.secrets.push(SecretSource {
                        name: name.to_owned(),
                        file: file.to_owned(),
                        targets: vec![SecretTarget::File(target)],
                        line: position.line,
                        column: position.column,
                    });
                }
                Some(Content::Text(text)) => {
                    let content = Secret::new(BASE64_STANDARD.encode(text));
                    draft.service.files.push(SecretFile { path: target, content });
                }
                None => {}
            }
        }
    }
}

fn content<'n>(
    definition: &'n YamlNode,
    section: &str,
    variables: &Variables<'_>,
    reader: &mut Reader,
) -> Option<Content<'n>> {
    reader.compose_keys(
        definition,
        section,
        &["file", "environment", "content", "external", "name"],
        &["labels"],
    );
    if let Some(file) = reader.text_at(definition, "file") {
        return Some(Content::File(file));
    }
    if let Some(text) = reader.text_at(definition, "content") {
        return Some(Content::Text(text.to_owned()));
    }
    let Some(name) = reader.text_at(definition, "environment") else {
        reader.error(
            definition.position,
            format!("a lease cannot have external {section}; give `file` or `environment`"),
        );
        return None;
    };
    let value = variables.get(name);
    if value.is_none() {
        reader.error(definition.position, format!("{section}: the variable {} is not set", excerpt(name)));
    }
    value.map(Content::Text)
}
