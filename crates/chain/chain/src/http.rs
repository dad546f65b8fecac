//! Reads the body of an HTTP response whose server may send too much.

use alloy::transports::http::reqwest::{Response, Result};

/// Reads a response's body; `None` when it is longer than `max_bytes`.
///
/// # Errors
/// When the connection breaks.
pub async fn read_body(mut response: Response, max_bytes: usize) -> Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}
