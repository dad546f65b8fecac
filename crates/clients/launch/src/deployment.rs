//! Deploys what a market lacks. Each run begins with the chain's state, so it can follow an interruption at any point.

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, Bytes, U256, keccak256};
use alloy::providers::Provider as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::AddressBook;
use iono_client::chain::Chain;
use iono_client::token::ether;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use serde::Serialize;

use crate::addresses::{FACTORY, address_of, deployed, names};
use crate::artifacts::{Artifact, arguments_file, read_arguments};
use crate::book_file::{write_book, write_json};
use crate::parameters::{self, Parameters};
use crate::plan::{Plan, wrong};
use crate::repository::Repository;
use crate::script::{Simulation, Transaction, simulate};
use crate::{first_state, preflight};

/// The script takes it for a devnet.
const ANVIL: u64 = 31_337;
/// The script's default, in seconds, and the blocks that a provider needs at least to confirm a lease.
const CONFIRM_WINDOW: (u64, u32) = (60, 4);
/// Number of looks at the deployer's pending transactions, and the time between them.
const PENDING_LOOKS: (u32, Duration) = (120, Duration::from_secs(1));

alloy::sol! {
    function deploy(bytes32 name, bytes initCode);
}

/// What to deploy.
pub struct Options<'a> {
    /// Without one the parameters come from the environment.
    pub plan: Option<&'a Plan>,
    /// Adds a test dollar that anybody mints, and has no delays.
    pub is_devnet: bool,
    /// Where the repository is, if not here.
    pub repository: Option<&'a Path>,
    /// The address book.
    pub out: &'a Path,
}

/// What the missing transactions will cost, at present prices.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Cost {
    /// Their number.
    pub transactions: usize,
    /// Estimated.
    pub gas: u64,
    /// With a rollup's fees for data.
    #[serde(serialize_with = "decimal")]
    pub wei: U256,
    /// The deployer's wei.
    #[serde(serialize_with = "decimal")]
    pub balance: U256,
}

/// A deployment that is planned, and not sent yet.
pub struct Deployment<'a> {
    client: &'a Client,
    repository: Repository,
    out: PathBuf,
    simulation: Simulation,
    /// What it costs.
    pub cost: Cost,
    /// What was decided from the chain's state.
    pub notes: Vec<String>,
}

impl<'a> Deployment<'a> {
    /// Checks the chain and finds what is missing. The client's account is the deployer, and its book that of
    /// [`book_before_deployment`](crate::book_before_deployment).
    pub async fn plan(client: &'a Client, options: Options<'_>) -> Result<Self> {
        let (chain, deployer) = (client.chain(), client.address().await?);
        let mut parameters = parameters_of(&options, chain, deployer).await?;
        preflight::check_chain(chain).await?;
        let repository = Repository::find(options.repository)?;
        wait_for_pending(chain, deployer).await?;

        let (mut notes, last) = (Vec::new(), ["Guardian"].into_iter());
        if deployed(chain, deployer, last).await?.is_empty() {
            if parameters["DEVNET"] != "true" {
                notes.push(follow_block_time(&mut parameters, preflight::block_time(chain).await?)?);
            }
        } else if options.plan.is_some() {
            notes.push(
                "the market is launched: of the plan only `roles.admin`, `roles.guardian` and optional parts that it lacks still count"
                    .to_owned(),
            );
        }
        let simulation = simulate(&repository, chain, deployer, &parameters).await?;
        let cost = cost_of(chain, deployer, &simulation.transactions).await?;
        Ok(Self { client, repository, out: options.out.to_owned(), simulation, cost, notes })
    }

    /// The addresses afterwards, without a sure start block.
    #[must_use]
    pub fn book(&self) -> &AddressBook {
        &self.simulation.book
    }

    /// A line for each role, as they will be.
    #[must_use]
    pub fn roles(&self) -> &[String] {
        &self.simulation.roles
    }

