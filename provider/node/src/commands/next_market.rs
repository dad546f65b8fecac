//! `provider move`: leaves a market for its successor. The machine is offered there only when the former market has
//! neither a lease on it nor its capacity. Each run reads the chain and the files, so it can be interrupted anywhere.
//!
//! The move has three parts: leave the former market and begin to unbond the stake, switch the configuration file to the
//! next market, and register and stake there. A run that has to wait prints what for, and fails, so the owner repeats it.

mod configuration;
mod leaving;

use alloy::primitives::{Address, U256};
use anyhow::{Result, bail, ensure};
use iono_bindings::IStakingManager::{self, StakeWithdrawn};
use iono_bindings::create3::address_of;
use iono_bindings::profile_flags;
use iono_host::config::{Config, Role};
use iono_host::program::{self, output, sources};
use iono_host::values::Dollars;
use iono_primitives::ProviderId;
use iono_reader::succession::{Succession, SuccessionStatus};
use iono_setup::{Owner, Report, SetupArgs, print_done};
use iono_staking::staking::{Staking, StakingPools};
use iono_time::format::format_timestamp;

use super::setup::{self, NEWCOMER_TIER};
use crate::cli::{Common, MoveArgs, ProviderSetupArgs};
use crate::{hot_key, registration};

/// A provider in the market that it leaves.
struct FormerProvider {
    id: ProviderId,
    owner: Owner,
    /// The deployer of the next market.
    successor: Address,
}

/// Does what is possible by now, and prints what is left.
pub(super) async fn run(common: &Common, config: &Config, args: &MoveArgs) -> Result<()> {
    // Find out whether an earlier run has switched the configuration file to the next market. It then has left a copy
    // of the former configuration.
    let former_file = configuration::former_file(&common.config);
    let has_switched = former_file.exists() && !has_successor(config).await?;
    let former_config = if has_switched {
        let domain = &config.public.domain;
        ensure!(
            configuration::is_same_domain(&args.domain, domain),
            "this move has set the domain {domain}; repeat it with that one, or change public.domain first"
        );
        program::load_settings(Role::Provider, &former_file, &common.set)?
    } else {
        config.clone()
    };
    let mut former = FormerProvider::find(&former_config, args).await?;

    // Leave the former market, and switch the configuration.
    if !has_switched {
        // This comes first, so that nothing is given up for a configuration that cannot be written.
        let next_text = configuration::next_text(common, config, former.successor, args)?;
        let to_do = leaving::leave(&mut former, config).await?;
        if !to_do.is_empty() {
            return unfinished(common, to_do);
        }
        configuration::switch(&common.config, &next_text)?;
    }

    enter_next_market(common, &mut former, args).await
}

/// Gets the former stake back, then registers and stakes in the next market by a normal setup.
async fn enter_next_market(common: &Common, former: &mut FormerProvider, args: &MoveArgs) -> Result<()> {
    let unbonds_until = former.withdraw_stake().await?;
    // An owner who signs elsewhere gets the transactions in a file, and has to send them first.
    if let Some(to_do) = former.owner.write_unsigned()? {
        return unfinished(common, vec![to_do]);
    }
    let stake = match (args.stake, unbonds_until) {
        (Some(stake), _) => stake,
        (None, None) => former.stake_to_move().await?,
        (None, Some(until)) => {
            let time = format_timestamp(until.saturating_mul(1_000));
            let to_do =
                format!("wait until the stake has unbonded at {time}, or stake other SPON now with --stake");
            return unfinished(common, vec![to_do]);
        }
    };
    let market = SetupArgs {
        rpc: Vec::new(),
        address_book: Some(former.successor.to_string()),
        owner: args.owner.clone(),
        host: None,
    };
    let setup_args = ProviderSetupArgs { common: market, domain: None, stake: Some(stake), invited: false };
    Box::pin(setup::run(common, &setup_args)).await?;
    let Some(until) = unbonds_until else { return configuration::finish(&common.config) };
    let time = format_timestamp(until.saturating_mul(1_000));
    print_done(&format!("the former stake unbonds until {time}; the same command withdraws it then"));
    Ok(())
}

