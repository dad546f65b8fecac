//! Sends the logs and outputs of jobs. They are a stranger's bytes, which no browser may run.

use std::path::Path;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_jobs::JobStore;
use reqwest::header;
use tokio_util::io::ReaderStream;

/// Empty while the task has written nothing.
pub(super) async fn log(store: &JobStore, id: &str, task: u32) -> Result<Response> {
    let path = store.log_file(id, task)?;
    if path.exists() { file(&path).await } else { Ok(().into_response()) }
}

/// A file within a job's output folder.
pub(super) async fn output(id: &str, folder: Option<&Path>, name: &Path) -> Result<Response> {
    let path = folder.and_then(|folder| folder.canonicalize().ok()).and_then(|folder| {
        folder.join(name).canonicalize().ok().filter(|path| path.starts_with(&folder) && path.is_file())
    });
    let missing = || Error::new(ErrorKind::NotFound, format!("job {id} has no output `{}`", name.display()));
    file(&path.ok_or_else(missing)?).await
}

async fn file(path: &Path) -> Result<Response> {
    let file = tokio::fs::File::open(path).await.or_fail(ErrorKind::Failed, "cannot read the file")?;
    let body = Body::from_stream(ReaderStream::with_capacity(file, 256 << 10));
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}
