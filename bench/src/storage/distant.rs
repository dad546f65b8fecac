//! A large object over a simulated line. rclone and `iono storage serve` are at one end of it, and the holders, the
//! indexer and the chain at the other.
//!
//! A program starts in the network namespace of the thread that starts it. All listen on loopback, so both ends translate
//! addresses. A proxy would end the TCP connections, and hide how slowly they gain speed.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::Iono;
use iono_e2e::s3::S3Server;
use iono_testkit::lab::{GATEWAY, Lab, Link, Namespace};

use super::bucket::Bucket;
use super::sample::Sample;
use super::{LARGE_OBJECT_BYTES, start_network};
use crate::figure::Figure;
use crate::network_test::limit;
use crate::stats::median;

const ROUND_TRIP_MILLIS: u64 = 60;
const LINE_MEGABITS: u32 = 200;
/// The least share of the line's speed that a download has to reach. The heads of packets take a twentieth.
const MIN_SHARE: f64 = 0.8;
const RUNS: usize = 3;
/// Without this, rclone asks for four ranges at once, which would hide a server that does not read ahead.
const ONE_STREAM: &str = "--multi-thread-streams=0";

/// `shrink` divides the size of the object.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    tokio::task::spawn_blocking(move || measure_in_lab(shrink)).await?
}

/// It blocks.
fn measure_in_lab(shrink: u64) -> Result<Vec<Figure>> {
    let lab = Lab::new(Link { round_trip: Duration::from_millis(ROUND_TRIP_MILLIS), loss: 0.0, seed: 1 })?;
    let near = lab.client();
    let far = lab.gateway();
    for end in [near, far] {
        limit(end, LINE_MEGABITS)?;
        end.run(|| std::fs::write("/proc/sys/net/ipv4/conf/all/route_localnet", "1"))?;
    }
    translate(near, &format!("-A OUTPUT -p tcp -d 127.0.0.1 -j DNAT --to-destination {GATEWAY}"))?;
    translate(near, "-A POSTROUTING -o lan -j MASQUERADE")?;
    translate(far, "-A PREROUTING -p tcp -i wan -j DNAT --to-destination 127.0.0.1")?;

    let runtime = far.runtime()?;
    far.run(|| {
        let _context = runtime.enter();
        let storage = runtime.block_on(start_network())?;
        let transfers = transfer(near, &storage.owner, storage.network.dir(), LARGE_OBJECT_BYTES / shrink);
        near.run(|| runtime.block_on(transfers))
    })
}

async fn transfer(near: &Namespace, owner: &Iono, dir: &Path, bytes: u64) -> Result<Vec<Figure>> {
    let server = S3Server::start(owner).await?;
    let port = reqwest::Url::parse(&server.url)?.port().context("the S3 server names no port")?;
    // Only the connections to this server stay at the near end.
    translate(near, &format!("-I OUTPUT -p tcp --dport {port} -j RETURN"))?;
    let bucket = Bucket::create(&server.url, &server.access_key, &server.secret_key).await?;

    let megabits = bytes as f64 * 8.0 / 1e6;
    let sample = Sample::create(dir, "distant".to_owned(), 1, bytes)?;
    let put = megabits / sample.put(&bucket).await?.elapsed.as_secs_f64();
    let mut gets = Vec::new();
    let mut gets_in_one_stream = Vec::new();
    for _ in 0..RUNS {
        gets_in_one_stream.push(megabits / sample.get(&bucket, &[ONE_STREAM]).await?.elapsed.as_secs_f64());
        gets.push(megabits / sample.get(&bucket, &[]).await?.elapsed.as_secs_f64());
    }
    let bound = MIN_SHARE * f64::from(LINE_MEGABITS);
    Ok(vec![
        figure("storage_distant_get", "get 256 MiB", &gets).at_least(bound),
        figure("storage_distant_get_one_stream", "get 256 MiB in one stream", &gets_in_one_stream)
            .at_least(bound),
        figure("storage_distant_put", "put 256 MiB", &[put]),
    ])
}

fn figure(name: &'static str, task: &str, speeds: &[f64]) -> Figure {
    let what = format!("{task}, at {ROUND_TRIP_MILLIS} ms and {LINE_MEGABITS} Mbit/s");
    Figure::new(name, what, median(speeds), "Mbit/s").runs(speeds)
}

/// Adds a rule to a machine's table for the translation of addresses.
fn translate(machine: &Namespace, rule: &str) -> Result<()> {
    let output = machine.command("iptables").args(["-t", "nat"]).args(rule.split(' ')).output()?;
    ensure!(output.status.success(), "iptables {rule}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
