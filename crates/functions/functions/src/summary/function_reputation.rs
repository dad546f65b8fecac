//! The reputation of a function (SS-10).

use iono_client::Result;
use iono_client::spon::Spon;
use iono_rounds::Status;
use schemars::JsonSchema;
use serde::Serialize;

use crate::function::{Function, Version};
use crate::reputation::has_result;
use crate::standing::{FIRST_RATE, Standing};

/// Without committees it has no source, bond, flag or ratings.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FunctionReputation {
    /// Whether the flags committee has attested the version's source.
    pub is_open_source: bool,
    /// What its owner has staked.
    pub bond: Spon,
    /// Unix seconds from which that can be withdrawn.
    pub unbonds_at: Option<u64>,
    /// The banned activity for which providers refuse it.
    pub flag: Option<String>,
    /// Unix seconds of its creation.
    pub created_at: u64,
    /// The version's calls on the chain, and its latest over HTTP.
    pub calls: u32,
    /// The share of them that had a result, from 0 to 1.
    pub uptime: Option<f64>,
    /// Outbound requests a minute; `None` if only the providers limit them.
    pub requests_a_minute: Option<u32>,
    /// The average stars of its nodes' providers.
    pub rating: Option<f64>,
    /// Their number.
    pub ratings: u32,
}

impl FunctionReputation {
    /// `calls` has the status of each known call of the version.
    pub(super) async fn read(function: &Function, version: &Version, calls: &[Status]) -> Result<Self> {
        let chain = function.client().chain();
        let tokens = function.client().tokens().await?;
        let standing = Standing::read(&chain.rpc, &chain.book, &version.record).await?;
        let (_, now) = chain.head().await?;
        let age_secs = now.saturating_sub(function.info.createdAt);
        let requests_a_minute = if version.definition.hosts.is_empty() {
            Some(0)
        } else {
            let spon_price = tokens.by_id(0)?.price;
            (!standing.is_trusted(age_secs, spon_price)).then_some(FIRST_RATE)
        };
        let record = &standing.record;
        let ratio = |part: u32, whole: u32| (whole != 0).then(|| f64::from(part) / f64::from(whole));
        let results = calls.iter().filter(|status| has_result(**status)).count();
        Ok(Self {
            is_open_source: standing.is_open_source,
            bond: Spon(record.bond.to()),
            unbonds_at: Some(record.unbondsAt.to()).filter(|time| *time != 0),
            flag: standing.flag(),
            created_at: function.info.createdAt,
            calls: calls.len() as u32,
            uptime: ratio(results as u32, calls.len() as u32),
            requests_a_minute,
            rating: ratio(record.stars, record.ratings),
            ratings: record.ratings,
        })
    }
}