    /// Sends the transactions, and writes the address book. `progress` gets a line before each.
    pub async fn send(&self, progress: impl Fn(&str)) -> Result<AddressBook> {
        let (chain, sender, Cost { transactions, wei, balance, .. }) =
            (self.client.chain(), self.client.sender().await?, self.cost);
        if balance < wei {
            let [has, needs] = [balance, wei].map(format_ether);
            let message =
                format!("the deployer {} has {has} ether, and needs about {needs}", sender.address());
            return Err(
                Error::new(ErrorKind::Funds, message).hint("nothing was sent; send ether to this address")
            );
        }
        self.keep_arguments(sender.address())?;
        for (number, transaction) in (1..).zip(&self.simulation.transactions) {
            let step = self.step(transaction);
            progress(&format!("{number} of {transactions}: {}", step.doing));
            sender.send_last(step).await.map_err(|failure| {
                let done = format!(
                    "{} of {transactions} transactions are done; the same command continues",
                    number - 1
                );
                let hint = failure.hint.iter().chain([&done]).cloned().collect::<Vec<_>>().join("; ");
                failure.hint(hint)
            })?;
        }
        let mut book = self.book().clone();
        let found = iono_slots::find_start_block(&chain.rpc, &chain.logs, &book).await;
        // An RPC may have dropped old logs. The simulation knows a block before a new market, and a file that of an old one.
        let known = AddressBook::load(&self.out)
            .ok()
            .filter(|old| (old.chain_id, old.escrow) == (book.chain_id, book.escrow));
        book.start_block = match (found.ok().flatten(), book.start_block) {
            (Some(block), _) | (None, block @ 1..) => block,
            (None, 0) => known.map_or(0, |old| old.start_block),
        };
        write_book(&self.out, &book)?;
        Ok(book)
    }

    fn step(&self, transaction: &Transaction) -> Step {
        let Transaction { to, input, .. } = transaction;
        let doing = match (creation(transaction), self.book().name_of(*to)) {
            (Some((name, _)), _) => format!("deploy {name}"),
            (None, Some(contract)) => format!("set up {contract}"),
            (None, None) => "deploy the factory of addresses".to_owned(),
        };
        Step { name: "deploy", doing, to: *to, input: input.clone(), function: "" }
    }

    /// Before anything is sent, so that no interruption loses them.
    fn keep_arguments(&self, deployer: Address) -> Result<()> {
        let mut all = read_arguments(&self.out)?;
        for (name, code) in self.simulation.transactions.iter().filter_map(creation) {
            let arguments = Artifact::named(&self.repository, name)?
                .iter()
                .find_map(|artifact| artifact.arguments(&code));
            all.extend(
                arguments.map(|arguments| (address_of(deployer, name), Bytes::copy_from_slice(arguments))),
            );
        }
        if all.is_empty() { Ok(()) } else { write_json(&arguments_file(&self.out), &all) }
    }
}

async fn parameters_of(options: &Options<'_>, chain: &Chain, deployer: Address) -> Result<Parameters> {
    let id = chain.book.chain_id;
    let mut parameters = match options.plan {
        None => parameters::from_environment(),
        Some(Plan { chain_id: Some(planned), .. }) if *planned != id => {
            return Err(wrong("chain_id", format!("it is {planned}, but the RPC serves chain {id}")));
        }
        Some(plan) => {
            let mut parameters = parameters::from_plan(plan, deployer)?;
            parameters
                .insert("LAUNCH".to_owned(), first_state::encode(plan, chain, deployer).await?.to_string());
            parameters
        }
    };
    let asked = parameters.get("DEVNET").and_then(|value| value.to_lowercase().parse().ok());
    let is_devnet = options.is_devnet || asked.unwrap_or(id == ANVIL && options.plan.is_none());
    parameters.insert("DEVNET".to_owned(), is_devnet.to_string());
    Ok(parameters)
}

