//! Puts and gets on one machine: a vault against the peers as they are, and against them with TLS and `rclone crypt`.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;

use super::bucket::Bucket;
use super::load::Load;
use super::rows::{self, CONTENDERS, Cost, Rounds, VAULT};
use super::sample::{Sample, Timing};
use super::{peers, serve, start_network};
use crate::figure::Figure;
use crate::stats::{process_cpu_time, turns};

/// With so many rounds, each contender has each turn twice.
const ROUNDS: usize = 2 * CONTENDERS.len();
/// No server frees the room of removed objects at once, and a round takes 4 GiB. So all begin anew with empty folders.
const ROUNDS_PER_START: usize = 2;
/// A server's first requests open connections and create files. So it first gets a run with this fraction of each load.
const WARM_UP_SHRINK: u64 = 10;
/// rclone computes the MD5 of each download, except through `crypt`. A further download shows what that costs; it is in
/// no ratio.
const WITHOUT_MD5: &str = "--ignore-checksum";

/// The bucket of a contender, and the processes that serve it.
struct Target<'a> {
    bucket: &'a Bucket,
    process_ids: Vec<u32>,
}

/// One for each of the [`CONTENDERS`], in their order.
type Targets<'a> = [Target<'a>; CONTENDERS.len()];

impl Target<'_> {
    async fn put(&self, sample: &Sample) -> Result<Cost> {
        self.cost_of(sample.put(self.bucket)).await
    }

    async fn get(&self, sample: &Sample, options: &[&str]) -> Result<Cost> {
        self.cost_of(sample.get(self.bucket, options)).await
    }

    async fn cost_of(&self, copy: impl Future<Output = Result<Timing>>) -> Result<Cost> {
        let cpu_before = self.cpu_time()?;
        let Timing { elapsed, rclone_cpu } = copy.await?;
        Ok(Cost { elapsed, rclone_cpu, servers_cpu: self.cpu_time()? - cpu_before })
    }

    fn cpu_time(&self) -> Result<Duration> {
        self.process_ids.iter().map(|id| process_cpu_time(*id)).sum()
    }
}

/// All that was measured with one load.
struct Series {
    load: Load,
    puts: Rounds,
    gets: Rounds,
    gets_without_md5: Vec<Cost>,
}

impl Series {
    fn new(load: Load) -> Self {
        Self { load, puts: Rounds::default(), gets: Rounds::default(), gets_without_md5: Vec::new() }
    }

    /// All contenders write the same files, and then all read them. So the copies that are compared are close in time.
    async fn add_round(&mut self, targets: &Targets<'_>, dir: &Path, round: usize) -> Result<()> {
        let sample = self.load.sample(dir, round)?;
        let order = turns(round, targets.len());
        for &contender in &order {
            self.puts.add(contender, targets[contender].put(&sample).await?);
        }
        for &contender in &order {
            self.gets.add(contender, targets[contender].get(&sample, &[]).await?);
        }
        self.gets_without_md5.push(targets[VAULT].get(&sample, &[WITHOUT_MD5]).await?);
        Ok(())
    }

    fn figures(&self) -> Vec<Figure> {
        let mut figures = self.puts.figures(&self.load, "put");
        figures.extend(self.gets.figures(&self.load, "get"));
        let name = format!("storage_{}_get_without_md5", self.load.name);
        let what = format!("  Ionosphere, with rclone's {WITHOUT_MD5}");
        figures.push(rows::speed(name, what, &self.gets_without_md5, &self.load));
        figures
    }
}

/// `shrink` divides all sizes and numbers of objects.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let mut all_series = series_of_both_loads(shrink);
    for first_round in (0..ROUNDS).step_by(ROUNDS_PER_START) {
        let storage = start_network().await?;
        let (server, ours) = serve(&storage.owner).await?;
        let dir = storage.network.dir();
        let (seaweed_dir, garage_dir) = (dir.join("seaweed"), dir.join("garage"));
        let (seaweed, garage) = tokio::try_join!(peers::seaweed(&seaweed_dir), peers::garage(&garage_dir))?;
        let targets = [
            Target { bucket: &ours, process_ids: process_ids(&storage, &server) },
            Target { bucket: &seaweed.plain, process_ids: seaweed.process_ids() },
            Target { bucket: &garage.plain, process_ids: garage.process_ids() },
            Target { bucket: &seaweed.encrypted, process_ids: seaweed.process_ids() },
            Target { bucket: &garage.encrypted, process_ids: garage.process_ids() },
        ];
        for mut warm_up in series_of_both_loads(shrink * WARM_UP_SHRINK) {
            // No measured round has this number, so none of them replaces objects.
            warm_up.add_round(&targets, dir, ROUNDS).await?;
        }
        for round in first_round..first_round + ROUNDS_PER_START {
            for series in &mut all_series {
                series.add_round(&targets, dir, round).await?;
            }
        }
    }
    Ok(all_series.iter().flat_map(Series::figures).collect())
}

fn series_of_both_loads(shrink: u64) -> [Series; 2] {
    [Load::large(shrink), Load::small(shrink)].map(Series::new)
}

/// The S3 server, the holders and the indexer.
fn process_ids(storage: &StorageNetwork, server: &S3Server) -> Vec<u32> {
    let services = storage.holders.iter().chain([&storage.indexer]);
    let of_services = services.filter_map(|service| service.daemon.as_ref()?.pid());
    server.pid().into_iter().chain(of_services).collect()
}
