//! The claims of sites to domains, in the indexer's database.
//!
//! A claim is a site's request to be served at a domain, and many sites can claim the same one. A claim is proven while
//! a TXT record of the domain has the site's label: the subdomain that names the site among those of all vaults.

use alloy_primitives::B256;
use iono_sharing::{DomainName, SiteDomain};
use iono_storage_api::{Code, ServiceError};
use sqlx::AnyPool;

use crate::columns::vault_id;

/// The migration that adds domains to [`SCHEMA`](crate::SCHEMA).
pub const DOMAINS_SCHEMA: &str = include_str!("domains.sql");
/// The most domains that the sites of one vault may claim, since a listing looks all of them up at once.
const MAX_CLAIMS_OF_VAULT: i64 = 20;

/// What DNS has said about a domain that it gives to a site.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Proof {
    /// The label that the domain's TXT record names.
    pub(crate) label: String,
    pub(crate) points_here: bool,
}

/// A domain at which a site is served.
pub(crate) struct ProvenDomain {
    pub(crate) domain: DomainName,
    pub(crate) vault: B256,
    pub(crate) points_here: bool,
}

/// Stores a site's claim to a domain. Repeating it changes nothing.
pub(crate) async fn add(database: &AnyPool, vault: B256, claim: &SiteDomain) -> Result<(), ServiceError> {
    let label = claim.site.label(vault);
    let mut writing = database.begin().await?;
    // This locks the site's row, so that the site is not deleted meanwhile.
    let lock = sqlx::query("UPDATE index_sites SET is_removed = 0 WHERE label = $1 AND is_removed = 0");
    if lock.bind(label.clone()).execute(&mut *writing).await?.rows_affected() == 0 {
        return Err(Code::Invalid.because(format_args!("it serves no site {}", claim.site)));
    }
    let insert = sqlx::query("INSERT INTO index_domains VALUES ($1, $2, 0, 0) ON CONFLICT DO NOTHING");
    insert.bind(claim.domain.to_string()).bind(label).execute(&mut *writing).await?;
    let count = sqlx::query_scalar(
        "SELECT count(*) FROM index_domains JOIN index_sites USING (label) WHERE vault = $1",
    );
    let claims: i64 = count.bind(vault.to_vec()).fetch_one(&mut *writing).await?;
    if claims > MAX_CLAIMS_OF_VAULT {
        return Err(Code::Full.because("the sites of a vault have at most 20 domains"));
    }
    Ok(writing.commit().await?)
}

pub(crate) async fn delete(database: &AnyPool, vault: B256, claim: &SiteDomain) -> Result<(), ServiceError> {
    let delete = sqlx::query("DELETE FROM index_domains WHERE domain = $1 AND label = $2");
    delete.bind(claim.domain.to_string()).bind(claim.site.label(vault)).execute(database).await?;
    Ok(())
}

pub(crate) async fn of_vault(database: &AnyPool, vault: B256) -> Result<Vec<SiteDomain>, ServiceError> {
    let query = sqlx::query_as(
        "SELECT name, domain FROM index_domains JOIN index_sites USING (label) WHERE vault = $1",
    );
    let rows: Vec<(String, String)> = query.bind(vault.to_vec()).fetch_all(database).await?;
    rows.iter()
        .map(|(site, domain)| Ok(SiteDomain { site: site.parse()?, domain: domain.parse()? }))
        .collect()
}

pub(crate) async fn all_claimed(database: &AnyPool) -> Result<Vec<DomainName>, ServiceError> {
    let names: Vec<String> =
        sqlx::query_scalar("SELECT DISTINCT domain FROM index_domains").fetch_all(database).await?;
    names.iter().map(|name| Ok(name.parse()?)).collect()
}

pub(crate) async fn all_proven(database: &AnyPool) -> Result<Vec<ProvenDomain>, ServiceError> {
    let query = sqlx::query_as(
        "SELECT domain, vault, points_here FROM index_domains JOIN index_sites USING (label) WHERE is_proven = 1",
    );
    let rows: Vec<(String, Vec<u8>, i64)> = query.fetch_all(database).await?;
    let mut proven = Vec::new();
    for (domain, vault, points_here) in rows {
        proven.push(ProvenDomain {
            domain: domain.parse()?,
            vault: vault_id(&vault)?,
            points_here: points_here != 0,
        });
    }
    Ok(proven)
}

/// The labels of the sites that claim a domain. The one that is served there comes first.
pub(crate) async fn claimants(database: &AnyPool, domain: &DomainName) -> Result<Vec<String>, ServiceError> {
    let query = sqlx::query_scalar(
        "SELECT label FROM index_domains WHERE domain = $1 ORDER BY is_proven DESC, label",
    );
    Ok(query.bind(domain.to_string()).fetch_all(database).await?)
}

/// The last proof of a domain, which names the site that is served there.
pub(crate) async fn proof(database: &AnyPool, domain: &DomainName) -> Result<Option<Proof>, ServiceError> {
    let query =
        sqlx::query_as("SELECT label, points_here FROM index_domains WHERE domain = $1 AND is_proven = 1");
    let row: Option<(String, i64)> = query.bind(domain.to_string()).fetch_optional(database).await?;
    Ok(row.map(|(label, points_here)| Proof { label, points_here: points_here != 0 }))
}

/// Gives the domain to the proof's site and takes it from all others, in one step.
pub(crate) async fn set_proof(
    database: &AnyPool,
    domain: &DomainName,
    proof: Option<&Proof>,
) -> Result<(), ServiceError> {
    sqlx::query(
        "UPDATE index_domains SET is_proven = CASE WHEN label = $1 THEN 1 ELSE 0 END,
         points_here = CASE WHEN label = $1 THEN $2 ELSE 0 END WHERE domain = $3",
    )
    .bind(proof.map(|proof| proof.label.clone()).unwrap_or_default())
    .bind(i64::from(proof.is_some_and(|proof| proof.points_here)))
    .bind(domain.to_string())
    .execute(database)
    .await?;
    Ok(())
}
