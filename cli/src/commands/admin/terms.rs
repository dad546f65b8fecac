//! `iono admin terms` and `policy use`: the market's terms for new orders.

use std::collections::BTreeMap;

use iono_admin::terms::{self, TermsSet, TermsWord};
use iono_client::Result;
use iono_client::governance::terms::{TERMS, read};

use crate::args::admin::Change;
use crate::commands::sent;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn show(context: &Context) -> Result<Report> {
    let terms = read(&context.chain().await?).await?;
    let mut rows = Vec::new();
    for term in &TERMS {
        let value = (term.get)(&terms);
        rows.push(vec![term.name.to_owned(), value.to_string(), term.unit.to_owned(), term.what.to_owned()]);
    }
    rows.push(vec![
        "policy".to_owned(),
        terms.policy.to_string(),
        "version".to_owned(),
        "of the matching weights; `iono admin policy use` sets it".to_owned(),
    ]);
    Ok(Report::new(&by_name(&terms), table(&["TERM", "VALUE", "UNIT", "WHAT"], rows)))
}

pub(super) async fn set(context: &Context, changes: &[Change]) -> Result<Report> {
    let values: Vec<_> = changes.iter().map(|change| (change.name.as_str(), change.value)).collect();
    let changed = terms::change(context.client().await?, &values).await?;
    Ok(report(changed.set, format!("{}, for new orders", changed.description)))
}

pub(super) async fn use_policy(context: &Context, version: u16) -> Result<Report> {
    let set = terms::use_policy(context.client().await?, version).await?;
    Ok(report(set, format!("new orders are matched by version {version} of the weights")))
}

fn report(set: TermsSet, text: String) -> Report {
    sent::report(set.receipt, by_name(&set.terms), text)
}

fn by_name(terms: &TermsWord) -> BTreeMap<String, u32> {
    let mut values = BTreeMap::new();
    for term in &TERMS {
        values.insert(term.name.replace('-', "_"), (term.get)(terms));
    }
    values.insert("policy".to_owned(), terms.policy.into());
    values
}
