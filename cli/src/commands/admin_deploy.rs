//! `iono admin deploy`: runs the repository's Foundry script, which writes the address book.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use alloy::network::TransactionBuilder as _;
use alloy::primitives::{Address, U256, hex};
use alloy::providers::{Provider as _, ProviderBuilder};
use alloy::rpc::types::TransactionRequest;
use iono_bindings::AddressBook;
use iono_client::chain::redacted;
use iono_client::{Error, ErrorContext, ErrorKind, Result, files};
use iono_identity::{Passphrase, keystore};
use serde::Serialize;
use url::Url;
use zeroize::Zeroizing;

use crate::args::admin::Deploy;
use crate::context::Context;
use crate::keys;
use crate::output::{Report, format_pairs};
use crate::temporary_folder::TemporaryFolder;

/// Path of the script in the repository.
const SCRIPT: &str = "contracts/script/Deploy.s.sol";
/// Largest accepted difference between the two block numbers, which are read one after the other.
const MAX_BLOCK_DIFFERENCE: u64 = 1_000;
/// The only folder in the repository to which Foundry lets scripts write.
const WRITABLE_FOLDER: &str = "target/deployments";

#[derive(Serialize)]
struct MarketDeployed<'a> {
    address_book: PathBuf,
    deployer: Address,
    dry_run: bool,
    book: &'a AddressBook,
}

pub(crate) async fn run(context: &Context, args: &Deploy) -> Result<Report> {
    let rpc = context
        .rpc()
        .first()
        .ok_or_else(|| Error::new(ErrorKind::Usage, "say which chain with --rpc URL"))?;
    check_block_numbers(rpc).await?;
    let root = repository(args.repository.as_deref())?;
    let forge = forge(&root)?;
    let out = args.out.as_deref().or(context.address_book());
    let out = out.ok_or_else(|| {
        Error::new(ErrorKind::Usage, "say where the address book is written with --out FILE")
    })?;
    let out = std::path::absolute(out).or_fail(ErrorKind::Setup, "cannot find the address book's folder")?;
    let key = deployer_key(context, args).await?;

    // The script writes a draft below target/deployments. An existing address book tells it the start block of the
    // chain's history.
    let draft = root.join(WRITABLE_FOLDER).join(format!("draft-{}.json", std::process::id()));
    prepare_draft(&draft, &out)?;
    let mut command = tokio::process::Command::new(&forge);
    command
        .current_dir(&root)
        .args(["script", SCRIPT, "--slow", "--rpc-url", rpc.as_str()])
        .arg("--keystore")
        .arg(&key.file)
        .arg("--password-file")
        .arg(&key.passphrase)
        .arg("--sender")
        .arg(key.address.to_string())
        .env("ADDRESS_BOOK", &draft)
        .env("FOUNDRY_DISABLE_NIGHTLY_WARNING", "1")
        .env("FOUNDRY_PROFILE", "deploy")
        .stdin(Stdio::null());
    if !context.global.dry_run {
        command.arg("--broadcast");
    }
    if args.dev {
        command.env("DEVNET", "true");
    }
    let progress = context.output.progress();
    progress.wait("building and deploying the contracts");
    let output =
        command.output().await.or_fail(ErrorKind::Setup, format_args!("cannot start {}", forge.display()))?;
    drop(progress);
    if !output.status.success() {
        let text =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
        let _ = std::fs::remove_file(&draft);
        return Err(Error::new(ErrorKind::Refused, format!("the deployment failed:\n{}", last_lines(&text)))
            .hint("is the RPC right, and does the deployer have ether?"));
    }
    let book = AddressBook::load(&draft)
        .map_err(|error| Error::new(ErrorKind::Setup, iono_primitives::with_causes(&error)));
    let text = std::fs::read(&draft).or_fail(ErrorKind::Setup, "the script wrote no address book");
    let _ = std::fs::remove_file(&draft);
    let (book, text) = (book?, text?);
    if context.global.dry_run {
        context.output.note("dry run: nothing was sent and no address book was written");
    } else {
        if let Some(folder) = out.parent() {
            std::fs::create_dir_all(folder)
                .or_fail(ErrorKind::Setup, format_args!("cannot create {}", folder.display()))?;
        }
        std::fs::write(&out, text)
            .or_fail(ErrorKind::Setup, format_args!("cannot write {}", out.display()))?;
        context.output.note(&format!("wrote {}", out.display()));
    }
    let logs = String::from_utf8_lossy(&output.stdout);
    for role in logs.lines().map(str::trim).filter(|line| line.starts_with("role ")) {
        context.output.note(role);
    }
    let mut pairs = vec![("chain", book.chain_id.to_string()), ("deployer", key.address.to_string())];
    pairs.extend(book.contracts().iter().map(|(name, address)| (*name, address.to_string())));
    let tokens: Vec<String> = book.tokens.keys().cloned().collect();
    pairs.push(("tokens", tokens.join(", ")));
    let result = MarketDeployed {
        address_book: out,
        deployer: key.address,
        dry_run: context.global.dry_run,
        book: &book,
    };
    Ok(Report::new(&result, format_pairs(&pairs)))
}

