//! `provider replace-hot-key`. Like a setup, each run reads the keystore and the chain and does what is missing. The
//! command names the old key, so a second run does not replace the new one.
//!
//! The keystore is written first and keeps the old key. So at every moment the daemon has the key that the registry
//! names. The leases' manifests are encrypted ("sealed") with the hot key; the daemon encrypts each with the new key
//! when it loads it.

#[cfg(test)]
mod tests;

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256, keccak256};
use alloy::providers::Provider as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolValue as _;
use anyhow::{Context as _, Result, bail, ensure};
use iono_bindings::{IFunctionJudge, IProviderRegistry, ProviderRecord};
use iono_daemon::keys::read_or_create_passphrase;
use iono_host::config::Config;
use iono_host::market::reader::ChainReader;
use iono_host::program::{output, sources};
use iono_primitives::ProviderId;
use iono_primitives::money::format_decimal;
use iono_setup::{Owner, print_done};
use iono_transactor::Transactor;
use iono_transactor::tx::Step;
use serde_json::json;

use super::owner::print_unsigned;
use crate::cli::{Common, ReplaceHotKeyArgs};
use crate::hot_key::{self, KeyFile};

/// The slot of `FunctionJudge._retiredFrom` in markets of 0.3.0, which has no getter.
const RETIRED_FROM_SLOT: u64 = 3;
/// The gas for which the old key keeps ether: several times that of a transfer, since fees may rise meanwhile.
const TRANSFER_GAS: u64 = 100_000;
/// An upper bound of the size of a transfer, for a rollup's fee.
const TRANSFER_BYTES: usize = 200;

pub(super) async fn run(common: &Common, config: &Config, args: &ReplaceHotKeyArgs) -> Result<()> {
    let reader = sources::chain(config)?;
    let mut owner = Owner::connect(&args.owner, &config.chain).await?;
    let account = owner.account()?;
    let path = &config.keys()?.hot_key;
    let stored = if path.try_exists()? { Some(hot_key::open_file(config).await?) } else { None };
    let handed_in = open_old_key(config, args).await?;
    let mut keys = next_keys(args.old, stored.as_ref(), handed_in.as_ref());
    let new = keys.newest.address();
    ensure!(
        args.lost || keys.find(args.old).is_some(),
        "{} does not have the key {}, which has sealed the manifests. Name its keystore with --old-key. If it is gone, \
         --lost goes on without it: each lease is then paused until its tenant sends the manifest again",
        path.display(),
        args.old
    );
    ensure!(new != account, "{} is the owner's key; the daemon needs another one", path.display());

    let provider = find_provider(&reader, args, &keys).await?;
    let true_owner = reader.owner_of(provider).await?;
    ensure!(true_owner == account, "provider {provider} belongs to {true_owner}, not to {account}");
    if stored.is_none_or(|stored| stored.addresses() != keys.addresses()) {
        keys.provider = Some(provider);
        write_keystore(config, &keys).await?;
        print_done(&format!("wrote the hot key {new} to {}", path.display()));
    }

    // Fund the new key, register it, and move the old key's ether to it.
    let missing_wei = owner.missing_gas(new).await?;
    owner.send_gas(new, missing_wei).await?;
    take_back_if_taken(config, &reader, &keys.newest, provider, account).await?;
    let changed = change_contracts(&owner.transactor, &reader, provider, args.old, new).await;
    owner.sent(changed)?;
    if let Some(to_do) = owner.write_unsigned()? {
        return print_unsigned(common, &format!("{to_do}; then run this again"));
    }
    if let Some(old_key) = keys.find(args.old) {
        let moved = move_ether(config, &reader, old_key, new).await;
        moved.context("the key is replaced, but the old one still has its ether; run this again")?;
    }

    let shown = json!({ "provider": provider, "hot_key": new, "replaced": args.old });
    output::result(common.json, &shown, |_| {
        format!(
            "provider {provider} has the hot key {new}; back up {} again\n\
             A daemon that runs with the old key ends now. systemd starts it again; elsewhere you have to.",
            path.display()
        )
    })?;
    Ok(())
}

/// What the keystore has to hold. Its key stays the newest, unless that is the one to replace.
fn next_keys(old: Address, stored: Option<&KeyFile>, handed_in: Option<&KeyFile>) -> KeyFile {
    let kept = stored.map(|stored| stored.newest.clone()).filter(|key| key.address() != old);
    let mut next = KeyFile {
        newest: kept.unwrap_or_else(PrivateKeySigner::random),
        former: Vec::new(),
        provider: stored.and_then(|stored| stored.provider),
    };
    for key in stored.into_iter().chain(handed_in).flat_map(KeyFile::all) {
        if next.find(key.address()).is_none() {
            next.former.push(key.clone());
        }
    }
    next
}

async fn open_old_key(config: &Config, args: &ReplaceHotKeyArgs) -> Result<Option<KeyFile>> {
    let Some(path) = &args.old_key else { return Ok(None) };
    let passphrase_file = args.old_passphrase_file.as_deref().or(config.keys()?.passphrase_file.as_deref());
    let keys = KeyFile::open(path, &hot_key::passphrase(passphrase_file)?).await?;
    let found = keys.newest.address();
    ensure!(found == args.old, "{} is the key {found}, not {}", path.display(), args.old);
    Ok(Some(keys))
}

