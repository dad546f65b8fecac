//! Remembers the images that did not fit. An image's unpacked size shows only after its download, which must not be
//! repeated at every retry.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use iono_image_registry::DigestLookup;
use iono_primitives::LeaseId;
use parking_lot::Mutex;

/// The largest number of images that are remembered.
const MAX_IMAGES: usize = 1_024;
/// The time after which a pull that filled the disk is tried again, since something else may have filled it.
const FULL_DISK_PAUSE: Duration = Duration::from_secs(600);

/// Names the content of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Content(String);

impl Content {
    /// An uploaded image, whose tag on the engine stands for its wallet and its content.
    pub(crate) fn uploaded(tag: &str) -> Self {
        Self(tag.to_owned())
    }

    pub(crate) fn new(image: &str, found: &DigestLookup, lease: Option<LeaseId>) -> Self {
        match found {
            // The name is part of the key. Otherwise a tenant's registry could state the digest of another tenant's
            // image for one that is too large, and so have that image refused.
            DigestLookup::Digest(digest) => Self(format!("{image} {digest}")),
            // Without a digest the entry holds for one lease only, since the tag may move to a smaller image before the
            // next lease.
            DigestLookup::Unknown(_) => Self(format!("{image} {lease:?}")),
        }
    }
}

/// How an image did not fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Oversize {
    /// It has at least this many bytes, which is more than all images may have.
    Bytes(u64),
    /// The disk became full during its pull, at this time.
    FilledDisk(Instant),
}

impl Oversize {
    fn still_holds(self, max_bytes: u64, now: Instant) -> bool {
        match self {
            Self::Bytes(bytes) => bytes > max_bytes,
            Self::FilledDisk(at) => now < at + FULL_DISK_PAUSE,
        }
    }
}

#[derive(Debug)]
struct Entry {
    content: Content,
    oversize: Oversize,
}

/// The images that did not fit, the latest first.
#[derive(Debug, Default)]
pub(crate) struct OversizedImages(Mutex<VecDeque<Entry>>);

impl OversizedImages {
    pub(crate) fn add(&self, content: Content, oversize: Oversize) {
        let mut entries = self.0.lock();
        entries.push_front(Entry { content, oversize });
        entries.truncate(MAX_IMAGES);
    }

    /// Says why an image would not fit now, when images may have `max_bytes`.
    pub(crate) fn find(&self, content: &Content, max_bytes: u64) -> Option<Oversize> {
        let oversize = self.0.lock().iter().find(|entry| entry.content == *content)?.oversize;
        oversize.still_holds(max_bytes, Instant::now()).then_some(oversize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_is_tried_again_when_it_may_fit() {
        let now = Instant::now();
        assert!(Oversize::Bytes(11).still_holds(10, now + FULL_DISK_PAUSE));
        assert!(!Oversize::Bytes(11).still_holds(11, now));
        assert!(Oversize::FilledDisk(now).still_holds(10, now));
        assert!(!Oversize::FilledDisk(now).still_holds(10, now + FULL_DISK_PAUSE));
    }
}
