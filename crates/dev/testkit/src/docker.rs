//! Runs `docker` commands on the machine's engine, and builds small images, since tests cannot rely on a registry.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use tokio::process::Command;

use crate::paths;

/// Name of the image that [`hello_image`] builds.
pub const HELLO: &str = "iono/hello:1";
/// The label with the hash of the files from which an image was built.
const SOURCES_LABEL: &str = "test.sources";

/// Builds `examples/hello` with Debian's static busybox, under the name [`HELLO`].
///
/// # Errors
/// When busybox or the engine is missing, or the build fails.
pub async fn hello_image() -> Result<&'static str> {
    let source = paths::repo_root()?.join("examples/hello");
    build(&source, HELLO).await?;
    Ok(HELLO)
}

/// Builds an image from a copy of a folder with a `Dockerfile`, to which `busybox` is added. An image that was built from
/// the same files is kept.
///
/// # Errors
/// As [`hello_image`].
pub async fn build(folder: &Path, name: &str) -> Result<()> {
    build_with(folder, name, async |_| Ok(())).await
}

/// As [`build`], after `prepare` has added files to the copy. The added files may depend only on the folder's files,
/// since only those decide whether the image is built again.
///
/// # Errors
/// As [`hello_image`], or those of `prepare`.
pub async fn build_with(
    folder: &Path,
    name: &str,
    prepare: impl AsyncFnOnce(&Path) -> Result<()>,
) -> Result<()> {
    let files = files_of(folder)?;
    let hash = format!("{:x}", BuildHasherDefault::<DefaultHasher>::default().hash_one(&files));
    let label_of_image = format!("{{{{index .Config.Labels \"{SOURCES_LABEL}\"}}}}");
    let present = run(&["image", "inspect", "--format", &label_of_image, name]).await;
    if present.is_ok_and(|present| present == hash) {
        return Ok(());
    }

    let context = tempfile::tempdir()?;
    for file in files.keys() {
        std::fs::copy(folder.join(file), context.path().join(file))?;
    }
    std::fs::copy("/bin/busybox", context.path().join("busybox"))
        .context("cannot copy /bin/busybox: install Debian's busybox-static")?;
    prepare(context.path()).await?;
    let label = format!("{SOURCES_LABEL}={hash}");
    let path = context.path().display().to_string();
    run(&["build", "--quiet", "--label", &label, "--tag", name, &path]).await?;
    Ok(())
}

/// The content of each file in a folder, by its name.
fn files_of(folder: &Path) -> Result<BTreeMap<OsString, Vec<u8>>> {
    let mut files = BTreeMap::new();
    for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            files.insert(entry.file_name(), std::fs::read(entry.path())?);
        }
    }
    Ok(files)
}

/// Runs `docker` with `args` and returns its output.
///
/// # Errors
/// With its output on stderr when it fails.
pub async fn run(args: &[&str]) -> Result<String> {
    let output =
        Command::new("docker").args(args).output().await.context("cannot run `docker`: install docker.io")?;
    ensure!(
        output.status.success(),
        "docker {} failed: {}",
        args.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
