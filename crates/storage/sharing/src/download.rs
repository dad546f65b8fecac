//! Downloads a link without a wallet. The indexer is not trusted: each block is authenticated, and so is the size.

use std::io::SeekFrom;
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::{B128, hex};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_storage_api::Refusal;
use iono_vault::PartCipher;
use reqwest::header::RANGE;
use reqwest::{Client, RequestBuilder, StatusCode, redirect};
use serde::Serialize;
use tokio::fs::{self, File};
use tokio::io::{AsyncSeekExt as _, AsyncWriteExt as _};

use crate::content::{BLOCK, SEALED_BLOCK, sealed_size};
use crate::link::{Header, LinkUrl};
use crate::link_routes::Preview;

/// Blocks in a request.
const WINDOW: u64 = 64;
const MAX_MESSAGE_BYTES: usize = 4 << 10;
const PATIENCE: Duration = Duration::from_secs(60);
const ATTEMPTS: u32 = 5;

/// A file that a link gave.
#[derive(Debug, Serialize)]
pub struct Downloaded {
    /// Where it is.
    pub path: PathBuf,
    /// Its size.
    pub bytes: u64,
}

/// Writes a link's file to `to`, or into it if that is a folder. It replaces no file. After a failure, the same call
/// resumes the claim. `progress` gets the bytes that are done, and all bytes.
pub async fn download(link: &LinkUrl, to: &Path, progress: &(dyn Fn(u64, u64) + Sync)) -> Result<Downloaded> {
    let http =
        Client::builder().redirect(redirect::Policy::none()).connect_timeout(PATIENCE).read_timeout(PATIENCE);
    let http = http.build().or_fail(ErrorKind::Setup, "cannot set up HTTP")?;
    let (base, doing) = (format!("{}v1/links/{}", link.origin, link.id), "cannot read the link");
    let preview = send(|| http.get(&base), MAX_MESSAGE_BYTES).await?;
    let preview: Preview = serde_json::from_slice(&preview).or_fail(ErrorKind::Provider, doing)?;
    let sealed = hex::decode(preview.header).unwrap_or_default();
    let header = link.key.open(&sealed).or_fail(ErrorKind::Usage, doing)?;

    let is_folder = to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/");
    let path = if is_folder { to.join(header.file_name()) } else { to.to_owned() };
    refuse_existing(&path)?;
    let writing = format!("cannot write {}", path.display());
    let [token_path, partial] =
        ["claim", "part"].map(|kind| path.with_file_name(format!(".iono-{}.{kind}", link.id)));
    let token = keep_token(&token_path).await.or_fail(ErrorKind::Failed, &writing)?;
    let claim = format!("{base}/claims/{token:x}");
    let proof = hex::encode(link.key.proof());
    if let Err(failure) = send(|| http.post(&claim).bearer_auth(&proof), MAX_MESSAGE_BYTES).await {
        if failure.kind == ErrorKind::NotFound {
            let _ = (fs::remove_file(&token_path).await, fs::remove_file(&partial).await);
        }
        return Err(failure);
    }
    let file = open_private(&partial).await.or_fail(ErrorKind::Failed, &writing)?;
    fetch(&http, &claim, (link, &header), file, progress).await?;
    refuse_existing(&path)?;
    fs::rename(&partial, &path).await.or_fail(ErrorKind::Failed, &writing)?;
    // The last claim's end deletes the copy, so the file's name has to be on the disk first.
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    async { File::open(folder).await?.sync_all().await }.await.or_fail(ErrorKind::Failed, &writing)?;
    // If this fails, the claim ends within a day.
    let _ = send(|| http.delete(&claim), MAX_MESSAGE_BYTES).await;
    let _ = fs::remove_file(&token_path).await;
    Ok(Downloaded { path, bytes: header.size })
}

