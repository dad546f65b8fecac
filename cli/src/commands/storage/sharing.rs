//! `iono storage share`, `link` and `site`.

use std::io::{BufRead as _, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::{LinkUrl, SiteDomain, SiteName};
use iono_storage::{DomainInfo, LinkInfo, LinkTerms, SiteInfo, Source, Vault};
use serde::Serialize;
use serde_json::json;

use super::STANDARD_STREAM;
use super::progress::show_progress;
use super::view::{printable_name, warn_of_skipped};
use crate::args::sharing::{DomainCommand, LinkCommand, SharingCommand, SiteCommand};
use crate::commands::text::{date, or_dash};
use crate::context::Context;
use crate::output::{Report, table};

/// Largest length of a link that is read from stdin.
const MAX_URL_BYTES: u64 = 4 << 10;
const BYTES_PER_MIB: u64 = 1 << 20;

pub(super) async fn run(context: &Context, vault: String, command: SharingCommand) -> Result<Report> {
    match command {
        SharingCommand::Share { source, downloads, expires } => {
            let vault = open(context, vault).await?;
            let shared =
                share(context, &vault, source, LinkTerms { downloads, lifetime: expires.as_secs() }).await;
            // Holders are paid for traffic only against a reader's receipts. Closing sends those for the objects that
            // were read.
            vault.close().await;
            shared
        }
        SharingCommand::Link(command) => link(context, vault, command).await,
        SharingCommand::Site(command) => site(context, vault, command).await,
    }
}

async fn open(context: &Context, vault: String) -> Result<Arc<Vault>> {
    super::open_named(context, vault).await
}

async fn share(context: &Context, vault: &Arc<Vault>, path: PathBuf, terms: LinkTerms) -> Result<Report> {
    let is_folder = path.is_dir() || path.as_os_str().as_encoded_bytes().ends_with(b"/");
    let source = source_of(path);
    let progress = |done, total| show_progress(&context.output, done, total);
    if is_folder {
        let shared = vault.share_folder(&source, terms, &progress).await?;
        warn_of_skipped(&context.output, &shared.skipped);
        context.output.note(&terms_of(&shared.link));
        return Ok(Report::new(&shared, shared.link.url.clone().unwrap_or_default()));
    }
    let link = vault.share(&source, terms, &progress).await?;
    context.output.note(&terms_of(&link));
    Ok(Report::new(&link, link.url.clone().unwrap_or_default()))
}

fn terms_of(link: &LinkInfo) -> String {
    let plural = if link.downloads == 1 { "" } else { "s" };
    format!("{} download{plural}, until {}", link.downloads, date(link.expires))
}

/// Decides whether a local file or an object is shared. A path names an object of the vault only if this machine has no
/// such file.
fn source_of(path: PathBuf) -> Source {
    if path.symlink_metadata().is_ok() {
        return Source::File(path);
    }
    match path.to_str().and_then(|text| text.parse().ok()) {
        Some(name) => Source::Object(name),
        None => Source::File(path),
    }
}

async fn link(context: &Context, vault: String, command: LinkCommand) -> Result<Report> {
    match command {
        LinkCommand::Ls => {
            let vault = open(context, vault).await?;
            if vault.undo_status().await?.is_locked {
                context.output.warn("the vault is locked, so none of its links is served");
            }
            Ok(list_links(&vault.links().await?))
        }
        LinkCommand::Revoke { id } => {
            open(context, vault).await?.revoke_link(id).await?;
            Ok(Report::new(&json!({ "id": id }), format!("the link {id} has ended")))
        }
        LinkCommand::Get { url, to } => {
            let progress = |done, total| show_progress(&context.output, done, total);
            let done = iono_sharing::download(&read_url(url)?, &to, &progress).await?;
            Ok(Report::new(&done, format!("wrote {}, {}", done.path.display(), format_bytes(done.bytes))))
        }
    }
}

async fn site(context: &Context, vault: String, command: SiteCommand) -> Result<Report> {
    match command {
        SiteCommand::Publish { folder, name, daily_mib } => {
            let name = match name {
                Some(name) => name,
                None => name_of(&folder)?,
            };
            let daily_bytes = daily_mib.map(|mib| u64::from(mib) * BYTES_PER_MIB);
            let output = &context.output;
            let progress = |done, total| show_progress(output, done, total);
            let done =
                open(context, vault).await?.publish_site(&folder, &name, daily_bytes, &progress).await?;
            warn_of_skipped(output, &done.skipped);
            let plural = if done.files == 1 { "" } else { "s" };
            output.note(&format!("published {} file{plural}, {}", done.files, format_bytes(done.bytes)));
            Ok(Report::new(&done, &done.url))
        }
        SiteCommand::Ls => {
            let vault = open(context, vault).await?;
            let is_locked = vault.undo_status().await?.is_locked;
            Ok(list_sites(&vault.sites().await?, &vault.domains().await?, is_locked))
        }
        SiteCommand::Domain(command) => domain(context, vault, command).await,
        SiteCommand::Rm { name } => {
            open(context, vault).await?.remove_site(&name).await?;
            Ok(Report::new(&json!({ "name": name }), format!("removed the site {name}")))
        }
    }
}

async fn domain(context: &Context, vault: String, command: DomainCommand) -> Result<Report> {
    let vault = open(context, vault).await?;
    match command {
        DomainCommand::Add { site, domain } => {
            let added = vault.add_domain(&SiteDomain { site, domain }).await?;
            context
                .output
                .note("the domain needs these DNS records; `iono storage site ls` shows when it is served");
            let rows = added
                .records
                .iter()
                .map(|record| vec![record.name.clone(), record.kind.to_owned(), record.value.clone()]);
            Ok(Report::new(&added, table(&["NAME", "TYPE", "VALUE"], rows)))
        }
        DomainCommand::Rm { site, domain } => {
            let claim = SiteDomain { site, domain };
            vault.remove_domain(&claim).await?;
            Ok(Report::new(
                &claim,
                format!("removed the domain {}; delete its DNS records too", claim.domain),
            ))
        }
    }
}

/// Reads and parses a link. The parser of arguments does not read links, because its errors would repeat the key that a
/// link contains.
fn read_url(mut text: String) -> Result<LinkUrl> {
    if text == STANDARD_STREAM {
        text.clear();
        let read = std::io::stdin().lock().take(MAX_URL_BYTES).read_line(&mut text);
        read.or_fail(ErrorKind::Usage, "cannot read the link from stdin")?;
    }
    text.parse().map_err(|why| Error::new(ErrorKind::Usage, why))
}

fn name_of(folder: &Path) -> Result<SiteName> {
    let whole =
        folder.canonicalize().or_fail(ErrorKind::Usage, format_args!("cannot read {}", folder.display()))?;
    let name = whole.file_name().unwrap_or_default().to_string_lossy();
    name.parse().or_hint(ErrorKind::Usage, "the folder's name does not fit", "choose one with --name")
}

fn list_links(links: &[LinkInfo]) -> Report {
    if links.is_empty() {
        return Report::new(&links, "");
    }
    let rows = links.iter().map(|link| {
        vec![
            link.id.to_string(),
            format!("{:?}", link.state).to_lowercase(),
            format!("{} of {}", link.claimed, link.downloads),
            date(link.expires),
            format_bytes(link.size),
            printable_name(&link.name),
        ]
    });
    Report::new(&links, table(&["ID", "STATE", "DOWNLOADS", "EXPIRES", "SIZE", "NAME"], rows))
}

#[derive(Serialize)]
struct ListedSite<'a> {
    #[serde(flatten)]
    site: &'a SiteInfo,
    domains: Vec<&'a DomainInfo>,
    /// Whether the vault is locked. No site of a locked vault is served, whatever its state.
    is_locked: bool,
}

