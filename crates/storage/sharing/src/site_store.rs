//! Sites in the indexer's database. One transaction replaces all files, and one query reads a site with a file.

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal};
use iono_vault::{decode, encode};
use sqlx::{AnyConnection, AnyPool, AssertSqlSafe};

use crate::columns::{integer, vault_id};
use crate::overview::SiteStatus;
use crate::site::{Site, SiteFile};

const ROWS_PER_INSERT: usize = 200;

type SiteWithFile = (Vec<u8>, i64, i64, Option<Vec<u8>>);

/// A site with some of its files.
pub(crate) struct StoredSite {
    pub(crate) vault: B256,
    pub(crate) daily_traffic: u64,
    pub(crate) is_removed: bool,
    pub(crate) files: Vec<SiteFile>,
}

/// The site, with those of these files that it has.
pub(crate) async fn find(
    database: &AnyPool,
    label: &str,
    paths: [&str; 3],
) -> Result<Option<StoredSite>, Refusal> {
    let rows = sqlx::query_as(
        "SELECT vault, daily_traffic, is_removed, record FROM index_sites LEFT JOIN index_site_files
         ON index_site_files.label = index_sites.label AND path IN ($2, $3, $4) WHERE index_sites.label = $1",
    );
    let rows = paths.iter().fold(rows.bind(label.to_owned()), |rows, path| rows.bind((*path).to_owned()));
    let rows: Vec<SiteWithFile> = rows.fetch_all(database).await?;
    let Some((vault, daily_traffic, is_removed, _)) = rows.first() else { return Ok(None) };
    Ok(Some(StoredSite {
        vault: vault_id(vault)?,
        daily_traffic: daily_traffic.unsigned_abs(),
        is_removed: *is_removed != 0,
        files: rows.iter().filter_map(|row| row.3.as_deref().map(decode)).collect::<Result<_, _>>()?,
    }))
}

/// Without their traffic.
pub(crate) async fn of_vault(database: &AnyPool, vault: B256) -> Result<Vec<SiteStatus>, Refusal> {
    let rows = sqlx::query_as(
        "SELECT name, version, daily_traffic, is_removed FROM index_sites WHERE vault = $1 ORDER BY name",
    );
    let rows: Vec<(String, i64, i64, i64)> = rows.bind(vault.to_vec()).fetch_all(database).await?;
    let status = |(name, version, daily_traffic, is_removed): (String, i64, i64, i64)| {
        Ok(SiteStatus {
            name: name.parse()?,
            version: version.unsigned_abs(),
            daily_traffic: daily_traffic.unsigned_abs(),
            traffic_today: 0,
            is_removed: is_removed != 0,
        })
    };
    rows.into_iter().map(status).collect()
}

/// Changes nothing if this version or a later one is served.
pub(crate) async fn publish(database: &AnyPool, vault: B256, site: &Site) -> Result<(), Refusal> {
    let (mut writing, label) = (database.begin().await?, site.name.label(vault));
    let switch = sqlx::query(
        "INSERT INTO index_sites VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT (label) DO UPDATE
         SET version = excluded.version, daily_traffic = excluded.daily_traffic
         WHERE index_sites.version < excluded.version",
    );
    let switch = switch.bind(label.clone()).bind(vault.to_vec()).bind(site.name.to_string());
    let switched =
        switch.bind(integer(site.version)).bind(integer(site.daily_traffic)).execute(&mut *writing).await?;
    let sites = sqlx::query_as("SELECT label, is_removed FROM index_sites WHERE vault = $1");
    let sites: Vec<(String, i64)> = sites.bind(vault.to_vec()).fetch_all(&mut *writing).await?;
    if sites.contains(&(label.clone(), 1)) {
        return Err(Code::Forbidden.because("its operator has removed this site"));
    }
    if sites.len() > Site::MAX_SITES {
        return Err(Code::Full.because("a vault has at most 100 sites"));
    }
    if switched.rows_affected() == 0 {
        return Ok(());
    }
    delete_files(&mut writing, &label).await?;
    for files in site.files.chunks(ROWS_PER_INSERT) {
        let rows: Vec<_> =
            (1..=files.len()).map(|row| format!("($1, ${}, ${})", 2 * row, 2 * row + 1)).collect();
        let insert =
            sqlx::query(AssertSqlSafe(format!("INSERT INTO index_site_files VALUES {}", rows.join(", "))));
        let insert = insert.persistent(false).bind(label.clone());
        let insert =
            files.iter().fold(insert, |insert, file| insert.bind(file.path.clone()).bind(encode(file)));
        insert.execute(&mut *writing).await?;
    }
    Ok(writing.commit().await?)
}

/// For the owner. A site that the operator has removed stays so.
pub(crate) async fn delete(database: &AnyPool, label: &str) -> Result<(), Refusal> {
    change_and_empty(database, "DELETE FROM index_sites WHERE label = $1 AND is_removed = 0", label).await
}

/// For the operator.
pub(crate) async fn remove(database: &AnyPool, label: &str) -> Result<(), Refusal> {
    change_and_empty(database, "UPDATE index_sites SET is_removed = 1 WHERE label = $1", label).await
}

async fn change_and_empty(database: &AnyPool, change: &'static str, label: &str) -> Result<(), Refusal> {
    let mut writing = database.begin().await?;
    sqlx::query(change).bind(label.to_owned()).execute(&mut *writing).await?;
    delete_files(&mut writing, label).await?;
    Ok(writing.commit().await?)
}

async fn delete_files(writing: &mut AnyConnection, label: &str) -> Result<(), Refusal> {
    sqlx::query("DELETE FROM index_site_files WHERE label = $1")
        .bind(label.to_owned())
        .execute(writing)
        .await?;
    Ok(())
}
