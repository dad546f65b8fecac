//! Logs of the real contracts, changed so that they are malformed or unknown.

use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy_primitives::{Address, B256, Log};
use alloy_sol_types::SolEvent as _;
use iono_bindings::IProviderRegistry::{RecordChanged, admitCall};
use iono_challenge::{Network, Slots};
use iono_rewards::Ledger;

use crate::market::market;

#[tokio::test(flavor = "multi_thread")]
async fn a_known_event_that_cannot_be_decoded_is_an_error() {
    let (net, setups) = market(&[1_000]).await;
    // The record changes when its hot key admits another owner.
    let admit = admitCall { owner: Address::repeat_byte(2) };
    net.send(&setups[0].hot, net.book.provider_registry, admit).await.unwrap();
    let filter = Filter::new().event_signature(RecordChanged::SIGNATURE_HASH).from_block(0);
    let log = net.anvil.provider().get_logs(&filter).await.unwrap().remove(0).inner;
    let (registry, topics, data) = (log.address, log.topics(), &log.data.data[..]);
    let apply = |address, topics: &[B256], data: &[u8]| {
        let log = Log::new_unchecked(address, topics.to_vec(), data.to_vec().into());
        Ledger::default().apply(&net.book, &Slots::new(86_400, 0).unwrap(), &Network::default(), &log)
    };
    assert!(apply(registry, topics, data).is_ok());

    let error = apply(registry, topics, &data[..31]).unwrap_err().to_string();
    assert!(error.contains(&registry.to_string()) && error.contains(&topics[0].to_string()), "{error}");
    assert!(apply(registry, &topics[..1], data).is_err(), "indexed fields are missing");

    assert!(apply(registry, &[B256::repeat_byte(1)], &[]).is_ok(), "an event of a later release");
    assert!(apply(Address::repeat_byte(1), topics, &[]).is_ok(), "another contract");
    // A provider chooses the bytes of its endpoint, and must not be able to stop the ledger with them.
    let (endpoint, mut data) = (setups[0].endpoint.as_bytes(), data.to_vec());
    let at = data.windows(endpoint.len()).position(|bytes| bytes == endpoint).unwrap();
    data[at] = 0xff;
    assert!(apply(registry, topics, &data).is_ok(), "an endpoint that is no UTF-8");
}
