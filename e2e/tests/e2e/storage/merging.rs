//! Small slices are merged beside a reader, a link, a site, a crash and a second machine. All share one network.

use std::fs::File;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use iono_e2e::s3::S3Server;
use iono_e2e::storage::{FREES_AT_ONCE, StorageNetwork, files_in};
use iono_e2e::storage_recovery::bytes_lost;
use iono_e2e::{Iono, Network};
use iono_testkit::{eventually, free_port};
use iono_time::DAY;
use tokio::io::AsyncReadExt as _;

use crate::storage::accounts::{BUCKET, s3, sql};
use crate::storage::write;

const WAIT: Duration = Duration::from_secs(120);
const OBJECT_BYTES: usize = 100;
/// It takes two commits to merge so many slices.
const BACKLOG_SLICES: usize = 128;
/// The pieces of slices that have one object, which is sealed with 16 more bytes.
const UNMERGED: &str = "is_live AND size = 116";

struct Merging {
    storage: StorageNetwork,
    sharing_port: u16,
    /// This folder has a file for each object of the bucket.
    sent: PathBuf,
}

impl Merging {
    async fn start() -> Self {
        let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
        let port = free_port().unwrap();
        storage.indexer.set("sharing.listen", &format!("'127.0.0.1:{port}'")).unwrap();
        storage.indexer.set("sharing.links_url", &format!("'http://localhost:{port}'")).unwrap();
        storage.indexer.set("sharing.sites_url", &format!("'http://sites.localhost:{port}'")).unwrap();
        storage.indexer.start(None).await.unwrap();
        storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
        let sent = storage.network.dir().join("sent");
        Self { storage, sharing_port: port, sent }
    }

    /// The number of such pieces at all three holders together.
    fn pieces(&self, condition: &str) -> usize {
        let statement = format!("SELECT size FROM pieces WHERE {condition}");
        self.storage.holders.iter().map(|holder| sql(holder, &statement).len()).sum()
    }

    async fn until_no_piece(&self, condition: &str) {
        let is_none = async || (self.pieces(condition) == 0).then_some(());
        eventually(&format!("the end of the pieces with {condition}"), WAIT, is_none).await.unwrap();
    }

    /// Lets the week pass for which holders keep unused pieces.
    async fn expire_freed_pieces(&self) {
        self.until_no_piece("NOT is_live AND unused_since IS NULL").await;
        self.storage.network.anvil.advance(8 * DAY).await.unwrap();
        self.until_no_piece("is_freed AND NOT is_expired").await;
    }

    async fn put(&self, number: usize) {
        let file = write(&self.sent, &format!("c{number:03}"), OBJECT_BYTES);
        self.storage.storage(&["put", &file, BUCKET]).await.unwrap();
    }

    async fn url(&self, args: &[&str]) -> String {
        self.storage.storage(args).await.unwrap()["url"].as_str().unwrap().to_owned()
    }

    /// The owner's key in a home without a cache.
    fn new_machine(&self, name: &str) -> Iono {
        let machine = Iono::new(self.storage.network.dir().join(name)).unwrap();
        let homes = [self.storage.owner.home(), machine.home()];
        assert!(std::process::Command::new("cp").arg("-aT").args(homes).status().unwrap().success());
        std::fs::remove_dir_all(machine.home().join("storage")).unwrap();
        machine
    }

    async fn the_sixteenth_put_merges_what_a_reader_still_needs(&self) {
        // Seven slices of 31 blocks are more than a reader fetches ahead. The rest is a small slice.
        let size = 7 * 31 * iono_vault::BLOCK_BYTES + OBJECT_BYTES;
        let film = write(self.storage.network.dir(), "film", size);
        self.storage.storage(&["--slice-mib", "2", "put", &film, "large"]).await.unwrap();
        for number in 2..16 {
            self.put(number).await;
        }
        assert_eq!(self.pieces(UNMERGED), 3 * 15);

        let mut get = self.storage.owner.command(&["storage", "get", "large/film", "-"]);
        let mut reader = get.stdout(Stdio::piped()).spawn().unwrap();
        let mut stream = reader.stdout.take().unwrap();
        let mut received = vec![stream.read_u8().await.unwrap()];
        self.put(16).await;
        self.until_no_piece(UNMERGED).await;
        stream.read_to_end(&mut received).await.unwrap();
        assert!(reader.wait().await.unwrap().success());
        assert!(received == std::fs::read(film).unwrap(), "the reader got other bytes");
        self.storage.storage(&["rm", "large/film"]).await.unwrap();
    }

