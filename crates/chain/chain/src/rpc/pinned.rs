//! Reads of the latest state that are sent with the number of one block, so that their answers fit together.

use alloy::providers::{DynProvider, Provider as _};
use alloy::transports::{TransportError, TransportErrorKind};
use alloy_json_rpc::{Request, RequestPacket, Response, ResponsePacket, ResponsePayload, SerializedRequest};
use serde_json::Value;
use serde_json::value::RawValue;

/// Methods whose second parameter is a block, by default `latest`.
const STATE_METHODS: &[&str] = &["eth_call", "eth_estimateGas", "eth_getBalance", "eth_getCode"];

/// A request for the state of the latest block.
pub(super) struct LatestRead(Request<Vec<Value>>);

impl LatestRead {
    /// Recognises a request for the latest state; `None` for a request that reads no state, or names its block.
    pub(super) fn parse(request: &SerializedRequest) -> Option<Self> {
        let method = STATE_METHODS.iter().find(|method| **method == request.method())?;
        let params: Vec<Value> = serde_json::from_str(request.params()?.get()).ok()?;
        let is_latest = params.get(1).is_none_or(|block| block.is_null() || block == "latest");
        is_latest.then(|| Self(Request::new(*method, request.id().clone(), params)))
    }

    /// The same request for the state of this block.
    pub(super) fn pinned_to(self, block: u64) -> Result<SerializedRequest, TransportError> {
        let Self(mut request) = self;
        let number = Value::from(format!("{block:#x}"));
        match request.params.get_mut(1) {
            Some(tag) => *tag = number,
            None => request.params.push(number),
        }
        request.serialize().map_err(TransportErrorKind::custom)
    }
}

/// A provider over the same connection, whose calls at `latest` all read this block. It takes no batches.
#[must_use]
pub fn pinned_provider(provider: DynProvider, block: u64) -> DynProvider {
    super::provider_over(move |packet| Box::pin(send_pinned(provider.clone(), block, packet)))
}

async fn send_pinned(
    provider: DynProvider,
    block: u64,
    packet: RequestPacket,
) -> Result<ResponsePacket, TransportError> {
    let RequestPacket::Single(mut request) = packet else {
        return Err(TransportErrorKind::custom_str("a snapshot of the chain takes no batch of requests"));
    };
    if let Some(read) = LatestRead::parse(&request) {
        request = read.pinned_to(block)?;
    }
    // The inner provider gives the request a new id, since a WebSocket tells all its answers apart by their ids.
    let method = request.method().to_owned();
    let result: Box<RawValue> = match request.params() {
        Some(params) => provider.raw_request(method.into(), params.to_owned()).await?,
        None => provider.raw_request(method.into(), ()).await?,
    };
    let response = Response { id: request.id().clone(), payload: ResponsePayload::Success(result) };
    Ok(ResponsePacket::Single(response))
}
