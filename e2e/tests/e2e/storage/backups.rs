//! `iono storage put`, `sync` and `get` as a backup tool.

mod continuations;
mod faithful;
mod large;
mod theft;

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use iono_e2e::cli::number;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Network, workload};
use iono_testkit::eventually;
use iono_testkit::guide::Guide;
use serde_json::{Value, json};

const WAIT: Duration = Duration::from_secs(300);
const MIB: u64 = 1 << 20;

const MAKE_TREE: &str = r#"
    mkdir -p tree/empty tree/shut "tree/$(printf 'caf\351')" tree/cache
    for number in 1 2 3 4 5; do head -c 3000 /dev/urandom > "tree/shut/file $number"; done
    echo latin > "tree/$(printf 'caf\351/men\374')"
    echo lines > "tree/$(printf 'two\nlines')"
    ln -s /nowhere tree/dangling
    ln -s shut tree/link
    chmod 751 'tree/shut/file 1'
    chmod 500 tree/shut
    touch -d '2001-02-03 04:05:06.789' 'tree/shut/file 2' tree/empty"#;
/// Prints all that an archive keeps of the present folder.
const DESCRIBE: &str = r#"
    find . -printf '%p %y %m %U %T@ %l\n' | LC_ALL=C sort | md5sum
    find . -type f -exec md5sum {} + | LC_ALL=C sort | md5sum"#;

struct Scene {
    storage: StorageNetwork,
    folder: PathBuf,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_backups_works_as_written() {
    let scene = Scene::start().await;
    let mut guide = Guide::open("docs/guides/backups.md").unwrap();
    guide.use_home(scene.storage.owner.home());
    guide.run_all().await.unwrap();
}

impl Scene {
    async fn start() -> Self {
        Self::with(StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap()).await
    }

    async fn with(storage: StorageNetwork) -> Self {
        storage.create_vault().await.unwrap();
        let folder = storage.network.dir().join("files");
        std::fs::create_dir(&folder).unwrap();
        Self { storage, folder }
    }

    async fn shell(&self, script: &str) -> String {
        workload::local(&self.folder, script).await.unwrap()
    }

