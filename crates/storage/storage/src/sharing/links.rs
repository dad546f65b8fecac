//! Creates, lists and revokes links.

use std::collections::HashSet;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use futures::TryStreamExt as _;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::{Content, Header, Id, Link, LinkKey, LinkState, LinkStatus, LinkUrl, Origins, Overview};
use iono_vault::{Change, ObjectName};
use serde::Serialize;
use tokio::io::{AsyncRead, BufReader};
use tokio_util::io::StreamReader;
use ts_rs::TS;

use super::copy::CopyWriter;
use super::{require_origins, usage};
use crate::files::Progress;
use crate::vault::Vault;

/// Of the copies' names, which end with the link's id.
pub(super) const PREFIX: &str = "/links/";

/// What is shared.
#[derive(Debug, Clone)]
pub enum Source {
    /// On this machine.
    File(PathBuf),
    /// In the vault.
    Object(ObjectName),
}

/// When a link ends.
#[derive(Debug, Clone, Copy)]
pub struct LinkTerms {
    /// After so many downloads.
    pub downloads: u32,
    /// After so many seconds.
    pub lifetime: u64,
}

/// A link, for its owner.
#[derive(Clone, Serialize, TS)]
pub struct LinkInfo {
    /// Names it.
    #[ts(as = "String")]
    pub id: Id,
    /// With its key; `None` once it has ended.
    pub url: Option<String>,
    /// Of the file.
    pub name: String,
    /// Of the file, in bytes.
    pub size: u64,
    /// Whether it works.
    #[ts(as = "String")]
    pub state: LinkState,
    /// How often it can be downloaded.
    pub downloads: u32,
    /// How many of those have begun.
    pub claimed: u32,
    /// Unix seconds.
    pub expires: u64,
}

impl Vault {
    /// Stores a copy under a fresh key, and has the indexer serve it.
    pub async fn share(
        self: &Arc<Self>,
        source: &Source,
        terms: LinkTerms,
        progress: Progress<'_>,
    ) -> Result<LinkInfo> {
        let LinkTerms { downloads, lifetime } = terms;
        Link::check_terms(downloads, lifetime).map_err(usage)?;
        let (key, (header, data)) = (LinkKey(rand::random()), self.open_source(source).await?);
        let sealed_header = key.seal(&header).map_err(usage)?;
        let overview = self.remove_ended_links().await?;
        let origins = require_origins(&overview)?;
        if overview.links.iter().filter(|link| link.state.needs_copy()).count() >= Link::MAX_OPEN {
            return Err(Error::new(ErrorKind::Usage, "a vault has at most 1,000 open links")
                .hint("`iono storage link revoke` ends one"));
        }
        let (mut writer, sent) = (CopyWriter::new(self), AtomicU64::new(0));
        let progress = |bytes| progress(sent.fetch_add(bytes, Relaxed) + bytes, header.size);
        writer.add((&header.name, header.size), key.0, data, &progress).await?;
        let (object, mut slices) = writer.finish().await?;
        slices.iter_mut().for_each(|slice| slice.is_temporary = true);
        let link = Link {
            header: sealed_header,
            sealed_key: self.keys.seal(key.0.to_vec()),
            verifier: key.verifier(),
            content: Content { size: header.size, extents: object.parts[0].extents.clone() },
            downloads,
            lifetime,
        };
        // The indexer hears of it before the journal. So a copy that it does not know can always be removed.
        let status: LinkStatus =
            self.indexer().post("/links", &link).await.map_err(|refusal| self.indexer_failure(refusal))?;
        let id = link.id(self.id);
        if let Err(failure) = self.commit(&slices, &[Change::Put(copy_name(id), object)]).await {
            // Nobody has its URL, and it expires anyway.
            let _ = self.end_link(id).await;
            return Err(failure);
        }
        // It may have ended before the indexer knew its slices.
        if status.expires <= crate::stage::now() {
            self.remove_ended_links().await?;
        }
        // Not from the indexer's answer, which could be that of another link.
        self.describe_link(
            LinkStatus { id, header: link.header, sealed_key: link.sealed_key, ..status },
            Some(origins),
        )
    }

