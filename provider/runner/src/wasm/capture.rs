//! Keeps what a guest writes to standard output or standard error, up to a limit.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncWrite;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamError, StreamResult};

/// What a guest may write at once.
const WRITE_BYTES: usize = 64 << 10;

#[derive(Clone)]
pub(super) struct Capture {
    written: Arc<Mutex<VecDeque<u8>>>,
    limit: usize,
    drops_start: bool,
}

impl Capture {
    /// Keeps everything, and ends the guest above the limit.
    pub(super) fn whole(limit: usize) -> Self {
        Self { written: Arc::default(), limit, drops_start: false }
    }

    /// Keeps the last bytes.
    pub(super) fn end(limit: usize) -> Self {
        Self { written: Arc::default(), limit, drops_start: true }
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        self.written.lock().make_contiguous().to_vec()
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.written.lock().len() > self.limit
    }
}

impl OutputStream for Capture {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        if bytes.len() > WRITE_BYTES {
            return Err(StreamError::trap("a write is longer than check-write permits"));
        }
        let mut written = self.written.lock();
        written.extend(&bytes[..]);
        let excess = written.len().saturating_sub(self.limit);
        if excess > 0 && !self.drops_start {
            return Err(StreamError::trap("the output is above the limit"));
        }
        written.drain(..excess);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(WRITE_BYTES)
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Capture {
    async fn ready(&mut self) {}
}

impl IsTerminal for Capture {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Capture {
    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }

    /// Required by the trait. Only WASI 0.3 uses it, which is not linked.
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(tokio::io::sink())
    }
}