    /// No command of the owner's home merges until the file is dropped.
    fn hold_up_merging(&self) -> File {
        let cache = files_in(&self.storage.owner.home().join("storage")).unwrap();
        let lock = File::open(cache.iter().find(|file| file.ends_with("tidy.lock")).unwrap()).unwrap();
        lock.lock().unwrap();
        lock
    }

    async fn nobody_merges_while_another_command_of_the_home_does(&self) {
        let _lock = self.hold_up_merging();
        let mut server = S3Server::start(&self.storage.owner).await.unwrap();
        for number in 1..BACKLOG_SLICES {
            let key = format!("s{number:03}");
            let file = PathBuf::from(write(&self.sent, &key, OBJECT_BYTES));
            let (body, status) = s3(&server, &key, Some(&file)).await;
            assert_eq!(status, 200, "{body}");
        }
        self.put(17).await;
        server.kill().await;
        assert_eq!(self.pieces(UNMERGED), 3 * BACKLOG_SLICES);
    }

    /// The indexer keeps the commit of a merge for longer than holders keep an upload.
    async fn a_merge_is_cut_off_for_eight_days(&mut self) {
        self.storage.indexer.start(Some("indexer.after_commit")).await.unwrap();
        let mut server = S3Server::start(&self.storage.owner).await.unwrap();
        self.storage.indexer.daemon.as_mut().unwrap().wait_killed(WAIT).await.unwrap();
        server.kill().await;
        assert_eq!(self.pieces("NOT is_committed"), 3);
        self.expire_freed_pieces().await;
        assert_eq!(self.pieces("NOT is_committed"), 3, "the merged slice has expired");
        self.storage.indexer.start(None).await.unwrap();
        let _lock = self.hold_up_merging();
        // A write succeeds once the indexer is at work again.
        let file = write(&self.sent, "late", 2 * OBJECT_BYTES);
        let late_put = async || self.storage.storage(&["put", &file, BUCKET]).await.ok();
        eventually("a put after the outage", WAIT, late_put).await.unwrap();
        assert_eq!(self.pieces(UNMERGED), 3 * BACKLOG_SLICES / 2, "the delayed merge has not arrived");
    }

    async fn two_machines_merge_at_once(&self) {
        let other = self.new_machine("other");
        let starts = [&self.storage.owner, &other].map(S3Server::start);
        let servers = futures::future::try_join_all(starts).await.unwrap();
        self.until_no_piece(UNMERGED).await;
        for mut server in servers {
            server.kill().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn small_slices_are_merged_and_nothing_is_lost() {
    let mut merging = Merging::start().await;
    let dir = merging.storage.network.dir().to_owned();
    let page = write(&dir.join("shop"), "index.html", 10);
    let site = merging.url(&["site", "publish", dir.join("shop").to_str().unwrap()]).await;
    let link = merging.url(&["share", &page, "--expires", "30d"]).await;

    merging.the_sixteenth_put_merges_what_a_reader_still_needs().await;
    merging.nobody_merges_while_another_command_of_the_home_does().await;
    merging.a_merge_is_cut_off_for_eight_days().await;
    merging.two_machines_merge_at_once().await;
    merging.expire_freed_pieces().await;
    merging.until_no_piece("is_freed").await;

    let objects = files_in(&merging.sent).unwrap().len();
    for holder in &merging.storage.holders {
        let files = holder.pieces().unwrap().len();
        assert!(10 * files <= objects, "a holder has {files} files for {objects} objects");
    }
    let machine = merging.new_machine("new");
    let restored = dir.join("restored");
    machine.json(&["storage", "get", BUCKET, restored.to_str().unwrap()]).await.unwrap();
    assert_eq!(bytes_lost(&merging.sent, &restored).unwrap(), 0);

    let download = dir.join("download");
    machine.json(&["storage", "link", "get", &link, download.to_str().unwrap()]).await.unwrap();
    assert_eq!(std::fs::read_to_string(download).unwrap(), "index.html");
    // Not every resolver knows `*.localhost`.
    let host = site.split(['/', ':']).nth(3).unwrap();
    let http =
        iono_http::client_builder().no_proxy().resolve(host, ([127, 0, 0, 1], merging.sharing_port).into());
    let response = http.build().unwrap().get(&site).send().await.unwrap();
    assert_eq!(response.text().await.unwrap(), "index.html");
}
