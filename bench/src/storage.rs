//! A vault through `iono storage serve`: its speed beside SeaweedFS and Garage, and over a long line.

mod bucket;
mod distant;
pub(crate) mod listing;
mod loopback;
pub(crate) mod memory;
mod peers;
mod programs;
mod sample;

use anyhow::Result;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network};

use self::bucket::Bucket;
use crate::figure::Figure;

/// Seconds after which a holder is replaced; the default.
const SILENCE: u64 = 3_600;
const LARGE_OBJECT_BYTES: u64 = 256 << 20;

/// `shrink` divides all sizes and numbers of objects.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let mut figures = loopback::measure(shrink).await?;
    figures.extend(tokio::task::spawn_blocking(move || distant::measure(shrink)).await??);
    Ok(figures)
}

/// Five holders and an indexer, with an empty vault.
async fn start_network() -> Result<StorageNetwork> {
    let storage = StorageNetwork::with_usual_prices(Network::start().await?, SILENCE).await?;
    storage.create_vault().await?;
    Ok(storage)
}

/// Serves the owner's vault, and creates a bucket in it.
async fn serve(owner: &Iono) -> Result<(S3Server, Bucket)> {
    let server = S3Server::start(owner).await?;
    let bucket = Bucket::create(&server.url, &server.access_key, &server.secret_key).await?;
    Ok((server, bucket))
}
