//! An archive keeps hard links, extended attributes and holes. rsync judges whether the restored folder is equal.

use serde_json::{Value, json};

use super::{MIB, Scene};

/// Only root can give a file away or set a capability, so others test without those.
const MAKE_TREE: &str = r#"
    mkdir -p tree/sub tree/shared
    cd tree
    head -c 2M /dev/urandom > b
    ln b c
    ln b sub/d
    ln -s b pointer
    ln -P pointer sub/pointer
    echo plain > shared/plain
    echo program > program
    head -c 8K /dev/urandom > disk
    head -c 8K /dev/urandom | dd of=disk bs=1M seek=4 status=none
    truncate -s 8M disk
    head -c 1M /dev/zero > swap
    setfattr -n user.colour -v blue b shared
    setfattr -n user.long -v "$(printf %02000d 0)" program
    setfattr -n user.empty swap
    setfacl -m u:1234:r program
    setfacl -d -m u:1234:rwx shared
    chmod 444 b
    if [ "$(id -u)" = 0 ]; then
        chown 1234:1234 program
        setcap cap_net_bind_service=ep program
        setfattr -h -n trusted.mark -v 1 pointer
    fi"#;

impl Scene {
    async fn assert_equal_for_rsync(&self, restored: &str) {
        let fetched = self.run(&format!("get --archive backup/tree {restored}"), 0).await;
        assert_eq!(fetched["skipped"], json!([]));
        // Unless it compares both ways, rsync overlooks names that are linked only in the copy.
        for folders in [format!("tree/ {restored}"), format!("{restored}/ tree")] {
            assert_eq!(self.shell(&format!("rsync -aHAXSn --checksum -i {folders}")).await, "");
        }
    }

    async fn disk_bytes(&self, path: &str) -> u64 {
        self.shell(&format!("du -B1 {path} | cut -f1")).await.parse().unwrap()
    }

    async fn sync_after(&self, change: &str) -> Value {
        self.shell(&format!("cd tree; {change}")).await;
        self.run("sync --archive tree backup/tree", 0).await
    }

    async fn warnings_of(&self, line: &str) -> String {
        let output = self.command(line).output().await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    async fn all_is_restored_and_linked_content_is_sent_once(&self) {
        let planned = self.run("sync --archive --dry-run tree backup/tree", 0).await;
        let stored = self.run("sync --archive tree backup/tree", 0).await;
        assert_eq!(stored["skipped"], json!([]));
        assert_eq!(stored["sent_bytes"].as_u64().unwrap() / MIB, 2 + 8 + 1, "{stored:#}");
        assert_eq!(planned["sent_bytes"], stored["sent_bytes"]);

        // The second time, files inherit the default ACL that the first has given their folder.
        self.assert_equal_for_rsync("first").await;
        self.assert_equal_for_rsync("first").await;
        assert!(self.disk_bytes("first/disk").await <= self.disk_bytes("tree/disk").await);
        assert!(self.disk_bytes("first/swap").await >= MIB, "a file without holes gets none");
        for folder in ["tree", "first"] {
            let again = self.run(&format!("sync --archive --dry-run {folder} backup/tree"), 0).await;
            assert_eq!(again["steps"], Value::Null, "{folder}");
        }
    }

    async fn a_part_is_restored_without_the_other_names(&self) {
        for line in ["get --archive backup/tree/sub part", "get --archive backup/tree/c one"] {
            let warnings = self.warnings_of(line).await;
            assert!(warnings.contains("left out: a hard link of "), "{warnings}");
        }
        self.shell("cmp tree/b part/d && cmp tree/b one").await;
        let warnings = self.warnings_of("put --archive tree/sub backup/part").await;
        assert!(warnings.contains("a hard link of tree/sub/d and 1 more"), "{warnings}");
    }

    async fn changes_of_names_and_attributes_send_no_content(&self) {
        for (number, change) in [
            "setfattr -x user.long program; setfattr -n user.new -v 1 disk; setfacl -k shared",
            "ln b a",
            "rm a b",
            "cp -a c separate; mv -f separate c",
        ]
        .into_iter()
        .enumerate()
        {
            assert_eq!(self.sync_after(change).await["sent_bytes"], 0, "{change}");
            self.assert_equal_for_rsync(&format!("changed{number}")).await;
        }
        assert_eq!(self.sync_after("ln -f shared/plain c; echo more >> c").await["sent_bytes"], 11);
        self.assert_equal_for_rsync("rewritten").await;
    }

    async fn options_without_effect_get_a_warning(&self) {
        for (line, expected) in [
            ("put --exclude disk --exclude dsik tree backup/plain", r#"--exclude "dsik" had no effect"#),
            ("put --exclude c tree/c backup/", r#"--exclude "c" had no effect"#),
            ("put --archive /dev/null backup/null", "--archive had no effect"),
            ("get --archive backup/c -", "--archive had no effect"),
            ("get --archive backup/plain plain", "was stored without --archive"),
        ] {
            let warnings = self.warnings_of(line).await;
            assert!(warnings.contains(expected) && !warnings.contains("\"disk\""), "{line}: {warnings}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_keeps_hard_links_extended_attributes_and_holes() {
    let scene = Scene::start().await;
    scene.shell(MAKE_TREE).await;
    scene.all_is_restored_and_linked_content_is_sent_once().await;
    scene.a_part_is_restored_without_the_other_names().await;
    scene.changes_of_names_and_attributes_send_no_content().await;
    scene.options_without_effect_get_a_warning().await;
}
