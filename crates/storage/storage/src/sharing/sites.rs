//! Publishes, lists and removes sites. A version is the object `/sites/NAME/VERSION`, with a part for each file and a
//! last part that lists them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::SystemTime;

use alloy::primitives::B256;
use futures::TryStreamExt as _;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::{Content, Overview, Site, SiteFile, SiteName, is_site_path};
use iono_storage_api::{Code, Refusal};
use iono_vault::{Change, Object, ObjectName, Part, decode, encode};
use serde::{Deserialize, Serialize};
use tokio::io::BufReader;
use ts_rs::TS;

use super::copy::CopyWriter;
use super::{require_origins, usage};
use crate::files::Progress;
use crate::vault::Vault;

const DEFAULT_DAILY_TRAFFIC: u64 = 10 << 30;

/// A site, for its owner.
#[derive(Debug, Clone, Serialize, TS)]
pub struct SiteInfo {
    /// Within its vault.
    #[ts(as = "String")]
    pub name: SiteName,
    /// `None` if the indexer serves no sites.
    pub url: Option<String>,
    /// Whether it is served.
    pub state: SiteState,
    /// Bytes that it may serve in a day.
    pub daily_traffic: Option<u64>,
    /// Bytes since midnight, UTC.
    pub traffic_today: u64,
}

/// What the indexer does with a site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SiteState {
    /// It serves it.
    Served,
    /// It does not have it; a recovery gives it back.
    Missing,
    /// Its operator took it down.
    Removed,
}

/// A new version.
#[derive(Debug, Clone, Serialize)]
pub struct Published {
    /// Where it is served.
    pub url: String,
    /// Their number.
    pub files: usize,
    /// Of all of them.
    pub bytes: u64,
    /// What was left out, each with its reason.
    pub skipped: Vec<String>,
}

/// The last part of a version.
#[derive(Serialize, Deserialize)]
struct Manifest {
    daily_traffic: u64,
    /// The path and the hash of each other part.
    files: Vec<(String, B256)>,
}

/// By their paths in the site, with their sizes.
type Files = BTreeMap<String, (PathBuf, u64)>;

impl Vault {
    /// Publishes the files of a folder, and then removes the versions before. Without `daily_traffic` a site keeps its
    /// budget.
    pub async fn publish_site(
        self: &Arc<Self>,
        folder: &Path,
        name: &SiteName,
        daily_traffic: Option<u64>,
        progress: Progress<'_>,
    ) -> Result<Published> {
        let (files, skipped) = tokio::task::block_in_place(|| find_files(folder))?;
        Site::check_size(files.iter().map(|(path, (_, size))| (&path[..], *size))).map_err(usage)?;
        let overview = self.overview().await?;
        let url = require_origins(&overview)?.site(&name.label(self.id));
        let present = overview.sites.iter().find(|site| site.name == *name);
        if present.is_some_and(|site| site.is_removed) {
            return Err(Error::new(
                ErrorKind::Provider,
                format!("the indexer's operator has removed the site {name}"),
            ));
        } else if present.is_none() && overview.sites.len() >= Site::MAX_SITES {
            return Err(Error::new(ErrorKind::Usage, "a vault has at most 100 sites")
                .hint("`iono storage site rm` removes one"));
        }
        let daily_traffic =
            daily_traffic.or(present.map(|site| site.daily_traffic)).unwrap_or(DEFAULT_DAILY_TRAFFIC);
        let (mut writer, mut manifest) =
            (CopyWriter::new(self), Manifest { daily_traffic, files: Vec::new() });
        let (bytes, sent) = (files.values().map(|(_, size)| size).sum(), AtomicU64::new(0));
        let progress = |more| progress(sent.fetch_add(more, Relaxed) + more, bytes);
        for (path, (local, size)) in &files {
            let file = tokio::fs::File::open(local).await;
            let file = file.or_fail(ErrorKind::Failed, format_args!("cannot read {}", local.display()))?;
            let data = BufReader::with_capacity(256 << 10, file);
            manifest
                .files
                .push((path.clone(), writer.add((path, *size), rand::random(), data, &progress).await?));
        }
        let encoded = encode(&manifest);
        writer.add(("the manifest", encoded.len() as u64), rand::random(), &encoded[..], &|_| {}).await?;
        let (object, slices) = writer.finish().await?;

        let before = self.site_versions().await?.remove(name).unwrap_or_default();
        let version = next_version(before.last().copied().max(present.map(|site| site.version)));
        let site = describe(name, version, manifest, &object);
        self.commit(&slices, &[Change::Put(copy_name(name, version), object)]).await?;
        let hint =
            "the files are stored, and billed: `iono storage recover` serves them, `site rm` removes them";
        self.serve_site(&site, before).await.map_err(|failure| failure.hint(hint))?;
        Ok(Published { url, files: files.len(), bytes, skipped })
    }

    /// Those in the vault, and those that the indexer has.
    pub async fn sites(&self) -> Result<Vec<SiteInfo>> {
        let Overview { origins, sites, .. } = self.overview().await?;
        let names = self.site_versions().await?.into_keys().chain(sites.iter().map(|site| site.name.clone()));
        let info = |name: SiteName| {
            let site = sites.iter().find(|site| site.name == name);
            SiteInfo {
                url: origins.as_ref().map(|origins| origins.site(&name.label(self.id))),
                state: match site {
                    Some(site) if site.is_removed => SiteState::Removed,
                    Some(_) if origins.is_some() => SiteState::Served,
                    _ => SiteState::Missing,
                },
                daily_traffic: site.map(|site| site.daily_traffic),
                traffic_today: site.map_or(0, |site| site.traffic_today),
                name,
            }
        };
        Ok(BTreeSet::from_iter(names).into_iter().map(info).collect())
    }

