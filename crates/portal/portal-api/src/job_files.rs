//! Sends the logs and outputs of jobs. They are a stranger's bytes, which no browser may run.

use std::path::Path;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_jobs::JobStore;
use tokio_util::io::ReaderStream;

/// Responds with a task's log, which is empty while the task has written nothing.
pub(crate) async fn log(store: &JobStore, id: &str, task: u32) -> Result<Response> {
    let path = store.log_file(id, task)?;
    if path.exists() { file(&path).await } else { Ok(().into_response()) }
}

/// A file within a job's output folder.
pub(crate) async fn output(id: &str, folder: Option<&Path>, name: &Path) -> Result<Response> {
    file(&iono_operations::output_file(id, folder, name)?).await
}

async fn file(path: &Path) -> Result<Response> {
    let file = tokio::fs::File::open(path).await.or_fail(ErrorKind::Failed, "cannot read the file")?;
    let body = Body::from_stream(ReaderStream::with_capacity(file, 256 << 10));
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}