    /// Open links, and those that ended within 30 days.
    pub async fn links(&self) -> Result<Vec<LinkInfo>> {
        // A vault that takes no writes can still be listed.
        let overview = match self.remove_ended_links().await {
            Ok(overview) => overview,
            Err(_) => self.overview().await?,
        };
        overview.links.into_iter().map(|link| self.describe_link(link, overview.origins.as_ref())).collect()
    }

    /// Ends a link and deletes its copy, also during a download.
    pub async fn revoke_link(&self, id: Id) -> Result<()> {
        if !self.overview().await?.links.iter().any(|link| link.id == id) {
            return Err(Error::new(ErrorKind::NotFound, format!("the vault has no link {id}"))
                .hint("`iono storage link ls` shows all"));
        }
        self.end_link(id).await?;
        self.remove_ended_links().await.map(drop)
    }

    /// Removes the copies that nobody can download, also those of links that the indexer has lost.
    pub(super) async fn remove_ended_links(&self) -> Result<Overview> {
        // In this order, or a link that another client creates meanwhile would look lost.
        let copies = self.list_all(PREFIX).await?;
        let overview = self.overview().await?;
        let needed = overview.links.iter().filter(|link| link.state.needs_copy());
        let needed: HashSet<String> = needed.map(|link| copy_name(link.id).to_string()).collect();
        let ended =
            copies.into_iter().map(|copy| copy.name).filter(|name| !needed.contains(&name.to_string()));
        self.remove_copies(Vec::from_iter(ended)).await?;
        Ok(overview)
    }

    async fn end_link(&self, id: Id) -> Result<()> {
        self.indexer().post("/links/revoke", &id).await.map_err(|refusal| self.indexer_failure(refusal))
    }

    fn describe_link(&self, status: LinkStatus, origins: Option<&Origins>) -> Result<LinkInfo> {
        let LinkStatus { id, header, sealed_key, state, downloads, claimed, expires } = status;
        let open = || {
            let key = LinkKey(self.keys.open(&sealed_key).ok()?.try_into().ok()?);
            Some((key.open(&header).ok()?, key))
        };
        let damaged = || Error::new(ErrorKind::Provider, format!("the indexer has damaged the link {id}"));
        let (Header { name, size }, key) = open().ok_or_else(damaged)?;
        let origins = origins.filter(|_| state.needs_copy());
        let url = origins.map(|origins| LinkUrl { origin: origins.links.clone(), id, key }.to_string());
        Ok(LinkInfo { id, url, name, size, state, downloads, claimed, expires })
    }

    async fn open_source(
        self: &Arc<Self>,
        source: &Source,
    ) -> Result<(Header, Pin<Box<dyn AsyncRead + Send>>)> {
        let (name, size, data): (_, _, Pin<Box<dyn AsyncRead + Send>>) = match source {
            Source::File(path) => {
                let doing = format!("cannot read {}", path.display());
                let about = path.metadata().or_fail(ErrorKind::Usage, &doing)?;
                if !about.is_file() {
                    return Err(Error::new(
                        ErrorKind::Usage,
                        format!("{} is no regular file", path.display()),
                    )
                    .hint("a link has one file; pack a folder with tar or zip"));
                }
                let file = tokio::fs::File::open(path).await.or_fail(ErrorKind::Usage, &doing)?;
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                (name, about.len(), Box::pin(BufReader::with_capacity(256 << 10, file)))
            }
            Source::Object(name) => {
                let missing =
                    || Error::new(ErrorKind::NotFound, format!("there is no file and no object {name}"));
                let object = self.object(name).await?.ok_or_else(missing)?;
                let (size, name) =
                    (object.size(), name.key().rsplit('/').next().unwrap_or_default().to_owned());
                let chunks = self.read_object(object, 0..size).map_err(std::io::Error::other);
                (name, size, Box::pin(StreamReader::new(chunks)))
            }
        };
        if size > iono_vault::MAX_OBJECT_BYTES {
            return Err(Error::new(ErrorKind::Usage, "a link has at most 5 GiB").hint("split the file"));
        }
        Ok((Header { name, size }, data))
    }
}

fn copy_name(id: Id) -> ObjectName {
    ObjectName::internal(&format!("{}{id}", &PREFIX[1..]))
}
