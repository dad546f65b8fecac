//! Has the Foundry script simulate what is missing of a deployment. Forge gets no key, and sends nothing.

use alloy::primitives::{Address, Bytes, U64};
use iono_bindings::{AddressBook, StagePart};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{Chain, load_book, redacted};
use serde::Deserialize;

use crate::contracts::Contracts;
use crate::forge::{self, SCRIPT};
use crate::parameters::{self, Parameters, UsedValues};

/// The only folder of a project to which Foundry lets scripts write.
const WRITABLE_FOLDER: &str = "target";

/// The market as it will be, and the way there.
pub(crate) struct Simulation {
    pub(crate) book: AddressBook,
    pub(crate) transactions: Vec<Transaction>,
    /// A line for each role.
    pub(crate) roles: Vec<String>,
    pub(crate) used: UsedValues,
    /// The contracts of an announced stage.
    pub(crate) parts: Vec<StagePart>,
}

#[derive(Deserialize)]
pub(crate) struct Transaction {
    pub(crate) to: Address,
    pub(crate) input: Bytes,
    /// The transaction's gas at the prices of forge's own EVM.
    pub(crate) gas: U64,
}

/// Forge's file of a run.
#[derive(Deserialize)]
struct Run {
    transactions: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    transaction: Transaction,
}

/// Runs the script without sending, and reads the transactions that it would send. The contracts of a checkout are
/// compiled first if they have changed, which takes minutes.
pub(crate) async fn simulate(
    contracts: &Contracts,
    chain: &Chain,
    deployer: Address,
    parameters: &Parameters,
) -> Result<Simulation> {
    let project = contracts.project().await?;
    let writable = project.root.join(WRITABLE_FOLDER);
    let folder = std::fs::create_dir_all(&writable).and_then(|()| tempfile::tempdir_in(&writable));
    let folder = folder.or_fail(ErrorKind::Setup, format_args!("cannot write to {}", writable.display()))?;
    let book = folder.path().join("book.json");
    let mut forge = project.forge();
    for name in parameters::names() {
        forge.env_remove(name);
    }
    // The URL may contain an API key, so it is passed in the environment: all users of a machine can see the arguments
    // of a process.
    forge.env("FOUNDRY_ETH_RPC_URL", chain.url.as_str());
    forge.envs(parameters.variables()).env("SHOW_PARAMETERS", "true");
    forge.env("ADDRESS_BOOK", &book).env("FOUNDRY_BROADCAST", folder.path());
    forge.args(["script", &format!("{SCRIPT}:Deploy")]);
    forge.args(["--no-storage-caching", "--gas-estimate-multiplier", "100"]);
    forge.args(["--sender", &deployer.to_string()]);
    let output = forge::run(&mut forge).await?;
    let used = used_values(&output.printed);
    if let Some(reason) = output.failure {
        let reason = reason.replace(chain.url.as_str(), &redacted(&chain.url));
        let reason = parameters::explain_refusal(parameters, &used, &reason);
        let message = format!("cannot plan the deployment: {reason}");
        return Err(Error::new(ErrorKind::Refused, message).hint("nothing was sent"));
    }

    let file = folder.path().join(format!("Deploy.s.sol/{}/dry-run/run-latest.json", chain.book.chain_id));
    let entries = match std::fs::read(file) {
        // Forge writes no file if nothing is missing.
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        read => {
            let doing = "cannot read the transactions that forge planned";
            let text = read.or_fail(ErrorKind::Setup, doing)?;
            serde_json::from_slice::<Run>(&text).or_fail(ErrorKind::Setup, doing)?.transactions
        }
    };
    let roles = output.printed.lines().map(str::trim).filter(|line| line.starts_with("role "));
    Ok(Simulation {
        book: load_book(book)?,
        transactions: entries.into_iter().map(|entry| entry.transaction).collect(),
        roles: roles.map(str::to_owned).collect(),
        used,
        parts: parts(&output.printed)?,
    })
}

/// Reads the lines `part NAME HASH ARGUMENTS`. The script prints one for each contract when it simulates a stage that
/// governance is to announce.
fn parts(printed: &str) -> Result<Vec<StagePart>> {
    let read = |line: &str| {
        let mut words = line.split(' ');
        let name = words.next()?.to_owned();
        Some(StagePart {
            name,
            codeHash: words.next()?.parse().ok()?,
            arguments: words.next()?.parse().ok()?,
        })
    };
    let lines = printed.lines().filter_map(|line| line.trim().strip_prefix("part "));
    let parts: Option<Vec<StagePart>> = lines.map(read).collect();
    parts.ok_or_else(|| Error::new(ErrorKind::Setup, "cannot read the contracts that forge has listed"))
}

/// Reads the lines `parameter NAME VALUE` that the script prints, also before it fails.
fn used_values(printed: &str) -> UsedValues {
    let lines = printed.lines().filter_map(|line| line.trim().strip_prefix("parameter "));
    let pairs = lines.filter_map(|line| line.split_once(' '));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}
