//! `make bench`: measures the project's performance goals, prints each figure beside its bound and writes
//! `bench/results.json`. Machines differ, so times are compared with a baseline that alternates on the same
//! machine. Exits with 1 when a bound is missed. See `bench/README.md`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backfill;
mod ballots;
mod cluster;
mod connection_record;
mod copy;
mod direct_order;
mod economy;
mod figure;
mod first_start;
mod functions;
mod gas;
mod gas_snapshot;
mod gateway;
mod gpu;
mod image_upload;
mod job_inputs;
mod jobs;
mod lease_start;
mod matching;
mod memory;
mod network_test;
mod nginx;
mod page;
mod portal;
mod portal_scale;
mod python;
mod quorum_gas;
mod quorum_market;
mod refusals;
mod restart;
mod results;
mod router;
mod scale;
mod services;
mod shares;
mod slark;
mod slark_market;
mod small_objects;
mod sshd;
mod stats;
mod storage;
mod tenant;
mod tls;
mod tunnel;
mod vpn;
mod wrk;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Parser, ValueEnum};

/// Measures the project's performance goals.
#[derive(Debug, Parser)]
struct Args {
    /// Parts to measure; all when left out.
    part: Vec<Part>,
    /// File for the results, in place of `bench/results.json` and the generated pages.
    #[arg(long)]
    out: Option<PathBuf>,
    /// Divides the sizes and numbers of objects of the parts that measure a vault, to try them.
    #[arg(long, default_value_t = 1, requires = "out", value_parser = clap::value_parser!(u64).range(1..=1_000))]
    shrink: u64,
    /// Measures nothing, and writes `docs/reference/bench.md`, its chart and `bench/README.md` anew from the results.
    #[arg(long, conflicts_with_all = ["part", "out"])]
    write_page: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Scoring bids against computing their hashes alone.
    Matching,
    /// Time to refuse manifests that expand without end.
    Refusals,
    /// Verifying and aggregating shares of a quorum.
    Shares,
    /// Gas of each transaction.
    Gas,
    /// Gas of matching by a quorum.
    QuorumGas,
    /// Time, messages, bytes and gas of matching as orders and operators grow.
    Scale,
    /// Back-fill of events against plain `eth_getLogs` requests.
    Backfill,
    /// Time to the first bid of a new provider, over an RPC endpoint with a free plan's limits.
    FirstStart,
    /// The time from a manifest to its first answer, against Docker alone.
    LeaseStart,
    /// Blocks of 200 ms from a direct order until it is accepted and until its URL answers, and the same with bidding.
    DirectOrder,
    /// The router against nginx and HAProxy.
    Router,
    /// A service's gateway against HAProxy, and its delay of a stream's first token.
    Gateway,
    /// A request through a service's gateway and its provider to the container, against HAProxy in front of nginx.
    RequestPath,
    /// The time until a service's dead replica leaves the rotation, and until it is replaced.
    Services,
    /// Requests over mTLS against plain HTTP.
    Tls,
    /// Resident memory of the daemons without leases and with 200.
    Memory,
    /// Renting in the portal against `iono deploy`, and its first page.
    Portal,
    /// The portal's overview and market with 1,000 providers and leases, against 10.
    PortalScale,
    /// `iono cp` against scp, and `iono port-forward` against `ssh -L`.
    Copy,
    /// `iono run` against `iono deploy`, and arrays against xargs.
    Jobs,
    /// A job from Python against `iono run`.
    Python,
    /// The bytes that a second `iono run --build` sends.
    ImageUpload,
    /// A job's 10,000 small input files against tar through ssh.
    JobInputs,
    /// Checks of providers: work for a proof and for its verification, gas of reports, an idle Slark node.
    Slark,
    /// Bytes and verification of a slot's ballots with 10,000 providers and 100 operators.
    Ballots,
    /// A Slark node's restart after 300 eras against one after 30.
    Restart,
    /// The speed that operators measure of a distant provider's network.
    NetworkTest,
    /// The connections a second that a lease loses to their record.
    ConnectionRecord,
    /// Checks of GPUs: the speeds of an OpenCL device, and what it shows when it answers for four cards.
    Gpu,
    /// A simulated year of rewards, with its curves in docs/concepts/rewards; gas of claims, slashes and eras.
    Economy,
    /// Requests, CPU time and memory of a lease on a cluster, with 50 and with 200 leases.
    Cluster,
    /// Throughput of one stream and latency of the tunnel against rathole, on simulated networks.
    Tunnel,
    /// The same with a hundred streams at once.
    TunnelStreams,
    /// Time until the tunnel and rathole reconnect after a restart, a new address and a pulled cable.
    TunnelOutages,
    /// Memory and CPU time of idle light nodes, with the tunnel and with rathole.
    TunnelIdle,
    /// A vault by rclone against SeaweedFS and Garage, plain and encrypted.
    Storage,
    /// A vault by rclone, with distant holders.
    StorageDistant,
    /// Peak memory of the programs of storage, for an object of 5 GiB.
    StorageMemory,
    /// Pages of listings in a vault of a million objects.
    StorageListing,
    /// A vault after 100,000 puts and 90,000 removals: the time until a new machine has opened it, and a holder's files.
    SmallObjects,
    /// Trusted functions: gas, blocks until a callback, calls over HTTP against the runner alone.
    Functions,
    /// Downloads through an exit against the plain servers, also with 1,000 idle passes.
    Vpn,
}

