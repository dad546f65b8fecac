//! An operator's BLS key, its registration and its endpoint: `iono operator key`, and `register` and `announce` of
//! `iono operator` and `iono slark` (SP-14, SP-46).

use std::path::{Path, PathBuf};

use alloy::primitives::{Address, Bytes, U256, hex, keccak256};
use iono_bindings::IOperatorSets;
use iono_bls::SecretKey;
use iono_client::chain::CallContext;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorContext, ErrorKind, Result};
use iono_identity::{Passphrase, PassphraseSource, bls_keystore};
use serde::Serialize;
use url::Url;

use super::sent::send_only;
use crate::args::operator::Registration;
use crate::context::Context;
use crate::keys;
use crate::operator_sets::{OperatorKind, OperatorSets};
use crate::output::Report;

/// Largest length of an endpoint in bytes, as the registry accepts it.
const MAX_ENDPOINT_LENGTH: usize = 256;

/// Default path of a BLS key's passphrase: beside the keystore.
fn passphrase_path(keystore: &Path) -> PathBuf {
    keystore.with_extension("passphrase")
}

#[derive(Serialize)]
struct KeyCreated<'a> {
    file: &'a Path,
    passphrase_file: &'a Path,
    public_key: &'a str,
}

pub(super) async fn key(context: &Context, out: &Path) -> Result<Report> {
    let file = passphrase_path(out);
    // Checked before a passphrase is created, which would otherwise be beside another key.
    if out.exists() || file == out {
        let what = if out.exists() { "is there already" } else { "is where its passphrase would go" };
        return Err(Error::new(
            ErrorKind::Setup,
            format!("cannot keep the key in {}: it {what}", out.display()),
        )
        .hint("keys are never overwritten: choose another name, such as operator-bls.json"));
    }
    if !file.exists() {
        keys::create_passphrase(&file)?;
        context.output.note(&format!("made a random passphrase in {}", file.display()));
    }
    let secret = bls_keystore::create(out, &read_passphrase(&file)?).await;
    let secret =
        secret.or_fail(ErrorKind::Setup, format_args!("cannot keep the key in {}", out.display()))?;
    context.output.note(&format!("wrote {}: keep a copy of both files", out.display()));
    let public = hex::encode_prefixed(secret.public_key().to_bytes());
    let result = KeyCreated { file: out, passphrase_file: &file, public_key: &public };
    Ok(Report::new(&result, &public))
}

fn read_passphrase(file: &Path) -> Result<Passphrase> {
    PassphraseSource::File(file.to_owned()).read().or_hint(
        ErrorKind::Setup,
        "cannot read the BLS key's passphrase",
        "name its file with --bls-passphrase-file",
    )
}

async fn open_key(file: &Path, passphrase: Option<PathBuf>) -> Result<SecretKey> {
    let doing = format!("cannot open {}", file.display());
    // Checked without a passphrase: a wallet's key is not a BLS key.
    bls_keystore::public_key(file).or_hint(
        ErrorKind::Setup,
        &doing,
        "`iono operator key` makes a BLS key",
    )?;
    let default = || std::path::absolute(passphrase_path(file)).unwrap_or_else(|_| passphrase_path(file));
    let passphrase = read_passphrase(&passphrase.unwrap_or_else(default))?;
    bls_keystore::open(file, &passphrase).await.or_hint(
        ErrorKind::Setup,
        doing,
        "is it the right passphrase file? --bls-passphrase-file names another",
    )
}

#[derive(Serialize)]
struct Registered {
    operator: u32,
    owner: Address,
    endpoint: Option<String>,
    transactions: Vec<StepReceipt>,
}

