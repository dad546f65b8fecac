//! `iono slark`: licenses and operators of Slark nodes (SP-46, SP-48).

use alloy::primitives::{B256, U256};
use iono_bindings::ISlarkRegistry;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result, slark};
use serde::Serialize;

use super::slark_licenses::{self, report};
use super::{operator_register, operator_seat, slark_status};
use crate::args::slark::Slark as Args;
use crate::context::Context;
use crate::operator_sets::OperatorKind;
use crate::output::Report;

const KIND: OperatorKind = OperatorKind::Slark;

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    let all = async || context.client().await?.licenses();
    match args {
        Args::Tier => slark_licenses::tiers(context).await,
        Args::List { operator } => slark_licenses::list(context, operator).await,
        Args::Status { operator: None } => slark_status::operators(context).await,
        Args::Status { operator: Some(operator) } => slark_status::operator(context, operator).await,
        Args::Buy { tier, count, max_price } => {
            slark_licenses::buy(context, tier, count, max_price.as_deref()).await
        }
        Args::Offer { licenses, to } => slark_licenses::offer(context, licenses.ids(), to).await,
        Args::Accept(licenses) => {
            Ok(report(&all().await?.accept(licenses.ids()).await?, "accepted, from the next era on"))
        }
        Args::Reject(licenses) => {
            Ok(report(&all().await?.reject(licenses.ids()).await?, "no longer offered"))
        }
        Args::Release(licenses) => {
            Ok(report(&all().await?.release(licenses.ids()).await?, "released, from the next era on"))
        }
        Args::Consent { licenses, tier } => {
            let changed = all().await?.consent(licenses.ids(), tier).await?;
            Ok(report(&changed, &format!("promotions up to tier {tier} are allowed")))
        }
        Args::Register(args) => operator_register::register(context, KIND, args).await,
        Args::Announce { operator, url } => operator_register::announce(context, KIND, operator, url).await,
        Args::Anchor { operator, tip } => anchor(context, operator, tip).await,
        Args::Enter { operator, evict } => operator_seat::enter(context, KIND, operator, evict).await,
        Args::Exit { operator } => operator_seat::exit(context, KIND, operator).await,
    }
}

#[derive(Serialize)]
struct AnchorSet {
    operator: u32,
    tip: B256,
    from_era: u32,
    transactions: Vec<StepReceipt>,
}

async fn anchor(context: &Context, operator: u32, tip: B256) -> Result<Report> {
    let chain = context.chain().await?;
    let sender = context.sender().await?;
    let call = ISlarkRegistry::setAnchorCall { operator: U256::from(operator), tip };
    let doing = format!("commit to the secrets of operator {operator}");
    let step = Step::new("set_anchor", doing, *slark::registry(&chain)?.address(), &call);
    let sent = sender.send_last(step).await?;
    let set = sent.event::<ISlarkRegistry::AnchorSet>();
    let set = set.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no commitment"))?;
    let era: u32 = set.fromEra.saturating_to();
    let result = AnchorSet { operator, tip, from_era: era, transactions: vec![sent] };
    Ok(Report::new(&result, format!("operator {operator} reveals secrets of this chain from era {era} on")))
}
