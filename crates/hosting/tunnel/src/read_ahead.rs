//! A TCP stream with a read buffer. rustls reads 4 KiB at a time; with the buffer one system call replaces
//! sixteen. The buffer is allocated only while it holds data, so that idle connections cost no memory.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_util::io::poll_read_buf;

/// Size of one read, in bytes.
const READ_SIZE: usize = 64 * 1024;

/// A TCP stream with a read buffer.
#[derive(Debug)]
pub(crate) struct ReadAhead {
    inner: TcpStream,
    buffer: BytesMut,
}

impl ReadAhead {
    pub(crate) fn new(inner: TcpStream) -> Self {
        Self { inner, buffer: BytesMut::new() }
    }

    pub(crate) fn tcp(&self) -> &TcpStream {
        &self.inner
    }
}

impl AsyncRead for ReadAhead {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let this = self.get_mut();
        if this.buffer.is_empty() {
            // Usually there is nothing to read yet, so the buffer is allocated only after this check.
            if ready!(this.inner.poll_read_ready(cx)).is_err() || buf.remaining() >= READ_SIZE {
                return Pin::new(&mut this.inner).poll_read(cx, buf);
            }
            this.buffer.reserve(READ_SIZE);
            match poll_read_buf(Pin::new(&mut this.inner), cx, &mut this.buffer) {
                Poll::Ready(Ok(_)) => {}
                other => {
                    this.buffer = BytesMut::new();
                    return other.map_ok(|_| ());
                }
            }
        }
        let count = this.buffer.len().min(buf.remaining());
        buf.put_slice(&this.buffer[..count]);
        this.buffer.advance(count);
        if this.buffer.is_empty() {
            this.buffer = BytesMut::new();
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for ReadAhead {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, data: &[u8]) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.get_mut().inner).poll_write(cx, data)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[std::io::IoSlice<'_>],
    ) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.get_mut().inner).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.get_mut().inner).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.get_mut().inner).poll_shutdown(cx)
    }
}
