//! The reputation of a function (SS-10).

use iono_client::Result;
use iono_client::spon::Spon;
use iono_function_protocol::standing::{FIRST_RATE, Standing};
use iono_rounds::Status;
use schemars::JsonSchema;
use serde::Serialize;

use crate::function::{Function, Version};
use crate::reputation::has_result;

/// What is publicly known about a function. On a market without committees it has no source, bond, flag or ratings.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FunctionReputation {
    /// Whether the flags committee has attested the version's source.
    pub is_open_source: bool,
    /// The SPON that the function's owner has staked for it.
    pub bond: Spon,
    /// When the bond can be withdrawn, in unix seconds.
    pub unbonds_at: Option<u64>,
    /// The banned activity for which providers refuse the function.
    pub flag: Option<String>,
    /// When the function was created, in unix seconds.
    pub created_at: u64,
    /// The number of known calls of the version: those on the chain, and the latest over HTTP.
    pub calls: u32,
    /// The share of the known calls that had a result, from 0 to 1.
    pub uptime: Option<f64>,
    /// The limit of outbound requests a minute; `None` if only the providers limit them.
    pub requests_a_minute: Option<u32>,
    /// The average number of stars in the ratings by the providers of the function's nodes.
    pub rating: Option<f64>,
    /// The number of ratings in the average.
    pub ratings: u32,
}

impl FunctionReputation {
    /// Reads a function's reputation. `calls` has the status of each known call of the version.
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
