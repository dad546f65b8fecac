//! The tunnel against rathole 0.5.0, both with TLS, through the same simulated network: throughput, requests, the
//! cost of idle light nodes, and the time to reconnect. Their runs alternate. A ratio above one means that the
//! tunnel is better, and has the 95% confidence interval of the medians' ratio. See `crates/hosting/tunnel/README.md`.

mod idle;
mod load;
mod outage;
mod peers;
mod rows;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use iono_testkit::lab::{GATEWAY, Lab, Link};

use crate::figure::Figure;
use load::{Direction, Service, Visitors};
use peers::{Process, Setup, TunnelKind};
use rows::{Better, Row};

pub(crate) use peers::run_if_child;

/// Number of runs of each tunnel.
const RUNS: usize = 7;
/// Throughput varies by a third between runs, so the interval of [`RUNS`] runs is too wide to tell a ratio of 1.2
/// from 1. Its rows get up to this many runs, until they have taken [`ROW_TIME`]. The results do not decide that.
const MAX_TRANSFER_RUNS: usize = 25;
const ROW_TIME: Duration = Duration::from_secs(75);
/// Both tunnels, in the order of the table's columns.
const TUNNELS: [TunnelKind; 2] = [TunnelKind::Ours, TunnelKind::Rathole];
/// Duration of a throughput run after its ramp-up, without [`TRANSFER_ROUND_TRIPS`] further round trips, in which
/// congestion windows change.
const TRANSFER_TIME: Duration = Duration::from_millis(400);
const TRANSFER_ROUND_TRIPS: u32 = 6;
/// Duration of the first transfer on a line in each direction, in which congestion control adapts. It is not
/// measured.
const WARM_UP: Duration = Duration::from_secs(4);
/// Duration of one run of requests.
const REQUESTS_TIME: Duration = Duration::from_millis(700);
/// Number of parallel streams in the runs with many streams.
const MANY_STREAMS: usize = 100;
/// Number of visitors that send requests in parallel.
const VISITORS: usize = 16;
/// The simulated lines: round-trip time in milliseconds, and packet loss.
const LINES: [(u64, f64); 6] = [(0, 0.0), (0, 0.01), (60, 0.0), (60, 0.01), (150, 0.0), (150, 0.01)];

/// Measures the throughput of one stream, and requests, on every line.
pub(crate) async fn one_stream() -> Result<Vec<Figure>> {
    let (rows, relay) = on_each_line(async |line| {
        let mut rows = line.transfers(1).await?.speeds;
        rows.extend(measure_requests(&line.sides, line.millis, line.loss_percent).await?);
        Ok(rows)
    })
    .await?;
    let best = rows.iter().map(|row| row.interval().0).fold(0.0, f64::max);
    let mut figures = figures(&rows);
    let what = "the tunnel's best row against rathole, lower end";
    figures.push(Figure::new("tunnel_best_ratio_low", what, best, "times").at_least(2.0));
    let what = "time that the laboratory's relay took";
    figures.push(Figure::new("tunnel_lab_relay_seconds", what, relay.as_secs_f64(), "s"));
    Ok(figures)
}

/// Measures the throughput of many streams, and the time until all of them are served, on every line.
pub(crate) async fn many_streams() -> Result<Vec<Figure>> {
    let (rows, _) = on_each_line(async |line| {
        let Transfers { mut speeds, arrivals } = line.transfers(MANY_STREAMS).await?;
        speeds.push(arrivals.print_progress());
        Ok(speeds)
    })
    .await?;
    Ok(figures(&rows))
}

/// Returns the rows of all lines, and the time that the laboratory's relay took.
async fn on_each_line(measure: impl AsyncFn(&Line) -> Result<Vec<Row>>) -> Result<(Vec<Row>, Duration)> {
    let dir = tempfile::tempdir()?;
    let mut rows = Vec::new();
    let mut relay = Duration::ZERO;
    for (millis, loss) in LINES {
        let lab = Lab::new(Link { round_trip: Duration::from_millis(millis), loss, seed: millis + 1 })?;
        let dir = dir.path().join(format!("{millis}-{loss}"));
        let line = Line::start(&lab, &dir, millis, loss).await?;
        rows.extend(measure(&line).await?);
        drop(line);
        relay += lab.relay_time()?;
    }
    Ok((rows, relay))
}

/// Measures how long visitors cannot reach the service after faults.
pub(crate) async fn outages() -> Result<Vec<Figure>> {
    let dir = tempfile::tempdir()?;
    Ok(figures(&outage::measure(dir.path()).await?))
}

/// Measures the cost of idle light nodes.
pub(crate) async fn idle() -> Result<Vec<Figure>> {
    let dir = tempfile::tempdir()?;
    let mut figures = figures(&idle::measure(dir.path()).await?);
    figures.extend(idle::measure_scaling(dir.path()).await?);
    Ok(figures)
}

fn figures(rows: &[Row]) -> Vec<Figure> {
    rows.iter().flat_map(Row::figures).collect()
}

/// One tunnel with its processes, its service and its visitors.
pub(crate) struct Side {
    pub(crate) gateway: Option<Process>,
    _client: Process,
    pub(crate) kind: TunnelKind,
    pub(crate) setup: Setup,
    pub(crate) service: Service,
    pub(crate) visitors: Visitors,
}

