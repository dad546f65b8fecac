//! `provider pledge`: the owner says whether the stake answers for false reveals of the provider's function nodes.
//!
//! A function's node "reveals" its result of a call. With a pledge, the contract `FunctionJudge` may slash the
//! provider's stake for a result that is false.

use anyhow::{Context as _, Result};
use iono_bindings::IFunctionJudge;
use iono_host::config::Config;
use iono_host::program::{output, sources};
use iono_reader::chain::CallContext as _;
use iono_setup::{Owner, OwnerArgs};
use iono_transactor::tx::Step;
use serde_json::json;

use super::owner::hand_over;
use crate::cli::Common;
use crate::{hot_key, registration};

pub(super) async fn run(common: &Common, config: &Config, pledged: bool, args: &OwnerArgs) -> Result<()> {
    let reader = sources::chain(config)?;
    let judge = reader.address_book().function_judge.context("this market has no functions")?;
    let mut owner = Owner::connect(args, &config.chain).await?;
    registration::refuse_other_key(config, &reader, Some(owner.account()?)).await?;
    let provider = registration::provider_of(&reader, hot_key::address(config)?).await?;
    // The judge of an earlier release would refuse the transaction without a reason.
    let contract = IFunctionJudge::new(judge, reader.provider());
    contract.pledgedUntil(provider.into()).call().await.or_lacking("pledges of stake")?;

    let call = IFunctionJudge::setPledgedCall { provider: provider.into(), pledged };
    let outcome = owner.transactor.send(Step::new("set_pledged", "change the pledge", judge, &call)).await;
    let Some(receipt) = owner.sent(outcome)? else { return hand_over(common, &owner) };
    let shown = json!({ "provider": provider, "pledged": pledged, "transaction": receipt.hash });
    output::result(common.json, &shown, |_| {
        if pledged {
            format!("provider {provider} has pledged its stake for the reveals of its nodes")
        } else {
            format!("provider {provider} has no pledge; a withdrawn one covers the calls of one more day")
        }
    })?;
    Ok(())
}