    /// Ends a site, and removes its copy.
    pub async fn remove_site(&self, name: &SiteName) -> Result<()> {
        if !self.sites().await?.iter().any(|site| site.name == *name) {
            return Err(Error::new(ErrorKind::NotFound, format!("the vault has no site {name}"))
                .hint("`iono storage site ls` shows all"));
        }
        let () = self
            .indexer()
            .post("/sites/delete", name)
            .await
            .map_err(|refusal| self.indexer_failure(refusal))?;
        self.remove_versions(name, self.site_versions().await?.remove(name).unwrap_or_default()).await
    }

    /// Gives the indexer the newest version of each site, where it lacks that.
    pub(super) async fn restore_sites(&self, note: &(dyn Fn(&str) + Sync)) -> Result<()> {
        let versions = self.site_versions().await?;
        let served = if versions.is_empty() { Vec::new() } else { self.overview().await?.sites };
        for (name, mut before) in versions {
            let Some(version) = before.pop_last() else { continue };
            if served.iter().any(|site| site.name == name && (site.is_removed || site.version >= version)) {
                continue;
            }
            let restore = async { self.serve_site(&self.read_site(&name, version).await?, before).await };
            note(&match restore.await {
                Ok(()) => format!("the site {name} is served again"),
                Err(failure) => format!("the site {name} is not served: {failure}"),
            });
        }
        Ok(())
    }

    /// `before` has lower versions.
    async fn serve_site(&self, site: &Site, before: BTreeSet<u64>) -> Result<()> {
        let () =
            self.indexer().post("/sites", site).await.map_err(|refusal| self.indexer_failure(refusal))?;
        self.remove_versions(&site.name, before).await
    }

    async fn remove_versions(&self, name: &SiteName, versions: BTreeSet<u64>) -> Result<()> {
        self.remove_copies(Vec::from_iter(versions.into_iter().map(|version| copy_name(name, version)))).await
    }

    async fn site_versions(&self) -> Result<BTreeMap<SiteName, BTreeSet<u64>>> {
        let parse = |name: &ObjectName| {
            let (site, version) = name.key().strip_prefix("sites/")?.split_once('/')?;
            Some((site.parse().ok()?, version.parse().ok()?))
        };
        let mut versions = BTreeMap::<_, BTreeSet<_>>::new();
        for (site, version) in self.list_all("/sites/").await?.iter().filter_map(|copy| parse(&copy.name)) {
            versions.entry(site).or_default().insert(version);
        }
        Ok(versions)
    }

    async fn read_site(&self, name: &SiteName, version: u64) -> Result<Site> {
        let copy = copy_name(name, version);
        let object =
            self.object(&copy).await?.ok_or_else(|| Code::Conflict.because("it was replaced meanwhile"))?;
        let last = object.size() - object.parts.last().map_or(0, |part| part.size)..object.size();
        let chunks: Vec<_> = self.read(&copy, last).await?.try_collect().await?;
        Ok(describe(name, version, decode(&chunks.concat()).map_err(Refusal::from)?, &object))
    }
}

/// What the indexer gets: the keys of the files, and no other.
fn describe(name: &SiteName, version: u64, manifest: Manifest, object: &Object) -> Site {
    let file = |((path, hash), part): ((String, B256), &Part)| SiteFile {
        path,
        hash,
        key: part.key,
        content: Content { size: part.size, extents: part.extents.clone() },
    };
    let files = manifest.files.into_iter().zip(&object.parts).map(file).collect();
    Site { name: name.clone(), version, daily_traffic: manifest.daily_traffic, files }
}

/// Above the last one whatever the clock says, and unlike that of another client.
fn next_version(last: Option<u64>) -> u64 {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as u64;
    now.max(last.unwrap_or_default()).saturating_add(rand::random_range(1..1 << 24))
}

fn copy_name(name: &SiteName, version: u64) -> ObjectName {
    ObjectName::internal(&format!("sites/{name}/{version}"))
}

/// Also returns what it leaves out: hidden files such as `.git` and `.env`, and links, which may lead anywhere.
fn find_files(folder: &Path) -> Result<(Files, Vec<String>)> {
    let (mut files, mut skipped, mut folders) = (Files::new(), Vec::new(), vec![folder.to_owned()]);
    while let Some(current) = folders.pop().filter(|_| files.len() <= Site::MAX_FILES) {
        let doing = format!("cannot read the folder {}", current.display());
        for entry in current.read_dir().or_fail(ErrorKind::Usage, &doing)? {
            let entry = entry.or_fail(ErrorKind::Failed, &doing)?;
            let (local, about) = (entry.path(), entry.metadata().or_fail(ErrorKind::Failed, &doing)?);
            let path =
                local.strip_prefix(folder).ok().and_then(Path::to_str).filter(|path| is_site_path(path));
            if entry.file_name().as_encoded_bytes().starts_with(b".") && path != Some(".well-known") {
                skipped.push(format!("{} is hidden", local.display()));
            } else if about.is_dir() {
                folders.push(local);
            } else if !about.is_file() {
                skipped.push(format!("{} is a link or a special file", local.display()));
            } else if let Some(path) = path {
                files.insert(path.to_owned(), (local.clone(), about.len()));
            } else {
                let rule = "a path in a site is UTF-8 of at most 1,024 bytes, without backslashes and control characters";
                return Err(Error::new(ErrorKind::Usage, format!("{}: {rule}", local.display()))
                    .hint("nothing was sent"));
            }
        }
    }
    Ok((files, skipped))
}
