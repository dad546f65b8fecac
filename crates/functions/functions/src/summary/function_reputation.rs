//! The reputation of a function (SS-10).

use iono_client::Result;
use iono_client::spon::Spon;
use iono_rounds::Status;
use serde::Serialize;
use ts_rs::TS;

use crate::function::{Function, Version};
use crate::standing::{FIRST_RATE, Standing};

/// Without committees it has no source, bond, flag or ratings.
#[derive(Debug, Clone, Serialize, TS)]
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

impl Function {
    pub(super) async fn reputation(
        &self,
        version: &Version,
        calls: Vec<Status>,
    ) -> Result<FunctionReputation> {
        let (chain, tokens) = (self.client().chain(), self.client().tokens().await?);
        let standing = Standing::read(&chain.rpc, &chain.book, &version.record).await?;
        let (record, age) = (&standing.record, chain.head().await?.1.saturating_sub(self.info.createdAt));
        let share = |part: u32, whole: u32| (whole != 0).then(|| f64::from(part) / f64::from(whole));
        let results = calls.iter().filter(|status| matches!(status, Status::Ok | Status::Failed)).count();
        Ok(FunctionReputation {
            is_open_source: standing.is_open_source,
            bond: Spon(record.bond.to()),
            unbonds_at: Some(record.unbondsAt.to()).filter(|time| *time != 0),
            flag: standing.flag(),
            created_at: self.info.createdAt,
            calls: calls.len() as u32,
            uptime: share(results as u32, calls.len() as u32),
            requests_a_minute: match () {
                () if version.definition.hosts.is_empty() => Some(0),
                () if standing.is_trusted(age, tokens.by_id(0)?.price) => None,
                () => Some(FIRST_RATE),
            },
            rating: share(record.stars, record.ratings),
            ratings: record.ratings,
        })
    }
}
