//! Answers callers, owners and other nodes.

use std::net::IpAddr;
use std::sync::Arc;

use alloy::primitives::{Address, B256};
use async_trait::async_trait;
use bytes::Bytes;
use iono_functions::wire::{self, Item, Private, Request};
use iono_lease_api::{ApiError, FunctionService};
use iono_rounds::{Signature, recover};
use iono_runner_api::RunnerError;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::member::Member;
use crate::supervisor::FunctionNodes;

/// Checked tokens that a member keeps.
const KEPT_TOKENS: usize = 64;
/// Items of one request; an honest node's have fewer.
const MAX_ITEMS: usize = 1_024;

#[async_trait]
impl FunctionService for FunctionNodes {
    async fn answer(
        &self,
        from: IpAddr,
        version: B256,
        operation: &str,
        body: Bytes,
    ) -> Result<Bytes, ApiError> {
        let member = self.members.read().get(&version).cloned();
        let member =
            member.ok_or_else(|| ApiError::not_found("this provider is no node of that version", ""))?;
        match operation {
            wire::STATUS => Ok(json(&member.status())),
            wire::STATEMENT => Ok(json(&member.statement(parse(&body)?))),
            wire::CALL => {
                let mut ended = member.accept(parse(&body)?, from, true).await?;
                let outcome = ended.wait_for(Option::is_some).await.map(|outcome| json(&*outcome));
                outcome.map_err(|_| {
                    let hint = "`iono fn show` says which nodes are lost, and `iono fn repair` replaces them";
                    ApiError::conflict("no_report", "too few nodes took part in time; nothing is paid", hint)
                })
            }
            wire::PRIVATE => {
                let malformed = |_| ApiError::bad_request("the request is malformed");
                let (token, _) = postcard::take_from_bytes::<Signature>(&body).map_err(malformed)?;
                let sender = signer_of(&member, token)?;
                private(
                    &member,
                    from,
                    sender,
                    postcard::from_bytes::<Private>(&body).map_err(malformed)?.request,
                )
                .await
            }
            _ => Err(ApiError::not_found("there is no such operation", "docs/rounds.md lists them")),
        }
    }
}

/// The owner's key or a peer's.
fn signer_of(member: &Member, token: Signature) -> Result<Address, ApiError> {
    if let Some((_, sender)) = member.senders.lock().iter().find(|(known, _)| *known == token) {
        return Ok(*sender);
    }
    let (context, state) = (&member.context, member.state());
    let digest = wire::access_digest(&context.domain, member.version, context.host.host_id.provider.0);
    let is_known =
        |key: &Address| *key == state.info.owner || state.peers.iter().any(|(_, peer)| peer.hot_key == *key);
    let sender = recover(digest, &token).filter(is_known).ok_or_else(not_permitted)?;
    let mut senders = member.senders.lock();
    senders.insert(0, (token, sender));
    senders.truncate(KEPT_TOKENS);
    Ok(sender)
}

async fn private(
    member: &Arc<Member>,
    from: IpAddr,
    sender: Address,
    request: Request,
) -> Result<Bytes, ApiError> {
    let state = member.state();
    let peer = state.peers.iter().find(|(_, peer)| peer.hot_key == sender);
    let runner =
        || member.workload().ok_or_else(|| ApiError::unavailable("not_ready", "the lease does not run", 1));
    let failed = |error: RunnerError| ApiError::conflict("runner", error.to_string(), "");
    match (request, peer) {
        (Request::Upload(file, offset, chunk), _) if sender == state.info.owner && member.has_file(&file) => {
            Ok(binary(&runner()?.runner.put_chunk(&file, offset, chunk.0).await.map_err(failed)?))
        }
        (Request::Download(hash, offset), Some(_)) => Ok(binary(&alloy::primitives::Bytes(
            runner()?.runner.chunk(&hash, offset).await.map_err(failed)?,
        ))),
        (Request::Total(account, wanted), Some((node, _))) => {
            Ok(binary(&member.sign_total(account, node, wanted).await))
        }
        (Request::Items(items), Some((node, peer))) => {
            let accepted = member.require_ready();
            peer.note_heard();
            for item in items.into_iter().take(MAX_ITEMS) {
                match item {
                    Item::Packet(call, packet) => member.deliver(node, call, packet),
                    Item::Call(signed) => {
                        if let Err(error) = member.accept(signed, from, false).await {
                            tracing::debug!(version = %member.version, why = error.body.message, "a call is refused");
                        }
                    }
                }
            }
            accepted.map(|()| Bytes::new())
        }
        _ => Err(not_permitted()),
    }
}

fn not_permitted() -> ApiError {
    ApiError::forbidden("forbidden", "only the function's owner or its nodes may ask this", "")
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::bad_request(format!("the request is malformed: {error}")))
}

fn json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("plain data always becomes JSON").into()
}

fn binary(value: &impl Serialize) -> Bytes {
    postcard::to_allocvec(value).expect("all lists have a length").into()
}