fn list_sites(sites: &[SiteInfo], domains: &[DomainInfo], is_locked: bool) -> Report {
    if sites.is_empty() {
        return Report::new(&sites, "");
    }
    let rows = sites.iter().map(|site| {
        let today = format_bytes(site.traffic_today);
        vec![
            site.name.to_string(),
            if is_locked { "locked".to_owned() } else { format!("{:?}", site.state).to_lowercase() },
            or_dash(site.daily_traffic.map(|limit| format!("{today} of {}", format_bytes(limit)))),
            or_dash(site.url.as_ref()),
        ]
    });
    let mut text = table(&["NAME", "STATE", "TRAFFIC TODAY", "URL"], rows);
    if !domains.is_empty() {
        text = format!("{}\n\n{}", text.trim_end(), domain_table(domains));
    }
    let domains_of = |site: &SiteInfo| domains.iter().filter(|domain| domain.site == site.name).collect();
    let listed: Vec<_> =
        sites.iter().map(|site| ListedSite { site, domains: domains_of(site), is_locked }).collect();
    Report::new(&listed, text)
}

fn domain_table(domains: &[DomainInfo]) -> String {
    let rows = domains.iter().map(|domain| {
        vec![
            domain.domain.to_string(),
            domain.site.to_string(),
            format!("{:?}", domain.state).to_lowercase(),
            or_dash(domain.certificate_expires.map(date)),
            or_dash(domain.problem.as_ref().map(printable_name)),
        ]
    });
    table(&["DOMAIN", "SITE", "STATE", "CERTIFICATE UNTIL", "PROBLEM"], rows)
}