impl Part {
    /// As on the command line.
    fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    async fn measure(self, shrink: u64) -> Result<Vec<figure::Figure>> {
        match self {
            Self::Matching => matching::measure().await,
            Self::Refusals => refusals::measure(),
            Self::Shares => shares::measure().await,
            Self::Gas => gas::measure().await,
            Self::QuorumGas => quorum_gas::measure().await,
            Self::Scale => scale::measure().await,
            Self::Backfill => backfill::measure().await,
            Self::FirstStart => first_start::measure().await,
            Self::LeaseStart => lease_start::measure().await,
            Self::DirectOrder => direct_order::measure().await,
            Self::Router => router::measure().await,
            Self::Gateway => gateway::measure().await,
            Self::RequestPath => gateway::request_path::measure().await,
            Self::Services => services::measure().await,
            Self::Tls => tls::measure().await,
            Self::Memory => memory::measure().await,
            Self::Portal => portal::measure().await,
            Self::PortalScale => portal_scale::measure().await,
            Self::Copy => copy::measure().await,
            Self::Jobs => jobs::measure().await,
            Self::Python => python::measure().await,
            Self::JobInputs => job_inputs::measure().await,
            Self::ImageUpload => image_upload::measure().await,
            Self::Slark => slark::measure().await,
            Self::Gpu => gpu::measure().await,
            Self::Ballots => ballots::measure().await,
            Self::Restart => restart::measure().await,
            Self::NetworkTest => network_test::measure().await,
            Self::ConnectionRecord => connection_record::measure().await,
            Self::Economy => economy::measure().await,
            Self::Cluster => cluster::measure().await,
            Self::Tunnel => tunnel::one_stream().await,
            Self::TunnelStreams => tunnel::many_streams().await,
            Self::TunnelOutages => tunnel::outages().await,
            Self::TunnelIdle => tunnel::idle().await,
            Self::Storage => storage::loopback::measure(shrink).await,
            Self::StorageDistant => storage::distant::measure(shrink).await,
            Self::StorageMemory => storage::memory::measure(shrink).await,
            Self::StorageListing => storage::listing::measure(shrink).await,
            Self::SmallObjects => small_objects::measure(shrink).await,
            Self::Functions => functions::measure().await,
            Self::Vpn => vpn::measure().await,
        }
    }
}

#[tokio::main]
#[allow(clippy::print_stdout, clippy::print_stderr)] // the table is the result; progress goes to stderr
async fn main() -> Result<ExitCode> {
    if cluster::run_if_child().await? || gateway::run_if_child().await? || tunnel::run_if_child().await? {
        return Ok(ExitCode::SUCCESS);
    }
    let args = Args::parse();
    let root = iono_testkit::repo_root()?;
    if args.write_page {
        page::update(&root)?;
        return Ok(ExitCode::SUCCESS);
    }
    let parts = if args.part.is_empty() { Part::value_variants().to_vec() } else { args.part };
    let out = args.out.clone().unwrap_or_else(|| root.join(results::FILE));
    let mut results = results::Results::load(&out)?;
    let build = results::measured_build()?;
    let mut report = figure::Report::default();
    for part in parts {
        eprintln!("measuring: {}", part.name());
        let figures = Box::pin(part.measure(args.shrink)).await.with_context(|| part.name())?;
        // Results are saved after each part, in case a later part is interrupted.
        results.record(&out, &part.name(), &build, figures.clone())?;
        if args.out.is_none() {
            page::update(&root)?;
        }
        report.extend(figures);
    }
    println!("{}", report.table());
    eprintln!("written to {}", out.display());
    let missed = report.missed();
    if missed.is_empty() {
        return Ok(ExitCode::SUCCESS);
    }
    eprintln!("missed: {}", missed.join(", "));
    Ok(ExitCode::FAILURE)
}
