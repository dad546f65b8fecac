//! `iono cp` never damages a file, and data outlives the paid time.

use std::path::Path;
use std::time::{Duration, Instant};

use iono_e2e::Market;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::{Spec, Workload, local, output};
use iono_primitives::LeaseState;
use iono_testkit::eventually;
use rand::{RngExt as _, SeedableRng as _};

const IDLE: &str = "trap exit TERM; sleep 86400 & wait";

/// Kills a copy at random moments until it was cut `cuts` times, and lets it finish then. Every fifth time the provider is
/// killed instead, and the copy has to go on. `state` gives the destination's content; `reset` puts the old one there.
async fn cut_copies(
    market: &mut Market,
    cuts: u32,
    command: [&str; 3],
    state: impl AsyncFn() -> String,
    reset: impl AsyncFn(),
) -> String {
    let seed = std::env::var("SEED").map_or_else(|_| rand::random(), |seed| seed.parse().unwrap());
    let (mut random, started) = (rand::rngs::StdRng::seed_from_u64(seed), Instant::now());
    market.tenant.json(&command).await.unwrap();
    let (mut whole, new) = (started.elapsed(), state().await);
    reset().await;
    let (old, mut done) = (state().await, 0);
    assert_ne!(old, new);
    while done < cuts {
        let mut copy = market.tenant.command(&command).spawn().unwrap();
        tokio::time::sleep(whole.mul_f64(random.random_range(0.1..0.9))).await;
        if let Some(status) = copy.try_wait().unwrap() {
            assert!(status.success(), "SEED={seed}");
            whole = whole.mul_f64(0.9);
        } else if done % 5 == 1 {
            market.provider.daemon().unwrap().kill().await.unwrap();
            market.provider.run().await.unwrap();
            assert!(copy.wait().await.unwrap().success(), "SEED={seed}");
            assert_eq!(state().await, new, "SEED={seed}");
            done += 1;
        } else {
            copy.kill().await.unwrap();
            done += 1;
        }
        let now = state().await;
        assert!(now == old || now == new, "damaged by cut {done}, SEED={seed}");
        if now == new {
            reset().await;
        }
    }
    market.tenant.json(&command).await.unwrap();
    state().await
}

