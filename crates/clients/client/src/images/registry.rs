//! Decides which registries a tenant asks, and resolves tags there.

use std::ops::Range;

use iono_image_registry::{ImageQuery, Resolution};
use iono_manifest::{Credentials, Secret};

use super::own::is_own;
use crate::client::Client;

/// The chain id that Anvil has by default.
const ANVIL_CHAIN_ID: u64 = 31_337;
/// The ids that the chains of `iono devnet`, of the demo and of tests draw.
const LOCAL_CHAIN_IDS: Range<u64> = 900_000_000..2_000_000_000;

/// A login at the registry of this image.
pub fn login_for(image: &str, user: &str, password: &str) -> Credentials {
    let host = ImageQuery::new(image).login_host().to_owned();
    Credentials { host, username: Secret::new(user), password: Secret::new(password) }
}

impl Client {
    /// Asks an image's registry which digest its tag has now.
    pub async fn resolve_image(&self, image: &str, login: Option<&Credentials>) -> Resolution {
        match query(self, image, login) {
            Some(query) => Box::pin(query.resolve()).await,
            None => Resolution::Unknown,
        }
    }
}

/// Whether the market's providers run on this machine.
pub(super) fn is_devnet(client: &Client) -> bool {
    let chain_id = client.chain().book.chain_id;
    chain_id == ANVIL_CHAIN_ID || LOCAL_CHAIN_IDS.contains(&chain_id)
}

/// `None` if the image has no registry whose answer would hold for a provider.
pub(crate) fn query<'a>(
    client: &Client,
    image: &str,
    login: Option<&'a Credentials>,
) -> Option<ImageQuery<'a>> {
    let mut query = ImageQuery::new(image);
    // A devnet runs the images of this machine's engine, and needs no network. On any other market, `localhost` means
    // the provider's machine.
    if is_own(image) || is_devnet(client) != query.is_local() {
        return None;
    }
    if let Some(login) = login {
        query.log_in(&login.host, login.username.expose(), login.password.expose());
    }
    if client.is_public_only() {
        query.refuse_private_addresses();
    }
    Some(query)
}
