//! `iono admin rules`, `provider attest` and `provider punish` (SP-5, SP-51, SP-52).

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_bindings::{IPenalties, IRewardRules};
use iono_client::chain::CallContext;
use iono_client::eras::{Eras, deployed, hundredths};
use iono_client::governance::era_rules;
use iono_client::leases::lease_words;
use iono_client::providers::Provider;
use iono_client::spon::Spon;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use iono_primitives::Attributes;
use serde::Serialize;

use super::sent::send_only;
use crate::args::rewards::{Attest, Punish, Rules};
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn rules(context: &Context, args: Rules) -> Result<Report> {
    let eras = Eras::of(context.chain().await?).await?;
    let before = eras.next_rules().await?;
    let by_name = |rules| -> BTreeMap<_, _> {
        era_rules::list(rules).into_iter().map(|rule| (rule.name.replace('-', "_"), rule.value)).collect()
    };
    let Rules::Set { changes } = args else {
        let rows = era_rules::list(&before)
            .into_iter()
            .map(|rule| vec![rule.name.clone(), rule.text(), rule.meaning.to_owned()]);
        return Ok(Report::new(&by_name(&before), table(&["RULE", "VALUE", "WHAT"], rows)));
    };
    let rules = changes.iter().try_fold(before.clone(), |rules, change| era_rules::change(&rules, change))?;
    let differences = era_rules::differences(&before, &rules);
    if differences.is_empty() {
        return Ok(Report::new(&by_name(&rules), "the rules have these values already"));
    }
    let scheduled = eras.rules.splits().call().await.unwrap_or_default();
    if rules.split != before.split && scheduled.last().is_some_and(|step| step.split != [0; 4]) {
        context.output.warn("the emission's schedule has splits of its own, which count until `iono admin emission set` replaces it");
    }
    let text = format!("from era {} on: {}", eras.era + 1, differences.join(", "));
    let step = Step::new(
        "set_rules",
        "change the rules",
        *eras.rules.address(),
        &IRewardRules::setRulesCall { rules: rules.clone() },
    );
    send_only(context, step, by_name(&rules), text).await
}

#[derive(Serialize)]
struct Attested {
    provider: u32,
    attested: Attributes,
}

pub(super) async fn attest(context: &Context, args: Attest) -> Result<Report> {
    let chain = context.chain().await?;
    let provider = Provider::load(&chain, args.provider).await?.id;
    let tiers = Attributes {
        compute: args.compute,
        storage: args.storage.unwrap_or_default(),
        gpu: args.gpu.unwrap_or(0),
        connectivity: args.connectivity,
        compliance: args.compliance.into_iter().collect(),
    };
    let call = IRewardRules::attestCall { provider: U256::from(provider), attributes: tiers.packed() as u16 };
    let step =
        Step::new("attest", format!("attest provider {provider}"), deployed(chain.book.reward_rules)?, &call);
    let text = format!("attested for provider {provider}: {tiers}");
    send_only(context, step, Attested { provider, attested: tiers }, text).await
}

#[derive(Serialize)]
struct Punished {
    provider: u32,
    slashed: Spon,
    transactions: Vec<StepReceipt>,
}

pub(super) async fn punish(context: &Context, args: Punish) -> Result<Report> {
    let chain = context.chain().await?;
    let provider = Provider::load(&chain, args.provider).await?.id;
    for harm in &args.harmed {
        if lease_words(&chain, harm.lease).await?.provider != provider {
            return Err(Error::new(
                ErrorKind::NotFound,
                format!("provider {provider} has no lease {}", harm.lease),
            ));
        }
    }
    let stake =
        chain.staking().slashableOf(U256::from(provider)).call().await.or_call("cannot read the stake")?;
    let call = IPenalties::punishCall {
        provider: U256::from(provider),
        bp: U256::from(args.bp),
        reporter: args.reporter.unwrap_or_default(),
        harms: args.harmed,
        evidence: args.evidence,
    };
    let step =
        Step::new("punish", format!("slash provider {provider}"), deployed(chain.book.penalties)?, &call);
    let sender = context.sender().await?;
    let sent = sender.send_last(step).await?;
    let slashed = sent.event::<IPenalties::Punished>().map_or(Spon(0), |event| event.slashed.into());
    let is_limited = U256::from(slashed.0) < stake * U256::from(args.bp) / U256::from(10_001);
    let part = if is_limited {
        "which is what the slash limit allows".to_owned()
    } else {
        format!("{}%", hundredths(args.bp))
    };
    let text = format!("provider {provider} lost {slashed} SPON, {part}");
    Ok(Report::new(&Punished { provider, slashed, transactions: vec![sent] }, text))
}
