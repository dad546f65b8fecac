//! Creates a vault, changes its settings, and recovers it. Each step can be repeated.

use std::time::Duration;

use alloy::primitives::{B256, U256};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_storage_api::{Code, Dialer, HolderHealth, Indexer, Market, Refusal};
use iono_usage::{FundSettings, UsageBook, fund_id};
use iono_vault::{Descriptor, Endpoint, Price, SignedDescriptor};
use tokio::time::Instant;

use crate::vault::{Access, Vault};

/// Ten dollars.
const DEFAULT_MAX_PRICE: Price = Price(1_000_000_000);
const HOLDERS_TIMEOUT: Duration = Duration::from_secs(600);
/// A problem that lasts longer is reported. A lagging RPC causes some that pass.
const PROBLEM_PATIENCE: Duration = Duration::from_secs(10);

/// Settings of a vault. What is left out stays as it is, or has its default.
#[derive(Debug, Clone, Default)]
pub struct InitOptions {
    /// A new vault needs one.
    pub indexer: Option<Endpoint>,
    /// Whole tokens for a new vault's fund.
    pub deposit: Option<String>,
    /// Of a new vault's fund.
    pub token: Option<String>,
    /// Whole tokens that the indexer may reserve in a day; a tenth of the deposit by default.
    pub daily_limit: Option<String>,
    /// Of a new vault; three by default.
    pub replicas: Option<u8>,
    /// Ten dollars by default.
    pub max_price: Option<Price>,
}

impl Vault {
    /// Creates the vault or changes it, and waits until it has its holders.
    pub async fn init(access: &Access, options: &InitOptions, note: &(dyn Fn(&str) + Sync)) -> Result<Self> {
        let (client, owner, existing) = (&access.client, access.wallet.address(), access.find_fund().await?);
        let (found, tokens) = (
            match existing {
                Some(id) => Some(access.find(id).await?),
                None => None,
            },
            client.tokens().await?,
        );
        let token = match &found {
            Some(found) => &found.fund.token,
            None => client.pick_token(&tokens, options.token.as_deref())?,
        };
        let id = fund_id(owner, token.id, access.salt());
        let old = found.as_ref().and_then(|found| found.signed.as_ref()).map(|signed| &signed.descriptor);
        let descriptor = describe(access, id, options, old).await?;
        let indexer = Indexer::new(&Dialer::new(&access.keys(id)?.signing, true)?, &descriptor.indexer, id)?;
        let info =
            indexer.info(owner).await.map_err(|refusal| indexer_failure(&descriptor.indexer, refusal))?;
        if !info.accepts_owner {
            return Err(Error::new(ErrorKind::Provider, format!("the indexer does not work for {owner}"))
                .hint("nothing was sent; its operator adds you to `indexer.owners`"));
        }

        let (usage, limit) = (
            UsageBook::of(client)?,
            options.daily_limit.as_deref().map(|text| token.parse(text)).transpose()?,
        );
        let settings = |default: U256| FundSettings {
            manager: info.manager,
            dailyLimit: limit.unwrap_or(default).saturating_to(),
            ..Default::default()
        };
        if let Some(found) = &found {
            if options.deposit.is_some() {
                note(
                    "the vault has its fund already, so nothing is deposited: `iono usage top-up` adds money",
                );
            }
            let fund = &found.fund.fund;
            let present = Some(U256::from(fund.settings.dailyLimit)).filter(|limit| !limit.is_zero());
            let settings = settings(present.unwrap_or((fund.free + fund.reserved) / U256::from(10)));
            if settings != fund.settings {
                usage.configure(id, settings).await?;
            }
        } else {
            let deposit = options
                .deposit
                .as_deref()
                .ok_or_else(|| Error::new(ErrorKind::Usage, "a new vault needs money: name --deposit"))?;
            let deposit = token.parse(deposit)?;
            usage.create(token, access.salt(), settings(deposit / U256::from(10)), deposit).await?;
            note(&format!("created the vault's fund with {}", token.show(deposit)));
        }
        client.sender().await?.finish()?;
        let signed = descriptor
            .sign(&access.wallet, Market::of(client)?.book)
            .or_fail(ErrorKind::Setup, "cannot sign")?;
        register(&indexer, &signed, note).await?;
        Self::open(access).await
    }