pub(super) async fn register(context: &Context, kind: OperatorKind, args: Registration) -> Result<Report> {
    // All local checks run before anything is sent.
    let endpoint = args.endpoint.map(check_endpoint).transpose()?;
    let secret = open_key(&args.bls_key, args.bls_passphrase_file).await?;
    let sets = OperatorSets::open(context, kind).await?;
    let key = Bytes::from(secret.public_key().to_bytes().to_vec());
    let taken = sets.contract.operatorOf(keccak256(&key)).call().await.or_call("cannot look the key up")?;
    if !taken.is_zero() {
        return Err(Error::new(
            ErrorKind::Refused,
            format!("this key is registered already, as operator {taken}"),
        )
        .hint("each operator needs a key of its own: `iono operator key`"));
    }
    let sender = context.sender().await?;
    let digest = sets.contract.possessionDigest(sender.address(), key.clone()).call().await;
    let digest = digest.or_call("cannot read what the key is to sign")?;
    let proof = Bytes::from(secret.prove_possession(&digest).to_bytes().to_vec());
    let call = IOperatorSets::registerCall { key, proof };
    let step = Step::new("register", "register the operator", sets.address(), &call);
    let sent = sender.send_last(step).await?;
    let registered = sent.event::<IOperatorSets::OperatorRegistered>();
    let operator: u32 = registered
        .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no operator"))?
        .operator
        .saturating_to();
    // Printed now, so that the number is known even if the next step fails.
    context.output.note(&format!("registered as operator {operator}"));
    let mut transactions = vec![sent];
    if let Some(url) = &endpoint {
        transactions.extend(sender.send(announce_step(&sets, operator, url.clone())).await?);
    }
    let result = Registered { operator, owner: sender.address(), endpoint, transactions };
    let next = match kind {
        OperatorKind::Matching => format!("iono operator stake {operator} AMOUNT"),
        OperatorKind::Slark => format!("iono slark offer LICENSES --to {operator}"),
    };
    Ok(Report::new(&result, format!("operator {operator}; next: {next}")))
}

/// Checks that other operators can use an endpoint.
fn check_endpoint(text: String) -> Result<String> {
    let bad = |why: &str| {
        Err(Error::new(ErrorKind::Usage, format!("`{text}` is no endpoint: {why}"))
            .hint("give http://HOST:PORT or https://HOST"))
    };
    if text.is_empty() {
        return Ok(text);
    }
    if text.len() > MAX_ENDPOINT_LENGTH {
        return bad("it is longer than 256 bytes");
    }
    match Url::parse(&text) {
        Ok(url) if !matches!(url.scheme(), "http" | "https") => bad("neither http nor https"),
        Ok(url) if !url.username().is_empty() || url.password().is_some() => {
            bad("it carries a name or a password, and everybody would read it")
        }
        Ok(url) if url.query().is_some() || url.fragment().is_some() => bad("it has a query or a fragment"),
        Ok(_) => Ok(text),
        Err(error) => bad(&error.to_string()),
    }
}

fn announce_step(sets: &OperatorSets, operator: u32, url: String) -> Step {
    let call = IOperatorSets::announceCall { operator: U256::from(operator), url };
    Step::new("announce", "announce the endpoint", sets.address(), &call)
}

#[derive(Serialize)]
struct Announced {
    operator: u32,
    endpoint: String,
}

pub(super) async fn announce(
    context: &Context,
    kind: OperatorKind,
    operator: u32,
    url: String,
) -> Result<Report> {
    let url = check_endpoint(url)?;
    let sets = OperatorSets::open(context, kind).await?;
    let step = announce_step(&sets, operator, url.clone());
    let text = match url.as_str() {
        "" => format!("operator {operator} answers nowhere"),
        url => format!("operator {operator} answers at {url}"),
    };
    send_only(context, step, Announced { operator, endpoint: url }, text).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_addresses_that_others_can_post_to() {
        for good in ["", "http://operator.example:7300", "https://operator.example/quorum"] {
            assert_eq!(check_endpoint(good.to_owned()).unwrap(), good);
        }
        let long = format!("http://{}.example", "x".repeat(256));
        for bad in [
            "operator.example",
            "ftp://operator.example",
            "http://a.example/?b=c",
            "http://a:b@c.example",
            &long,
        ] {
            assert_eq!(check_endpoint(bad.to_owned()).unwrap_err().kind, ErrorKind::Usage, "{bad}");
        }
    }

    #[test]
    fn the_passphrase_lies_beside_the_key() {
        assert_eq!(
            passphrase_path(Path::new("/a/operator-bls.json")),
            Path::new("/a/operator-bls.passphrase")
        );
    }
}