async fn write_keystore(config: &Config, keys: &KeyFile) -> Result<()> {
    let settings = config.keys()?;
    let passphrase = match &settings.passphrase_file {
        // The passphrase may be lost together with the old key.
        Some(file) => read_or_create_passphrase(file)?,
        None => hot_key::passphrase(None)?,
    };
    keys.write(&settings.hot_key, &passphrase).await
}

/// Finds the provider whose key is replaced. A registered key that is unknown here is overwritten only with
/// `--provider`. Otherwise an outdated copy of the keystore could bring back a key that was stolen since.
async fn find_provider(reader: &ChainReader, args: &ReplaceHotKeyArgs, keys: &KeyFile) -> Result<ProviderId> {
    if let Some(provider) = args.provider {
        return Ok(ProviderId(provider));
    }
    for key in [args.old].into_iter().chain(keys.addresses()) {
        let provider = ProviderId(reader.profile_of(key).await?.id);
        if provider != ProviderId(0) && keys.provider.is_none_or(|known| known == provider) {
            return Ok(provider);
        }
    }
    bail!(
        "the registry names neither {} nor a key of this machine. If you have the key that it names, set keys.hot_key to \
         that one, and name the old keystore with --old-key. If not, --provider NUMBER replaces it by a new one",
        args.old
    )
}

/// Takes the new key back if somebody else has registered it. A stranger who sees the gas money arrive can register the
/// new key's address first. An `admit` that the new key itself sends undoes that, and allows only `owner` to register
/// it.
async fn take_back_if_taken(
    config: &Config,
    reader: &ChainReader,
    new_key: &PrivateKeySigner,
    provider: ProviderId,
    owner: Address,
) -> Result<()> {
    let holder = ProviderId(reader.profile_of(new_key.address()).await?.id);
    if holder == ProviderId(0) || holder == provider {
        return Ok(());
    }
    let doing = format!("take the new key back from provider {holder}");
    let call = IProviderRegistry::admitCall { owner };
    let step = Step::new("admit", doing, reader.address_book().provider_registry, &call);
    client_of(config, new_key).await?.send(step).await?;
    Ok(())
}

/// Registers the new key, and then retires the old one at `FunctionJudge`, the contract that slashes for false results
/// of functions. A thief could otherwise sign such results with the old key, and have the provider slashed.
async fn change_contracts(
    transactor: &Transactor,
    reader: &ChainReader,
    provider: ProviderId,
    old: Address,
    new: Address,
) -> Result<()> {
    let book = reader.address_book();
    let sender = transactor.sender().await?;
    let registered = reader.record(provider).await?;
    if registered.hotKey != new {
        let record = ProviderRecord { hotKey: new, ..registered };
        let call = IProviderRegistry::setRecordCall { provider: provider.into(), record };
        let step = Step::new("set_record", "register the new hot key", book.provider_registry, &call);
        if sender.send(step).await?.is_some() {
            print_done("registered the new hot key");
        }
    }
    if let Some(judge) = book.function_judge
        && !retires_by_itself(transactor, provider, old).await?
        && !is_retired(reader, judge, provider, old).await?
    {
        let call = IFunctionJudge::retireCall { provider: provider.into(), key: old };
        if sender.send(Step::new("retire", "retire the old hot key", judge, &call)).await?.is_some() {
            print_done("retired the old hot key");
        }
    }
    Ok(sender.finish()?)
}

/// Whether the registry notes when a key is replaced, so that the judge needs no transaction.
async fn retires_by_itself(transactor: &Transactor, provider: ProviderId, key: Address) -> Result<bool> {
    let chain = transactor.chain();
    let call = IProviderRegistry::keyReplacedAtCall { provider: provider.into(), key };
    Ok(chain.view_if_present(chain.book.provider_registry, call, BlockId::latest()).await?.is_some())
}

/// Whether the old key is retired already. A key must be retired only once, since each call lets its signatures count
/// for another day.
async fn is_retired(
    reader: &ChainReader,
    judge: Address,
    provider: ProviderId,
    key: Address,
) -> Result<bool> {
    let slot_of_provider = keccak256((provider.0, RETIRED_FROM_SLOT).abi_encode());
    let slot = keccak256((key, slot_of_provider).abi_encode());
    Ok(!reader.provider().get_storage_at(judge, slot.into()).await?.is_zero())
}

/// Sends the old key's ether to the new one, unless it is hardly worth the fee.
async fn move_ether(
    config: &Config,
    reader: &ChainReader,
    old_key: &PrivateKeySigner,
    new: Address,
) -> Result<()> {
    let rpc = reader.provider();
    let gas_price_wei = U256::from(rpc.estimate_eip1559_fees().await?.max_fee_per_gas);
    let fee_wei = gas_price_wei * U256::from(TRANSFER_GAS) + iono_chain::l1_fee(rpc, TRANSFER_BYTES).await?;
    let rest_wei = reader.native_balance(old_key.address()).await?.saturating_sub(fee_wei);
    if rest_wei > fee_wei {
        iono_setup::send_ether(&client_of(config, old_key).await?, new, rest_wei).await?;
        print_done(&format!(
            "moved {} ether from the old hot key to the new one",
            format_decimal(rest_wei, 18)
        ));
    }
    Ok(())
}

async fn client_of(config: &Config, key: &PrivateKeySigner) -> Result<Transactor> {
    let builder = Transactor::builder(config.chain.rpc.clone(), config.chain.address_book()?);
    Ok(builder.signer(key.clone()).connect().await?)
}
