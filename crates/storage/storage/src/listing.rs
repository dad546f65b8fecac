//! Sorted listings. A page costs the same however many objects the vault has.

use alloy::primitives::B256;
use iono_client::Result;
use iono_storage_api::Refusal;
use iono_vault::ObjectName;
use serde::Serialize;
use ts_rs::TS;

use crate::database::{self, end_of};
use crate::index::Index;
use crate::vault::Vault;

/// An object in a listing.
#[derive(Debug, Clone, Serialize, TS)]
#[ts(rename = "StoredFile")]
pub struct Entry {
    /// Its bucket and key.
    #[ts(as = "String")]
    pub name: ObjectName,
    /// In bytes.
    pub size: u64,
    /// Unix seconds of its upload.
    pub modified: u64,
    /// The BLAKE3 root of its ciphertext.
    #[ts(as = "String")]
    pub hash: B256,
    /// As S3 shows it, without quotes.
    pub etag: String,
}

/// Which page of names is wanted. All are written `BUCKET/KEY`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Listing<'a> {
    /// What they begin with.
    pub prefix: &'a str,
    /// Unless it is empty, names that have it after the prefix are given once, up to its end.
    pub delimiter: &'a str,
    /// The bytes at the end of each name in which no delimiter counts.
    pub suffix_bytes: usize,
    /// The page begins after this name or common prefix.
    pub after: &'a str,
    /// Of objects and common prefixes together.
    pub limit: usize,
}

/// A part of a listing.
#[derive(Debug, Clone, Default)]
pub struct Page {
    /// Sorted by their bytes.
    pub entries: Vec<Entry>,
    /// The common prefixes, sorted too.
    pub prefixes: Vec<String>,
    /// The `after` of the next page, if there is one.
    pub next: Option<String>,
}

impl Listing<'_> {
    fn common_prefix<'n>(&self, name: &'n str) -> Option<&'n str> {
        let rest = name.get(self.prefix.len()..name.len().saturating_sub(self.suffix_bytes))?;
        let at = rest.find(self.delimiter).filter(|_| !self.delimiter.is_empty())?;
        Some(&name[..self.prefix.len() + at + self.delimiter.len()])
    }
}

impl Vault {
    /// Objects whose `BUCKET/KEY` begins with `prefix`, sorted by their bytes.
    pub async fn list(&self, prefix: &str, after: Option<&ObjectName>, limit: u32) -> Result<Vec<Entry>> {
        Ok(self.index.list(prefix, after, limit).await?)
    }

    /// One page. It seeks past the names of each common prefix.
    pub async fn page(&self, listing: Listing<'_>) -> Result<Page> {
        let (mut page, mut last, mut count) = (Page::default(), listing.after.to_owned(), 0);
        let mut from = successor(listing.after);
        let mut rows = if listing.delimiter.is_empty() { listing.limit + 1 } else { 32 };
        if listing.limit == 0 {
            return Ok(page);
        }
        loop {
            let entries = self.index.entries(listing.prefix, from.clone(), rows as u32).await?;
            let (is_end, count_before) = (entries.len() < rows, count);
            for entry in entries {
                let name = entry.name.to_string();
                let common = listing.common_prefix(&name);
                from = common.map_or_else(|| successor(&name), end_of);
                if common.is_some_and(|common| common <= last.as_str()) {
                    continue;
                }
                if count == listing.limit {
                    return Ok(Page { next: Some(last), ..page });
                }
                (count, last) = (count + 1, common.unwrap_or(&name).to_owned());
                if common.is_some() { page.prefixes.push(last.clone()) } else { page.entries.push(entry) }
            }
            if is_end {
                break;
            }
            // Few rows are read in vain where prefixes are large, and few statements are needed where they are not.
            rows = (4 * (count - count_before)).clamp(1, listing.limit - count + 1);
        }
        Ok(page)
    }
}

impl Index {
    pub(crate) async fn list(
        &self,
        prefix: &str,
        after: Option<&ObjectName>,
        limit: u32,
    ) -> Result<Vec<Entry>, Refusal> {
        self.entries(prefix, after.map_or_else(Vec::new, |name| successor(&name.to_string())), limit).await
    }

    async fn entries(&self, prefix: &str, from: Vec<u8>, limit: u32) -> Result<Vec<Entry>, Refusal> {
        // Internal names begin with a slash, which sorts before every bucket.
        let first = if prefix.is_empty() { "0" } else { prefix };
        let rows = sqlx::query_as(
            "SELECT name, size, modified, hash, etag FROM objects WHERE name >= ? AND name < ? ORDER BY name LIMIT ?",
        );
        let rows =
            rows.bind(from.max(first.into())).bind(end_of(prefix)).bind(limit).fetch_all(&self.pool).await?;
        let entry = |(name, size, modified, hash, etag): (Vec<u8>, u64, u64, Vec<u8>, Vec<u8>)| {
            let (name, hash) = (database::text(name)?.try_into()?, database::hash(&hash)?);
            Ok(Entry { name, size, modified, hash, etag: database::text(etag)? })
        };
        rows.into_iter().map(entry).collect()
    }
}

/// The first possible name after this one.
fn successor(name: &str) -> Vec<u8> {
    [name.as_bytes(), &[0]].concat()
}
