//! What the pages Money and Votes read and do for the exchange, the committees and the council.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::{Client, Result};
use iono_economy::Economy;
use iono_economy::committees::Committees;
use iono_economy::council::Council;
use iono_economy::exchange::{DEFAULT_SLIPPAGE, Exchange, Side};
use iono_economy::locks::Supply;
use iono_economy::motions::Motion;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::portal::{Portal, Reader, document};
use crate::handler_error::Answered;

/// An action with its choices. Amounts are whole tokens.
#[derive(Debug, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum EconomyAction {
    Swap { side: Side, amount: String },
    Wrap { amount: String },
    Unwrap { amount: String },
    Buyback {},
    ReleaseAllocations {},
    DelegateToCommittee { committee: u64, amount: String },
    WithdrawFromCommittee { committee: u64 },
    VoteOnMotion { motion: u64, choice: String },
    CloseMotion { motion: u64 },
    AdvanceElection {},
    VoteForCandidate { candidate: Address, amount: String },
    WithdrawVotes {},
    ApproveInCouncil { motion: u64 },
    ExecuteForCouncil { motion: u64 },
}

impl EconomyAction {
    pub(super) async fn run(self, client: &Client) -> Result<Value> {
        let economy = Economy::of(client);
        match self {
            Self::Swap { side, amount } => document(economy.swap(side, &amount, DEFAULT_SLIPPAGE).await?),
            Self::Wrap { amount } => document(economy.wrap(&amount, false).await?),
            Self::Unwrap { amount } => document(economy.wrap(&amount, true).await?),
            Self::Buyback {} => document(economy.buyback().await?),
            Self::ReleaseAllocations {} => document(economy.release().await?),
            Self::DelegateToCommittee { committee, amount } => {
                document(economy.delegate(&committee.to_string(), &amount).await?)
            }
            Self::WithdrawFromCommittee { committee } => {
                document(economy.withdraw(&committee.to_string(), "all").await?)
            }
            Self::VoteOnMotion { motion, choice } => document(economy.vote(motion, &choice).await?),
            Self::CloseMotion { motion } => document(economy.close(motion, None).await?),
            Self::AdvanceElection {} => document(economy.advance_election().await?),
            Self::VoteForCandidate { candidate, amount } => {
                document(economy.vote_for(candidate, &amount).await?)
            }
            Self::WithdrawVotes {} => document(economy.withdraw_votes().await?),
            Self::ApproveInCouncil { motion } => document(economy.approve_in_council(motion).await?),
            Self::ExecuteForCouncil { motion } => document(economy.execute_for_council(motion).await?),
        }
    }
}

/// The exchange and the supply of SPON. Parts that the market lacks are left out.
#[derive(Serialize, JsonSchema)]
pub(super) struct SponMarket {
    exchange: Option<Exchange>,
    has_stb: bool,
    supply: Supply,
}

/// The committees with their motions, and the council. Parts that the market lacks are left out.
#[derive(Serialize, JsonSchema)]
pub(super) struct CommitteesAndCouncil {
    committees: Option<Committees>,
    motions: Vec<Motion>,
    council: Option<Council>,
}

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new().route("/api/exchange", get(exchange)).route("/api/committees", get(committees))
}

async fn exchange(Reader(client): Reader) -> Answered<SponMarket> {
    let economy = Economy::of(&client);
    let book = &client.chain().book;
    let exchange = if book.swap_reserve.is_some() { Some(economy.exchange().await?) } else { None };
    Ok(Json(SponMarket { exchange, has_stb: book.stb.is_some(), supply: economy.supply().await? }))
}

async fn committees(Reader(client): Reader) -> Answered<CommitteesAndCouncil> {
    let economy = Economy::of(&client);
    let book = &client.chain().book;
    let mut all = CommitteesAndCouncil { committees: None, motions: Vec::new(), council: None };
    if book.committees.is_some() {
        all.committees = Some(economy.committees().await?);
        all.motions = economy.motions(None).await?;
    }
    if book.council.is_some() {
        all.council = Some(economy.council().await?);
    }
    Ok(Json(all))
}
