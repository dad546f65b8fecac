//! `iono admin policy list` and `add`: versions of the matching weights.

use std::collections::BTreeMap;

use iono_admin::policies::{self, Policy, PolicyVersion, Weights};
use iono_client::Result;
use iono_client::governance::WEIGHT_NAMES;
use serde::Serialize;

use crate::args::admin::Weights as Args;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct VersionDocument {
    version: u64,
    active: bool,
    weights: BTreeMap<&'static str, u16>,
    stake_cap: u32,
}

pub(super) async fn list(context: &Context) -> Result<Report> {
    let versions = policies::list(&context.chain().await?).await?;
    let documents: Vec<_> = versions.iter().map(document).collect();
    let weight_titles = WEIGHT_NAMES.map(str::to_uppercase);
    let mut head = vec!["VERSION"];
    head.extend(weight_titles.iter().map(String::as_str));
    head.push("STAKE CAP");
    Ok(Report::new(&documents, table(&head, versions.iter().map(row))))
}

fn document(policy: &PolicyVersion) -> VersionDocument {
    VersionDocument {
        version: policy.version,
        active: policy.is_active,
        weights: WEIGHT_NAMES.into_iter().zip(policies::parts(&policy.weights)).collect(),
        stake_cap: policy.weights.stake_cap,
    }
}

fn row(policy: &PolicyVersion) -> Vec<String> {
    let mark = if policy.is_active { " *" } else { "" };
    let mut row = vec![format!("{}{mark}", policy.version)];
    row.extend(policies::parts(&policy.weights).map(|part| part.to_string()));
    row.push(policy.weights.stake_cap.to_string());
    row
}

pub(super) async fn add(context: &Context, args: Args) -> Result<Report> {
    let Args { price, region, rating, availability, slashes, tier, stake, random, stake_cap } = args;
    let weights = Weights { price, region, rating, availability, slashes, tier, stake, random, stake_cap };
    let policy = Policy::new(&weights)?;
    let added = policies::add(context.client().await?, policy).await?;
    let version = added.version;
    let text =
        format!("version {version} is there; `iono admin policy use {version}` picks it for new orders");
    Ok(Report::new(&added, text))
}
