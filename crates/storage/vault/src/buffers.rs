//! Keeps the buffers of long reads for the next ones.
//!
//! The allocator returns memory of this size to the kernel, which then has to map and clear each page again. In a
//! virtual machine that takes longer than verifying and decrypting the bytes.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The plain bytes that a reader of a large object asks for at once. A window ends with its part, and many S3
/// clients upload parts of 5 MiB, the least that S3 allows. Such a part takes two requests of this size.
pub const WINDOW_BYTES: usize = 2_560 << 10;
/// A shorter read gets no kept buffer, since it would waste most of it.
const MIN_RECYCLED_BYTES: usize = 1 << 20;
/// Every kept buffer has this capacity, which is enough for a window with its tags and its proof.
const BUFFER_BYTES: usize = WINDOW_BYTES + (128 << 10);
/// The most buffers that a process keeps while it does not use them.
const MAX_SPARE_BUFFERS: usize = 16;

static SPARE: Mutex<Vec<Vec<u8>>> = Mutex::new(Vec::new());

/// A proof or a verified range, whose memory serves a later read once this is dropped.
pub struct Recycled(pub Vec<u8>);

impl AsRef<[u8]> for Recycled {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Recycled {
    fn drop(&mut self) {
        if self.0.capacity() != BUFFER_BYTES {
            return;
        }
        let mut spare = spare();
        if spare.len() < MAX_SPARE_BUFFERS {
            spare.push(std::mem::take(&mut self.0));
        }
    }
}

/// An empty buffer with room for so many bytes.
pub(crate) fn with_room_for(bytes: usize) -> Vec<u8> {
    let mut buffer = take(bytes);
    buffer.clear();
    buffer
}

/// A buffer of this length. It may have the bytes of an earlier read, so the caller has to overwrite all of it.
pub(crate) fn to_overwrite(bytes: usize) -> Vec<u8> {
    let mut buffer = take(bytes);
    buffer.resize(bytes, 0);
    buffer
}

fn take(bytes: usize) -> Vec<u8> {
    if !(MIN_RECYCLED_BYTES..=BUFFER_BYTES).contains(&bytes) {
        return Vec::with_capacity(bytes);
    }
    let kept = spare().pop();
    kept.unwrap_or_else(|| Vec::with_capacity(BUFFER_BYTES))
}

fn spare() -> MutexGuard<'static, Vec<Vec<u8>>> {
    SPARE.lock().unwrap_or_else(PoisonError::into_inner)
}
