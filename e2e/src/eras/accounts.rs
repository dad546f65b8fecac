//! Compares the SPON that was minted and slashed with what wallets hold and the contracts say they owe.

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use anyhow::{Context as _, Result};
use iono_bindings::{
    IERC20, IEraManager, ILicenseRewards, IProviderRegistry, ISlarkLicense, IStakingManager,
};
use iono_primitives::money::format_decimal;
use iono_testkit::{Devnet, events};

const NO_REWARDS: &str = "the market has no rewards";

/// The state before the first era.
pub(super) struct Accounts<'a> {
    pub(super) manager: Address,
    net: &'a Devnet,
    /// Has no SPON at first.
    delegator: Address,
    block: u64,
    staked: U256,
    foundation: U256,
}

impl<'a> Accounts<'a> {
    pub(super) async fn open(net: &'a Devnet, delegator: Address) -> Result<Self> {
        Ok(Self {
            manager: net.book.era_manager.context(NO_REWARDS)?,
            net,
            delegator,
            block: net.anvil.provider().get_block_number().await?,
            staked: pools(net).await?.0,
            foundation: balance(net, net.admin().address()).await?,
        })
    }

    /// The difference of both sides in wei, and the sum in words.
    pub(super) async fn compare(&self) -> Result<(U256, String)> {
        let (net, chain) = (self.net, self.net.anvil.provider());
        let transfers = events::all::<IERC20::Transfer>(chain, net.book.spon).await?;
        let transfers = transfers.iter().filter(|mined| mined.block > self.block).map(|mined| &mined.event);
        let minted =
            transfers.clone().filter(|transfer| transfer.from.is_zero()).map(|transfer| transfer.value).sum();
        let burnt = transfers.filter(|transfer| transfer.to.is_zero()).map(|transfer| transfer.value).sum();
        let (staked, unclaimed, seized) = pools(net).await?;
        let tips = events::all::<IEraManager::KeeperPaid>(chain, self.manager).await?;
        let manager = IEraManager::new(self.manager, chain);
        let sources = [("minted", minted), ("from stakes", self.staked - staked)];
        let uses = [
            ("claimed", balance(net, self.delegator).await?),
            ("for stakers", unclaimed),
            ("for licenses", license_earnings(net).await?),
            ("for keepers", tips.iter().map(|paid| paid.event.tokens).sum()),
            ("seized", seized),
            ("for the foundation", balance(net, net.admin().address()).await? - self.foundation),
            ("remainders", manager.latest().call().await?.left.into_iter().map(U256::from).sum()),
            ("burnt", burnt),
        ];
        let sum = |side: &[(&str, U256)]| side.iter().map(|(_, wei)| wei).sum::<U256>();
        let words = |side: &[(&str, U256)]| {
            side.iter()
                .map(|(name, wei)| format!("{} {name}", format_decimal(*wei, 18)))
                .collect::<Vec<_>>()
                .join(" + ")
        };
        Ok((sum(&sources).abs_diff(sum(&uses)), format!("{} = {}", words(&sources), words(&uses))))
    }
}

async fn balance(net: &Devnet, account: Address) -> Result<U256> {
    Ok(IERC20::new(net.book.spon, net.anvil.provider()).balanceOf(account).call().await?)
}

/// Stakes, unclaimed rewards and seized stake of all providers.
async fn pools(net: &Devnet) -> Result<(U256, U256, U256)> {
    let chain = net.anvil.provider();
    let staking = IStakingManager::new(net.book.staking_manager, chain);
    let count: u32 =
        IProviderRegistry::new(net.book.provider_registry, chain).providerCount().call().await?.to();
    let (mut staked, mut unclaimed, mut seized) = (U256::ZERO, U256::ZERO, U256::ZERO);
    for provider in (1..=count).map(U256::from) {
        staked += staking.poolOf(provider).call().await?.tokens;
        unclaimed += U256::from(staking.unclaimedOf(provider).call().await?.tokens);
        seized += staking.seizedOf(provider).call().await?;
    }
    Ok((staked, unclaimed, seized))
}

/// Each license has an owner of its own.
async fn license_earnings(net: &Devnet) -> Result<U256> {
    let (chain, mut sum) = (net.anvil.provider(), U256::ZERO);
    let rewards = ILicenseRewards::new(net.book.license_rewards.context(NO_REWARDS)?, chain);
    for sold in
        events::all::<ISlarkLicense::LicenseSold>(chain, net.book.slark_license.context(NO_REWARDS)?).await?
    {
        let earnings = rewards.earningsOf(sold.event.owner).call().await?;
        sum += U256::from(earnings.liquid) + U256::from(earnings.toDelegate);
    }
    Ok(sum)
}