/// Sets the windows that are not given, and says how.
fn follow_block_time(parameters: &mut Parameters, block_time: Option<Duration>) -> Result<String> {
    let Some(time) = block_time else {
        return Ok(
            "the chain has too few blocks to show their time; `iono admin check` tests the bid window later"
                .to_owned(),
        );
    };
    let least = (time * CONFIRM_WINDOW.1).as_secs();
    let window = parameters
        .entry("CONFIRM_WINDOW".to_owned())
        .or_insert_with(|| least.max(CONFIRM_WINDOW.0).to_string());
    if window.parse().is_ok_and(|window: u64| window < least) {
        let message =
            format!("a block takes {time:?}, so no provider could confirm a lease within {window} seconds");
        return Err(Error::new(ErrorKind::Refused, message)
            .hint(format!("set the confirm window to {least} or more")));
    }
    let blocks =
        parameters.entry("BID_BLOCKS".to_owned()).or_insert_with(|| preflight::bid_blocks(time).to_string());
    Ok(format!("a block takes {time:?}; orders take bids for {blocks} blocks"))
}

/// The last transaction of an interrupted run may still be on its way.
async fn wait_for_pending(chain: &Chain, deployer: Address) -> Result<()> {
    for _ in 0..PENDING_LOOKS.0 {
        let count = || chain.rpc.get_transaction_count(deployer);
        let counts = futures::try_join!(count().pending().into_future(), count().latest().into_future());
        let (sent, mined) = counts.or_fail(ErrorKind::Rpc, "cannot read the deployer's nonce")?;
        if sent <= mined {
            return Ok(());
        }
        tokio::time::sleep(PENDING_LOOKS.1).await;
    }
    Err(Error::new(ErrorKind::Timeout, format!("an earlier transaction of {deployer} is still in no block"))
        .hint("nothing was sent; wait for it, or replace it with higher fees"))
}

async fn cost_of(chain: &Chain, deployer: Address, transactions: &[Transaction]) -> Result<Cost> {
    let expected: u64 = transactions.iter().map(|transaction| transaction.gas.to::<u64>()).sum();
    let gas = expected.saturating_mul(preflight::storage_price(chain, deployer).await?) / 100;
    let unread = "cannot read the chain's fees";
    let price = chain.rpc.get_gas_price().await.or_fail(ErrorKind::Rpc, unread)?;
    let bytes = transactions.iter().map(|transaction| transaction.input.len()).sum();
    let data = if bytes == 0 {
        U256::ZERO
    } else {
        iono_chain::l1_fee(&chain.rpc, bytes).await.or_fail(ErrorKind::Rpc, unread)?
    };
    let wei = (U256::from(gas) * U256::from(price)).saturating_add(data);
    Ok(Cost { transactions: transactions.len(), gas, wei, balance: ether(chain, deployer).await? })
}

/// The name of the contract that a transaction deploys, and its code with the arguments.
fn creation(transaction: &Transaction) -> Option<(&'static str, Bytes)> {
    let call = deployCall::abi_decode(&transaction.input).ok().filter(|_| transaction.to == FACTORY)?;
    Some((names().find(|name| keccak256(name) == call.name)?, call.initCode))
}

fn decimal<S: serde::Serializer>(wei: &U256, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(wei)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_that_are_not_given_follow_the_block_time() {
        let with = |seconds, given: &[(&str, &str)]| {
            let mut all =
                given.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
            follow_block_time(&mut all, Some(Duration::from_secs(seconds)))
                .map(|_| all.into_values().collect::<Vec<_>>())
        };
        assert_eq!(with(2, &[]).unwrap(), ["5", "60"]);
        assert_eq!(with(30, &[("BID_BLOCKS", "3")]).unwrap(), ["3", "120"]);
        assert!(with(30, &[("CONFIRM_WINDOW", "60")]).unwrap_err().hint.unwrap().contains("120 or more"));
    }
}