impl Side {
    /// Starts all of it, and waits until visitors are served.
    pub(crate) async fn start(kind: TunnelKind, lab: &Lab, dir: &Path) -> Result<Self> {
        let number = if kind == TunnelKind::Ours { 0 } else { 1 };
        let local = |port: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, port + number));
        let setup = Setup {
            dir: dir.join(format!("{kind:?}")),
            gateway: GATEWAY,
            port: 4_000 + number,
            visitors: 5_000 + number,
            service: local(9_000),
            clients: 1,
        };
        kind.prepare(&setup)?;
        let service = Service::start(lab.client(), setup.service)?;
        let gateway = kind.gateway(&setup, Some(lab.gateway()))?;
        let client = kind.client(&setup, Some(lab.client()))?;
        let visitors = Visitors::new(lab.gateway(), local(5_000))?;
        visitors.until_served().await?;
        Ok(Self { gateway: Some(gateway), _client: client, kind, setup, service, visitors })
    }

    /// One throughput run: seconds until all visitors have reached the service, and Mbit/s from then on.
    async fn transfer(
        &self,
        direction: Direction,
        streams: usize,
        round_trip: Duration,
        length: Duration,
    ) -> Result<[f64; 2]> {
        let run = self.visitors.throughput(&self.service, direction, streams, round_trip, length).await;
        let [arrival, bytes] =
            run.with_context(|| format!("{:?}, {direction:?}, {streams} streams", self.kind))?;
        self.service.until_idle().await?;
        Ok([arrival, bytes * 8.0 / 1e6])
    }
}

/// Both tunnels on one simulated line.
struct Line {
    sides: [Side; 2],
    /// The round-trip time.
    millis: u64,
    loss_percent: f64,
}

/// The result of transfers with one number of streams.
struct Transfers {
    /// A row for each direction.
    speeds: Vec<Row>,
    /// The time until all streams have reached the service.
    arrivals: Row,
}

impl Line {
    /// Starts both tunnels, and warms them up.
    async fn start(lab: &Lab, dir: &Path, millis: u64, loss: f64) -> Result<Self> {
        let sides = [Side::start(TUNNELS[0], lab, dir).await?, Side::start(TUNNELS[1], lab, dir).await?];
        for side in &sides {
            for direction in [Direction::Down, Direction::Up] {
                side.transfer(direction, 1, Duration::from_millis(millis), WARM_UP).await?;
            }
        }
        Ok(Self { sides, millis, loss_percent: loss * 100.0 })
    }

    async fn transfers(&self, streams: usize) -> Result<Transfers> {
        let Self { sides, millis, loss_percent: percent } = self;
        let round_trip = Duration::from_millis(*millis);
        let length = TRANSFER_TIME + round_trip * TRANSFER_ROUND_TRIPS;
        let mut speeds = Vec::new();
        let what = format!("until {streams} visitors are served, {millis} ms, {percent}% loss");
        let mut arrivals = Row::new(format!("arrivals_{millis}ms_{percent}pct"), what, "s", Better::Lower);
        for direction in [Direction::Down, Direction::Up] {
            let word = if direction == Direction::Down { "down" } else { "up" };
            let name = format!("{word}_{streams}_streams_{millis}ms_{percent}pct");
            let what = format!("{word}, {streams} streams, {millis} ms, {percent}% loss");
            let mut row = Row::new(name, what, "Mbit/s", Better::Higher);
            let start = Instant::now();
            for run in (0..MAX_TRANSFER_RUNS).take_while(|run| *run < RUNS || start.elapsed() < ROW_TIME) {
                for turn in 0..2 {
                    let side = (run + turn) % 2;
                    let [arrival, megabits] =
                        sides[side].transfer(direction, streams, round_trip, length).await?;
                    row.push(side, megabits);
                    arrivals.push(side, arrival);
                }
            }
            speeds.push(row.print_progress());
        }
        Ok(Transfers { speeds, arrivals })
    }
}

/// Rate and latency of requests, each over a new connection.
async fn measure_requests(sides: &[Side; 2], millis: u64, percent: f64) -> Result<[Row; 3]> {
    let row = |word: &str, what: &str, unit, better| {
        let what = format!("{what}, {VISITORS} visitors, {millis} ms, {percent}% loss");
        Row::new(format!("{word}_{millis}ms_{percent}pct"), what, unit, better)
    };
    let mut rate = row("http_requests", "HTTP requests", "requests/s", Better::Higher);
    let mut median = row("http_p50", "HTTP latency, p50", "ms", Better::Lower);
    let mut tail = row("http_p99", "HTTP latency, p99", "ms", Better::Lower);
    for run in 0..RUNS {
        for turn in 0..2 {
            let side = (run + turn) % 2;
            let start = Instant::now();
            let mut latencies = sides[side].visitors.requests(VISITORS, REQUESTS_TIME).await?;
            let seconds = start.elapsed().as_secs_f64();
            latencies.sort_by(f64::total_cmp);
            let at = |share: usize| latencies[(latencies.len() - 1) * share / 100] * 1e3;
            #[allow(clippy::cast_precision_loss)]
            rate.push(side, latencies.len() as f64 / seconds);
            median.push(side, at(50));
            tail.push(side, at(99));
        }
    }
    Ok([rate.print_progress(), median.print_progress(), tail.print_progress()])
}
