//! Downloads the small JSON files that describe a market.

use std::time::Duration;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use url::Url;

/// Largest address book or network file. One with all contracts has about 4 KiB.
pub(crate) const MAX_DOCUMENT_BYTES: usize = 64 << 10;
const TIMEOUT: Duration = Duration::from_secs(20);

/// The body at a URL. `doing` begins each error, none of which has the URL's path, since that may contain a key.
pub(crate) async fn download(client: reqwest::ClientBuilder, url: &Url, doing: &str) -> Result<Vec<u8>> {
    let body = async {
        // This also keeps a redirect from leaving HTTPS.
        let client = client.timeout(TIMEOUT).https_only(url.scheme() == "https").build()?;
        let response = client.get(url.clone()).send().await?.error_for_status()?;
        iono_chain::read_body(response, MAX_DOCUMENT_BYTES).await
    };
    let body = body.await.map_err(reqwest::Error::without_url).or_fail(ErrorKind::Setup, doing)?;
    body.ok_or_else(|| Error::new(ErrorKind::Setup, format!("{doing}: the answer is too long for one")))
}

/// Some editors begin a file with this mark, which JSON does not allow.
pub(crate) fn without_byte_order_mark(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text)
}
