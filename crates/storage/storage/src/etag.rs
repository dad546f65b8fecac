//! The ETags of objects, which are MD5s as in S3. They tell whether a file has the content of an object.

use std::io;

use alloy_primitives::{B256, hex};
use iono_vault::Object;
use md5::{Digest as _, Md5};
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _};

/// The record of an object that has the content of these objects, one after another. It has no headers.
#[must_use]
pub fn join(objects: &[Object], modified: u64) -> Object {
    let etag = joined_etag(objects.iter().map(|object| object.etag.as_str()));
    let parts = objects.iter().flat_map(|object| object.parts.clone()).collect();
    Object { etag, ..Object::new(modified, joined_hash(objects), parts) }
}

fn joined_hash(objects: &[Object]) -> B256 {
    if let [only] = objects {
        return only.hash;
    }
    let mut hasher = blake3::Hasher::new();
    for object in objects {
        hasher.update(&object.hash[..]);
    }
    B256::new(hasher.finalize().into())
}

/// As in S3, this is the MD5 of the parts' MD5s, followed by their number.
fn joined_etag<'a>(etags: impl ExactSizeIterator<Item = &'a str>) -> String {
    let count = etags.len();
    let mut md5 = Md5::new();
    for etag in etags {
        md5.update(hex::decode(etag).unwrap_or_default());
    }
    format!("{}-{count}", hex::encode(md5.finalize()))
}

/// Whether data of an object's size has its ETag.
pub(crate) async fn is_content_of(object: &Object, mut data: impl AsyncBufRead + Unpin) -> io::Result<bool> {
    let is_joined = object.etag.contains('-');
    if !is_joined {
        return Ok(RunningEtag::default().add(&mut data, object.size()).await? == object.etag);
    }
    let mut etags = Vec::new();
    for part in &object.parts {
        etags.push(RunningEtag::default().add(&mut data, part.size).await?);
    }
    Ok(joined_etag(etags.iter().map(String::as_str)) == object.etag)
}

/// The ETag of all bytes that were added so far.
#[derive(Default)]
pub(crate) struct RunningEtag(Md5);

impl RunningEtag {
    /// Adds the next bytes of the data, or fewer if it ends before. Returns the ETag after them.
    pub(crate) async fn add(&mut self, data: impl AsyncBufRead + Unpin, bytes: u64) -> io::Result<String> {
        let mut data = data.take(bytes);
        loop {
            let chunk = data.fill_buf().await?;
            if chunk.is_empty() {
                return Ok(hex::encode(self.0.clone().finalize()));
            }
            self.0.update(chunk);
            let length = chunk.len();
            data.consume(length);
        }
    }
}

#[cfg(test)]
mod tests {
    use iono_vault::Part;

    use super::*;

    fn object_of(content: &str) -> Object {
        let part = Part { key: [0; 32], size: content.len() as u64, extents: Vec::new() };
        Object { etag: hex::encode(Md5::digest(content)), ..Object::new(0, B256::ZERO, vec![part]) }
    }

    #[tokio::test]
    async fn content_is_recognised_whole_and_in_parts() {
        let joined = join(&[object_of("back"), object_of("up")], 0);
        for object in [object_of("backup"), joined, join(&[object_of("backup")], 0)] {
            for (content, expected) in [("backup", true), ("backUp", false), ("back", false)] {
                let is_same = is_content_of(&object, content.as_bytes()).await.unwrap();
                assert_eq!(is_same, expected, "{content} and {}", object.etag);
            }
        }
    }
}