    fn command(&self, line: &str) -> tokio::process::Command {
        let words: Vec<&str> = line.split(' ').collect();
        let mut command = self.storage.owner.command(&[&["storage", "--json"], &words[..]].concat());
        command.current_dir(&self.folder).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs a command of `iono storage` that has to end with this status.
    async fn run(&self, line: &str, status: i32) -> Value {
        let output = self.command(line).output().await.unwrap();
        assert_eq!(output.status.code(), Some(status), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    async fn assert_restored_equal(&self, options: &str, restored: &str) {
        self.run(&format!("get --archive {options}backup/tree {restored}"), 0).await;
        let describe = async |folder: &str| self.shell(&format!("cd {folder}; {DESCRIBE}")).await;
        assert_eq!(describe(restored).await, describe("tree").await, "{}", self.shell("ls -lbR").await);
    }

    async fn an_archive_is_restored_equal(&self) {
        let stored = self.run("put --archive tree backup/tree", 0).await;
        assert_eq!(stored["objects"], 9, "{stored:#}");
        self.assert_restored_equal("", "first").await;

        let plain = self.run("get backup/tree plain", 0).await;
        assert_eq!(plain["skipped"].as_array().unwrap().len(), 2, "{plain:#}");
        assert_eq!(self.shell("stat -c %a 'plain/shut/file 1'").await, "600");
    }

    async fn only_changes_are_sent(&self) {
        let pieces = self.storage.holders[0].pieces().unwrap().len();
        let again = self.run("put --archive tree backup/tree", 0).await;
        assert_eq!(again["unchanged"], 9, "{again:#}");
        assert_eq!(self.storage.holders[0].pieces().unwrap().len(), pieces);

        // The new content has the old size and time.
        self.shell(
            "cd tree/shut; chmod 600 'file 3'
             head -c 3000 /dev/urandom > 'file 2'; touch -d '2001-02-03 04:05:06.789' 'file 2'",
        )
        .await;
        let steps = json!([
            { "action": "send", "name": "backup/tree/shut/file 2" },
            { "action": "update", "name": "backup/tree/shut/file 3" },
        ]);
        assert_eq!(self.run("put --archive --dry-run tree backup/tree", 0).await["steps"], steps);
        assert_eq!(self.run("put --archive tree backup/tree", 0).await["sent_bytes"], 3_000);
        self.assert_restored_equal("", "second").await;

        let resent = self.run("put --archive --resend tree backup/tree", 0).await;
        assert_eq!(resent["sent_bytes"], resent["bytes"]);
    }

    async fn sync_removes_only_what_is_surely_gone(&self) {
        self.shell("mkdir unmounted; echo kept > tree/cache/kept").await;
        self.run("put tree/cache/kept backup/tree/cache/", 0).await;
        let log_before = self.run("log", 0).await;
        self.run("sync unmounted backup/tree", 2).await;
        assert_eq!(self.run("log", 0).await, log_before, "a refused sync is no run");

        let make_long_name = "long=$(printf %0250d 0); mkdir -p tree/deep/$long/$long/$long/$long
                              echo lost > tree/deep/$long/$long/$long/$long/$long";
        self.shell(&format!("rm -r tree/cache tree/dangling; echo new > tree/new; {make_long_name}")).await;
        let partial = self.run("sync --exclude cache tree backup/tree", 1).await;
        assert!(partial["failed"][0].as_str().unwrap().ends_with("at most 1,024 bytes"), "{partial:#}");
        assert_eq!(partial["sent_bytes"], 4);
        assert_eq!(partial["removed"], 0);
        assert_eq!(partial["not_removed"], 1);

        self.shell("rm -r tree/deep").await;
        assert_eq!(self.run("sync --archive --exclude cache tree backup/tree", 0).await["removed"], 1);
        assert_eq!(self.run("sync --archive tree backup/tree", 0).await["removed"], 1);
        self.assert_restored_equal("", "third").await;
    }

    async fn a_removed_tree_is_restored_as_it_was(&self) {
        // A commit's time is in whole seconds.
        let before = self.shell("date -u +%FT%TZ; sleep 1").await;
        self.run("rm --recursive backup/tree", 0).await;
        // A new machine begins at this snapshot, and so has never heard of the removed slices.
        self.run("snapshot", 0).await;
        std::fs::remove_dir_all(self.storage.owner.home().join("storage")).unwrap();

        assert_eq!(self.run("ls backup --at 0s", 0).await, json!([]));
        assert_eq!(self.run("ls backup --at 6d", 0).await, json!([]));
        self.run("ls backup --at 31d", 2).await;
        self.assert_restored_equal(&format!("--at {before} "), "undone").await;
    }

    async fn nothing_is_written_through_a_link(&self) {
        self.shell("mkdir outside trap; ln -s ../outside trap/door; ln -s /dev/null trap/new").await;
        self.run("put --archive trap backup/trap", 0).await;
        self.run("get --archive backup/trap target", 0).await;
        self.run("put tree/new backup/later/door/", 0).await;
        self.run("put tree/new backup/later/", 0).await;

        let refused = self.run("get --archive backup/later target", 1).await;
        assert!(refused.to_string().contains("target/door is a symbolic link"), "{refused}");
        assert_eq!(self.shell("ls outside; cat target/new").await, "new");
    }

    async fn an_interrupted_file_is_continued(&self) {
        // No machine sends this much before the signal arrives.
        self.shell("head -c 3M /dev/urandom > disk; truncate -s 100G disk").await;
        let count_pieces = || self.storage.holders[0].pieces().unwrap().len();
        let pieces = count_pieces();
        let put = self.command("--slice-mib 2 put disk backup").spawn().unwrap();
        eventually("a slice", WAIT, || async { (count_pieces() > pieces).then_some(()) }).await.unwrap();
        self.shell(&format!("kill -INT {}", put.id().unwrap())).await;
        let output = put.wait_with_output().await.unwrap();
        assert_eq!(output.status.code(), Some(130), "{output:?}");
        let sent_bytes = number(&serde_json::from_slice(&output.stdout).unwrap(), "/sent_bytes").unwrap();
        self.run("get backup/disk copy", 7).await;

        self.shell(&format!("truncate -s {sent_bytes} disk; head -c 3M /dev/urandom >> disk")).await;
        assert_eq!(self.run("--slice-mib 2 put disk backup", 0).await["sent_bytes"], 3 * MIB);
        assert_eq!(self.run("put disk backup", 0).await["unchanged"], 1);
        self.run("get backup/disk copy", 0).await;
        self.shell("cmp disk copy").await;
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_backup_sends_what_has_changed_and_is_restored_equal() {
        let scene = Scene::start().await;
        scene.shell(MAKE_TREE).await;
        scene.an_archive_is_restored_equal().await;
        scene.only_changes_are_sent().await;
        scene.sync_removes_only_what_is_surely_gone().await;
        scene.a_removed_tree_is_restored_as_it_was().await;
        scene.nothing_is_written_through_a_link().await;
        scene.an_interrupted_file_is_continued().await;
    }
}
