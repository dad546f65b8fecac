//! `iono spending-key` for an owner who signs elsewhere, such as a Safe. Each command writes one batch.

use std::path::PathBuf;

use iono_client::spending_keys::{GasMoney, KeyBatch, SpendingKey};
use iono_client::{Address, Result};
use serde::Serialize;

use super::find;
use super::request::{Change, NewKey, Payment};
use super::signer::{self, NewSigner};
use crate::args::spending_key::{Add, Deposit, Revoke, Set};
use crate::context::Context;
use crate::keys;
use crate::output::{Report, format_pairs};

/// A batch that was written.
#[derive(Serialize)]
struct Written {
    name: String,
    /// The key's escrow account.
    wallet: u64,
    /// The batch. There is none if the owner has nothing to send.
    file: Option<PathBuf>,
    steps: Vec<&'static str>,
    /// The file with the secret of a signer that this command has made.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret_file: Option<PathBuf>,
}

pub(super) async fn add(context: &Context, args: &Add) -> Result<Report> {
    let client = context.client().await?;
    let mut new = NewKey::of(client, args).await?;
    let key = client.foresee_spending_key(&args.name, &new.token).await?;
    // An earlier file for this key may still be sent, so its signer's secret must not be replaced.
    if let (NewSigner::Made(_), Some(earlier)) = (&new.signer, keys::saved_credential(&context.home, &key)?) {
        new.signer = NewSigner::Made(Box::new(earlier.signer().clone()));
    }
    let mut batch = KeyBatch::new(&key);
    batch.create(new.signer.address(), new.limits).await?;
    batch.deposit(new.deposit)?;
    batch.give_gas(new.signer.address(), &new.gas);

    let secret_file = new.signer.save(context, &key)?;
    let payment = Payment { deposit: new.deposit, signer: new.signer.address(), gas: new.gas };
    announce(context, &key, &payment);
    context.output.note(if new.deposit.is_zero() {
        "the number of its escrow account is certain only after the batch; `iono spending-key deposit` then corrects it"
    } else {
        "if anybody opens an escrow account before the batch is sent, it fails as a whole: then run this command again"
    });
    signer::explain_use(context, &key, secret_file.as_deref());
    write(context, &key, batch, secret_file)
}

pub(super) async fn set(context: &Context, args: &Set) -> Result<Report> {
    let client = context.client().await?;
    let key = find(context, &args.name).await?;
    let change = Change::of(client, &key, args).await?;
    let mut batch = KeyBatch::new(&key);
    if let Some(limits) = change.limits {
        batch.set_limits(limits);
    }
    let Some(signer) = change.signer else { return write(context, &key, batch, None) };
    let gas = signer.usual_gas(client, &client.gas_funder().await?).await?;
    batch.set_signer(signer.address());
    batch.give_gas(signer.address(), &gas);
    signer::set_former_secret_aside(context, &key)?;
    let secret_file = signer.save(context, &key)?;
    announce_gas(context, signer.address(), &gas);
    signer::explain_use(context, &key, secret_file.as_deref());
    write(context, &key, batch, secret_file)
}

pub(super) async fn deposit(context: &Context, args: &Deposit) -> Result<Report> {
    let key = find(context, &args.name).await?;
    let payment = Payment::of(context.client().await?, &key, args).await?;
    let mut batch = KeyBatch::new(&key);
    batch.deposit(payment.deposit)?;
    batch.give_gas(payment.signer, &payment.gas);
    announce(context, &key, &payment);
    let secret_file = correct_secret(context, &key)?;
    write(context, &key, batch, secret_file)
}

pub(super) async fn revoke(context: &Context, args: &Revoke) -> Result<Report> {
    let key = find(context, &args.name).await?;
    if key.info().await?.signer.is_none() {
        let returned = signer::retire(context, &key).await;
        if !returned.is_zero() {
            context.output.note(&format!("the former signer has sent back {returned}"));
        }
    }
    let mut batch = KeyBatch::new(&key);
    batch.revoke(args.close).await?;
    context.output.note("after each batch, run this command again, until it has nothing to send");
    write(context, &key, batch, None)
}

/// The secret of a new key is written with the number that its escrow account is expected to get. Returns the file if that
/// was wrong.
fn correct_secret(context: &Context, key: &SpendingKey) -> Result<Option<PathBuf>> {
    let saved = keys::saved_credential(&context.home, key)?;
    let Some(outdated) = saved.filter(|saved| saved.wallet() != key.wallet()) else { return Ok(None) };
    context
        .output
        .warn("the key has got another escrow account than was expected, so its secret's file has changed");
    keys::save_credential(&context.home, key, &key.credential(outdated.signer().clone())).map(Some)
}

/// Those who sign see only addresses and numbers, and should know what to expect.
fn announce(context: &Context, key: &SpendingKey, payment: &Payment) {
    if !payment.deposit.is_zero() {
        let deposit = key.token().show(payment.deposit);
        context.output.note(&format!("{deposit} go to escrow account {}", key.wallet()));
    }
    announce_gas(context, payment.signer, &payment.gas);
}

fn announce_gas(context: &Context, signer: Address, gas: &GasMoney) {
    if !gas.is_zero() {
        context.output.note(&format!("{gas} go to the signer {signer}, for gas"));
    }
}

fn write(
    context: &Context,
    key: &SpendingKey,
    batch: KeyBatch<'_>,
    secret_file: Option<PathBuf>,
) -> Result<Report> {
    let batch = batch.into_batch();
    let file = (!batch.is_empty()).then(|| context.global.unsigned_file.clone());
    let next = match &file {
        Some(file) => batch.write(file)?,
        None => format!("{} has nothing to send", key.owner()),
    };
    let mut pairs = vec![("spending key", key.name().to_owned())];
    pairs.extend(secret_file.as_ref().map(|file| ("secret", file.display().to_string())));
    pairs.push(("next", next));
    let written = Written {
        name: key.name().to_owned(),
        wallet: key.wallet(),
        file,
        steps: batch.step_names(),
        secret_file,
    };
    Ok(Report::new(&written, format_pairs(&pairs)))
}
