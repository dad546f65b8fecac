//! What a listing asks for, and how keys and markers are written in its answer.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use s3s::{S3Result, s3_error};

use crate::names::ID_BYTES;

const MAX_PAGE_SIZE: i32 = 1_000;
/// A text that sorts after all ids of uploads.
const AFTER_ALL_IDS: &str = "~";

/// What all kinds of listings are asked.
pub(super) struct Query<'a> {
    pub(super) bucket: &'a str,
    pub(super) prefix: Option<&'a str>,
    pub(super) delimiter: Option<&'a str>,
    /// Whether the keys in the response are percent-encoded. XML cannot carry every character, so clients may ask for
    /// percent-encoding.
    pub(super) is_encoded: bool,
    pub(super) limit: Option<i32>,
}

impl Query<'_> {
    /// A key as the answer has it.
    pub(super) fn encode(&self, key: &str) -> String {
        if !self.is_encoded {
            return key.to_owned();
        }
        let segments: Vec<_> = key.split('/').map(urlencoding::encode).collect();
        segments.join("/")
    }

    /// A parameter as the answer repeats it. One that was left out is empty there.
    pub(super) fn echo(&self, parameter: Option<&str>) -> Option<String> {
        Some(self.encode(parameter.unwrap_or_default()))
    }

    /// The delimiter as the response repeats it; `None` if there is none.
    pub(super) fn echo_delimiter(&self) -> Option<String> {
        self.echo(self.delimiter).filter(|delimiter| !delimiter.is_empty())
    }
}

pub(crate) fn page_size(wanted: Option<i32>) -> S3Result<i32> {
    match wanted {
        None => Ok(MAX_PAGE_SIZE),
        Some(..0) => Err(s3_error!(InvalidArgument, "the size of a page is negative")),
        Some(size) => Ok(size.min(MAX_PAGE_SIZE)),
    }
}

/// The token with which a client asks for the page after this key.
pub(super) fn continuation_token(last_key: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(last_key)
}

/// The key after which a page begins. Clients repeat `start_after` with each token, so the later of the two counts.
pub(super) fn resume_after(token: Option<&str>, start_after: Option<&str>) -> S3Result<String> {
    let wrong = || s3_error!(InvalidArgument, "the continuation token is wrong");
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(token.unwrap_or_default()).map_err(|_| wrong())?;
    let last_key = String::from_utf8(bytes).map_err(|_| wrong())?;
    Ok(last_key.max(start_after.unwrap_or_default().to_owned()))
}

/// A place in the listing of uploads, whose records are named by the key, a zero byte and the id.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UploadMarker<'a> {
    pub(super) key: &'a str,
    /// The upload's id; `None` for a place after all uploads of the key, or for a common prefix.
    pub(super) id: Option<&'a str>,
}

impl<'a> UploadMarker<'a> {
    pub(super) fn parse(name: &'a str) -> Self {
        match name.rsplit_once('\0') {
            Some((key, id)) if id.len() == ID_BYTES => Self { key, id: Some(id) },
            _ => Self { key: name, id: None },
        }
    }

    /// The name after which the next page begins.
    pub(super) fn name(&self) -> String {
        let id = self.id.filter(|id| !id.is_empty()).unwrap_or(AFTER_ALL_IDS);
        format!("{}\0{id}", self.key)
    }
}

#[cfg(test)]
mod tests;
