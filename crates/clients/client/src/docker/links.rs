//! Finds out where a path of an image leads, without running any program of the image.

use std::path::{Component, Path, PathBuf};

use iono_error::{ErrorContext as _, ErrorKind, Result};
use tokio_util::io::SyncIoBridge;

use super::{check, command, spawn};

/// A longer chain of links is taken for a loop.
const MAX_LINKS: usize = 8;
const FAILURE: &str = "cannot look into the image";

/// The path itself, or its destination if it is a symbolic link in the image.
pub(crate) async fn follow_links(image: &str, platform: Option<&str>, path: &Path) -> Result<PathBuf> {
    let container = create_container(image, platform).await?;
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        let Some(destination) = read_link(&container, &path).await else { break };
        path = resolve(&path, &destination);
    }
    drop(command(&["rm", "--volumes", &container]).output().await);
    Ok(path)
}

/// Creates a container whose files can be read, and returns its id. It is never started, but Docker creates none
/// without a command.
async fn create_container(image: &str, platform: Option<&str>) -> Result<String> {
    let mut create = command(&["create"]);
    create.args(platform.map(|platform| format!("--platform={platform}")));
    create.args(["--", image, "/"]);
    let output = spawn(create, FAILURE)?.wait_with_output().await.or_fail(ErrorKind::Setup, FAILURE)?;
    check(output.status, FAILURE, &String::from_utf8_lossy(&output.stderr))?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// `None` if the path is missing or no link. Only the first entry of its archive is read.
async fn read_link(container: &str, path: &Path) -> Option<PathBuf> {
    let source = format!("{container}:{}", path.components().as_path().display());
    let mut copying = command(&["cp", &source, "-"]).spawn().ok()?;
    let mut archive = tar::Archive::new(SyncIoBridge::new(copying.stdout.take()?));
    let first_link = move || Some(archive.entries().ok()?.next()?.ok()?.link_name().ok()??.into_owned());
    tokio::task::spawn_blocking(first_link).await.ok()?
}

/// The absolute path of a link's destination.
fn resolve(link: &Path, destination: &Path) -> PathBuf {
    let mut path = link.parent().unwrap_or(link).to_owned();
    for component in destination.components() {
        match component {
            Component::ParentDir => _ = path.pop(),
            Component::CurDir => {}
            _ => path.push(component),
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_destination_counts_from_the_folder_of_its_link() {
        for (destination, expected) in [("./a", "/var/a"), ("../../run", "/run"), ("/srv/www", "/srv/www")] {
            assert_eq!(resolve(Path::new("/var/link"), Path::new(destination)), Path::new(expected));
        }
    }
}
