//! Hashes a download without storing it: unpacked if it is compressed with gzip, and otherwise as it is.

use std::io::{self, Read};

use digest_io::IoWrapper;
use flate2::read::MultiGzDecoder;
use iono_runtime::blobs::BlobDigest;
use sha2::{Digest as _, Sha256};

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The digest of a blob's unpacked bytes. Reads and unpacks at most `max_bytes`, so a longer blob gets a wrong digest.
pub(super) fn unpacked_digest(mut blob: impl Read, max_bytes: u64) -> io::Result<BlobDigest> {
    let mut magic = Vec::new();
    blob.by_ref().take(GZIP_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let mut whole = magic.as_slice().chain(blob).take(max_bytes);
    let mut hasher = IoWrapper(Sha256::new());
    if magic == GZIP_MAGIC {
        io::copy(&mut MultiGzDecoder::new(whole).take(max_bytes), &mut hasher)?;
    } else {
        io::copy(&mut whole, &mut hasher)?;
    }
    Ok(BlobDigest(hasher.0.finalize().into()))
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    #[test]
    fn an_endless_blob_is_read_up_to_the_limit() {
        let expected = BlobDigest(Sha256::digest([7_u8; 1_000]).into());
        assert_eq!(unpacked_digest(io::repeat(7), 1_000).unwrap(), expected);
        let packed = GzEncoder::new(io::repeat(7).take(10_000), Compression::fast());
        assert_eq!(unpacked_digest(packed, 1_000).unwrap(), expected);
    }
}
