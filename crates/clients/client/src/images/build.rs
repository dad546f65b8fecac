//! Makes own images with `docker build` and `docker pull`.
//!
//! An *own* image is one that the tenant uploads to its provider. A build starts from a Dockerfile or an image, and
//! applies each *addition*, an instruction or a copy of local files, as a `docker build` of its own. A copy may stand
//! in for a bind mount, since a provider cannot mount the tenant's folders.

use std::io;
use std::path::Path;

use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_manifest::{Addition, Build, BuildBase, Dockerfile};
use serde_json::json;
use tokio::process::Command;

use super::bind_mount::{owner_option, write_emptying_step};
use super::destination::platform_or_usual;
use super::own::REPOSITORY;
use crate::client::Client;
use crate::docker;
use crate::event::Event;

impl Client {
    /// Builds an own image, and returns its name for manifests. The platform is `linux/amd64` unless it is given, and on
    /// a devnet that of this machine.
    pub async fn build_image(&self, dockerfile: &Dockerfile, platform: Option<&str>) -> Result<String> {
        self.emit(Event::BuildingImage { name: dockerfile.path.display().to_string() });
        build(self, &Build::of(dockerfile.clone()), platform).await
    }

    /// Has this machine's Docker pull an image with its logins. The platform is that of [`Client::build_image`].
    pub async fn pull_image(&self, image: &str, platform: Option<&str>) -> Result<()> {
        let mut command = command_for(self, "pull", platform);
        command.args(["--", image]);
        run(self, command, &format!("cannot pull {image}")).await?;
        self.emit(Event::ImagePulled { image: image.to_owned() });
        Ok(())
    }
}

/// Builds an own image in one or more steps, and returns its name for manifests.
pub(super) async fn build(client: &Client, wanted: &Build, platform: Option<&str>) -> Result<String> {
    // BuildKit takes no id after `FROM`, so the result of each step needs a name.
    let tag = format!("{REPOSITORY}:building-{:016x}", rand::random::<u64>());
    let builder = Builder { client, platform, tag: &tag };
    let built = builder.run_steps(wanted).await;
    // This fails if the first step has failed, and then there is nothing to remove.
    let _ = docker::command(&["rmi", "--no-prune", &tag]).output().await;
    built
}

struct Builder<'a> {
    client: &'a Client,
    platform: Option<&'a str>,
    /// The temporary name that each step gives its result, and from which the next step starts.
    tag: &'a str,
}

impl Builder<'_> {
    /// Builds the base, applies the additions in order, and makes the result an own image, whose name it returns.
    async fn run_steps(&self, wanted: &Build) -> Result<String> {
        let mut image = match &wanted.base {
            BuildBase::Image(image) => image.as_str(),
            BuildBase::Dockerfile(dockerfile) => {
                if copies_everything(dockerfile) {
                    self.client
                        .emit(Event::WholeFolderBuilt { folder: dockerfile.context.display().to_string() });
                }
                self.run_step(dockerfile).await?;
                self.tag
            }
        };
        for addition in &wanted.additions {
            let mut chown_option = None;
            // A copy that stands in for a bind mount has to hide the image's files at its path as the mount would, and
            // to belong to the service's user if the mount is writable.
            if let Addition::Copy { target, .. } = addition
                && let Some(mount) = wanted.bind_mounts.get(target)
            {
                if mount.hides_image_files {
                    let platform = platform_or_usual(self.client, self.platform);
                    // Docker mounts a folder over the destination of a link.
                    let target = docker::follow_links(image, platform, Path::new(target)).await?;
                    self.run_own_step(|folder| {
                        write_emptying_step(folder, image, &target, mount.is_writable)
                    })
                    .await?;
                    image = self.tag;
                }
                if mount.is_writable {
                    chown_option = self.owner_option(image, wanted.user.as_deref()).await?;
                }
            }
            self.run_own_step(|folder| write_step(folder, image, addition, chown_option.as_deref())).await?;
            image = self.tag;
        }
        self.client.adopt_image_for(image, self.platform).await
    }

    /// The option `--chown` for the service's user, or else the image's; `None` for root.
    async fn owner_option(&self, image: &str, user_of_service: Option<&str>) -> Result<Option<String>> {
        // Docker may not have pulled the image yet. A step that changes nothing makes it do so, and its result is
        // inspected.
        let unchanged = Addition::Instruction(String::new());
        self.run_own_step(|folder| write_step(folder, image, &unchanged, None)).await?;
        Ok(owner_option(user_of_service, &docker::inspect(self.tag).await?))
    }

    /// Runs the step that `write` puts into an empty folder.
    async fn run_own_step(&self, write: impl FnOnce(&Path) -> io::Result<Dockerfile>) -> Result<()> {
        let folder = tempfile::tempdir().or_fail(ErrorKind::Setup, "cannot make a temporary folder")?;
        let dockerfile = write(folder.path()).or_fail(ErrorKind::Setup, "cannot add to the image")?;
        self.run_step(&dockerfile).await
    }

    async fn run_step(&self, dockerfile: &Dockerfile) -> Result<()> {
        let failure = format!("cannot build {}", dockerfile.path.display());
        // Docker would take some relative paths for a URL or for its standard input.
        let absolute =
            |path: &Path| std::path::absolute(Path::new(".").join(path)).or_fail(ErrorKind::Setup, &failure);
        let mut command = command_for(self.client, "build", self.platform);
        // An attestation has the time of the build, so an unchanged image would get a new id.
        command.env("BUILDX_NO_DEFAULT_ATTESTATIONS", "1");
        command.args(["--force-rm", "--tag", self.tag, "--file"]).arg(absolute(&dockerfile.path)?);
        if let Some(target) = &dockerfile.target {
            command.arg(format!("--target={target}"));
        }
        // Docker writes these into the image's history, so they cannot be secrets. As variables of the process they
        // could redirect Docker itself.
        for (name, value) in &dockerfile.args {
            command.arg(format!("--build-arg={name}={}", value.expose()));
        }
        command.arg(absolute(&dockerfile.context)?);
        run(self.client, command, &failure).await
    }
}

