//! A small image that needs no registry and no compiler. It is made of this machine's shell and basic tools with their
//! libraries, and of the running program as a web server.

mod archive;
mod contents;

use iono_error::{ErrorContext as _, ErrorKind, Result};

use self::contents::Contents;
pub(crate) use self::contents::missing_tools;
use crate::folder::{self, Folder};
use crate::machine_lock::MachineLock;
use crate::status::StatusFile;
use crate::{docker, hello_server};

/// The name of the devnet's image.
pub const IMAGE: &str = "ionosphere/devnet:local";
/// The image of `examples/hello.yaml`. The devnet's image stands in for it, unless the user has built it.
const EXAMPLE_IMAGE: &str = "ionosphere/hello:demo";
const EXAMPLE_MANIFEST: &str = include_str!("../../../../examples/hello.yaml");
/// The label with the fingerprint of the files from which a devnet made an image.
const FINGERPRINT_LABEL: &str = "network.ionosphere.devnet";

/// A manifest that runs the web server of [`IMAGE`] behind a URL.
#[must_use]
pub fn manifest() -> String {
    EXAMPLE_MANIFEST.replace(EXAMPLE_IMAGE, IMAGE).replace("examples/hello.yaml", "hello.yaml")
}

/// Makes the image, unless Docker has it with the present files.
pub(crate) async fn provide(folder: &Folder, status: &StatusFile) -> Result<()> {
    let contents = Contents::of_this_machine().await?;
    let fingerprint = contents.fingerprint();
    // All devnets share the image. If two made it at once, one would prune the other's, so they take turns. A failure
    // to lock is ignored, since a single devnet does not need the lock.
    let _lock = MachineLock::take().await.ok();
    if fingerprint_of(IMAGE).await.as_ref() != Some(&fingerprint) {
        status.begin_step(&format!("making the image {IMAGE}"));
        let imported = import(folder, contents, &fingerprint).await;
        folder::remove(&folder.image_archive())?;
        imported?;
    }
    let is_users_own = fingerprint_of(EXAMPLE_IMAGE).await.is_some_and(|label| label.is_empty());
    if !is_users_own {
        docker::run(&["tag", IMAGE, EXAMPLE_IMAGE]).await?;
    }
    // This removes the earlier versions that have lost their names, unless a container uses them. Docker refuses it
    // while another pruning runs, and then the next start does it.
    let _ =
        docker::run(&["image", "prune", "--force", "--filter", &format!("label={FINGERPRINT_LABEL}")]).await;
    Ok(())
}

/// The fingerprint in an image's label. It is `None` if Docker has no such image, and empty if no devnet has made it.
async fn fingerprint_of(image: &str) -> Option<String> {
    let labels = docker::run(&["image", "inspect", "--format", "{{json .Config}}", image]).await.ok()?;
    let config: serde_json::Value = serde_json::from_str(&labels).unwrap_or_default();
    Some(config["Labels"][FINGERPRINT_LABEL].as_str().unwrap_or_default().to_owned())
}

async fn import(folder: &Folder, contents: Contents, fingerprint: &str) -> Result<()> {
    let file = folder.image_archive();
    let path = file.display().to_string();
    let written = tokio::task::spawn_blocking(move || archive::write(&contents, &file)).await;
    let written = written.unwrap_or_else(|panic| Err(panic.into()));
    written.or_fail(ErrorKind::Setup, format_args!("cannot write {path}"))?;

    let command = format!("--change=CMD [\"/bin/{}\"]", hello_server::NAME);
    let label = format!("--change=LABEL {FINGERPRINT_LABEL}={fingerprint}");
    docker::run(&["import", &command, &label, &path, IMAGE]).await?;
    Ok(())
}
