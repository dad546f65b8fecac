//! `iono slark`: licenses and operators of Slark nodes (SP-46, SP-48).

pub(super) mod licenses;
mod status;

use alloy::primitives::B256;
use iono_client::Result;
use iono_operators::sets::OperatorKind;

use self::licenses::report;
use super::operator::registry;
use crate::args::slark::Slark as Args;
use crate::context::Context;
use crate::output::Report;

const KIND: OperatorKind = OperatorKind::Slark;

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    let all = async || context.client().await?.licenses();
    match args {
        Args::Tier => licenses::tiers(context).await,
        Args::List { operator } => licenses::list(context, operator).await,
        Args::Status { operator: None } => status::operators(context).await,
        Args::Status { operator: Some(operator) } => status::operator(context, operator).await,
        Args::Buy { tier, count, max_price } => {
            licenses::buy(context, tier, count, max_price.as_deref()).await
        }
        Args::Offer { licenses, to } => licenses::offer(context, licenses.ids(), to).await,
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
        Args::Register(args) => registry::register(context, KIND, args).await,
        Args::Announce { operator, url } => registry::announce(context, KIND, operator, url).await,
        Args::Anchor { operator, tip } => anchor(context, operator, tip).await,
        Args::Enter { operator, evict } => registry::enter(context, KIND, operator, evict).await,
        Args::Exit { operator } => registry::exit(context, KIND, operator).await,
    }
}

async fn anchor(context: &Context, operator: u32, tip: B256) -> Result<Report> {
    let set = iono_operators::slark::set_anchor(context.client().await?, operator, tip).await?;
    let text = format!("operator {operator} reveals secrets of this chain from era {} on", set.from_era);
    Ok(Report::new(&set, text))
}
