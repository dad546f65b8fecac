//! A saved vault: two files and a link, with three holders, an indexer and the owner's home folder.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use iono_testkit::{Program, binary, free_port};

use super::USER;
use crate::cli::{number, text};
use crate::network::{READY_TIMEOUT, path};
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, Network, ProviderPlan, ServiceDaemon, TestProvider};

/// Folders of the holders. A write needs three.
const HOLDERS: [&str; 3] = ["holder-1", "holder-2", "holder-3"];
const INDEXER: &str = "indexer";
/// The holders have the next ports. All are below those that other tests take.
const INDEXER_PORT: u16 = 9_700;
/// The folder with plain copies of the vault's files, to compare them with.
const ORIGINALS: &str = "originals";
/// It is larger than a block of 64 KiB.
const LARGE_FILE: &str = "numbers.txt";
/// The link leads to this file.
const SHARED_FILE: &str = "person.json";
/// The start of the year 2200 in unix seconds.
const FAR_FUTURE: i64 = 7_258_118_400;

/// The daemons of the vault that is being recorded.
pub(super) struct RunningVault {
    indexer: ServiceDaemon,
    holders: Vec<ServiceDaemon>,
    /// They name the holders to a computer that does not know them yet.
    providers: Vec<TestProvider>,
}

impl RunningVault {
    /// Ends the holders' providers, so that they bid on no order.
    pub(super) fn end_providers(&mut self) {
        self.providers.clear();
    }

    /// Stops the holders and the indexer, so that their folders can be saved.
    pub(super) async fn stop(mut self) -> Result<()> {
        stop(&mut self.indexer).await?;
        for holder in &mut self.holders {
            stop(holder).await?;
        }
        keep_link_open(&self.indexer.data().join("index.db"))
    }
}

