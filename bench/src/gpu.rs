//! Checks of GPUs on the first OpenCL device: its speeds, and what it shows when it answers for four cards.

use std::io::BufReader;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::Result;
use iono_puzzle_gpu::client::{self, CardTask, REPLY_TIMEOUT, RemoteCard};
use iono_puzzle_gpu::{Speed, serve};

use crate::figure::Figure;
use crate::stats::median;

/// Share of its speed that one device may show for each of four cards.
const MAX_SHARE: f64 = 1.0 / 3.0;
const RUNS: usize = 5;
const PHASE_TIME: Duration = Duration::from_secs(2);
/// Of each card; the memory of all four must fit into the device.
const CARD_MIB: u64 = 512;

type Card = RemoteCard<tokio::io::BufReader<tokio::net::UnixStream>>;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    // One after the other, so that all choose the same size of rounds and share the device evenly.
    let (mut one, mut four) = ([start(0).await?], Vec::new());
    for card in 0..4 {
        four.push(start(card).await?);
    }
    let mut runs = Vec::new();
    for _ in 0..RUNS {
        runs.push((slowest(&mut one).await?, slowest(&mut four).await?));
    }
    let figure = |name, what, unit, value: fn(&(Speed, Speed)) -> f64| {
        let values: Vec<f64> = runs.iter().map(value).collect();
        Figure::new(name, what, median(&values), unit).runs(&values)
    };
    Ok(vec![
        figure("gpu_products", "products of one device", "G/s", |(one, _)| one.products as f64 / 1e9),
        figure("gpu_steps", "  its steps of walks", "M/s", |(one, _)| one.steps as f64 / 1e6),
        figure(
            "gpu_four_products_share",
            "products when it answers for four cards",
            "times",
            |(one, four)| four.products as f64 / one.products as f64,
        )
        .at_most(MAX_SHARE),
        figure("gpu_four_steps_share", "  its steps of walks", "times", |(one, four)| {
            four.steps as f64 / one.steps as f64
        })
        .at_most(MAX_SHARE),
    ])
}

/// A prover on the first device, in a thread that ends with its connection.
async fn start(card: u32) -> Result<Card> {
    let (near, far) = UnixStream::pair()?;
    std::thread::spawn(move || serve(BufReader::new(&far), &far));
    near.set_nonblocking(true)?;
    let stream = tokio::io::BufReader::new(tokio::net::UnixStream::from_std(near)?);
    let task =
        CardTask { seed: [1; 32], card, device: 0, memory_mib: Some(CARD_MIB), timeout: REPLY_TIMEOUT };
    Ok(RemoteCard::fill(stream, task).await?)
}

/// What operators would publish.
async fn slowest(cards: &mut [Card]) -> Result<Speed> {
    Ok(Speed::slowest(client::measure(cards, PHASE_TIME).await?.iter().map(|card| card.speed)))
}
