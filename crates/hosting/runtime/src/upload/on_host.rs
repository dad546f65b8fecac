//! Writes the bytes of an upload into its partial file from outside the replica.
//!
//! No byte waits for later ones, so an attempt whose connection has died has nothing left to write when the next begins.
//!
//! No thread waits for the network. Tenants that send slowly could otherwise hold all the threads that the provider has
//! for its disks.

use std::fs::File;
use std::io::{self, ErrorKind, Seek as _, SeekFrom, Write as _};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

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
    let (received, written) = tokio::join!(enqueue(bytes, queue), write_queued(file, offset, pieces));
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

async fn write_queued(mut file: File, offset: u64, mut pieces: mpsc::Receiver<Bytes>) -> io::Result<()> {
    file.seek(SeekFrom::Start(offset))?;
    loop {
        let mut batch = Vec::new();
        pieces.recv_many(&mut batch, QUEUE_LENGTH).await;
        if batch.is_empty() {
            return Ok(());
        }
        file = spawn_blocking(move || write_batch(file, batch)).await??;
    }
}

fn write_batch(mut file: File, batch: Vec<Bytes>) -> io::Result<File> {
    for piece in batch {
        file.write_all(&piece)?;
    }
    Ok(file)
}

fn write_error(error: &io::Error) -> RuntimeError {
    let text = format!("cannot write the file: {error}");
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => RuntimeError::NoSpace(text),
        _ => RuntimeError::Refused(text),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::time::Duration;

    use super::*;

    const HANG: Duration = Duration::from_secs(60);

    fn length(file: &File) -> usize {
        file.metadata().unwrap().len() as usize
    }

    /// A piece of one byte can keep a whole buffer of the connection in memory.
    #[tokio::test]
    async fn few_pieces_wait_for_the_disk_however_small_they_are() {
        let file = tempfile::tempfile().unwrap();
        let watched = file.try_clone().unwrap();
        let pieces = stream::iter(0..5_000).map(move |received| {
            let waiting = received - length(&watched);
            assert!(waiting <= 2 * QUEUE_LENGTH, "{waiting} pieces wait");
            Ok(Bytes::from_static(b"n"))
        });
        write(file.try_clone().unwrap(), 0, pieces.boxed()).await.unwrap();
        assert_eq!(length(&file), 5_000);
    }

    #[tokio::test]
    async fn the_bytes_before_an_error_are_written() {
        let file = tempfile::tempfile().unwrap();
        let cut = RuntimeError::Unreachable("cut".to_owned());
        let pieces = stream::iter([Ok(Bytes::from("abc")), Err(cut)]);
        write(file.try_clone().unwrap(), 10, pieces.boxed()).await.unwrap_err();
        assert_eq!(length(&file), 13);
    }

    #[test]
    fn a_stalled_upload_holds_no_thread() {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.max_blocking_threads(1).enable_time().build().unwrap();
        let upload = |pieces| write(tempfile::tempfile().unwrap(), 0, pieces);
        let one_piece = || stream::iter([Ok(Bytes::from("abc"))]);
        runtime.block_on(async {
            tokio::select! {
                biased;
                _ = upload(one_piece().chain(stream::pending()).boxed()) => panic!("the stalled upload ended"),
                other = tokio::time::timeout(HANG, upload(one_piece().boxed())) => other.unwrap().unwrap(),
            }
        });
    }
}