/// Appends the blocks that the file lacks.
async fn fetch(
    http: &Client,
    claim: &str,
    (link, header): (&LinkUrl, &Header),
    mut file: File,
    progress: &(dyn Fn(u64, u64) + Sync),
) -> Result<()> {
    let (cipher, writing) = (PartCipher::new(&link.key.0), "cannot write the download");
    let present = file.metadata().await.or_fail(ErrorKind::Failed, writing)?.len().min(header.size) / BLOCK;
    file.set_len(present * BLOCK).await.or_fail(ErrorKind::Failed, writing)?;
    file.seek(SeekFrom::End(0)).await.or_fail(ErrorKind::Failed, writing)?;
    for first in (present..header.size.div_ceil(BLOCK)).step_by(WINDOW as usize) {
        let (start, end) =
            (first * SEALED_BLOCK, ((first + WINDOW) * SEALED_BLOCK).min(sealed_size(header.size)));
        let (range, length) = (format!("bytes={start}-{}", end - 1), (end - start) as usize);
        let sealed = send(|| http.get(claim).header(RANGE, &range), length).await?;
        let is_whole = sealed.len() == length;
        let plain = cipher.open(first, sealed).ok().filter(|_| is_whole);
        let plain = plain.ok_or_else(|| Error::new(ErrorKind::Provider, "the indexer sent damaged data"))?;
        let write = async {
            file.write_all(&plain).await?;
            file.flush().await?;
            file.sync_data().await
        };
        write.await.or_hint(ErrorKind::Failed, writing, "the same command resumes it within a day")?;
        progress(first * BLOCK + plain.len() as u64, header.size);
    }
    Ok(())
}

fn refuse_existing(path: &Path) -> Result<()> {
    if path.symlink_metadata().is_err() {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("{} exists", path.display())).hint("name another file"))
}

async fn open_private(path: &Path) -> std::io::Result<File> {
    fs::OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path).await
}

/// The token of an earlier attempt, or a new one. It is on the disk before it takes a download.
async fn keep_token(path: &Path) -> std::io::Result<B128> {
    if let Some(token) = fs::read(path).await.ok().and_then(|bytes| B128::try_from(&bytes[..]).ok()) {
        return Ok(token);
    }
    fs::create_dir_all(path.parent().unwrap_or(path)).await?;
    let (mut file, token) = (open_private(path).await?, B128::new(rand::random()));
    file.write_all(&token[..]).await?;
    file.flush().await?;
    file.sync_data().await.map(|()| token)
}

/// The body of a success. It tries again after failures that may pass.
async fn send(request: impl Fn() -> RequestBuilder, limit: usize) -> Result<Vec<u8>> {
    let mut reason = String::new();
    for attempt in 0..ATTEMPTS {
        tokio::time::sleep(Duration::from_millis(500) * ((1 << attempt) - 1)).await;
        let (status, body) = match receive(request(), limit.max(MAX_MESSAGE_BYTES)).await {
            Ok((status, body)) if status.is_success() => return Ok(body),
            Ok(answer) => answer,
            Err(error) => {
                reason = error.message;
                continue;
            }
        };
        reason = serde_json::from_slice(&body)
            .map_or(format!("the indexer answers {status}"), |Refusal { message, .. }| message);
        if [StatusCode::NOT_FOUND, StatusCode::GONE].contains(&status) {
            return Err(Error::new(ErrorKind::NotFound, reason).hint("ask the sender for a new link"));
        }
        if !status.is_server_error() {
            break;
        }
    }
    Err(Error::new(ErrorKind::Provider, reason).hint("the same command resumes a download within a day"))
}

async fn receive(request: RequestBuilder, limit: usize) -> Result<(StatusCode, Vec<u8>)> {
    let doing = "the indexer does not answer";
    let response = request.send().await.map_err(reqwest::Error::without_url);
    let (mut response, mut body) = (response.or_fail(ErrorKind::Provider, doing)?, Vec::new());
    while let Some(chunk) =
        response.chunk().await.map_err(reqwest::Error::without_url).or_fail(ErrorKind::Provider, doing)?
    {
        if body.len() + chunk.len() > limit {
            return Err(Error::new(ErrorKind::Provider, "the indexer's answer is too long"));
        }
        body.extend_from_slice(&chunk);
    }
    Ok((response.status(), body))
}
