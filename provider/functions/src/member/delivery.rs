//! A round's transactions: its report, its expiry, its messages, and the proof of a false reveal.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use anyhow::Result;
use iono_bindings::{IArbiter, IFunctionBook, IFunctionJudge, SignedReveal};
use iono_functions::contract::{self, report_gas};
use iono_rounds::{Body, Call, Kind, NodeSet, Outcome, Round, Signed, quorum};

use super::Member;

/// Each node waits this long, and so many blocks, for each that is before it.
const TURN: (Duration, u32) = (Duration::from_secs(5), 3);
/// Nobody repays posts, so a version gets this many in an hour.
const POSTS_AN_HOUR: usize = 12;
const PROOF_ATTEMPTS: u32 = 10;

impl Member {
    /// Waits for the nodes before this one, in the order that the call's id gives.
    async fn wait_for_turn(&self, call: B256, among: NodeSet) {
        let nodes = self.state().record.nodes.len();
        let order = (0..nodes).map(|place| (usize::from(call[1]) + place) % nodes);
        let earlier = order.filter(|node| among.contains(*node)).take_while(|node| *node != self.me).count();
        tokio::time::sleep(self.context.rpc.interval(TURN) * earlier as u32).await;
    }

    /// Submits the report while gas is repaid, and returns the reserve of a request that is overdue.
    pub(super) async fn end_on_chain(&self, call: &Call, outcome: Option<Outcome>) {
        let (context, id, state) = (&self.context, call.id(), self.state());
        let deadline = call.time + u64::from(state.record.terms.timeout);
        if let Some(outcome) = outcome {
            self.wait_for_turn(id, outcome.report.revealed).await;
            while !context.feed.has_ended(id) && context.feed.head().timestamp <= deadline {
                let (report, quorum) =
                    (contract::to_report(&outcome), contract::to_signatures(&outcome.quorum));
                let fulfil = IFunctionBook::fulfilCall { call: contract::to_call(call), report, quorum };
                match self.send_repaid(&format!("fulfil:{id}"), fulfil, outcome.output.len()).await {
                    // A request is also not open at an RPC that is late, or during a re-org.
                    Ok(false) if call.account.kind == Kind::Request => {}
                    Ok(_) => return,
                    Err(error) => {
                        tracing::info!(call = %id, error = format!("{error:#}"), "a report is not delivered")
                    }
                }
                tokio::time::sleep(context.rpc.interval(TURN)).await;
            }
        }
        let is_overdue = |head: &crate::feed::Head| head.timestamp > deadline || context.feed.has_ended(id);
        if call.account.kind == Kind::Request && context.feed.subscribe().wait_for(is_overdue).await.is_ok() {
            self.wait_for_turn(id, NodeSet(u16::MAX)).await;
            if let Err(error) = self.expire(call).await {
                tracing::info!(call = %id, error = format!("{error:#}"), "an overdue call is left to its caller");
            }
        }
    }

    async fn expire(&self, call: &Call) -> Result<()> {
        if self.context.feed.has_ended(call.id()) {
            return Ok(());
        }
        // A budget that was withdrawn, or soon can be, repays nothing.
        let budget =
            self.context.book.budgetOf(contract::budget_key(self.function, &call.account)).call().await?;
        anyhow::ensure!(
            budget.epoch == call.account.epoch && budget.closesAt == 0,
            "its budget has its notice"
        );
        self.send_repaid(
            &format!("expire:{}", call.id()),
            IFunctionBook::expireCall { call: contract::to_call(call) },
            0,
        )
        .await
        .map(drop)
    }

    /// Returns whether the call was open.
    async fn send_repaid(
        &self,
        key: &str,
        call: impl alloy::sol_types::SolCall,
        output_bytes: usize,
    ) -> Result<bool> {
        let (context, state) = (&self.context, self.state());
        let gas = report_gas(state.record.terms.callbackGas, state.record.nodes.len(), output_bytes);
        let is_repaid = self.gas_cost(gas).await? <= U256::from(state.record.terms.gasCap);
        anyhow::ensure!(is_repaid, "gas costs more than the function repays");
        match context.send(key, *context.book.address(), call).await {
            Err(error) if error.revert_code() != Some("FunctionBook_NotOpen") => Err(error.into()),
            sent => Ok(sent.is_ok()),
        }
    }

    /// Sends the messages that it has not posted through the chain, if it reaches too few nodes directly.
    pub(super) fn post(self: &Arc<Self>, call: &Call, round: &Round, posted: &mut Vec<Signed>) {
        let (state, now) = (self.state(), self.context.now());
        let new: Vec<Signed> =
            round.own_messages().filter(|message| !posted.contains(message)).cloned().collect();
        let nodes = state.record.nodes.len();
        if new.is_empty() || nodes - state.peers.unreachable().count() >= quorum(nodes) {
            return;
        }
        let mut rounds = self.rounds.lock();
        rounds.posts.retain(|time| time + 3_600 > now);
        if rounds.posts.len() >= POSTS_AN_HOUR {
            return;
        }
        rounds.posts.push_back(now);
        let messages = postcard::to_allocvec(&new).expect("all lists have a length").into();
        posted.extend(new);
        let (context, key) = (Arc::clone(&self.context), format!("post:{}:{}", call.id(), posted.len()));
        let post = IFunctionBook::postCall { id: self.function, call: call.id(), messages };
        self.context.spawn(async move {
            if let Err(error) = context.send(&key, *context.book.address(), post).await {
                tracing::warn!(%error, "messages of a round cannot be posted");
            }
        });
    }

    /// SS-2: has a node slashed, as long as that takes anything.
    pub(super) async fn prove(self: Arc<Self>, call: Call, Signed { from, body, signature }: Signed) {
        let (context, id, book) = (&self.context, call.id(), self.context.host.reader.address_book());
        let (Body::Reveal(reveal), Some(judge), Some(arbiter)) = (body, book.function_judge, book.arbiter)
        else {
            return;
        };
        let (provider, arbiter) =
            (self.state().record.nodes[from].provider, IArbiter::new(arbiter, context.rpc.provider()));
        tracing::warn!(call = %id, provider, "a node's reveal does not open its commitment");
        if from == self.me {
            return;
        }
        let reveal = SignedReveal {
            commitment: reveal.commitment,
            appSalt: reveal.app_salt,
            nodeSalt: reveal.node_salt,
            answer: reveal.answer.hash(),
            list: reveal.list_hash(),
            signature: signature.to_vec().into(),
        };
        let slash =
            IFunctionJudge::slashCall { call: contract::to_call(&call), node: U256::from(from), reveal };
        self.wait_for_turn(id, NodeSet(!(1 << from))).await;
        drop(context.feed.subscribe().wait_for(|head| head.timestamp >= call.time).await);
        for _ in 0..PROOF_ATTEMPTS {
            if arbiter.slashableNow(U256::from(provider)).call().await.is_ok_and(|tokens| tokens.is_zero()) {
                return;
            }
            match context.send(&format!("slash:{id}:{from}"), judge, slash.clone()).await {
                Err(error) if error.revert_code().is_none() => {
                    tokio::time::sleep(context.rpc.interval(TURN)).await
                }
                Err(error) => return tracing::info!(call = %id, %error, "the judge takes no proof"),
                Ok(()) => return tracing::info!(call = %id, provider, "a node is slashed"),
            }
        }
    }
}
