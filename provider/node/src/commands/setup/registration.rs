//! What `provider setup` does on the chain: it registers the provider or updates its record, and stakes.

use alloy::primitives::{Address, U256};
use anyhow::{Context as _, Result, ensure};
use iono_bindings::IProviderRegistry::{ProviderProposed, ProviderRegistered};
use iono_bindings::{IStakingManager, ProviderRecord};
use iono_host::config::Config;
use iono_host::market::reader::ChainReader;
use iono_host::program::sources;
use iono_host::values::Dollars;
use iono_operators::providers;
use iono_primitives::{ProviderId, Resources};
use iono_setup::{Costs, Payment, Setup};

use crate::commands::owner;
use crate::{registration, tokens};

/// The trust tier in which every provider begins (SP-6).
pub(in crate::commands) const NEWCOMER_TIER: u8 = 7;

/// What the registry knows of a hot key.
enum Standing {
    Unknown,
    /// Governance has yet to approve this proposal.
    Proposed(u64),
    Registered(ProviderId),
}

/// A provider's stake and what it lacks, in wei of SPON.
struct Stake {
    counted: U256,
    missing: U256,
    /// What stakers have begun to take back.
    unbonding: U256,
}

/// Sends what is missing, if the owner can pay for all of it.
pub(super) async fn complete(
    setup: &mut Setup,
    config: &Config,
    wanted_stake: Option<Dollars>,
) -> Result<()> {
    let reader = sources::chain(config)?;
    registration::refuse_other_key(config, &reader, setup.owner()).await?;
    let market = setup.client().tokens().await?;
    let spon = market.by_id(0)?;
    let mut record = owner::record(config).await?;
    let hot_key = record.hotKey;
    setup.report.add_fact("endpoint", &record.endpoint);
    setup.report.add_fact("domain", &config.public.domain);
    setup.report.add_fact("offer", Resources::from_word(record.capacity).unwrap_or_default().to_string());
    setup.report.add_fact("tokens", tokens::describe(record.tokens, &market));

    let standing = read_standing(setup, &reader, hot_key).await?;
    let must_send_record = match &standing {
        Standing::Unknown => true,
        Standing::Proposed(_) => false,
        Standing::Registered(provider) => {
            let registered = reader.record(*provider).await?;
            // `rotate-pin` changes the pin, so that both keys are valid meanwhile.
            record.pin = registered.pin;
            record != registered
        }
    };
    let mut stake = read_stake(&reader, hot_key, wanted_stake).await?;
    // An owner who leaves may run the setup for gas money, and must not find new SPON locked afterwards.
    if wanted_stake.is_none() && !stake.missing.is_zero() && !stake.unbonding.is_zero() {
        let total = spon.plain(stake.counted + stake.missing);
        setup
            .report
            .add_to_do(format!("to bid again, replace the stake that was taken back: --stake {total}"));
        stake.missing = U256::ZERO;
    }
    let mut costs = Costs { transactions: u64::from(must_send_record), payment: None };
    if !stake.missing.is_zero() {
        costs.transactions += 1;
        costs.payment = Some(Payment { token: spon.clone(), units: stake.missing, purpose: "the stake" });
    }
    if !setup.fund(hot_key, &costs).await? {
        return Ok(());
    }

    let provider = match standing {
        Standing::Unknown => propose(setup, record).await?,
        Standing::Proposed(proposal) => {
            ask_for_approval(setup, proposal);
            None
        }
        Standing::Registered(provider) => {
            if must_send_record {
                providers::set_record(setup.client(), provider.0, record).await?;
                setup.done("brought the registry's record up to the configuration");
            }
            Some(provider)
        }
    };
    let Some(provider) = provider else { return Ok(()) };
    if !stake.missing.is_zero() {
        setup.client().staking().add(provider.0, &spon.plain(stake.missing)).await?;
        setup.done(&format!("staked {}", spon.show(stake.missing)));
    }
    setup.report.add_fact("provider", provider.0);
    setup.report.add_fact("stake", spon.show(stake.counted + stake.missing));
    Ok(())
}

async fn read_standing(setup: &Setup, reader: &ChainReader, hot_key: Address) -> Result<Standing> {
    let provider = ProviderId(reader.profile_of(hot_key).await?.id);
    if provider == ProviderId(0) {
        let Some(owner) = setup.owner() else { return Ok(Standing::Unknown) };
        let proposal = providers::open_proposal(setup.client().chain(), owner, hot_key).await?;
        return Ok(proposal.map_or(Standing::Unknown, Standing::Proposed));
    }
    if let Some(named) = setup.owner() {
        // Only the owner can tell a stranger's registration from a wrong --owner-key, so nothing is taken back here.
        let owner = reader.owner_of(provider).await?;
        ensure!(
            owner == named,
            "the hot key is that of provider {provider}, which {owner} owns. If that account is yours, name its key with \
             --owner-key. If not, `provider admit {named}` takes the hot key back"
        );
    }
    Ok(Standing::Registered(provider))
}

/// `wanted` is a total, so a second run stakes nothing.
async fn read_stake(reader: &ChainReader, hot_key: Address, wanted: Option<Dollars>) -> Result<Stake> {
    let profile = reader.profile_of(hot_key).await?;
    let mut counted = U256::ZERO;
    let mut unbonding = U256::ZERO;
    let mut tier = NEWCOMER_TIER;
    let staking = IStakingManager::new(reader.address_book().staking_manager, reader.provider());
    if profile.id != 0 {
        counted = staking.stakeOf(U256::from(profile.id)).call().await?.counted;
        unbonding = staking.poolOf(U256::from(profile.id)).call().await?.thawing;
        tier = profile.trust_tier;
    }
    let required = staking.tierStake(U256::from(tier)).call().await?;
    let total = wanted.map_or(required, |wanted| wanted.0);
    ensure!(total >= required, "--stake is too low: the provider needs {} SPON to bid", Dollars(required));
    Ok(Stake { counted, missing: total.saturating_sub(counted), unbonding })
}

/// Proposes the provider. Returns its number, unless governance has to approve it first.
async fn propose(setup: &mut Setup, record: ProviderRecord) -> Result<Option<ProviderId>> {
    let receipt = providers::propose(setup.client(), record).await?;
    if let Some(event) = receipt.event::<ProviderRegistered>() {
        setup.done(&format!("registered as provider {}", event.provider));
        return Ok(Some(ProviderId(event.provider.saturating_to())));
    }
    let event = receipt.event::<ProviderProposed>().context("the receipt shows no proposal")?;
    setup.done("proposed the provider");
    ask_for_approval(setup, event.proposal.saturating_to());
    Ok(None)
}

fn ask_for_approval(setup: &mut Setup, proposal: u64) {
    setup.report.add_to_do(format!("wait until the market's governance has approved proposal {proposal}"));
}
