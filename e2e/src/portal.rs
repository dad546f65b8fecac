//! A user of the portal, whose key is in the wallet of a browser. The browser is Chromium.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use iono_testkit::{free_port, repo_root};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::process::Command;

use crate::{Iono, Network, examples, hello};

/// How long the portal may take to start, and the browser for a whole rental.
const TIMEOUTS: [Duration; 2] = [Duration::from_secs(30), Duration::from_secs(300)];

/// What `portal/test/rent.mjs` saw.
#[derive(Debug, Deserialize)]
pub struct Rental {
    /// The container's URL.
    pub url: String,
    /// The closed lease.
    pub lease: u64,
    /// What the wallet had to confirm until the URL answered.
    pub prompts: Vec<String>,
    /// From the click on "Deploy" to the answer of the URL.
    pub seconds: f64,
    /// From opening the link to the first page.
    pub seconds_to_page: f64,
    /// Errors, and what is hard to use for some people.
    pub problems: Vec<String>,
}

/// What `portal/test/template.mjs` saw.
#[derive(Debug, Deserialize)]
pub struct TemplateRental {
    /// The closed lease.
    pub lease: u64,
    /// The HTTP status of its URL.
    pub status: u16,
    /// Whether a page had an editor or a manifest's text until then.
    pub showed_yaml: bool,
    /// Errors, and what is hard to use for some people.
    pub problems: Vec<String>,
}

/// The user.
pub struct PortalUser {
    /// The wallet's account.
    pub account: Address,
    iono: Iono,
    rpc: String,
    manifests: [String; 2],
}

impl PortalUser {
    /// A user with ether for gas, and nothing else.
    ///
    /// # Errors
    /// When `iono init` fails.
    pub async fn new(network: &mut Network) -> Result<Self> {
        let account = network.fresh_key().address();
        let manifest = |nonce| hello::manifest(network.dir(), nonce, 1);
        // The page has to show it as text.
        let manifests = [manifest("from-the-browser")?, manifest("<b>changed")?];
        // No key: the browser has it.
        let iono = Iono::new(network.dir().join("portal"))?;
        let (rpc, book) = (network.anvil.url(), network.book_path.display().to_string());
        iono.json(&["init", "--rpc", &rpc, "--address-book", &book, "--token", "1"]).await?;
        Ok(Self { account, iono, rpc, manifests })
    }

    /// Takes test dollars, rents a container, uses and closes it, and withdraws the money.
    ///
    /// # Errors
    /// With what the page showed when a step failed.
    pub async fn rent(&self) -> Result<Rental> {
        self.browse("rent.mjs", &self.manifests).await
    }

    /// Starts a web server from the gallery with the account's test dollars, opens its URL, and closes it.
    ///
    /// # Errors
    /// With what the page showed when a step failed.
    pub async fn rent_from_template(&self) -> Result<TemplateRental> {
        self.browse("template.mjs", &[examples::HELLO_IMAGE.to_owned()]).await
    }

    async fn browse<T: DeserializeOwned>(&self, script: &str, arguments: &[String]) -> Result<T> {
        browse(&self.iono, script, &[&[self.rpc.clone(), self.account.to_string()], arguments].concat()).await
    }
}

/// Starts the portal, and runs a script of `portal/test` with its link and the arguments.
///
/// # Errors
/// With what the page showed when a step failed.
pub async fn browse<T: DeserializeOwned>(iono: &Iono, script: &str, arguments: &[String]) -> Result<T> {
    browse_from(Path::new("node"), iono, script, arguments).await
}

/// As [`browse`], with a program that starts Node.js on the machine of `iono`.
///
/// # Errors
/// As [`browse`].
pub async fn browse_from<T: DeserializeOwned>(
    node: &Path,
    iono: &Iono,
    script: &str,
    arguments: &[String],
) -> Result<T> {
    browse_with_options(node, iono, &[], script, arguments).await
}

/// As [`browse`], in a portal that rents with the key of `iono` for at most `limit` whole tokens.
///
/// # Errors
/// As [`browse`].
pub async fn browse_with_key<T: DeserializeOwned>(
    iono: &Iono,
    limit: &str,
    script: &str,
    arguments: &[String],
) -> Result<T> {
    browse_with_options(Path::new("node"), iono, &["--limit", limit], script, arguments).await
}

async fn browse_with_options<T: DeserializeOwned>(
    node: &Path,
    iono: &Iono,
    options: &[&str],
    script: &str,
    arguments: &[String],
) -> Result<T> {
    let port = free_port()?.to_string();
    let mut portal = iono.stream(&[&["portal", "--port", &port, "--no-open"], options].concat())?;
    let link = portal.line_with("#key=", TIMEOUTS[0]).await?;
    let mut browser = Command::new(node);
    browser.arg(repo_root()?.join("portal/test").join(script));
    browser.arg(link).args(arguments);
    let rental = tokio::time::timeout(TIMEOUTS[1], browser.kill_on_drop(true).output()).await;
    let output = rental.context("the browser took too long")??;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice(&output.stdout)?)
}
