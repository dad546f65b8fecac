//! Launches a devnet's market in stages. The recorded deployment has all of them, so this runs the script with forge.

use alloy::primitives::{B256, b256};
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::AddressBook;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_launch::{Contracts, Deployment, Options, Plan};
use iono_transactor::Transactor;

use crate::chain::rpc_url;
use crate::folder::Folder;
use crate::state::State;

/// Anvil's first key, which everybody knows.
const DEPLOYER_KEY: B256 = b256!("ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80");

pub(crate) async fn launch(folder: &Folder, state: &State) -> Result<AddressBook> {
    let rpc = [rpc_url(state.chain_port).parse().or_fail(ErrorKind::Failed, "bad URL of the chain")?];
    let key = PrivateKeySigner::from_bytes(&DEPLOYER_KEY).or_fail(ErrorKind::Failed, "bad deployer's key")?;
    let plan = Plan::with_stages(state.stages.clone());
    let book = iono_launch::book_for_launch(&rpc, key.address(), Some(&plan)).await?;
    let transactor = Transactor::builder(rpc, book).signer(key).connect().await?;
    let contracts = Contracts::built_in()?;
    let out = folder.address_book();
    let options = Options { plan: Some(&plan), is_devnet: true, contracts: &contracts, out: &out };
    Deployment::plan(&transactor, options).await?.send(|_| {}).await
}
