//! Sends the logs and outputs of jobs. They are a stranger's bytes, which no browser may run.

use std::path::{Path, PathBuf};

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_jobs::JobStore;
use tokio_util::io::ReaderStream;

/// Empty while the task has written nothing.
pub(crate) async fn log(store: &JobStore, id: &str, task: u32) -> Result<Response> {
    let path = store.log_file(id, task)?;
    if path.exists() { file(&path).await } else { Ok(().into_response()) }
}

/// A file within a job's output folder.
pub(crate) async fn output(id: &str, folder: Option<&Path>, name: &Path) -> Result<Response> {
    let missing = || Error::new(ErrorKind::NotFound, format!("job {id} has no output `{}`", name.display()));
    let path = folder.and_then(|folder| file_within(folder, name)).ok_or_else(missing)?;
    file(&path).await
}

/// Resolves links first, since a job could return one that leads to another file of this machine.
fn file_within(folder: &Path, name: &Path) -> Option<PathBuf> {
    let folder = folder.canonicalize().ok()?;
    let path = folder.join(name).canonicalize().ok()?;
    (path.starts_with(&folder) && path.is_file()).then_some(path)
}

async fn file(path: &Path) -> Result<Response> {
    let file = tokio::fs::File::open(path).await.or_fail(ErrorKind::Failed, "cannot read the file")?;
    let body = Body::from_stream(ReaderStream::with_capacity(file, 256 << 10));
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}
