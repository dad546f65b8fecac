//! A *seed* is the random value of a block, from which the contracts make their draws. A market takes its seeds either
//! from block hashes or from drand, a public network that publishes a signature in each numbered round.
//!
//! With drand, an operator has to submit the signature of the round that follows the block. It can fetch that from any
//! relay, since the contract verifies it.

use std::sync::Arc;
use std::time::Duration;

use alloy::contract::Error as ContractError;
use alloy::eips::BlockId;
use alloy::primitives::{Address, Bytes, U256, hex, keccak256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::sol_types::SolCall as _;
use alloy::transports::RpcError;
use anyhow::{Context as _, Result, bail, ensure};
use iono_bindings::{IDrandRandomness, Network};
use iono_bls::Signature;
use iono_chain::read_body;
use reqwest::{Client, redirect};
use serde::Deserialize;
use tokio::sync::OnceCell;

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_ANSWER_BYTES: usize = 4096;

/// An HTTP relay of the drand network, which publishes the randomness for seeds.
pub struct Drand {
    url: String,
    client: Client,
    network: OnceCell<Network>,
}

/// The fields of a relay's answer that are used here.
#[derive(Debug, Deserialize)]
struct Round {
    round: u64,
    /// The round's signature in hexadecimal, without a prefix.
    signature: String,
}

/// Whether a market takes its seeds from drand.
async fn is_used(provider: &DynProvider, randomness: Address) -> Result<bool> {
    match IDrandRandomness::new(randomness, provider).network().call().await {
        Ok(_) => Ok(true),
        // Where seeds are block hashes, the contract does not have this function.
        Err(ContractError::TransportError(RpcError::ErrorResp(_))) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Refuses a configuration that does not match the market's source of seeds. `setting` is the name of the setting for
/// the relay's URL, which the error tells the owner to set or remove.
fn check_config(uses_drand: bool, has_relay: bool, setting: &str) -> Result<()> {
    match (uses_drand, has_relay) {
        (true, false) => bail!("this market's seeds are drand's: set {setting} to the URL of a relay"),
        (false, true) => bail!("this market's seeds are block hashes: remove {setting}"),
        _ => Ok(()),
    }
}

/// Checks the configured source of seeds and whether it answers; returns its description.
///
/// # Errors
/// When a relay is missing or set without need, and when chain or relay do not answer.
pub async fn check_source(
    provider: &DynProvider,
    randomness: Address,
    relay: Option<&str>,
    setting: &str,
) -> Result<String> {
    check_config(is_used(provider, randomness).await?, relay.is_some(), setting)?;
    let Some(url) = relay else { return Ok("block hashes".to_owned()) };
    Ok(format!("drand, round {}", Drand::new(url)?.latest_round().await?))
}

impl Drand {
    /// The relay of a daemon that starts; `setting` names where `relay` is configured. An outage of the RPC does
    /// not prevent the start.
    ///
    /// # Errors
    /// When a relay is missing, or set without need.
    pub async fn configured(
        provider: &DynProvider,
        randomness: Address,
        relay: Option<&str>,
        setting: &str,
    ) -> Result<Option<Arc<Self>>> {
        match is_used(provider, randomness).await {
            Ok(uses_drand) => check_config(uses_drand, relay.is_some(), setting)?,
            Err(error) => {
                tracing::warn!(error = format!("{error:#}"), "cannot see yet where seeds come from")
            }
        }
        Ok(relay.map(Self::new).transpose()?.map(Arc::new))
    }

    /// Uses the relay with this base URL; rounds are below `/public`.
    fn new(url: &str) -> Result<Self> {
        let client =
            iono_http::client_builder().timeout(TIMEOUT).redirect(redirect::Policy::none()).build()?;
        Ok(Self { url: url.trim_end_matches('/').to_owned(), client, network: OnceCell::new() })
    }

    /// Number of the newest round.
    async fn latest_round(&self) -> Result<u64> {
        Ok(self.fetch("latest").await?.round)
    }

    /// Prepares the call that submits a block's seed. It waits until the block's round is published, and then for
    /// `turn`, a random delay that keeps all operators from submitting at once. Returns `None` if another operator has
    /// submitted the seed by then.
    ///
    /// # Errors
    /// When chain or relay do not answer, or the relay's signature is malformed.
    pub async fn submission(
        &self,
        provider: &DynProvider,
        randomness: Address,
        block: u64,
        turn: impl Future<Output = ()>,
    ) -> Result<Option<Bytes>> {
        let randomness = IDrandRandomness::new(randomness, provider);
        let network = self.network.get_or_try_init(|| async { randomness.network().call().await }).await?;
        let header = provider.get_block_by_number(block.into()).await?;
        let header = header.context("the block is not there")?.header;
        let encoded = alloy::rlp::encode(&header.inner);
        ensure!(
            keccak256(&encoded) == header.hash,
            "its header has other fields than those of Ethereum's blocks"
        );

        let round = round_of(network, header.timestamp);
        tokio::time::sleep(time_until(network, round)).await;
        turn.await;
        if randomness.seedOf(U256::from(block)).block(BlockId::pending()).call().await.is_ok() {
            return Ok(None);
        }
        let signature = self.signature(round).await?.to_bytes().to_vec().into();
        Ok(Some(IDrandRandomness::submitCall { header: encoded.into(), signature }.abi_encode().into()))
    }

    async fn signature(&self, round: u64) -> Result<Signature> {
        let answer = self.fetch(&round.to_string()).await?;
        ensure!(answer.round == round, "the relay answered with round {} instead of {round}", answer.round);
        let bytes = hex::decode_to_array(&answer.signature)
            .context("the relay's signature has the wrong length or is no hexadecimal")?;
        Ok(Signature::from_compressed(&bytes)?)
    }

    /// Fetches a round by its number, or the `latest`.
    async fn fetch(&self, round: &str) -> Result<Round> {
        let request = async {
            let response = self.client.get(format!("{}/public/{round}", self.url)).send().await?;
            response.error_for_status()
        };
        let response = request.await.map_err(|error| error.without_url()).context("the relay of drand")?;
        let body = read_body(response, MAX_ANSWER_BYTES).await.map_err(|error| error.without_url())?;
        let body = body.context("the relay of drand answers without end")?;
        serde_json::from_slice(&body).context("the relay of drand answers something else than a round")
    }
}

/// The first round that is published more than the delay after a block; must match `DrandRandomness.roundOf`.
fn round_of(network: &Network, timestamp: u64) -> u64 {
    let genesis: u64 = network.genesis.to();
    let period: u64 = network.period.to();
    match (timestamp + network.delay.to::<u64>()).checked_sub(genesis) {
        // Round 1 is published at the genesis, so `since / period + 1` is the newest one by then.
        Some(since) => since / period + 2,
        None => 1,
    }
}

/// Time until a round is published, by this machine's clock.
fn time_until(network: &Network, round: u64) -> Duration {
    let published_at = network.genesis.to::<u64>() + (round - 1) * network.period.to::<u64>();
    Duration::from_secs(published_at).saturating_sub(iono_time::since_unix_epoch())
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::U40;

    use super::*;

    fn network() -> Network {
        let number = U40::from::<u64>;
        Network { key: vec![].into(), genesis: number(1_692_803_367), period: number(3), delay: number(6) }
    }

    /// The cases of `DrandRandomness.t.sol`: the last timestamp of a block that gets a round, and the next second.
    #[test]
    fn rounds_are_published_after_their_blocks() {
        let network = network();
        for round in [1_u64, 2, 1000, 32_398_885] {
            let last = 1_692_803_367 + (round - 1) * 3 - 6 - 1;
            assert_eq!([last, last + 1].map(|time| round_of(&network, time)), [round, round + 1]);
        }
        assert_eq!(round_of(&network, 0), 1);
        assert_eq!(time_until(&network, 1000), Duration::ZERO);
        assert!(time_until(&network, 1 << 40) > Duration::from_secs(1 << 40));
    }

    #[test]
    fn the_configuration_must_match_the_markets_source() {
        assert!(check_config(true, true, "").is_ok() && check_config(false, false, "").is_ok());
        assert!(check_config(true, false, "keeper.drand").unwrap_err().to_string().contains("keeper.drand"));
        assert!(check_config(false, true, "").unwrap_err().to_string().contains("block hashes"));
    }
}
