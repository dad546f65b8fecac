//! `iono storage share`, `link` and `site`.

use std::io::{BufRead as _, Read as _};
use std::path::Path;
use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::time::format_timestamp;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_sharing::{LinkUrl, SiteName};
use iono_storage::{LinkInfo, LinkTerms, SiteInfo, Source, Vault};
use serde_json::json;

use super::storage_common::show_progress;
use crate::args::sharing::{LinkCommand, SharingCommand as Command, SiteCommand};
use crate::context::Context;
use crate::output::{Report, table};

const MAX_URL_BYTES: u64 = 4 << 10;

pub(crate) async fn run(context: &Context, vault: String, command: Command) -> Result<Report> {
    let output = &context.output;
    let progress = |done, total| show_progress(output, done, total);
    let open = async || {
        let vault = Vault::open(&context.vault_access(vault).await?).await?;
        vault.warning().inspect(|warning| output.warn(warning));
        Ok::<_, Error>(Arc::new(vault))
    };
    Ok(match command {
        Command::Share { source, downloads, expires } => {
            let object = source
                .to_str()
                .filter(|_| source.symlink_metadata().is_err())
                .and_then(|text| text.parse().ok());
            let source = object.map_or(Source::File(source), Source::Object);
            let terms = LinkTerms { downloads, lifetime: expires.as_secs() };
            let link = open().await?.share(&source, terms, &progress).await?;
            let plural = if link.downloads == 1 { "" } else { "s" };
            output.note(&format!("{} download{plural}, until {}", link.downloads, expiry(&link)));
            Report::new(&link, link.url.clone().unwrap_or_default())
        }
        Command::Link(LinkCommand::Ls) => links(&open().await?.links().await?),
        Command::Link(LinkCommand::Revoke { id }) => {
            open().await?.revoke_link(id).await?;
            Report::new(&json!({ "id": id }), format!("the link {id} has ended"))
        }
        Command::Link(LinkCommand::Get { url, to }) => {
            let done = iono_sharing::download(&read_url(url)?, &to, &progress).await?;
            Report::new(&done, format!("wrote {}, {}", done.path.display(), format_bytes(done.bytes)))
        }
        Command::Site(SiteCommand::Publish { folder, name, daily_mib }) => {
            let (name, traffic) =
                (name.map_or_else(|| name_of(&folder), Ok)?, daily_mib.map(|mib| u64::from(mib) << 20));
            let done = open().await?.publish_site(&folder, &name, traffic, &progress).await?;
            done.skipped.iter().for_each(|why| output.warn(&format!("left out: {why}")));
            let plural = if done.files == 1 { "" } else { "s" };
            output.note(&format!("published {} file{plural}, {}", done.files, format_bytes(done.bytes)));
            Report::new(&done, &done.url)
        }
        Command::Site(SiteCommand::Ls) => sites(&open().await?.sites().await?),
        Command::Site(SiteCommand::Rm { name }) => {
            open().await?.remove_site(&name).await?;
            Report::new(&json!({ "name": name }), format!("removed the site {name}"))
        }
    })
}

/// Not by the parser of arguments, whose errors would repeat the key.
fn read_url(mut text: String) -> Result<LinkUrl> {
    if text == "-" {
        text.clear();
        let read = std::io::stdin().lock().take(MAX_URL_BYTES).read_line(&mut text);
        read.or_fail(ErrorKind::Usage, "cannot read the link from stdin")?;
    }
    text.parse().map_err(|why| Error::new(ErrorKind::Usage, why))
}

fn name_of(folder: &Path) -> Result<SiteName> {
    let whole =
        folder.canonicalize().or_fail(ErrorKind::Usage, format_args!("cannot read {}", folder.display()))?;
    let name = whole.file_name().unwrap_or_default().to_string_lossy().parse();
    name.or_hint(ErrorKind::Usage, "the folder's name does not fit", "choose one with --name")
}

fn expiry(link: &LinkInfo) -> String {
    format_timestamp(link.expires.saturating_mul(1_000))
}

fn links(links: &[LinkInfo]) -> Report {
    let rows = links.iter().map(|link| {
        vec![
            link.id.to_string(),
            format!("{:?}", link.state).to_lowercase(),
            format!("{} of {}", link.claimed, link.downloads),
            expiry(link),
            format_bytes(link.size),
            link.name.replace(char::is_control, "\u{fffd}"),
        ]
    });
    let head = ["ID", "STATE", "DOWNLOADS", "EXPIRES", "SIZE", "NAME"];
    Report::new(&links, if links.is_empty() { String::new() } else { table(&head, rows) })
}

fn sites(sites: &[SiteInfo]) -> Report {
    let rows = sites.iter().map(|site| {
        let traffic = |limit| format!("{} of {}", format_bytes(site.traffic_today), format_bytes(limit));
        vec![
            site.name.to_string(),
            format!("{:?}", site.state).to_lowercase(),
            site.daily_traffic.map_or("-".to_owned(), traffic),
            site.url.clone().unwrap_or("-".to_owned()),
        ]
    });
    let head = ["NAME", "STATE", "TRAFFIC TODAY", "URL"];
    Report::new(&sites, if sites.is_empty() { String::new() } else { table(&head, rows) })
}
