//! Carries a connection to a replica's port in the frames of a shell: input goes to the port, and what comes from it is
//! standard output. Empty output marks the end of that direction.

use bytes::{Bytes, BytesMut};
use futures::StreamExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::mpsc;

use crate::port_connection::PortConnection;
use crate::{ApiError, ShellInput, ShellOutput, ShellSession};

const PIECE_BYTES: usize = 64 << 10;
/// Pieces in flight in each direction.
const QUEUE_LENGTH: usize = 4;

/// The session of a connection. It ends when both directions have, or when it is dropped.
pub(crate) fn session(connection: PortConnection) -> ShellSession<ApiError> {
    let ((input, mut inputs), (outputs, mut output)) =
        (mpsc::channel(QUEUE_LENGTH), mpsc::channel(QUEUE_LENGTH));
    tokio::spawn(async move {
        let (mut reader, mut writer) = tokio::io::split(connection);
        let up = async {
            // A server may answer and close before it has read everything: its answer still counts.
            while let Some(ShellInput::Stdin(bytes)) = inputs.recv().await
                && writer.write_all(&bytes).await.is_ok()
            {}
            drop(writer.shutdown().await);
            inputs.close();
            Ok(())
        };
        let down = async {
            loop {
                let mut piece = BytesMut::with_capacity(PIECE_BYTES);
                let count = reader.read_buf(&mut piece).await?;
                drop(outputs.send(Ok(ShellOutput::Stdout(Bytes::from(piece)))).await);
                if count == 0 {
                    return Ok::<(), std::io::Error>(());
                }
            }
        };
        let code = tokio::select! {
            ended = async { tokio::try_join!(up, down) } => i64::from(ended.is_err()),
            () = outputs.closed() => return,
        };
        drop(outputs.send(Ok(ShellOutput::Exit(code))).await);
    });
    ShellSession { input, output: futures::stream::poll_fn(move |context| output.poll_recv(context)).boxed() }
}
