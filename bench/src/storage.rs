//! A vault through `iono storage serve`: its speed beside SeaweedFS and Garage, and over a long line.

mod bucket;
pub(crate) mod distant;
pub(crate) mod listing;
mod load;
pub(crate) mod loopback;
pub(crate) mod memory;
mod peers;
mod programs;
mod rows;
mod sample;

use anyhow::Result;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network};

use self::bucket::Bucket;

const HOLDERS: u32 = 5;
/// Seconds after which a holder is replaced; the default.
const SILENCE: u64 = 3_600;
const LARGE_OBJECT_BYTES: u64 = 256 << 20;

/// Five holders and an indexer, with an empty vault. No provider's daemon runs, since it would only take processor time.
async fn start_network() -> Result<StorageNetwork> {
    let storage = StorageNetwork::start(Network::start().await?, HOLDERS, SILENCE).await?;
    let storage = storage.at_usual_prices().await?;
    storage.create_vault().await?;
    Ok(storage)
}

/// Serves the owner's vault, and creates a bucket in it.
async fn serve(owner: &Iono) -> Result<(S3Server, Bucket)> {
    let server = S3Server::start(owner).await?;
    let bucket = Bucket::create(&server.url, &server.access_key, &server.secret_key).await?;
    Ok((server, bucket))
}
