//! No acknowledged object is lost when programs are killed and their disks lose power, or when the index loses its
//! leader. These tests need root.

mod clients;
mod cluster;
mod disk;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use futures::future::{join_all, try_join_all};
use iono_e2e::Network;
use iono_e2e::ServiceDaemon;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::timeline::print;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use self::clients::{Clients, Objects};
use self::cluster::Cluster;
use self::disk::Disk;

/// Seconds after which a holder is replaced: none is, in these tests.
const SILENCE: u64 = 3_600;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Victim {
    Clients,
    Holder,
    Indexer,
    /// Only this shows a missing sync: otherwise another replica makes up for it.
    All,
}

#[test]
fn a_power_cut_discards_what_was_not_synced() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("data");
    let disk = Disk::replace(&folder).unwrap();
    let mut file = std::fs::File::create(folder.join("synced")).unwrap();
    file.write_all(b"kept").unwrap();
    file.sync_all().unwrap();
    file.write_all(b", and lost").unwrap();
    drop(file);
    std::fs::write(folder.join("unsynced"), "lost").unwrap();
    disk.cut_power().unwrap();
    assert_eq!(std::fs::read_to_string(folder.join("synced")).unwrap(), "kept");
    // Its name stays if another program syncs all file systems just then.
    assert_eq!(std::fs::read_to_string(folder.join("unsynced")).unwrap_or_default(), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_of_each_program_loses_nothing() {
    kill_at_random(1, 3, 4).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a part of `make soak`"]
async fn two_hundred_kills_lose_nothing() {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    kill_at_random(seed, 5, 200).await.with_context(|| format!("SEED={seed}")).unwrap();
}

/// The seed decides the objects, the victims, and the time from an acknowledged write to each kill.
async fn kill_at_random(seed: u64, holders: u32, kills: usize) -> Result<()> {
    let mut storage = StorageNetwork::start(Network::start().await?, holders, SILENCE).await?;
    let mut disks = Vec::new();
    for daemon in daemons(&mut storage) {
        daemon.kill().await;
        disks.push(Disk::replace(&daemon.data())?);
    }
    let cache = Disk::replace(&storage.owner.home().join("storage"))?;
    try_join_all(daemons(&mut storage).map(|daemon| daemon.start(None))).await?;
    storage.create_vault().await?;

    let mut random = StdRng::seed_from_u64(seed);
    let kinds = [Victim::Clients, Victim::Holder, Victim::Indexer, Victim::All];
    let mut victims: Vec<_> = kinds.into_iter().cycle().take(kills).collect();
    // The last is `All`, so that nothing in memory helps the recovery.
    victims[..kills - 1].shuffle(&mut random);
    let objects = Objects::new(&storage, seed).await?;
    let (mut clients, mut counts) = (None, BTreeMap::<_, u32>::new());
    for (number, victim) in (1..).zip(victims) {
        let running = match clients.take() {
            Some(running) => running,
            None => Clients::start(&storage, &objects).await?,
        };
        let written = objects.acknowledged_since(Instant::now()).await;
        written.with_context(|| format!("before kill {number}; the logs:\n{}", logs(&mut storage)))?;
        tokio::time::sleep(Duration::from_millis(random.random_range(0..500))).await;

        let (holder, indexer) = (random.random_range(0..holders as usize), holders as usize);
        let is_hit = |at| match victim {
            Victim::Clients => false,
            Victim::Holder => at == holder,
            Victim::Indexer => at == indexer,
            Victim::All => true,
        };
        let all = daemons(&mut storage).zip(&disks).enumerate();
        let mut hit: Vec<_> = all.filter_map(|(at, machine)| is_hit(at).then_some(machine)).collect();
        join_all(hit.iter_mut().map(|(daemon, _)| daemon.kill())).await;
        if matches!(victim, Victim::Clients | Victim::All) {
            running.kill().await?;
            cache.cut_power()?;
        } else {
            clients = Some(running);
        }
        hit.iter().try_for_each(|(_, disk)| disk.cut_power())?;
        let restarted = try_join_all(hit.iter_mut().map(|(daemon, _)| daemon.start(None))).await;
        restarted.with_context(|| format!("after kill {number}, of {victim:?}"))?;
        *counts.entry(victim).or_default() += 1;
    }
    let acknowledged = objects.verify(&storage).await?;
    print(&format!("kills: {counts:?}; none of {acknowledged} acknowledged objects is lost"));
    Ok(())
}

/// The holders, and then the indexer.
fn daemons(storage: &mut StorageNetwork) -> impl Iterator<Item = &mut ServiceDaemon> {
    storage.holders.iter_mut().chain([&mut storage.indexer])
}

fn logs(storage: &mut StorageNetwork) -> String {
    daemons(storage).filter_map(|daemon| Some(daemon.daemon.as_ref()?.logs())).collect()
}

/// What a command prints, if it succeeds.
fn run(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

mod heavy {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn writing_resumes_when_the_leader_of_the_index_is_killed() {
        let mut cluster = Cluster::start().await.unwrap();
        let leader = cluster.find("primary").await.unwrap();
        let url = cluster.url((leader + 1) % 3).unwrap();
        let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, SILENCE).await.unwrap();
        storage.indexer.set("store", &format!("'{url}'")).unwrap();
        storage.indexer.json("accept-loss").await.unwrap();
        storage.indexer.start(None).await.unwrap();
        storage.create_vault().await.unwrap();
        let objects = Objects::new(&storage, 1).await.unwrap();
        let clients = Clients::start(&storage, &objects).await.unwrap();
        objects.acknowledged_since(Instant::now()).await.unwrap();

        // The holders could make up for what the index loses, so rows are written to it directly as well.
        cluster::query(&url, "CREATE TABLE probe (n int)").await.unwrap();
        let insert = {
            let url = url.clone();
            async move {
                let mut rows = 0;
                while cluster::query(&url, &format!("INSERT INTO probe VALUES ({rows})")).await.is_ok() {
                    rows += 1;
                }
                rows
            }
        };
        let rows = tokio::spawn(insert);
        for _ in 0..5 {
            objects.acknowledged_since(Instant::now()).await.unwrap();
        }
        let killed_at = Instant::now();
        cluster.kill_machine(leader).await.unwrap();
        let pause = objects.acknowledged_since(Instant::now()).await.unwrap() - killed_at;
        let rows = rows.await.unwrap();
        let kept =
            cluster::query(&url, &format!("SELECT count(*) FROM probe WHERE n < {rows}")).await.unwrap();
        assert!(rows > 0 && kept == rows.to_string(), "{kept} of {rows} rows are left");
        clients.kill().await.unwrap();
        let acknowledged = objects.verify(&storage).await.unwrap();
        print(&format!(
            "writing resumed after {pause:.1?}; none of {acknowledged} objects and {rows} rows is lost"
        ));
        // Only `make soak` leaves the machine to this test, as a bound on time needs.
        if std::env::var_os("REPLAY_ALL").is_some() {
            assert!(pause <= Duration::from_secs(45));
        }

        // Without a standby nothing is acknowledged.
        cluster.kill_postgres(cluster.find("sync").await.unwrap()).await.unwrap();
        let alone = cluster::query(&url, "INSERT INTO probe VALUES (-1)");
        let alone = tokio::time::timeout(Duration::from_secs(30), alone).await;
        assert!(alone.is_err(), "{alone:?}");
    }
}
