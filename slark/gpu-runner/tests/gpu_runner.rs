//! The real program, with PoCL and without any driver.
#![allow(clippy::unwrap_used)]

use std::assert_matches;
use std::process::Stdio;
use std::time::Duration;

use iono_puzzle_gpu::client::{CardTask, REPLY_TIMEOUT, RemoteCard, RunnerError, measure};
use tokio::io::{BufReader, Join};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

type Card = RemoteCard<BufReader<Join<ChildStdout, ChildStdin>>>;

/// Starts the program with the drivers that `drivers` names.
async fn start(drivers: &str, card: u32) -> (Child, Result<Card, RunnerError>) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_slark-gpu-runner"));
    command.arg("--stdin").env("OCL_ICD_VENDORS", drivers).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn().unwrap();
    let stream = BufReader::new(tokio::io::join(child.stdout.take().unwrap(), child.stdin.take().unwrap()));
    let task = CardTask { seed: [1; 32], card, device: 0, memory_mib: Some(10), timeout: REPLY_TIMEOUT };
    (child, RemoteCard::fill(stream, task).await)
}

/// The driver is named by its library, as the program does for NVIDIA's.
#[tokio::test]
async fn cards_are_measured_together_until_one_crashes() {
    let ((_first, one), (mut second, other)) =
        tokio::join!(start("libpocl.so.2", 0), start("libpocl.so.2", 1));
    let mut cards = [one.unwrap(), other.unwrap()];
    let speeds = measure(&mut cards, Duration::from_millis(50)).await.unwrap();
    assert_eq!(
        speeds.iter().filter(|card| card.speed.products > 0 && card.speed.steps > 0).count(),
        2,
        "{speeds:?}"
    );

    second.kill().await.unwrap();
    let error = measure(&mut cards, Duration::ZERO).await.unwrap_err();
    assert_matches!(error, RunnerError::Unreachable(_));
}

#[tokio::test]
async fn without_a_driver_it_says_what_to_install() {
    let empty = tempfile::tempdir().unwrap();
    let error = start(empty.path().to_str().unwrap(), 0).await.1.unwrap_err().to_string();
    assert!(error.contains("no OpenCL device") && error.contains("ocl-icd-libopencl1"), "{error}");
}