/// Whether a build has a line such as `COPY . /app`, and no file that leaves anything out.
fn copies_everything(dockerfile: &Dockerfile) -> bool {
    let own_rules = format!("{}.dockerignore", dockerfile.path.display());
    if dockerfile.context.join(".dockerignore").exists() || Path::new(&own_rules).exists() {
        return false;
    }
    let text = iono_private_files::read_text(&dockerfile.path, ErrorKind::Setup).unwrap_or_default();
    text.lines().any(copies_whole_context)
}

/// Whether a line of a Dockerfile is a `COPY` or `ADD` of `.`, and not from another stage or image.
fn copies_whole_context(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    let words_without_options: Vec<&str> =
        line.split_whitespace().filter(|word| !word.starts_with("--")).collect();
    matches!(words_without_options[..], ["copy" | "add", "." | "./", ..]) && !line.contains("--from=")
}

/// Writes into an empty folder the Dockerfile that applies an addition to an image. `owner` is an option of `COPY`.
fn write_step(
    folder: &Path,
    image: &str,
    addition: &Addition,
    owner: Option<&str>,
) -> io::Result<Dockerfile> {
    let copy = owner.map_or_else(|| "COPY".to_owned(), |owner| format!("COPY {owner}"));
    let mut dockerfile = Dockerfile::in_folder(folder);
    let instruction = match addition {
        Addition::Instruction(line) => line.clone(),
        Addition::Copy { source, target } if source.is_dir() => {
            dockerfile.context.clone_from(source);
            format!("{copy} {}", json!([".", target]))
        }
        Addition::Copy { source, target } => {
            // The file is copied into the empty folder, since its own folder may be large, or have a `.dockerignore`
            // that names the file.
            std::fs::copy(source, folder.join("file"))
                .map_err(|error| io::Error::other(format!("{}: {error}", source.display())))?;
            format!("{copy} {}", json!(["file", target]))
        }
    };
    std::fs::write(&dockerfile.path, format!("FROM {image}\n{instruction}\n"))?;
    Ok(dockerfile)
}

fn command_for(client: &Client, action: &str, platform: Option<&str>) -> Command {
    let mut command = docker::command(&[action]);
    command.args(platform_or_usual(client, platform).map(|platform| format!("--platform={platform}")));
    command
}

async fn run(client: &Client, command: Command, failure: &str) -> Result<()> {
    docker::run(command, failure, |line| client.emit(Event::DockerOutput { line: line.to_owned() })).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_folder_without_rules_is_noticed() {
        let project = tempfile::tempdir().unwrap();
        let dockerfile = Dockerfile::in_folder(project.path());
        for (line, is_whole) in
            [("COPY src .", false), ("COPY --from=a . .", false), ("ADD --link ./ /", true)]
        {
            std::fs::write(&dockerfile.path, line).unwrap();
            assert_eq!(copies_everything(&dockerfile), is_whole, "{line}");
        }
        std::fs::write(project.path().join(".dockerignore"), "").unwrap();
        assert!(!copies_everything(&dockerfile));
    }

    #[test]
    fn an_addition_gets_only_its_own_files() {
        let project = tempfile::tempdir().unwrap();
        let step = tempfile::tempdir().unwrap();
        let file = project.path().join("nginx.conf");
        std::fs::write(&file, "text").unwrap();
        let copy = |source: &Path| Addition::Copy { source: source.to_owned(), target: "/a b".to_owned() };
        for (addition, context, instruction) in [
            (Addition::Instruction("USER app".to_owned()), &step, "USER app"),
            (copy(project.path()), &project, r#"COPY [".","/a b"]"#),
            (copy(&file), &step, r#"COPY ["file","/a b"]"#),
        ] {
            let dockerfile = write_step(step.path(), "nginx", &addition, None).unwrap();
            assert_eq!(dockerfile.context, context.path());
            assert_eq!(
                std::fs::read_to_string(dockerfile.path).unwrap(),
                format!("FROM nginx\n{instruction}\n")
            );
        }
        assert_eq!(std::fs::read(step.path().join("file")).unwrap(), b"text");
    }
}
