//! Two wrappers around an RPC connection. One counts its requests. The other caches the calls of a snapshot, which is a
//! connection that reads all state at one block.

use std::collections::HashMap;
use std::sync::Arc;

use alloy::providers::{DynProvider, Provider as _, ProviderBuilder};
use alloy::rpc::client::RpcClient;
use alloy::transports::{BoxTransport, RpcError, TransportError, TransportFut};
use alloy_json_rpc::{RequestPacket, Response, ResponsePacket, ResponsePayload, SerializedRequest};
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tower::ServiceExt as _;

use super::rpc_cost;

/// Wraps a connection so that its requests count for [`RpcCost`](super::RpcCost).
pub(super) fn with_counted_requests(provider: &DynProvider) -> DynProvider {
    let transport = provider.client().transport().clone();
    provider_over(move |packet| {
        packet.method_names().for_each(rpc_cost::count);
        Box::pin(transport.clone().oneshot(packet))
    })
}

/// Wraps a connection so that it sends equal calls only once. The connection has to be pinned to a block, so that no
/// result changes.
pub(super) fn with_cached_calls(pinned: &DynProvider) -> DynProvider {
    let transport = pinned.client().transport().clone();
    let cache = Arc::new(CallCache { transport, results: Mutex::default() });
    provider_over(move |packet| Box::pin(Arc::clone(&cache).send(packet)))
}

fn provider_over(
    send: impl Fn(RequestPacket) -> TransportFut<'static> + Clone + Send + Sync + 'static,
) -> DynProvider {
    let client = RpcClient::new(tower::service_fn(send), false);
    ProviderBuilder::new().disable_recommended_fillers().connect_client(client).erased()
}

struct CallCache {
    transport: BoxTransport,
    /// The results of calls, by the parameters of the call. A cell is empty while its call is under way, and after a
    /// failure.
    results: Mutex<HashMap<String, Arc<OnceCell<ResponsePayload>>>>,
}

impl CallCache {
    async fn send(self: Arc<Self>, packet: RequestPacket) -> Result<ResponsePacket, TransportError> {
        let call = match packet {
            RequestPacket::Single(request) if request.method() == "eth_call" => request,
            other => return self.transport.clone().oneshot(other).await,
        };
        let id = call.id().clone();
        let parameters = call.params().map(ToString::to_string).unwrap_or_default();
        let result = Arc::clone(self.results.lock().entry(parameters).or_default());
        let payload = result.get_or_try_init(|| self.result_of(call)).await?.clone();
        Ok(ResponsePacket::Single(Response { id, payload }))
    }

    /// A revert counts as a result, since that is how a batch of views returns its values.
    async fn result_of(&self, call: SerializedRequest) -> Result<ResponsePayload, TransportError> {
        match self.transport.clone().oneshot(call.into()).await {
            Ok(response) => response.first_payload().cloned().ok_or(RpcError::NullResp),
            Err(RpcError::ErrorResp(error)) if error.as_revert_data().is_some() => {
                Ok(ResponsePayload::Failure(error))
            }
            Err(error) => Err(error),
        }
    }
}
