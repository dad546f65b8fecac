//! Creates a vault, and changes its settings. Each step can be repeated.

use std::time::Duration;

use alloy::primitives::{Address, B256, U256};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_storage_api::{Code, Dialer, Fee, HolderHealth, Indexer, Market, Refusal};
use iono_usage::{FundSettings, UsageBook, fund_id};
use iono_vault::{Descriptor, Endpoint, Manager, Price, Prices, SignedDescriptor};
use tokio::time::Instant;

use crate::vault::{Access, Found, Vault};

/// Of small slices in a coded vault, which then also survive the loss of four holders.
const CODED_REPLICAS: u8 = 5;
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
    /// Whether a new vault has large slices as ten shards.
    pub is_coded: bool,
    /// Takes over from an indexer that is silent or pays no rent; `Some(None)` dismisses it.
    pub standby: Option<Option<Endpoint>>,
    /// For keeping a copy; the nominal price by default.
    pub max_price: Option<Price>,
    /// For sending; the nominal price by default.
    pub max_traffic_price: Option<Price>,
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
        let (descriptor, dialer) = (
            describe(access, id, options, found.as_ref(), note).await?,
            Dialer::new(&access.keys(id)?.signing, true)?,
        );

        let (usage, limit) = (
            UsageBook::of(client)?,
            options.daily_limit.as_deref().map(|text| token.parse(text)).transpose()?,
        );
        let settings = |default: U256| FundSettings {
            manager: descriptor.indexer.account,
            standby: descriptor.standby.as_ref().map(|standby| standby.account).unwrap_or_default(),
            dailyLimit: limit.unwrap_or(default).saturating_to(),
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
        enlist(&dialer, &signed, signed.descriptor.indexer.account, note).await?;
        Self::open(access).await
    }
}

async fn describe(
    access: &Access,
    id: B256,
    options: &InitOptions,
    found: Option<&Found>,
    note: &(dyn Fn(&str) + Sync),
) -> Result<Descriptor> {
    let usage = |message: &str| Error::new(ErrorKind::Usage, message);
    let old = found.and_then(|found| found.signed.as_ref()).map(|signed| &signed.descriptor);
    if let Some(Found { synced, .. }) = found.filter(|_| old.is_none()) {
        let lacking =
            synced.refusals.iter().filter(|(_, refusal)| refusal.code == Code::UnknownVault).count();
        if 2 * lacking < synced.refusals.len() {
            let message = format!("no holder gives the vault's settings{}", synced.reasons());
            return Err(Error::new(ErrorKind::Provider, message).hint("nothing was sent; try again later"));
        }
    }
    let is_coded = options.is_coded || old.is_some_and(|old| old.is_coded);
    let replicas = options.replicas.or(old.map(|old| old.replicas)).unwrap_or(if is_coded {
        CODED_REPLICAS
    } else {
        *Descriptor::REPLICAS.start()
    });
    if !Descriptor::REPLICAS.contains(&replicas)
        || old.is_some_and(|old| (old.replicas, old.is_coded) != (replicas, is_coded))
    {
        return Err(usage("a vault has 3 to 7 replicas or a code, and keeps that"));
    }
    let manager = found.map(|found| found.fund.fund.settings.manager).unwrap_or_default();
    let indexer = options.indexer.as_ref().or(old.map(|old| old.active(manager)));
    let indexer = indexer.ok_or_else(|| usage("the vault needs an indexer: name --indexer KEY@HOST:PORT"))?;
    let standby = match &options.standby {
        Some(Some(standby)) if standby.key == indexer.key => {
            return Err(usage("the standby has to be another indexer"));
        }
        Some(standby) => standby.as_ref(),
        None => old
            .and_then(|old| old.standby.as_ref())
            .map(|old| &old.endpoint)
            .filter(|old| old.key != indexer.key),
    };
    let keys = access.keys(id)?;
    let ask = async |endpoint: &Endpoint| {
        let owner = access.wallet.address();
        let info = Indexer::new(&Dialer::new(&keys.signing, true)?, endpoint, id)?.info(owner).await;
        let info = info.map_err(|refusal| indexer_failure(endpoint, refusal))?;
        if !info.accepts_owner {
            return Err(Error::new(
                ErrorKind::Provider,
                format!("the indexer at {} does not work for {owner}", endpoint.address()),
            )
            .hint("nothing was sent; its operator adds you to `indexer.owners`"));
        } else if info.fee != Fee::default() {
            note(&format!("the indexer at {} charges {}", endpoint.address(), info.fee));
        }
        Ok(Manager { endpoint: endpoint.clone(), account: info.manager })
    };
    let ceiling = match old {
        Some(old) => old.ceiling,
        None => Market::of(&access.client)?.nominal_prices().await?,
    };
    Ok(Descriptor {
        vault: id,
        // By the time, so that it also replaces one at holders that do not answer now.
        revision: access.client.chain().head().await?.1.max(old.map_or(0, |old| old.revision + 1)),
        key: keys.signing.public(),
        indexer: ask(indexer).await?,
        standby: match standby {
            Some(standby) => Some(ask(standby).await?),
            None => None,
        },
        replicas,
        is_coded,
        ceiling: Prices {
            storage: options.max_price.unwrap_or(ceiling.storage),
            traffic: options.max_traffic_price.unwrap_or(ceiling.traffic),
        },
    })
}

/// Gives the descriptor to the indexer that is the fund's `manager`, and to its standby. Returns when the indexer has
/// finished a round with it, and enough holders are healthy.
pub(crate) async fn enlist(
    dialer: &Dialer,
    signed: &SignedDescriptor,
    manager: Address,
    note: &(dyn Fn(&str) + Sync),
) -> Result<()> {
    let (descriptor, start) = (&signed.descriptor, Instant::now());
    let register = async |endpoint: &Endpoint| {
        let indexer = Indexer::new(dialer, endpoint, descriptor.vault)?;
        // Its RPC may not have the fund yet.
        while let Err(refusal) = indexer.register(signed).await {
            if refusal.code != Code::Invalid || start.elapsed() > PROBLEM_PATIENCE {
                return Err(indexer_failure(endpoint, refusal));
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        Ok(indexer)
    };
    let indexer = register(descriptor.active(manager)).await?;
    if let Some(standby) = descriptor.standby.as_ref().filter(|standby| standby.account != manager) {
        register(&standby.endpoint).await?;
    }
    let failure = |refusal| indexer_failure(&indexer.endpoint, refusal);
    note("the indexer finds holders, and opens a channel to each");
    let mut problem_since = None;
    loop {
        let state = indexer.state().await.map_err(failure)?;
        let healthy = state.holders.iter().filter(|holder| holder.health == HolderHealth::Healthy).count();
        if state.is_settled && healthy >= descriptor.needed_holders() {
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
