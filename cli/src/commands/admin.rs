//! `iono admin`: governance of a deployment. The crate `iono-admin` reads and changes the contracts.

mod challenge_rules;
mod check;
mod deploy;
mod economy;
mod emission;
mod feeds;
mod foundation;
mod judges;
mod licenses;
mod limits;
mod paymaster;
mod policies;
mod providers;
mod publish;
mod roles;
mod rules;
mod stages;
mod successor;
mod terms;
mod tokens;

use iono_admin::Changes;
use iono_admin::roles::HandOver;
use iono_client::Result;

use super::cash_out;
use crate::args::admin::{Admin, Policy, Provider, Terms};
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: Admin) -> Result<Report> {
    match args {
        Admin::Plan => deploy::print_plan(context).await,
        Admin::Deploy(args) => deploy::run(context, &args).await,
        Admin::Check => check::check(context).await,
        Admin::Paymaster(args) => paymaster::run(context, args).await,
        Admin::Publish(args) => publish::run(context, &args).await,
        Admin::Verify(args) => check::verify(context, &args).await,
        Admin::Stage(args) => stages::run(context, args).await,
        Admin::Mint { amount, to } => limits::mint(context, &amount, to).await,
        Admin::Token(args) => tokens::run(context, &args).await,
        Admin::Feed(args) => feeds::run(context, args).await,
        Admin::AutoApproval { state } => providers::auto_approval(context, state.as_deref()).await,
        Admin::Policy(Policy::List) => policies::list(context).await,
        Admin::Policy(Policy::Add(weights)) => policies::add(context, weights).await,
        Admin::Policy(Policy::Use { weights }) => terms::use_policy(context, weights).await,
        Admin::Terms(Terms::Show) => terms::show(context).await,
        Admin::Terms(Terms::Set { changes }) => terms::set(context, &changes).await,
        Admin::TierStake { tier: Some(tier), amount: Some(amount) } => {
            providers::set_tier_stake(context, tier, amount).await
        }
        Admin::TierStake { .. } => providers::tier_stakes(context).await,
        Admin::Provider(Provider::Tier { provider, tier }) => {
            providers::set_trust_tier(context, provider, tier).await
        }
        Admin::Provider(Provider::Attest(args)) => providers::attest(context, args).await,
        Admin::Provider(Provider::Punish(args)) => providers::punish(context, args).await,
        Admin::Rules(args) => rules::run(context, args).await,
        Admin::Emission(args) => emission::run(context, args).await,
        Admin::Guardian(args) => roles::guardian(context, args).await,
        Admin::Successor(args) => successor::run(context, args).await,
        Admin::MintLimit { amount } => limits::mint_limit(context, amount.as_deref()).await,
        Admin::MinVersion { minimum } => limits::min_version(context, minimum).await,
        Admin::ChallengeRules(args) => challenge_rules::run(context, args).await,
        Admin::Split { parts } => economy::split(context, &parts).await,
        Admin::Supply { release } => economy::supply(context, release).await,
        Admin::Reserve(args) => economy::reserve(context, args).await,
        Admin::Committee(args) => economy::committee(context, args).await,
        Admin::Council(args) => economy::council(context, args).await,
        Admin::Role { role, account, revoke } => roles::role(context, &role, account, revoke).await,
        Admin::HandOver { renounce, keep_proposals } => {
            roles::hand_over(context, HandOver { renounce, keep_proposals }).await
        }
        Admin::Foundation(args) => foundation::run(context, args).await,
        Admin::Judge(args) => judges::run(context, args).await,
        Admin::Slark(args) => licenses::run(context, args).await,
        Admin::CollectFees { token } => cash_out::collect_fees(context, token.as_deref()).await,
    }
}

fn changes_report(done: &Changes) -> Report {
    Report::new(done, format!("done: {}", done.changes.join("; ")))
}