/// Stores the files and shares one. Returns the link's URL, and the daemons.
pub(super) async fn record(network: &mut Network, owner: &Iono) -> Result<(String, RunningVault)> {
    let indexer = start_indexer(network, owner).await?;
    let mut holders = Vec::new();
    for (name, port) in HOLDERS.into_iter().zip(INDEXER_PORT + 1..) {
        holders.push(start_holder(network, name, port).await?);
    }
    owner.json(&["storage", "init", "--indexer", &indexer.endpoint, "--deposit", "20"]).await?;

    let originals = network.dir().join(ORIGINALS);
    fs::create_dir(&originals)?;
    let numbers: String = (0..14_000).map(|number| format!("{number}\n")).collect();
    fs::write(originals.join(LARGE_FILE), numbers)?;
    fs::write(originals.join(SHARED_FILE), r#"{"name": "Ada", "age": 36}"#)?;
    owner.json(&["storage", "put", path(&originals)?, "saved/files"]).await?;
    let link = owner.json(&["storage", "share", path(&originals.join(SHARED_FILE))?]).await?;

    let (holders, providers) = holders.into_iter().unzip();
    Ok((text(&link, "/url")?, RunningVault { indexer, holders, providers }))
}

async fn start_indexer(network: &Network, owner: &Iono) -> Result<ServiceDaemon> {
    let account = text(&owner.json(&["wallet", "show"]).await?, "/address")?;
    let address = lasting_address(network, INDEXER_PORT);
    let sharing_port = free_port()?;
    let settings = format!(
        "[indexer]
        listen = '{address}'
        endpoint = '{address}'
        owners = ['{account}']
        [sharing]
        listen = '127.0.0.1:{sharing_port}'
        links_url = 'http://localhost:{sharing_port}'
        sites_url = 'http://sites.localhost:{sharing_port}'"
    );
    let mut indexer =
        ServiceDaemon::init(network, Program::Indexer, binary("indexer")?, INDEXER, &settings).await?;
    indexer.start(None).await?;
    Ok(indexer)
}

/// Starts a holder with the shipped price, and the provider that names it.
async fn start_holder(network: &mut Network, name: &str, port: u16) -> Result<(ServiceDaemon, TestProvider)> {
    let address = lasting_address(network, port);
    let settings = format!(
        "[storage]
        listen = '{address}'
        endpoint = '{address}'
        price = 3.0"
    );
    let mut holder =
        ServiceDaemon::init(network, Program::Holder, binary("storage-node")?, name, &settings).await?;
    let extra = format!("[services]\nstorage = '{}'", holder.endpoint);
    let plan = ProviderPlan { extra, ..ProviderPlan::new(&format!("provider-of-{name}")) };
    let provider = network.running_provider(plan).await?;
    holder.set("storage.provider", &provider.id.to_string())?;
    holder.start(None).await?;
    Ok((holder, provider))
}

/// An address that is free in every replay: a loopback address that follows from the chain's id, which only one test
/// has at a time. The indexer and the owner remember it, so a replay need not start the holders' providers.
fn lasting_address(network: &Network, port: u16) -> String {
    let [.., second, third, fourth] = network.book.chain_id.to_be_bytes();
    format!("{}:{port}", Ipv4Addr::new(127, second, third, fourth))
}

async fn stop(service: &mut ServiceDaemon) -> Result<()> {
    service.daemon.as_mut().context("it was started")?.terminate(READY_TIMEOUT).await?;
    Ok(())
}

/// A link ends after a year at most, by the machine's clock, and the record has to last longer. So its end is the one
/// value in the record that the release's programs have not written.
fn keep_link_open(index: &Path) -> Result<()> {
    let database = rusqlite::Connection::open(index)?;
    let changed =
        database.execute("UPDATE index_links SET expires = ?1, readable_until = ?1", [FAR_FUTURE])?;
    ensure!(changed == 1, "the index has {changed} links");
    Ok(())
}

/// Starts the holders and the indexer of a saved market.
pub(super) async fn start_daemons(market: &mut SavedMarket) -> Result<()> {
    market.start_daemons(&HOLDERS).await?;
    market.start_daemons(&[INDEXER]).await
}

/// Kills them.
pub(super) fn stop_daemons(market: &mut SavedMarket) {
    market.stop_daemons(&[INDEXER]);
    market.stop_daemons(&HOLDERS);
}

/// Reads the saved files and the link, and writes to the vault.
pub(super) async fn replay(market: &SavedMarket, link_url: &str, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    read_saved_files(market.dir(), &owner, link_url, documents).await?;
    write_new_file(market.dir(), &owner, documents).await?;
    run_other_commands(market.dir(), &owner, documents).await?;
    documents.run_daemon_command(market, INDEXER, &["status"]).await?;
    documents.run_daemon_command(market, HOLDERS[0], &["status"]).await?;
    Ok(())
}

async fn read_saved_files(dir: &Path, owner: &Iono, link_url: &str, documents: &mut Documents) -> Result<()> {
    let fetched = dir.join("fetched");
    documents.run_with(owner, "storage get", &["saved/files", path(&fetched)?]).await?;
    for name in [LARGE_FILE, SHARED_FILE] {
        require_equal(&fetched.join(name), &dir.join(ORIGINALS).join(name))?;
    }

    let links = documents.run_with(owner, "storage link ls", &[]).await?;
    ensure!(text(&links, "/0/url")? == link_url, "the link was {link_url}: {links}");
    let received = dir.join("received");
    documents.run_with(owner, "storage link get", &[link_url, path(&received)?]).await?;
    require_equal(&received, &dir.join(ORIGINALS).join(SHARED_FILE))
}

async fn write_new_file(dir: &Path, owner: &Iono, documents: &mut Documents) -> Result<()> {
    let written = dir.join("written");
    fs::write(&written, "from a later release")?;
    documents.run_with(owner, "storage put", &[path(&written)?, "saved/new"]).await?;
    let read = dir.join("read");
    documents.run_with(owner, "storage get", &["saved/new", path(&read)?]).await?;
    require_equal(&read, &written)?;
    let status = documents.run_with(owner, "storage status", &[]).await?;
    ensure!(number(&status, "/min_replicas")? == HOLDERS.len() as u64, "{status}");
    Ok(())
}

/// Runs the commands of which only the documents matter here. `recover` is not among them, since it asks the holders'
/// providers, which are saved but not started. Its document is that of `status`.
async fn run_other_commands(dir: &Path, owner: &Iono, documents: &mut Documents) -> Result<()> {
    documents.run_with(owner, "storage ls", &["saved"]).await?;
    documents.run_with(owner, "storage query", &["saved", "--where", "$.age > 30"]).await?;
    documents.run_with(owner, "storage pay", &[]).await?;
    let link = documents.run_with(owner, "storage share", &["saved/new"]).await?;
    documents.run_with(owner, "storage link revoke", &[&text(&link, "/id")?]).await?;
    documents.run_with(owner, "storage site publish", &[path(&dir.join(ORIGINALS))?]).await?;
    documents.run_with(owner, "storage site ls", &[]).await?;
    documents.run_with(owner, "storage site rm", &[ORIGINALS]).await?;
    documents.run_with(owner, "storage rm", &["saved/new"]).await?;
    documents.run_with(owner, "storage init", &[]).await?;
    documents.run_with(owner, "usage list", &[]).await?;
    Ok(())
}

fn require_equal(file: &Path, original: &Path) -> Result<()> {
    ensure!(fs::read(file)? == fs::read(original)?, "{} differs from {}", file.display(), original.display());
    Ok(())
}
