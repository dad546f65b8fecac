//! The network file: all that a user needs to join a market. `iono admin publish` writes it, and `iono init NETWORK`
//! reads it. No I/O.

#[cfg(test)]
mod tests;

use iono_bindings::AddressBook;
use iono_error::{Error, ErrorKind};
use iono_reader::chain::redacted;
use serde::{Deserialize, Serialize};
use url::{Host, Url};

use crate::download::{MAX_DOCUMENT_BYTES, without_byte_order_mark};

/// The version of the network file's format. It rises only with a change that earlier releases must not ignore. They
/// skip keys that they do not know.
const VERSION: u32 = 1;
/// Largest number of RPC endpoints, and of bundlers. A command may wait for each of them in turn.
const MAX_ENDPOINTS: usize = 8;
const MAX_IMAGE_LENGTH: usize = 255;
/// A public web server that listens on port 8080 and needs no root.
const DEFAULT_STARTER_IMAGE: &str = "nginxinc/nginx-unprivileged:alpine";
const STARTER_MANIFEST: &str = include_str!("network_file/starter.yaml");

/// A network as its operator publishes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkFile {
    version: u32,
    /// Public RPC endpoints of the chain, in the order in which they are tried.
    pub rpc: Vec<Url>,
    /// The image of the first manifest that a user gets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    starter_image: Option<String>,
    /// The chain's id, the contracts and the paymaster.
    pub address_book: AddressBook,
}

/// Where a network file comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Provenance {
    ThisMachine,
    /// The file was downloaded from another machine. It must not name endpoints on the user's own machine, or a
    /// stranger could send `iono` to its ports.
    Elsewhere,
}

/// The part that every version of the file has.
#[derive(Deserialize)]
struct Versioned {
    version: Option<u32>,
}

impl NetworkFile {
    /// Fails for values that `iono init` would refuse.
    pub fn new(
        rpc: Vec<Url>,
        starter_image: Option<String>,
        address_book: AddressBook,
    ) -> Result<Self, Error> {
        let file = Self { version: VERSION, rpc, starter_image, address_book };
        match file.validate(Provenance::ThisMachine) {
            Ok(()) => Ok(file),
            Err(why) => {
                Err(Error::new(ErrorKind::Usage, format!("users could not use this network file: {why}")))
            }
        }
    }

    /// Reads and validates the file's content. The error says what is wrong with it.
    pub(crate) fn parse(content: &[u8], provenance: Provenance) -> Result<Self, String> {
        if content.len() > MAX_DOCUMENT_BYTES {
            return Err(format!("it has more than {MAX_DOCUMENT_BYTES} bytes"));
        }
        let json = without_byte_order_mark(content);
        let Versioned { version } = serde_json::from_slice(json).map_err(|error| error.to_string())?;
        match version {
            Some(VERSION) => {}
            Some(other) => {
                return Err(format!("it has version {other}, and this iono reads version {VERSION}"));
            }
            None => return Err("it has no `version`; an address book goes with --address-book".to_owned()),
        }
        let file: Self = serde_json::from_slice(json).map_err(|error| error.to_string())?;
        file.validate(provenance)?;
        Ok(file)
    }

    fn validate(&self, provenance: Provenance) -> Result<(), String> {
        check_endpoints(&self.rpc, provenance).map_err(|why| format!("`rpc`: {why}"))?;
        if let Some(paymaster) = &self.address_book.paymaster {
            check_bundlers(&paymaster.bundlers, provenance).map_err(|why| format!("`bundlers`: {why}"))?;
        }
        if let Some(image) = &self.starter_image {
            check_image(image).map_err(|why| format!("`starterImage`: {why}"))?;
        }
        Ok(())
    }

    /// A manifest with one small web server, for a user's first lease.
    #[must_use]
    pub fn starter_manifest(&self) -> String {
        STARTER_MANIFEST
            .replace("STARTER_IMAGE", self.starter_image.as_deref().unwrap_or(DEFAULT_STARTER_IMAGE))
    }
}

/// Whether a URL names this machine without asking DNS.
pub(crate) fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.to_canonical().is_loopback(),
        None => false,
    }
}

fn check_endpoints(urls: &[Url], provenance: Provenance) -> Result<(), String> {
    if !(1..=MAX_ENDPOINTS).contains(&urls.len()) {
        return Err(format!("it takes 1 to {MAX_ENDPOINTS} URLs, and has {}", urls.len()));
    }
    for url in urls {
        if let Some(flaw) = flaw_of_endpoint(url, provenance) {
            return Err(format!("{} {flaw}", redacted(url)));
        }
    }
    Ok(())
}

fn check_bundlers(texts: &[String], provenance: Provenance) -> Result<(), String> {
    let urls: Result<Vec<Url>, _> = texts.iter().map(|text| text.parse()).collect();
    let urls = urls.map_err(|error| format!("one of them is no URL: {error}"))?;
    check_endpoints(&urls, provenance)
}

fn flaw_of_endpoint(url: &Url, provenance: Provenance) -> Option<&'static str> {
    if !url.username().is_empty() || url.password().is_some() {
        return Some("has a user or a password, and the file is public");
    }
    match (url.scheme(), is_loopback(url), provenance) {
        (_, true, Provenance::Elsewhere) => Some("is on your machine, and the file comes from another one"),
        ("https", _, _) | ("http", true, _) => None,
        _ => Some("has to use HTTPS"),
    }
}

/// The name becomes part of a manifest, in which other characters could add keys or read the user's variables.
fn check_image(name: &str) -> Result<(), String> {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "._-/:@".contains(character);
    if (1..=MAX_IMAGE_LENGTH).contains(&name.len()) && name.chars().all(is_plain) {
        return Ok(());
    }
    Err(format!("an image's name has up to {MAX_IMAGE_LENGTH} letters, digits and characters of `._-/:@`"))
}
