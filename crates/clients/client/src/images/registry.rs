//! Decides which registries a tenant asks, and resolves tags there.

use iono_image_registry::{ImageQuery, Resolution};
use iono_manifest::{Credentials, Secret};

use super::destination::is_devnet;
use super::own::is_own;
use crate::client::Client;

/// A login at the registry of this image.
pub fn login_for(image: &str, user: &str, password: &str) -> Credentials {
    let host = ImageQuery::new(image).login_host().to_owned();
    Credentials { host, username: Secret::new(user), password: Secret::new(password) }
}

impl Client {
    /// Asks an image's registry which digest its tag has now.
    pub async fn resolve_image(&self, image: &str, login: Option<&Credentials>) -> Resolution {
        match query(self, image, login) {
            Some(query) => query.resolve().await,
            None => Resolution::Unknown,
        }
    }
}

/// `None` if the image has no registry whose answer would hold for a provider.
pub(crate) fn query<'a>(
    client: &Client,
    image: &str,
    login: Option<&'a Credentials>,
) -> Option<ImageQuery<'a>> {
    let mut query = ImageQuery::new(image);
    // A devnet runs the images of this machine's engine and needs no network, so it asks only a registry on this
    // machine. Any other market asks only remote ones, since there `localhost` means the provider's machine.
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