/// Why the other checks' advice does not hold while the provider leaves its market. A failed read counts as no move.
pub(super) async fn move_in_progress(common: &Common, config: &Config) -> Option<&'static str> {
    let has_switched = configuration::former_file(&common.config).exists();
    let is_moving = has_switched || is_leaving(config).await.unwrap_or(false);
    is_moving
        .then_some("the provider is on its way to the next market; `provider move` says what is left to do")
}

async fn is_leaving(config: &Config) -> Result<bool> {
    if !has_successor(config).await? {
        return Ok(false);
    }
    let profile = sources::chain(config)?.profile_of(hot_key::address(config)?).await?;
    Ok(profile.flags & profile_flags::DRAINING != 0)
}

/// Whether the market has a successor. Right after the switch, the next market's address book may not be written yet.
async fn has_successor(config: &Config) -> Result<bool> {
    if !config.chain.address_book.exists() {
        return Ok(false);
    }
    let reader = sources::chain(config)?;
    let succession = Succession::read(reader.provider(), reader.address_book()).await?;
    Ok(succession.is_some_and(|succession| succession.status == SuccessionStatus::Open))
}

/// Prints what the owner has to do or wait for, and fails.
fn unfinished(common: &Common, to_do: Vec<String>) -> Result<()> {
    let mut report = Report::default();
    to_do.into_iter().for_each(|line| report.add_to_do(line));
    output::result(common.json, &report, |report| report.to_string().trim_start().to_owned())?;
    bail!("the move is not finished: run the same command again after the above")
}

impl FormerProvider {
    async fn find(config: &Config, args: &MoveArgs) -> Result<Self> {
        let owner = Owner::connect(&args.owner, &config.chain).await?;
        let successor = owner.transactor.chain().open_succession().await?.deployer;
        let reader = sources::chain(config)?;
        let id = registration::provider_of(&reader, hot_key::address(config)?).await?;
        let registered_owner = reader.owner_of(id).await?;
        ensure!(
            registered_owner == owner.account()?,
            "provider {id} belongs to {registered_owner}; name that account's key"
        );
        Ok(Self { id, owner, successor })
    }

    /// Withdraws the stake that has unbonded. Returns the unix time at which the rest will have unbonded, if any is
    /// left.
    async fn withdraw_stake(&mut self) -> Result<Option<u64>> {
        let transactor = self.owner.transactor.clone();
        let chain = transactor.chain();
        let (_, now) = chain.head().await?;
        let requests =
            StakingPools::of_providers(chain).unbonding_requests(chain, self.owner.account()?).await?;
        let mut waits_until = None;
        for request in requests.iter().filter(|request| request.provider == self.id.0 && request.target == 0)
        {
            if request.until > now {
                waits_until = waits_until.max(Some(request.until));
            } else if let Some(done) =
                self.owner.sent(Staking::with_providers(&transactor).withdraw(Some(request.request)).await)?
            {
                print_done(&format!("withdrew {} SPON of stake", done.withdrawn));
            }
        }
        Ok(waits_until)
    }

    /// The stake that the owner has withdrawn last, and at least what a provider needs in the next market.
    async fn stake_to_move(&self) -> Result<Dollars> {
        let chain = self.owner.transactor.chain();
        let topics = [Some(U256::from(self.id.0).into()), Some(self.owner.account()?.into_word()), None];
        let withdrawals = chain.all_events::<StakeWithdrawn>(chain.book.staking_manager, topics).await?;
        let withdrawn = withdrawals.last().map_or(U256::ZERO, |(event, _)| event.tokens);
        let next_staking = IStakingManager::new(address_of(self.successor, "StakingManager"), &chain.rpc);
        let required = next_staking.tierStake(U256::from(NEWCOMER_TIER)).call().await?;
        Ok(Dollars(withdrawn.max(required)))
    }
}