async fn checksum(folder: &Path, file: &str) -> String {
    local(folder, &format!("md5sum < {file}")).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_copy_leaves_the_old_file_and_ends_equal() {
    let (cuts, mib) = if std::env::var_os("REPLAY_ALL").is_some() { (20, 200) } else { (3, 24) };
    let mut market = Market::open().await.unwrap();
    let app = Workload::deploy(&market.tenant, &Spec { volume: Some("512Mi"), ..Spec::new(IDLE, &[]) })
        .await
        .unwrap();
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    local(dir, &format!("head -c {mib}M /dev/urandom > model; mkdir back")).await.unwrap();
    let (here, there, expected) = (dir.join("model"), app.path("/data/model"), checksum(dir, "model").await);

    let state = async || app.run("md5sum < /data/model").await.unwrap();
    let reset = async || drop(app.run("echo old > /data/old; mv /data/old /data/model").await.unwrap());
    assert_eq!(
        cut_copies(&mut market, cuts, ["cp", here.to_str().unwrap(), &there], state, reset).await,
        expected
    );
    assert_eq!(app.run("ls -A /data | grep -v lost").await.unwrap(), "model");

    let back = dir.join("back/model");
    let (state, reset) =
        (async || checksum(dir, "back/model").await, async || std::fs::write(&back, "old").unwrap());
    assert_eq!(
        cut_copies(&mut market, cuts, ["cp", &there, back.to_str().unwrap()], state, reset).await,
        expected
    );
    assert_eq!(local(dir, "ls -A back").await.unwrap(), "model");

    // The content of a folder, what a link leads to, and files in memory.
    app.run("mkdir -p /data/run/a /data/run/b; echo 1 > /data/run/a/f; echo 2 > /data/run/b/f; ln -s run/b/f /data/latest").await.unwrap();
    local(dir, "echo 3 > target; ln -s target link").await.unwrap();
    let [content, folder, link] =
        ["content", "back", "link"].map(|name| dir.join(name).display().to_string());
    let [run, latest, memory] = ["/data/run/.", "/data/latest", "/dev/shm/"].map(|path| app.path(path));
    for [from, to] in [[&run, &content], [&latest, &folder], [&link, &memory]] {
        market.tenant.json(&["cp", from, to]).await.unwrap();
    }
    app.run("echo 4 >> /dev/shm/link").await.unwrap();
    market.tenant.json(&["cp", &app.path("/dev/shm/link"), &folder]).await.unwrap();
    assert_eq!(local(dir, "cat content/{a,b}/f back/{latest,link}").await.unwrap(), "1\n2\n2\n3\n4");

    // What does not fit is refused before it is sent.
    local(dir, "truncate -s 9G model").await.unwrap();
    let (_, error) = market.tenant.expect_failure(&["cp", here.to_str().unwrap(), &there]).await.unwrap();
    assert!(error.contains("needs 9216 MiB"), "{error}");
    assert_eq!(app.run("md5sum < /data/model").await.unwrap(), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_saves_before_the_paid_time_ends_and_its_volume_stays() {
    let mut market = Market::open().await.unwrap();
    let script = "trap 'echo stopping; sleep 2; echo weights > /data/checkpoint; echo saved; exit' TERM; sleep 86400 & wait";
    let spec = Spec { volume: Some("64Mi"), ..Spec::new(script, &["stop_grace: 10m"]) };
    let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
    let status = async || app.tenant.json(&["status", &app.id]).await.unwrap();
    assert!(status().await["warning"].is_null(), "a lease of an hour is warned at its start");

    let mut log = market.tenant.stream(&["logs", &app.id, "-f"]).unwrap();
    market.network.anvil.advance(3_100).await.unwrap();
    log.line_with("saved", TEST_TIMEOUT).await.unwrap();
    let before = status().await;
    assert!(before["state"] == "active" && before["warning"].is_object(), "{before:#}");

    market.network.anvil.advance(600).await.unwrap();
    market.until_state(app.lease, LeaseState::Closed).await.unwrap();
    let kept = || async { status().await["volumes_kept_until"].as_u64() };
    eventually("kept volumes", TEST_TIMEOUT, kept).await.unwrap();
    market.provider.daemon().unwrap().kill().await.unwrap();
    market.provider.run().await.unwrap();
    assert_eq!(output(app.tenant.command(&["logs", &app.id])).await.unwrap(), "stopping\nsaved");
    let file = market.network.dir().join("checkpoint");
    let fetch = ["cp", &app.path("/data/checkpoint"), file.to_str().unwrap()];
    market.tenant.json(&fetch).await.unwrap();
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "weights\n");

    assert_eq!(market.tenant.json(&["close", &app.id]).await.unwrap()["deleted_kept_volumes"], true);
    market.until_removed(app.lease).await.unwrap();
    tokio::time::timeout(Duration::from_secs(60), market.tenant.expect_failure(&fetch))
        .await
        .unwrap()
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_extension_lets_a_service_finish_saving_and_a_close_does_not_wait() {
    let market = Market::open().await.unwrap();
    let script = "trap 'echo stopping; until [ -e /data/go ]; do sleep 0.2; done; echo weights > /data/checkpoint; exit' TERM; \
                  echo found: $(cat /data/checkpoint); rm -f /data/go; sleep 86400 & wait";
    let spec = Spec { volume: Some("64Mi"), ..Spec::new(script, &["stop_grace: 25m"]) };
    let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
    let mut log = market.tenant.stream(&["logs", &app.id, "-f"]).unwrap();
    market.network.anvil.advance(2_200).await.unwrap();
    log.line_with("stopping", TEST_TIMEOUT).await.unwrap();
    market.tenant.json(&["extend", &app.id, "1h"]).await.unwrap();
    // The service may end, and this command with it, as soon as the file is there.
    drop(app.run("touch /data/go").await);
    log.line_with("found: weights", TEST_TIMEOUT).await.unwrap();

    market.network.anvil.advance(3_600).await.unwrap();
    log.line_with("stopping", TEST_TIMEOUT).await.unwrap();
    market.close(app.lease).await.unwrap();
}
