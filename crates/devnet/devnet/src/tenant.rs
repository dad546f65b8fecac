//! The tenant with test money, as whom `iono` works on a devnet.

use std::path::PathBuf;

use alloy::primitives::{Address, U256};
use alloy::sol_types::SolCall as _;
use iono_bindings::{IDevDollar, IPaymentTokens};
use iono_error::Result;

use crate::chain::rpc_url;
use crate::folder::Folder;
use crate::keys;
use crate::network::{Network, quoted};
use crate::request::{Service, Services};

/// The id and the symbol of the test dollar in the recorded deployment.
const DOLLAR_ID: u64 = 1;
const DOLLAR_SYMBOL: &str = "DUSD";
const UNITS_PER_DOLLAR: u64 = 1_000_000;
const FIRST_DOLLARS: u64 = 1_000;

fn key_file(folder: &Folder) -> PathBuf {
    folder.tenant().join("keystore/devnet.json")
}

fn config_file(folder: &Folder) -> PathBuf {
    folder.tenant().join("config.toml")
}

pub(crate) fn exists(folder: &Folder) -> bool {
    folder.state().exists() && config_file(folder).exists()
}

pub(crate) fn account(folder: &Folder) -> Result<Address> {
    keys::account_of(&key_file(folder))
}

/// Gives the tenant a key, the configuration that `iono init` would write, and ether unless a paymaster pays its gas.
pub(crate) async fn set_up(network: &Network, services: &Services) -> Result<()> {
    let folder = network.folder();
    let account = keys::ensure_at(&key_file(folder), &folder.tenant().join("passphrase")).await?;
    if !services.contains(&Service::Paymaster) {
        network.fund(account).await?;
    }
    let config = format!(
        "rpc = [\"{rpc}\"]\naddress_book = {address_book}\nkeystore = {keystore}\ntoken = \"{DOLLAR_SYMBOL}\"\n",
        rpc = rpc_url(network.chain_port()),
        address_book = quoted(&folder.address_book()),
        keystore = quoted(&key_file(folder)),
    );
    iono_private_files::write_private(&config_file(folder), config.as_bytes())
}

pub(crate) async fn give_first_dollars(network: &Network) -> Result<()> {
    let asset_of = IPaymentTokens::assetOfCall::new((U256::from(DOLLAR_ID),));
    let dollar = network.rpc().read(network.book().payment_tokens, asset_of).await?;
    let amount = U256::from(FIRST_DOLLARS * UNITS_PER_DOLLAR);
    let mint = IDevDollar::mintCall { to: account(network.folder())?, amount };
    network.rpc().send_as_deployer(dollar, mint.abi_encode()).await
}
