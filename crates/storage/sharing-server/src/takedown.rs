//! Lets an indexer's operator take a reported link or site down.

use alloy_primitives::B256;
use iono_storage_api::{Code, ServiceError};
use serde::Serialize;
use sqlx::AnyPool;
use url::Url;

use crate::link_state::Ending;
use crate::settings::Settings;
use crate::{domain_store, link_store, site_store};

/// What an operator has taken down.
#[derive(Debug, Serialize)]
pub struct Removed {
    /// What was taken down: either `link` or `site`.
    pub kind: &'static str,
    /// The vault that the link or the site belonged to.
    pub vault: B256,
}

/// Takes down the link or the site at a URL. It needs no key, and takes effect in a running indexer.
pub async fn remove_reported(
    database: &AnyPool,
    settings: Option<&Settings>,
    url: &Url,
) -> Result<Removed, ServiceError> {
    // The site comes first, since it can have a file at the path of somebody else's link.
    let label = label_at(database, settings, url.host_str().unwrap_or_default()).await?;
    let no_files = [""; 5];
    if let Some(site) = site_store::find(database, &label, no_files).await? {
        site_store::remove(database, &label).await?;
        return Ok(Removed { kind: "site", vault: site.vault });
    }
    let unknown = || Code::Invalid.because("this indexer has no link or site at that URL");
    let id = url.path().strip_prefix("/l/").and_then(|id| id.parse().ok()).ok_or_else(unknown)?;
    let link = link_store::find(database, id).await?.ok_or_else(unknown)?;
    link_store::end(database, id, Ending::Removed).await?;
    Ok(Removed { kind: "link", vault: link.vault })
}

/// The label of the site that is served at a host. A label is a site's subdomain at the indexer. But a stranger's own
/// domain can begin with the label of somebody else's site, so for an own domain only the stored DNS proof tells which
/// site is served there.
async fn label_at(
    database: &AnyPool,
    settings: Option<&Settings>,
    host: &str,
) -> Result<String, ServiceError> {
    if let Ok(domain) = host.parse()
        && let Some(proof) = domain_store::proof(database, &domain).await?
    {
        return Ok(proof.label);
    }
    if settings.is_some_and(|settings| !settings.reserves(host)) {
        return Err(Code::Invalid.because(format_args!("this indexer serves nothing at {host} now")));
    }
    Ok(host.split('.').next().unwrap_or_default().to_owned())
}