/// The market closes orders by the block number that contracts see. On some rollups, such as Arbitrum, that is the
/// number of another chain, which daemons do not follow, so nobody could ever bid.
async fn check_block_numbers(url: &Url) -> Result<()> {
    let unreachable_rpc = |what: &str| {
        Error::new(ErrorKind::Rpc, format!("{} {what}", redacted(url)))
            .hint("is the chain running, and the URL right?")
    };
    let rpc =
        ProviderBuilder::new().connect(url.as_str()).await.map_err(|_| unreachable_rpc("does not answer"))?;
    let followed =
        rpc.get_block_number().await.map_err(|_| unreachable_rpc("does not tell its newest block"))?;
    // number, push 0, mstore, push 32, push 0, return
    let request = TransactionRequest::default().with_deploy_code(hex!("435f5260205ff3"));
    let Ok(seen) = rpc.call(request).await else {
        return Err(Error::new(
            ErrorKind::Refused,
            "this chain does not run the contracts: they need the EVM of Shanghai or later",
        ));
    };
    let seen = U256::try_from_be_slice(&seen).unwrap_or_default();
    if seen.abs_diff(U256::from(followed)) > U256::from(MAX_BLOCK_DIFFERENCE) {
        let why = format!(
            "contracts on this chain see block {seen} while its newest is {followed}: no order could be bid on"
        );
        return Err(Error::new(ErrorKind::Refused, why).hint("docs/deploy.md says which chains work"));
    }
    Ok(())
}

/// A temporary keystore for forge. A private key in forge's arguments would be visible to every process on the
/// machine.
struct DeployerKey {
    file: PathBuf,
    passphrase: PathBuf,
    address: Address,
    /// Removes the files when dropped.
    _folder: TemporaryFolder,
}

async fn deployer_key(context: &Context, args: &Deploy) -> Result<DeployerKey> {
    let hex = match &args.private_key_file {
        Some(path) => keys::read_secret(path, "the deployer's private key")?,
        None => Zeroizing::new(alloy::primitives::hex::encode(context.signer().await?.to_bytes())),
    };
    let folder = TemporaryFolder::create(&std::env::temp_dir())?;
    let secret = alloy::primitives::hex::encode(rand::random::<[u8; 32]>());
    let (file, passphrase) = (folder.path().join("deployer.json"), folder.path().join("passphrase"));
    files::write_private(&passphrase, secret.as_bytes())?;
    let signer = keystore::import_key(&file, &hex, &Passphrase::new(secret))
        .await
        .or_fail(ErrorKind::Setup, "cannot hand the key to forge")?;
    Ok(DeployerKey { file, passphrase, address: signer.address(), _folder: folder })
}

/// The repository: the given folder, or the nearest parent of the current one that contains the script.
fn repository(named: Option<&Path>) -> Result<PathBuf> {
    let start = match named {
        Some(path) => std::path::absolute(path),
        None => std::env::current_dir(),
    }
    .or_fail(ErrorKind::Setup, "cannot find the repository")?;
    let found = if named.is_some() {
        start.join(SCRIPT).is_file().then(|| start.clone())
    } else {
        start.ancestors().find(|folder| folder.join(SCRIPT).is_file()).map(Path::to_owned)
    };
    found.ok_or_else(|| {
        Error::new(
            ErrorKind::Setup,
            format!("{} is not in the repository: {SCRIPT} is missing", start.display()),
        )
        .hint("run it there, or name the folder with --repository")
    })
}

/// Path of forge: installed by npm, else found in PATH.
fn forge(root: &Path) -> Result<PathBuf> {
    let arch = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let local = root.join(format!("node_modules/@foundry-rs/forge-linux-{arch}/bin/forge"));
    if local.is_file() {
        return Ok(local);
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|folder| folder.join("forge")).find(|file| file.is_file()).ok_or_else(
        || Error::new(ErrorKind::Setup, "forge is missing").hint("`npm ci` in the repository installs it"),
    )
}

fn prepare_draft(draft: &Path, out: &Path) -> Result<()> {
    if let Some(folder) = draft.parent() {
        std::fs::create_dir_all(folder)
            .or_fail(ErrorKind::Setup, format_args!("cannot create {}", folder.display()))?;
    }
    if out.is_file() {
        std::fs::copy(out, draft).or_fail(ErrorKind::Setup, format_args!("cannot read {}", out.display()))?;
    }
    Ok(())
}

/// The last lines, where forge writes the reason of a failure.
fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    lines[lines.len().saturating_sub(15)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repository_is_found_upwards_only_when_none_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let failure = repository(Some(dir.path())).unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Setup);
        std::fs::create_dir_all(dir.path().join("contracts/script")).unwrap();
        std::fs::write(dir.path().join(SCRIPT), "").unwrap();
        assert_eq!(repository(Some(dir.path())).unwrap(), dir.path());
        assert!(repository(Some(&dir.path().join("contracts"))).is_err());
    }

    #[test]
    fn the_end_of_a_long_output_is_kept() {
        let text: String = (0..100).map(|n| format!("line {n}\n")).collect();
        assert!(last_lines(&text).ends_with("line 99") && !last_lines(&text).contains("line 84\n"));
    }
}
