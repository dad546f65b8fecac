//! Carries out a request with an `Idempotency-Key` only once, also across restarts of the server.
//!
//! Each key has a file. Its first line is the request's hash, which is on the disk before the work begins, and its second
//! line is the answer. Whoever carries the request out holds the file's lock, so a repetition waits for the answer.

use std::fs::{File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;
use std::time::Duration;

use alloy::primitives::{B256, Keccak256, keccak256};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Periodic;
use iono_time::{DAY, HOUR};
use serde::{Deserialize, Serialize};

use super::description::{KEY_HEADER, MAX_KEY_BYTES};

const KEPT_TIME: Duration = Duration::from_secs(DAY);
const PRUNE_INTERVAL: Duration = Duration::from_secs(HOUR);
const LOCK_INTERVAL: Duration = Duration::from_millis(100);
const CANNOT_RECORD: &str = "cannot keep a record of the request";

/// A request that has an `Idempotency-Key`.
pub(super) struct Repeatable {
    key_hash: B256,
    /// The hash of the request's method, its path with the query, and its body.
    request_hash: B256,
}

impl Repeatable {
    /// Hashes a request and its `Idempotency-Key`; `None` for a request without one.
    pub(super) fn of(head: &Parts, body: &[u8]) -> Result<Option<Self>> {
        let Some(key) = head.headers.get(KEY_HEADER) else { return Ok(None) };
        let key = key.as_bytes();
        if !(1..=MAX_KEY_BYTES).contains(&key.len()) || !key.iter().all(u8::is_ascii_graphic) {
            let why = format!("an {KEY_HEADER} has 1 to {MAX_KEY_BYTES} letters, digits and signs of ASCII");
            return Err(Error::new(ErrorKind::Usage, why));
        }
        let mut request = Keccak256::new();
        request.update(format!("{} {}\n", head.method, head.uri));
        request.update(body);
        Ok(Some(Self { key_hash: keccak256(key), request_hash: request.finalize() }))
    }
}

#[derive(Serialize, Deserialize)]
struct KeptAnswer {
    status: u16,
    /// The body of the response, a JSON document.
    body: String,
}

impl KeptAnswer {
    fn respond(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::CONFLICT);
        (status, [(header::CONTENT_TYPE, "application/json")], self.body).into_response()
    }
}

/// The folder with the records of the last day's requests. Several servers may share it.
pub(super) struct Repeats {
    folder: PathBuf,
}

impl Repeats {
    pub(super) fn open(folder: PathBuf) -> Result<Self> {
        iono_private_files::private_dir(&folder)?;
        Ok(Self { folder })
    }

    /// The answer of `work`, or the earlier answer to this request. `work` has to answer with JSON.
    pub(super) async fn carry_out_once(
        &self,
        request: &Repeatable,
        work: impl Future<Output = Response>,
    ) -> Result<Response> {
        let mut file = self.lock(request.key_hash).await.or_fail(ErrorKind::Setup, CANNOT_RECORD)?;
        let mut record = Vec::new();
        file.read_to_end(&mut record).or_fail(ErrorKind::Setup, CANNOT_RECORD)?;
        if !record.is_empty() {
            return earlier_answer(&String::from_utf8_lossy(&record), request.request_hash)
                .map(KeptAnswer::respond);
        }

        // The hash is on the disk before the work begins. If the server is killed after a payment, a retry then finds
        // the record and fails, instead of paying again.
        append(&mut file, &request.request_hash.to_string()).or_fail(ErrorKind::Setup, CANNOT_RECORD)?;
        iono_files::sync_folder(&self.folder).or_fail(ErrorKind::Setup, CANNOT_RECORD)?;
        let (head, body) = work.await.into_parts();
        let body = axum::body::to_bytes(body, usize::MAX)
            .await
            .or_fail(ErrorKind::Failed, "the answer broke off")?;
        let answer =
            KeptAnswer { status: head.status.as_u16(), body: String::from_utf8_lossy(&body).into_owned() };
        // The work is done, so its caller gets the answer even if no repetition will.
        drop(serde_json::to_string(&answer).map(|line| append(&mut file, &line)));
        Ok(answer.respond())
    }

    async fn lock(&self, key_hash: B256) -> io::Result<File> {
        let path = self.folder.join(format!("{key_hash:x}"));
        let file =
            File::options().read(true).append(true).create(true).mode(iono_files::OWNER_ONLY).open(path)?;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(LOCK_INTERVAL).await,
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
    }

    /// Deletes old records until the future is dropped. One that cannot be deleted does no harm.
    pub(super) async fn prune_regularly(&self) {
        let mut rounds = Periodic::starting_now(PRUNE_INTERVAL);
        while rounds.next().await {
            for entry in self.folder.read_dir().into_iter().flatten().flatten() {
                let modified = entry.metadata().and_then(|metadata| metadata.modified());
                if modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > KEPT_TIME)) {
                    drop(std::fs::remove_file(entry.path()));
                }
            }
        }
    }
}

fn append(file: &mut File, line: &str) -> io::Result<()> {
    file.write_all(format!("{line}\n").as_bytes())?;
    file.sync_data()
}

fn earlier_answer(record: &str, request_hash: B256) -> Result<KeptAnswer> {
    let (hash, answer) = record.split_once('\n').unwrap_or((record, ""));
    if hash != request_hash.to_string() {
        let why = format!("another request has had this {KEY_HEADER}");
        return Err(
            Error::new(ErrorKind::Usage, why).hint("give each request a key of its own, such as a UUID")
        );
    }
    serde_json::from_str(answer).map_err(|_| {
        Error::new(ErrorKind::Failed, "the server was killed while it carried out this request")
            .hint("look whether it has taken effect, and otherwise send it with another key")
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures::FutureExt as _;

    use super::*;

    fn request(key: &str, body: &str) -> Repeatable {
        let (head, ()) =
            axum::http::Request::post("/v1/leases").header(KEY_HEADER, key).body(()).unwrap().into_parts();
        Repeatable::of(&head, body.as_bytes()).unwrap().unwrap()
    }

    async fn text(response: Result<Response>) -> String {
        let body = axum::body::to_bytes(response.unwrap().into_body(), usize::MAX).await.unwrap();
        String::from_utf8(body.to_vec()).unwrap()
    }

    #[tokio::test]
    async fn a_request_is_carried_out_once_at_the_same_time_and_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let orders = AtomicU32::new(0);
        let send = async |key: &str, body: &str| {
            let order = async {
                tokio::task::yield_now().await;
                orders.fetch_add(1, Ordering::Relaxed).to_string().into_response()
            };
            Repeats::open(folder.path().into()).unwrap().carry_out_once(&request(key, body), order).await
        };
        let (first, second) = tokio::join!(send("a", "{}"), send("a", "{}"));
        assert_eq!([text(first).await, text(second).await, text(send("a", "{}").await).await], ["0"; 3]);
        assert_eq!(text(send("b", "{}").await).await, "1");
        assert_eq!(send("a", "{ }").await.unwrap_err().kind, ErrorKind::Usage);
    }

    #[tokio::test]
    async fn a_request_that_a_killed_server_has_begun_is_not_begun_again() {
        let folder = tempfile::tempdir().unwrap();
        let repeats = Repeats::open(folder.path().into()).unwrap();
        let request = request("a", "{}");
        assert!(repeats.carry_out_once(&request, std::future::pending()).now_or_never().is_none());
        let refusal = repeats.carry_out_once(&request, async { unreachable!() }).await.unwrap_err();
        assert!(refusal.message.contains("was killed"), "{refusal}");
    }
}
