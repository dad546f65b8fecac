//! Finds a network file by what the user has typed: a name, a URL or a path.

use std::path::PathBuf;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::redacted;
use reqwest::redirect::Policy;
use url::Url;

use crate::download::download;
use crate::network_file::{NetworkFile, Provenance, is_loopback};

#[derive(Debug, PartialEq, Eq)]
enum Source {
    Url(Url),
    File(PathBuf),
}

/// Reads and validates the file of a network. It does not look at the chain.
pub async fn find_network(typed: &str) -> Result<NetworkFile> {
    let (content, provenance, place) = match source_of(typed)? {
        Source::File(path) => {
            let content = iono_private_files::read_bytes(&path, ErrorKind::Setup);
            let content = content.map_err(|failure| failure.hint("a network's URL begins with https://"))?;
            (content, Provenance::ThisMachine, path.display().to_string())
        }
        Source::Url(url) => {
            let provenance = if is_loopback(&url) { Provenance::ThisMachine } else { Provenance::Elsewhere };
            (download_file(&url, provenance).await?, provenance, redacted(&url))
        }
    };
    NetworkFile::parse(&content, provenance).map_err(|why| {
        Error::new(ErrorKind::Setup, format!("cannot use the network file of {place}: {why}")).hint(
            "it has to be the raw JSON file that `iono admin publish` wrote; ask the network's operator",
        )
    })
}

async fn download_file(url: &Url, provenance: Provenance) -> Result<Vec<u8>> {
    let client = match provenance {
        // A proxy or a redirect would let another machine answer, perhaps without HTTPS.
        Provenance::ThisMachine => iono_http::client_builder().no_proxy().redirect(Policy::none()),
        Provenance::Elsewhere => iono_http::client_builder(),
    };
    download(client, url, &format!("cannot get a network file from {}", redacted(url))).await
}

/// A bare word is always a name, so that a file in the current folder can never pass for a well-known network.
fn source_of(typed: &str) -> Result<Source> {
    if !typed.contains(['.', '/']) {
        let why =
            format!("no network is called `{typed}`: there is no public market yet, so iono knows no names");
        return Err(Error::new(ErrorKind::NotFound, why).hint(
            "give the URL of a network file, or its path such as ./network.json; `iono devnet` starts a network on this machine",
        ));
    }
    if !typed.contains("://") {
        return Ok(Source::File(typed.into()));
    }
    let url: Url = typed.parse().or_fail(ErrorKind::Usage, "the network's URL is not valid")?;
    match (url.scheme(), is_loopback(&url)) {
        ("https", _) | ("http", true) => Ok(Source::Url(url)),
        _ => Err(Error::new(ErrorKind::Usage, format!("{} does not use HTTPS", redacted(&url)))
            .hint("the file decides where your money goes, so nobody on the way may be able to change it")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_typed_is_a_name_a_url_or_a_path() {
        let url = |text: &str| Ok(Source::Url(text.parse().unwrap()));
        let cases = [
            ("testnet", Err(ErrorKind::NotFound)),
            ("", Err(ErrorKind::NotFound)),
            ("./testnet", Ok(Source::File("./testnet".into()))),
            ("network.json", Ok(Source::File("network.json".into()))),
            ("https://example.org/network.json", url("https://example.org/network.json")),
            ("HTTP://LOCALHOST:8000/n", url("http://localhost:8000/n")),
            ("http://example.org/network.json", Err(ErrorKind::Usage)),
            ("http://127.0.0.1@example.org/", Err(ErrorKind::Usage)),
            ("ftp://127.0.0.1/network.json", Err(ErrorKind::Usage)),
            ("https://", Err(ErrorKind::Usage)),
        ];
        for (typed, expected) in cases {
            assert_eq!(source_of(typed).map_err(|error| error.kind), expected, "{typed}");
        }
    }
}
