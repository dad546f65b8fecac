//! A backup with the defaults: its runs, its alarms, and its rescue after a theft.

use std::process::Stdio;

use iono_e2e::Iono;
use iono_e2e::s3::S3Server;
use iono_testkit::eventually;
use iono_time::DAY;
use serde_json::Value;

use super::{DESCRIBE, Scene, WAIT};

#[tokio::test(flavor = "multi_thread")]
async fn a_vault_that_a_thief_has_emptied_comes_back_whole_after_25_days() {
    let scene = Scene::start().await;
    scene
        .shell("mkdir tree; for number in $(seq 40); do head -c 3000 /dev/urandom > tree/$number; done")
        .await;
    scene.shell("ln -s 1 tree/link; head -c 3000000 /dev/urandom > tree/large").await;
    let expected = scene.shell(&format!("cd tree; {DESCRIBE}")).await;
    scene.run("sync --archive --every 1d tree backup/tree", 0).await;
    let healthy = scene.run("status --check", 0).await;
    assert_eq!(healthy["confirmed_copies"]["confirmed"], 3);
    let good_commit = scene.run("log", 0).await[0]["commit"].clone();

    // The thief also writes a snapshot, from which a new machine would not see the removal.
    scene.run("credential stolen", 0).await;
    as_thief(&scene, "rm --recursive backup").await;
    as_thief(&scene, "snapshot").await;
    pass_days(&scene, 24).await;
    as_thief(&scene, "put tree/1 backup/ransom-note").await;
    assert_eq!(scene.run("status", 0).await["undo"]["kept_bytes"], 0, "the thief has freed all");
    pass_days(&scene, 1).await;

    std::fs::remove_dir_all(scene.storage.owner.home().join("storage")).unwrap();
    let alarmed = scene.run("status --check", 8).await;
    assert_eq!(alarmed["damages"][0]["last_good_commit"], good_commit, "{alarmed:#}");
    assert_eq!(alarmed["overdue"][0]["folder"], "backup/tree/", "{alarmed:#}");
    let watched = scene.storage.owner.watch_once().await.unwrap().join(" ");
    assert!(watched.contains(":damaged:") && watched.contains(":overdue:"), "{watched}");

    scene.run("dismiss backup/other", 7).await;
    scene.run("dismiss backup/tree", 0).await;
    assert_eq!(scene.run("status", 0).await["overdue"], serde_json::json!([]));

    assert_eq!(scene.run("lock", 0).await["gaps"]["older_providers"], serde_json::json!([]));
    pass_days(&scene, 10).await;
    let locked = scene.run("status --check", 8).await;
    assert_eq!([&locked["read_obstacle"], &locked["write_obstacle"]], ["locked", "locked"]);
    assert!(!locked.to_string().contains("unlock"), "{locked:#}");

    scene.run("rescue default --deposit 20", 2).await;
    scene.run("rescue fresh", 2).await;
    scene.run("rescue fresh --deposit 20 --at 1", 7).await;
    for _repeated in 0..2 {
        let rescued = scene.run("rescue fresh --deposit 20", 0).await;
        assert_eq!([&rescued["commit"], &rescued["objects"]], [&good_commit, &Value::from(42)]);
    }
    let machine = follow_recovery_sheet(&scene).await;
    let restored = scene.folder.join("restored");
    let get = ["storage", "--vault", "fresh", "get", "--archive", "backup/tree", restored.to_str().unwrap()];
    machine.json(&get).await.unwrap();
    assert_eq!(scene.shell(&format!("cd restored; {DESCRIBE}")).await, expected);
    let fresh = scene.run("--vault fresh status --check", 0).await;
    assert_eq!([&fresh["undo"]["days"], &fresh["scheduled"][0]["interval_seconds"]], [30, DAY]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_leaves_out_a_run_that_was_killed_and_s3_serves_the_state_before_it() {
    let scene = Scene::start().await;
    let write_all =
        |text: &str| format!("mkdir -p tree; for number in $(seq 1100); do echo {text} > tree/$number; done");
    scene.shell(&write_all("first")).await;
    scene.run("sync tree backup/tree", 0).await;
    scene.shell(&write_all("second")).await;
    // This file comes last, and takes so long that the run is killed between its commits.
    scene.shell("truncate -s 100G tree/zzz").await;
    let mut sync = scene.command("sync tree backup/tree").stdout(Stdio::null()).spawn().unwrap();
    let has_half =
        async || Some(scene.run("log", 0).await).filter(|log| log[1]["written"].as_u64() > Some(400));
    let log = eventually("a part of the second run", WAIT, has_half).await.unwrap();
    sync.kill().await.unwrap();
    assert_eq!([&log[0]["run"]["is_finished"], &log[1]["run"]["is_finished"]], [true, false], "{log:#}");
    assert_eq!(log[0]["written"], 1_100);

    scene.run("get --at today backup/tree restored", 0).await;
    assert_eq!(scene.shell("cat restored/* | uniq -c").await.trim(), "1100 first");
    let half = scene.command(&format!("ls --at {} backup", log[1]["commit"])).output().await.unwrap();
    assert!(String::from_utf8_lossy(&half.stderr).contains("only a part of the backup"), "{half:?}");

    assert!(scene.run("status --check", 8).await["damages"][0]["overwritten"].as_u64() > Some(0));
    let server = S3Server::with_options(&scene.storage.owner, &["--at", "now"]).await.unwrap();
    let S3Server { url, access_key, secret_key, .. } = &server;
    let curl = format!(
        "curl -s --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user {access_key}:{secret_key} \
         -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' {url}/backup/tree/1"
    );
    assert!(scene.shell(&format!("{curl} -X DELETE")).await.contains("can only be read"));
    assert_eq!(scene.shell(&curl).await.trim(), "first");
    scene.run("dismiss", 0).await;
    assert_eq!(scene.run("status", 0).await["damages"], serde_json::json!([]));
}

async fn as_thief(scene: &Scene, line: &str) {
    let output = scene.command(line).env("IONO_VAULT_CREDENTIAL_FILE", "stolen").output().await.unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
}

/// `init` returns after an audit round, so the indexer sees the time before and after.
async fn pass_days(scene: &Scene, days: u64) {
    scene.run("init", 0).await;
    scene.storage.network.anvil.advance(days * DAY).await.unwrap();
    scene.run("init", 0).await;
}

/// Sets a new machine up from the sheet alone.
async fn follow_recovery_sheet(scene: &Scene) -> Iono {
    scene.run("recovery-sheet sheet.txt", 0).await;
    scene
        .shell("grep -xE '[0-9a-f]{64}' sheet.txt > key.txt; sed -n '/^{/,$p' sheet.txt > market.json")
        .await;
    let machine = Iono::new(scene.folder.join("new-machine")).unwrap();
    for line in scene.shell("grep '^iono ' sheet.txt | grep -v NAME").await.lines() {
        let arguments: Vec<&str> = line.split(' ').skip(1).map(|word| word.trim_matches('\'')).collect();
        let output = machine.command(&arguments).current_dir(&scene.folder).output().await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    machine
}
