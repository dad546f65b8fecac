//! The rules by which eras pay rewards, and what a provider has to show for them (SP-5, SP-51).

use alloy::primitives::U256;
use iono_bindings::{EraRules, IRewardRules, Stage};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::{Eras, deployed};
use iono_client::governance::era_rules::{self, Rule};
use iono_client::providers::Provider;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Result};
use iono_primitives::Attributes;

use crate::Limit;
use crate::emission::SPLIT_OF_RULES;

/// The rules of the next era, with changes that are not sent yet.
pub struct NextRules {
    eras: Eras,
    on_chain: EraRules,
    wanted: EraRules,
}

impl NextRules {
    /// Reads the rules of the next era.
    pub async fn read(chain: &Chain) -> Result<Self> {
        let eras = Eras::of(chain.clone()).await?;
        let on_chain = eras.next_rules().await?;
        Ok(Self { eras, wanted: on_chain.clone(), on_chain })
    }

    /// The first era in which the rules count.
    pub fn first_era(&self) -> u32 {
        self.eras.era + 1
    }

    /// The rules with their changes.
    pub fn list(&self) -> Vec<Rule> {
        era_rules::list(&self.wanted)
    }

    /// Changes a rule as `NAME=VALUE` says.
    pub fn change(&mut self, change: &str) -> Result<()> {
        self.wanted = era_rules::change(&self.wanted, change)?;
        Ok(())
    }

    /// Each changed rule in words.
    pub fn differences(&self) -> Vec<String> {
        era_rules::differences(&self.on_chain, &self.wanted)
    }

    /// Whether the split is changed in vain, because the schedule of emission ends with a split of its own.
    pub async fn is_split_overridden(&self) -> bool {
        let scheduled = self.eras.rules.splits().call().await.unwrap_or_default();
        let has_own_split = scheduled.last().is_some_and(|step| step.split != SPLIT_OF_RULES);
        has_own_split && self.wanted.split != self.on_chain.split
    }

    /// Sends the changed rules.
    pub async fn send(&self, client: &Client) -> Result<StepReceipt> {
        let call = IRewardRules::setRulesCall { rules: self.wanted.clone() };
        client.send(Step::new("set_rules", "change the rules", *self.eras.rules.address(), &call)).await
    }
}

/// Records the tiers that an audit has found at a provider.
pub async fn attest(client: &Client, provider: u32, tiers: &Attributes) -> Result<StepReceipt> {
    let chain = client.chain();
    let provider = Provider::load(chain, provider).await?.id;
    let call = IRewardRules::attestCall { provider: U256::from(provider), attributes: tiers.packed() as u16 };
    let doing = format!("attest provider {provider}");
    chain.book.require(Stage::Slark)?;
    client.send(Step::new("attest", doing, deployed(chain.book.reward_rules)?, &call)).await
}

/// The oldest version of the providers' software that earns rewards.
pub async fn min_version(chain: &Chain) -> Result<Limit<u32>> {
    chain.book.require(Stage::Slark)?;
    let contract = IRewardRules::new(deployed(chain.book.reward_rules)?, &chain.rpc);
    let minimum = contract.minVersion().call().await.or_lacking("minimum version")?;
    Ok(Limit {
        present: minimum.present.saturating_to(),
        next: minimum.next.saturating_to(),
        from: minimum.fromEra.saturating_to(),
    })
}

/// Sets the minimum version, which counts after 14 eras.
pub async fn set_min_version(client: &Client, version: u32) -> Result<StepReceipt> {
    let chain = client.chain();
    // This read only finds out whether the contract is new enough.
    min_version(chain).await?;
    let call = IRewardRules::setMinVersionCall { version };
    let step =
        Step::new("set_min_version", "set the minimum version", deployed(chain.book.reward_rules)?, &call);
    client.send(step).await
}
