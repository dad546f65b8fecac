//! Joins the small pieces of an archive's stream into larger ones. Container engines send 32 KiB at a time, and TLS 16
//! KiB. Waking another thread for each such piece costs more than copying it.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt as _};

const BATCH_BYTES: usize = 256 << 10;
/// How long a piece waits for others.
const MAX_DELAY: Duration = Duration::from_millis(20);

/// The same bytes in larger pieces. An error comes after the bytes that came before it.
pub(crate) fn batches<E>(
    pieces: impl Stream<Item = Result<Bytes, E>> + Unpin,
) -> impl Stream<Item = Result<Bytes, E>> {
    futures::stream::unfold(pieces.peekable(), async |mut pieces| {
        let first = match pieces.next().await? {
            Ok(first) if first.len() < BATCH_BYTES => first,
            other => return Some((other, pieces)),
        };
        let mut batch = BytesMut::with_capacity(2 * BATCH_BYTES);
        batch.extend_from_slice(&first);
        let fill = async {
            while batch.len() < BATCH_BYTES
                && let Some(Ok(piece)) = std::pin::Pin::new(&mut pieces).next_if(Result::is_ok).await
            {
                batch.extend_from_slice(&piece);
            }
        };
        drop(tokio::time::timeout(MAX_DELAY, fill).await);
        Some((Ok(batch.freeze()), pieces))
    })
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    #[tokio::test]
    async fn pieces_are_joined_up_to_a_size_an_error_or_a_pause() {
        let piece = |kib: usize| Ok(Bytes::from(vec![0; kib << 10]));
        let pieces = [piece(200), piece(100), piece(1), piece(2), Err("cut"), piece(5)];
        let joined = batches(stream::iter(pieces).chain(stream::pending())).take(4);
        let sizes: Vec<_> = joined.map(|batch| batch.map(|bytes| bytes.len() >> 10)).collect().await;
        assert_eq!(sizes, [Ok(300), Ok(3), Err("cut"), Ok(5)]);
    }
}
