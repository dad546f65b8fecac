//! Commands that need the owner's key: register, update the record, stake.

use alloy::primitives::aliases::U24;
use alloy::providers::Provider as _;
use anyhow::{Context as _, Result, bail, ensure};
use iono_bindings::{IERC20, IProviderRegistry, IStakingManager, ProviderRecord};
use iono_identity::{ServerIdentity, keystore};
use iono_primitives::ProviderId;
use serde_json::json;

use crate::chain_client::ChainClient;
use crate::cli::{Common, OwnerKeyArgs};
use crate::transactor::send_again;
use crate::{hot_key, machine, pins, tokens};
use iono_host::config::Config;
use iono_host::machine::MachineInspection;
use iono_host::program::output;
use iono_host::values::Dollars;

/// Proposes this provider to the registry.
///
/// # Errors
/// When it is registered already, or the registry refuses.
pub async fn register(common: &Common, config: &Config, owner: &OwnerKeyArgs) -> Result<()> {
    let (chain, record) = (connect(config, owner).await?, record(config).await?);
    let hot = record.hotKey;
    let (known, me) = (ProviderId(chain.reader.profile_of(hot).await?.id), chain.sender.address());
    if known != ProviderId(0) {
        ensure!(
            chain.reader.owner_of(known).await? == me,
            "somebody else registered this machine's hot key {hot} as provider {known}; `provider admit {me}` takes it back, then register again"
        );
        bail!("{hot} is the hot key of provider {known} already; `provider set-record` changes its record");
    }
    let call = IProviderRegistry::proposeCall { record };
    let mined =
        send_again(&chain.sender, "propose", chain.reader.address_book().provider_registry, call).await?;
    let provider = chain.reader.profile_of(hot).await?.id;
    let receipt = chain.reader.provider().get_transaction_receipt(mined.transaction).await?;
    let proposed = receipt.and_then(|receipt| receipt.decoded_log::<IProviderRegistry::ProviderProposed>());
    let proposal = proposed.map(|event| event.proposal.to_string());
    let shown = json!({
        "provider": (provider != 0).then_some(provider),
        "proposal": proposal,
        "hot_key": hot,
        "transaction": mined.transaction,
    });
    chain.close().await;
    output::result(common.json, &shown, |_| match provider {
        0 => format!("proposal {} waits for approval", proposal.as_deref().unwrap_or("?")),
        id => format!("registered as provider {id}; next: `provider stake AMOUNT`, then `provider check`"),
    })?;
    Ok(())
}

/// Updates the registry's record to the configuration and the hardware.
///
/// # Errors
/// When there is no such provider, or the registry refuses.
pub async fn set_record(common: &Common, config: &Config, owner: &OwnerKeyArgs) -> Result<()> {
    let chain = connect(config, owner).await?;
    let mut record = record(config).await?;
    let provider = chain.provider_of(record.hotKey).await?;
    let present = chain.reader.record(provider).await?;
    // `rotate-pin` changes the pin, so that both keys are valid meanwhile.
    record.pin = present.pin;
    if record == present {
        chain.close().await;
        output::result(common.json, &json!({ "provider": provider, "changed": false }), |_| {
            "the record is up to date".to_owned()
        })?;
        return Ok(());
    }
    let call = IProviderRegistry::setRecordCall { provider: provider.into(), record };
    let mined =
        send_again(&chain.sender, "set-record", chain.reader.address_book().provider_registry, call).await?;
    chain.close().await;
    let shown = json!({ "provider": provider, "changed": true, "transaction": mined.transaction });
    output::result(common.json, &shown, |_| format!("the record of provider {provider} is up to date now"))?;
    Ok(())
}

/// Stakes SPON on this provider.
///
/// # Errors
/// When the owner holds less, or the contract refuses.
pub async fn stake(common: &Common, config: &Config, amount: Dollars, owner: &OwnerKeyArgs) -> Result<()> {
    let chain = connect(config, owner).await?;
    let provider = chain.provider_of(hot_key::address(config)?).await?;
    let (tokens, book) = (amount.0, chain.reader.address_book().clone());
    let (account, spon) = (chain.sender.address(), IERC20::new(book.spon, chain.reader.provider()));
    let held = spon.balanceOf(account).call().await?;
    ensure!(held >= tokens, "{account} holds {} SPON, {amount} are to be staked", Dollars(held));
    if spon.allowance(account, book.staking_manager).call().await? < tokens {
        let call = IERC20::approveCall { spender: book.staking_manager, amount: tokens };
        send_again(&chain.sender, "approve", book.spon, call).await?;
    }
    let call = IStakingManager::stakeCall { provider: provider.into(), tokens };
    let mined = send_again(&chain.sender, "stake", book.staking_manager, call).await?;
    let tier = chain.reader.profile_of(hot_key::address(config)?).await?.trust_tier;
    let (own, counted, wanted) = chain.reader.stake_of(provider, tier).await?;
    chain.close().await;
    let shown = json!({
        "provider": provider,
        "own": Dollars(own).to_string(),
        "counted": Dollars(counted).to_string(),
        "wanted": Dollars(wanted).to_string(),
        "transaction": mined.transaction,
    });
    output::result(common.json, &shown, |_| {
        format!(
            "provider {provider} has {} SPON staked; tier {tier} asks for {}",
            Dollars(counted),
            Dollars(wanted)
        )
    })?;
    Ok(())
}

async fn connect(config: &Config, owner: &OwnerKeyArgs) -> Result<ChainClient> {
    let passphrase = hot_key::passphrase(owner.owner_passphrase_file.as_deref(), "owner-passphrase")
        .context("the owner key needs --owner-passphrase-file")?;
    let key = keystore::open(&owner.owner_key, &passphrase).await?;
    let chain = ChainClient::open(config, key).await?;
    chain.ensure_gas().await?;
    Ok(chain)
}

/// The registry's record of this provider, made from the configuration and the hardware.
///
/// # Errors
/// When nothing is left to offer, or the hardware cannot be determined.
pub async fn record(config: &Config) -> Result<ProviderRecord> {
    let examples = config.public.placeholder_keys().join(" and ");
    ensure!(examples.is_empty(), "{examples}: still the template's example; write this machine's own name");
    std::fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot make {}", config.data_dir.display()))?;
    // A stated compute tier replaces the measured one.
    let MachineInspection { offer, gpu_support_error: unknown, .. } = match config.public.compute {
        Some(_) => machine::inspect_capacity(config).await?,
        None => machine::inspect(config).await?,
    };
    if let Some(why) = unknown.filter(|_| config.offer.gpus != Some(0)) {
        bail!(
            "the container engine has to say whether it can assign this machine's GPUs, and does not: {why}; start it, or offer none with offer.gpus = 0"
        );
    }
    ensure!(
        offer.cpu > 0 && offer.memory > 0,
        "nothing is left to offer beyond the reserve; see [reserve] and [offer]"
    );
    Ok(ProviderRecord {
        hotKey: hot_key::address(config)?,
        region: config.public.region.0,
        attributes: U24::from(offer.attributes(&config.public).packed()),
        tokens: tokens::mask(&config.public.tokens, &tokens::of_market(config).await?)?,
        offersOwn: true,
        offersFizz: config.subnet.is_some(),
        capacity: offer
            .resources_with_light_nodes(config.subnet.as_ref().map(|subnet| &subnet.lends))
            .packed(),
        pin: ServerIdentity::load_or_create(&pins::key_path(&config.data_dir))?.pin().0,
        endpoint: config.public.endpoint.clone(),
    })
}
