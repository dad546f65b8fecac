//! What the page reads and does for owners of SPON, of light nodes and of licenses.

use std::sync::Arc;

use axum::extract::Path;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::governance::{Choice, NetworkProposal};
use iono_client::licenses::{License, LicenseTier};
use iono_client::light_nodes::offer::LightNodeOffer;
use iono_client::light_nodes::{LightNode, LightNodeStatus, Registration};
use iono_client::rewards::{AutoClaim, RewardStatement, TierStanding};
use iono_client::staking::Stakes;
use iono_client::subnets::SubnetProposal;
use iono_client::{Client, Result};
use iono_identity::Pin;
use serde::{Deserialize, Deserializer, de};
use serde_json::Value;

use super::portal::{Portal, Reader, document};
use crate::handler_error::Answered;

/// Number of eras that the page lists in an account's statement.
const SHOWN_ERAS: u32 = 7;

/// An action with its choices. Amounts are whole tokens.
#[derive(Debug, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum NetworkAction {
    DelegateStake {
        provider: u32,
        amount: String,
    },
    UndelegateStake {
        provider: u32,
        amount: String,
    },
    /// Takes out all stake that has unbonded.
    WithdrawStake {},
    ClaimRewards {},
    SetAutoClaim {
        provider: u32,
        mode: AutoClaim,
    },
    /// Chooses the provider for the earnings of licenses.
    DelegateEarnings {
        provider: u32,
    },
    /// Votes on a proposal of the network.
    CastVote {
        proposal: usize,
        choice: Choice,
    },
    QueueChange {
        proposal: usize,
    },
    ExecuteChange {
        proposal: usize,
    },
    /// Votes on a proposal of a subnet.
    Vote {
        proposal: u64,
        support: bool,
    },
    ExecuteProposal {
        proposal: u64,
    },
    RegisterLightNode {
        provider: u32,
        #[serde(deserialize_with = "pin")]
        pin: Pin,
        offer: LightNodeOffer,
    },
    AnnouncePrices {
        fizz: u32,
        offer: LightNodeOffer,
    },
    /// Pays out what a light node has earned.
    WithdrawEarnings {
        fizz: u32,
        token: String,
    },
    BuyLicense {
        tier: u8,
        max_price: String,
    },
    OfferLicense {
        license: u32,
        operator: u32,
    },
    ReleaseLicense {
        license: u32,
    },
    /// Agrees to promotions of a license up to a tier.
    Consent {
        license: u32,
        tier: u8,
    },
}

fn pin<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Pin, D::Error> {
    let pin = String::deserialize(deserializer)?.parse();
    pin.map_err(|error| de::Error::custom(format!("the pin cannot be used: {error}")))
}

impl NetworkAction {
    pub(super) async fn run(self, client: &Client) -> Result<Value> {
        match self {
            Self::DelegateStake { provider, amount } => {
                document(client.staking().delegate(provider, &amount).await?)
            }
            Self::UndelegateStake { provider, amount } => {
                document(client.staking().undelegate(provider, &amount).await?)
            }
            Self::WithdrawStake {} => document(client.staking().withdraw(None).await?),
            Self::ClaimRewards {} => document(client.rewards().await?.claim(client.address().await?).await?),
            Self::SetAutoClaim { provider, mode } => {
                document(client.rewards().await?.set_auto_claim(provider, mode).await?)
            }
            Self::DelegateEarnings { provider } => {
                document(client.rewards().await?.delegate_to(provider).await?)
            }
            Self::CastVote { proposal, choice } => {
                document(client.governance().await?.vote(proposal, choice).await?)
            }
            Self::QueueChange { proposal } => document(client.governance().await?.queue(proposal).await?),
            Self::ExecuteChange { proposal } => document(client.governance().await?.execute(proposal).await?),
            Self::Vote { proposal, support } => document(client.subnets().vote(proposal, support).await?),
            Self::ExecuteProposal { proposal } => document(client.subnets().execute(proposal).await?),
            Self::RegisterLightNode { provider, pin, offer } => {
                let node = Registration { provider, pin, payout: None, min_share_bp: 0, offer: offer.into() };
                document(client.light_nodes()?.register(node).await?)
            }
            Self::AnnouncePrices { fizz, offer } => {
                document(client.light_nodes()?.announce(fizz, offer.into()).await?)
            }
            Self::WithdrawEarnings { fizz, token } => {
                document(client.light_nodes()?.withdraw(fizz, Some(&token)).await?)
            }
            Self::BuyLicense { tier, max_price } => {
                document(client.licenses()?.buy(tier, 1, Some(&max_price)).await?)
            }
            Self::OfferLicense { license, operator } => {
                document(client.licenses()?.offer([license].into(), operator).await?)
            }
            Self::ReleaseLicense { license } => document(client.licenses()?.release([license].into()).await?),
            Self::Consent { license, tier } => {
                document(client.licenses()?.consent([license].into(), tier).await?)
            }
        }
    }
}

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/stakes", get(stakes))
        .route("/api/subnets/{provider}/proposals", get(subnet_proposals))
        .route("/api/rewards", get(rewards))
        .route("/api/tiers/{provider}", get(tier))
        .route("/api/proposals", get(proposals))
        .route("/api/light-nodes", get(light_nodes))
        .route("/api/light-nodes/{fizz}", get(light_node))
        .route("/api/licenses", get(licenses))
        .route("/api/licenses/tiers", get(license_tiers))
}

async fn stakes(Reader(client): Reader) -> Answered<Stakes> {
    Ok(Json(client.stakes().await?))
}

async fn subnet_proposals(
    Reader(client): Reader,
    Path(provider): Path<u32>,
) -> Answered<Vec<SubnetProposal>> {
    Ok(Json(client.subnets().proposals(provider).await?))
}

async fn rewards(Reader(client): Reader) -> Answered<RewardStatement> {
    Ok(Json(client.rewards().await?.statement(client.address().await?, SHOWN_ERAS).await?))
}

async fn tier(Reader(client): Reader, Path(provider): Path<u32>) -> Answered<TierStanding> {
    Ok(Json(client.rewards().await?.standing(provider).await?))
}

async fn proposals(Reader(client): Reader) -> Answered<Vec<NetworkProposal>> {
    Ok(Json(client.governance().await?.proposals().await?))
}

async fn light_nodes(Reader(client): Reader) -> Answered<Vec<LightNode>> {
    Ok(Json(client.light_nodes()?.list(None).await?))
}

async fn light_node(Reader(client): Reader, Path(fizz): Path<u32>) -> Answered<LightNodeStatus> {
    Ok(Json(client.light_nodes()?.status(fizz).await?))
}

async fn licenses(Reader(client): Reader) -> Answered<Vec<License>> {
    Ok(Json(client.licenses()?.list(None).await?))
}

async fn license_tiers(Reader(client): Reader) -> Answered<Vec<LicenseTier>> {
    Ok(Json(client.licenses()?.tiers().await?))
}
