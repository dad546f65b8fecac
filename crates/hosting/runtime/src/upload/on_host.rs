//! Writes the bytes of an upload into its partial file from outside the replica.
//!
//! No byte waits for later ones. An attempt whose connection has died would write it minutes later, when the next attempt
//! has completed the file and the service may have changed it.

use std::fs::File;
use std::io::{self, ErrorKind, Seek as _, SeekFrom, Write as _};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::mpsc;

use crate::{ByteStream, RuntimeError};

/// Number of pieces that may wait for the disk.
const QUEUE_LENGTH: usize = 32;

/// The input for a script that waits while `bytes` are written into `file` from `offset` on. It is empty, and ends after
/// the last write or with the first error. So the writing stops when the script ends, as it does with its container.
pub(super) fn write_in_place_of_input(file: File, offset: u64, bytes: ByteStream) -> ByteStream {
    let written = stream::once(write(file, offset, bytes));
    written.filter_map(async |outcome| outcome.err().map(Err)).boxed()
}

async fn write(file: File, offset: u64, bytes: ByteStream) -> Result<(), RuntimeError> {
    let (queue, pieces) = mpsc::channel(QUEUE_LENGTH);
    let writer = tokio::task::spawn_blocking(move || write_pieces(file, offset, pieces));
    let received = enqueue(bytes, queue).await;
    let written = writer.await.map_err(|error| RuntimeError::Engine(error.to_string()))?;
    written.map_err(|error| write_error(&error))?;
    received
}

async fn enqueue(mut bytes: ByteStream, queue: mpsc::Sender<Bytes>) -> Result<(), RuntimeError> {
    while let Some(piece) = bytes.try_next().await? {
        // A send fails when the writer has failed, whose result says why.
        if queue.send(piece).await.is_err() {
            break;
        }
    }
    Ok(())
}

fn write_pieces(mut file: File, offset: u64, mut pieces: mpsc::Receiver<Bytes>) -> io::Result<()> {
    file.seek(SeekFrom::Start(offset))?;
    while let Some(piece) = pieces.blocking_recv() {
        file.write_all(&piece)?;
    }
    Ok(())
}

fn write_error(error: &io::Error) -> RuntimeError {
    let text = format!("cannot write the file: {error}");
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => RuntimeError::NoSpace(text),
        _ => RuntimeError::Refused(text),
    }
}
