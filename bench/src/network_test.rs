//! What an operator measures of a distant provider's network, with real TCP over a simulated line.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use anyhow::{Result, ensure};
use async_trait::async_trait;
use iono_lease_api::{
    ApiError, ChallengeService, ChallengeStatus, Client, Direction, Heartbeat, HeartbeatRequest, Limits,
    MAX_SEAT_TRANSFER, SecretReceipt, SignedAnswer, SpeedTest,
};
use iono_testkit::lab::{GATEWAY, Lab, Link, Namespace};

use crate::figure::Figure;
use crate::tls::fake::World;

/// Round trips in milliseconds, and Mbit/s.
const LINES: [(u64, u32); 3] = [(40, 100), (250, 100), (40, 500)];
/// As in a slot of an hour.
const TIME: Duration = Duration::from_secs(8);
/// Of the line's speed; the heads of packets take a twentieth.
const MIN_SHARE: f64 = 0.8;

/// A provider that lets everybody measure, and has no challenge.
struct Measured;

#[async_trait]
impl ChallengeService for Measured {
    async fn heartbeat(&self, _: HeartbeatRequest) -> Result<Heartbeat, ApiError> {
        Err(no_challenge())
    }

    async fn put_secret(&self, _: u64, _: u32, _: B256) -> Result<SecretReceipt, ApiError> {
        Err(no_challenge())
    }

    async fn challenge(&self, _: u64) -> Result<ChallengeStatus, ApiError> {
        Err(no_challenge())
    }

    async fn answer(&self, _: u64, _: u32, _: B256) -> Result<SignedAnswer, ApiError> {
        Err(no_challenge())
    }

    async fn check_seat(&self, _: u64, _: u32) -> Result<(), ApiError> {
        Ok(())
    }
}

fn no_challenge() -> ApiError {
    ApiError::not_found("there is no challenge", "")
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let all = || Ok(LINES.into_iter().map(line).collect::<Result<Vec<_>>>()?.concat());
    tokio::task::spawn_blocking(all).await?
}

fn line((millis, rate): (u64, u32)) -> Result<Vec<Figure>> {
    let lab = Lab::new(Link { round_trip: Duration::from_millis(millis), loss: 0.0, seed: 1 })?;
    limit(lab.gateway(), rate)?;
    limit(lab.client(), rate)?;
    let (far, near) = (lab.gateway().runtime()?, lab.client().runtime()?);
    let start = async { World::at((GATEWAY, 0).into(), Limits::default(), Some(Arc::new(Measured))) };
    let world = lab.gateway().run(|| far.block_on(start));
    let client = || Client::new(&world.endpoint, vec![world.pin], None);
    let measure = async {
        let mut figures = Vec::new();
        for (direction, name) in [(Direction::Upload, "to"), (Direction::Download, "from")] {
            let test = SpeedTest { slot: 1, operator: 1, direction, time: TIME, bytes: MAX_SEAT_TRANSFER };
            let speed = client()?.measure(test, B256::ZERO).await?.megabits.into();
            let what = format!("{name} a provider with {rate} Mbit/s, {millis} ms away");
            figures.push(
                Figure::new(format!("network_{name}_{rate}_{millis}ms"), what, speed, "Mbit/s")
                    .at_least(MIN_SHARE * f64::from(rate)),
            );
        }
        let warm = client()?;
        warm.provider().await?;
        let time = warm.upload(1, 2, vec![0; 1 << 20].into()).await?;
        let (name, speed) =
            (format!("network_one_piece_{rate}_{millis}ms"), f64::from(8 << 20) / 1e6 / time.as_secs_f64());
        figures.push(Figure::new(name, "  to it with one transfer of 1 MiB", speed.round(), "Mbit/s"));
        Ok(figures)
    };
    lab.client().run(|| near.block_on(measure))
}

/// Limits what a machine sends to others to so many Mbit/s.
pub(crate) fn limit(machine: &Namespace, rate: u32) -> Result<()> {
    let script = format!(
        "for device in $(ls /sys/class/net | grep -vx lo); do tc qdisc add dev $device root tbf rate {rate}mbit burst 256kb latency 200ms || exit; done"
    );
    let output = machine.command("sh").args(["-c", &script]).output()?;
    ensure!(output.status.success(), "tc: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