    /// Deletes the cache, reads the whole journal again, and has the indexer do the same if it has lost the vault.
    pub async fn recover(access: &Access, note: &(dyn Fn(&str) + Sync)) -> Result<Self> {
        let cache = access.cache(access.existing_fund().await?)?;
        if cache.exists() {
            std::fs::remove_dir_all(&cache)
                .or_fail(ErrorKind::Setup, format_args!("cannot delete {}", cache.display()))?;
        }
        let vault = Self::open(access).await?;
        if let Err(failure) = register(&vault.indexer, &vault.signed, note).await {
            note(&format!(
                "{failure}; the vault can be read, and `iono storage init --indexer KEY@HOST:PORT` names another"
            ));
        } else if let Err(failure) = vault.recover_sharing(note).await {
            note(&format!("links and sites are not recovered: {failure}; repeat the command"));
        }
        Ok(vault)
    }
}

async fn describe(
    access: &Access,
    id: B256,
    options: &InitOptions,
    old: Option<&Descriptor>,
) -> Result<Descriptor> {
    let usage = |message: &str| Error::new(ErrorKind::Usage, message);
    let replicas = options.replicas.or(old.map(|old| old.replicas)).unwrap_or(*Descriptor::REPLICAS.start());
    if !Descriptor::REPLICAS.contains(&replicas) || old.is_some_and(|old| old.replicas != replicas) {
        return Err(usage("a vault has 3 to 7 replicas, and keeps its number"));
    }
    let indexer = options.indexer.as_ref().or(old.map(|old| &old.indexer)).cloned();
    Ok(Descriptor {
        vault: id,
        // By the time, so that it also replaces one at holders that do not answer now.
        revision: access.client.chain().head().await?.1.max(old.map_or(0, |old| old.revision + 1)),
        key: access.keys(id)?.signing.public(),
        indexer: indexer.ok_or_else(|| usage("the vault needs an indexer: name --indexer KEY@HOST:PORT"))?,
        replicas,
        max_price: options.max_price.or(old.map(|old| old.max_price)).unwrap_or(DEFAULT_MAX_PRICE),
    })
}

/// Returns when the indexer has finished a round with this descriptor, and enough holders are healthy.
async fn register(indexer: &Indexer, signed: &SignedDescriptor, note: &(dyn Fn(&str) + Sync)) -> Result<()> {
    let (descriptor, start) = (&signed.descriptor, Instant::now());
    let failure = |refusal| indexer_failure(&descriptor.indexer, refusal);
    // Its RPC may not have the fund yet.
    while let Err(refusal) = indexer.register(signed).await {
        if refusal.code != Code::Invalid || start.elapsed() > PROBLEM_PATIENCE {
            return Err(failure(refusal));
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    note("the indexer finds holders, and opens a channel to each");
    let mut problem_since = None;
    loop {
        let state = indexer.state().await.map_err(failure)?;
        let healthy = state.holders.iter().filter(|holder| holder.health == HolderHealth::Healthy).count();
        if state.is_settled && healthy >= descriptor.replicas.into() {
            return Ok(());
        }
        let is_lasting = state.problem.is_some()
            && problem_since.get_or_insert_with(Instant::now).elapsed() > PROBLEM_PATIENCE;
        if is_lasting || start.elapsed() > HOLDERS_TIMEOUT {
            let why = state.problem.unwrap_or_else(|| format!("{healthy} holders have taken it"));
            return Err(Error::new(ErrorKind::Provider, format!("the vault is not ready: {why}")).hint(
                "the indexer goes on trying; run this again, or take the money back with `iono usage close`",
            ));
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

pub(crate) fn indexer_failure(indexer: &Endpoint, refusal: Refusal) -> Error {
    let is_lost = refusal.code == Code::UnknownVault;
    let failure =
        Error::from(refusal.code.because(format_args!("the indexer at {}: {refusal}", indexer.address())));
    if is_lost {
        failure.hint("`iono storage recover` has it read the vault from the holders")
    } else {
        failure
    }
}
