//! Where a service's image comes from: `image`, `build`, `pull_policy` and `platform`.

use std::mem;

use super::draft::Draft;
use super::outside::warn_if_outside;
use super::variables::Variables;
use crate::build::{Addition, Build, BuildBase, UNBUILT_IMAGE};
use crate::lease::PullPolicy;
use crate::parse::dockerfile;
use crate::parse::reader::{Reader, excerpt};
use crate::rules;
use crate::yaml::YamlNode;

pub(super) fn read(draft: &mut Draft<'_>, root: &YamlNode, variables: &Variables<'_>, reader: &mut Reader) {
    let node = draft.node;
    read_platform(node, reader);
    let image = reader.text_at(node, "image");
    if let Some(build) = node.get("build").or_else(|| build_of_image(root, image?, reader)) {
        let dockerfile = dockerfile::read(build, &|name| variables.get(name), reader);
        if let Err(error) = variables.surroundings.read(&dockerfile.path) {
            reader
                .error(build.position, format!("build: cannot read {}: {error}", dockerfile.path.display()));
        }
        warn_if_outside(&dockerfile.context, build.position, reader);
        draft.dockerfile = Some(dockerfile);
        return;
    }
    let Some(image) = image else {
        return reader.error(draft.key.position, "a service needs `image` or `build`");
    };
    reader.check(node.position_at("image"), rules::image(image));
    draft.service.image = image.to_owned();
    match reader.text_at(node, "pull_policy") {
        None | Some("missing" | "if_not_present") => {}
        Some("always") => draft.service.pull_policy = PullPolicy::Always,
        Some("never") => draft.service.pull_policy = PullPolicy::Never,
        Some(_) => reader.warn(
            node.position_at("pull_policy"),
            "`pull_policy` is left out: it can be always, missing or never",
        ),
    }
}

/// The `build` section of the service that builds `image`. A service may run the image that another one builds and
/// names.
fn build_of_image<'n>(root: &'n YamlNode, image: &str, reader: &mut Reader) -> Option<&'n YamlNode> {
    let services = reader.entries_at(root, "services").iter().map(|(_, service)| service);
    let mut with_image =
        services.filter(|service| service.get("image").and_then(YamlNode::as_text) == Some(image));
    with_image.find_map(|service| service.get("build"))
}

fn read_platform(service: &YamlNode, reader: &mut Reader) {
    match reader.text_at(service, "platform") {
        None | Some("linux") => {}
        Some("linux/amd64" | "linux/x86_64") => reader.architecture = Some("amd64"),
        Some(other) => {
            let message = format!(
                "platform: a lease cannot have `{}` as a condition; without it, the image's platforms decide",
                excerpt(other)
            );
            reader.error(service.position_at("platform"), message);
        }
    }
}

/// What has to be built for the service, if anything.
pub(super) fn take_build(draft: &mut Draft<'_>) -> Option<Build> {
    // A mount within another one covers it, so it is copied later.
    draft.copies.sort_by(|a, b| a.target.cmp(&b.target));
    let copies =
        draft.copies.drain(..).map(|copy| Addition::Copy { source: copy.source, target: copy.target });
    let additions: Vec<Addition> = copies.chain(draft.instructions.drain(..)).collect();
    if draft.dockerfile.is_none() && additions.is_empty() {
        return None;
    }
    let image = mem::replace(&mut draft.service.image, UNBUILT_IMAGE.to_owned());
    let base = draft.dockerfile.take().map_or(BuildBase::Image(image), BuildBase::Dockerfile);
    Some(Build {
        service: draft.service.name.clone(),
        base,
        additions,
        bind_mounts: mem::take(&mut draft.bind_mounts),
        user: draft.node.get("user").and_then(YamlNode::as_text).map(str::to_owned),
    })
}
