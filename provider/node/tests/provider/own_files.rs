//! The provider's folders when they are copied, moved, restored, missing and uninstalled.

use std::fs;
use std::path::Path;
use std::process::Command;

use iono_primitives::LeaseState;

use crate::common::{Market, TEST_TIMEOUT};

/// Copies a folder as docs/operating/maintenance.md does.
pub(crate) fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").args(["-aT", "--sparse=never"]).arg(from).arg(to).status().unwrap().success());
}

/// Everything below a folder, in order.
fn listing(folder: &Path) -> Vec<String> {
    let found =
        Command::new("find").arg(folder).args(["-mindepth", "1", "-printf", "%P\n"]).output().unwrap();
    let mut paths: Vec<String> =
        String::from_utf8(found.stdout).unwrap().lines().map(str::to_owned).collect();
    paths.sort();
    paths
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_data_dir_under_a_lease_is_no_first_start() {
    let mut market = Market::open().await;
    let [data, away, stand_in] = ["data", "away", "stand-in"].map(|name| market.dir.join(name));
    market.set.push(format!("runtime.data_dir={}", market.dir.join("disk").display()));
    let mut daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    fs::rename(&data, &away).unwrap();

    let mut daemon = market.launch();
    let complaint = format!("{} lacks the data", data.display());
    market.until_not_ready(&complaint).await;
    market.until_served(&ordered).await;
    market.assert_declined(&complaint).await;

    // The disk is mounted over the folder.
    fs::rename(&data, &stand_in).unwrap();
    fs::rename(&away, &data).unwrap();
    daemon.wait(TEST_TIMEOUT).await.unwrap();
    let mut daemon = market.start().await;
    assert_eq!(market.read_file(&ordered).await, "precious");
    market.client().await.status(ordered.lease).await.unwrap();
    market.close_and_wait(ordered.lease).await;

    // An idle provider must not put new volumes below a mount point either.
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    fs::rename(&data, &away).unwrap();
    assert!(market.succeeds(&["detach"]).await["missing"].is_string());
    let _daemon = market.launch();
    market.until_not_ready(&complaint).await;
    market.succeeds(&["accept-loss"]).await;
    market.until_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn uninstall_removes_all_that_the_provider_made_and_nothing_else() {
    let mut market = Market::open().await;
    let folders = [market.dir.join("data"), market.dir.join("disk")];
    market.set.push(format!("runtime.data_dir={}", folders[1].display()));
    for folder in &folders {
        for name in ["photos", "acme", "ended", "engine", "images", "logs", "volumes"] {
            fs::create_dir_all(folder.join(name)).unwrap();
            fs::write(folder.join(name).join("wedding.jpg"), "mine").unwrap();
        }
    }
    let before = listing(&folders[0]);
    let root = format!("--root={}", market.dir.join("root").display());
    market.fails_with(&["uninstall", &root], "mount its disk").await;

    let mut daemon = market.start().await;
    let ended = market.served_lease("ended").await;
    market.close_and_wait(ended.lease).await;
    market.lease_with_file().await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.fails_with(&["uninstall", &root], "provider drain on").await;
    market.succeeds(&["uninstall", "--force", &root]).await;
    for folder in &folders {
        assert_eq!(listing(folder), before, "{}", folder.display());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_goes_on_after_a_move_and_after_a_restore_on_an_empty_machine() {
    let mut market = Market::open().await;
    let [first, moved, backup] = ["data", "moved", "backup"].map(|name| market.dir.join(name));
    let mut daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    market.fails_with(&["detach"], "the daemon runs").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    for _ in 0..2 {
        market.succeeds(&["detach"]).await;
    }
    assert_eq!(market.words(ordered.lease).await.lease_state(), Some(LeaseState::Paused));
    copy(&first, &moved);
    fs::remove_dir_all(&first).unwrap();

    market.set.push(format!("data_dir={}", moved.display()));
    let mut daemon = market.start().await;
    assert_eq!(market.read_file(&ordered).await, "precious");
    assert_eq!(market.restored_to(&ordered).await, None, "a move loses nothing");
    market.write_file(&ordered, "moved").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.succeeds(&["detach"]).await;
    assert!(!first.exists(), "{:?}", listing(&first));
    copy(&moved, &backup);

    // The backup gets older than the chain before the machine is lost.
    let mut daemon = market.start().await;
    assert_eq!(market.read_file(&ordered).await, "moved");
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.succeeds(&["detach"]).await;
    market.wipe_engine().await;
    fs::remove_dir_all(&moved).unwrap();
    copy(&backup, &moved);
    let _daemon = market.start().await;
    assert_eq!(market.read_file(&ordered).await, "moved");
    assert!(market.restored_to(&ordered).await.is_some(), "the tenant is not told");
    market.close_and_wait(ordered.lease).await;
}
