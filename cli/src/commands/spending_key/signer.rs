//! The signer of a spending key: its secret on this machine, and its money for gas.
//!
//! A former signer is one that was replaced or revoked. It may still hold money for gas, so its secret is kept until
//! that money is back. A batch is a file of transactions that `--unsigned-for` writes for an owner who signs elsewhere,
//! such as a Safe. It may be sent much later, or never.

use std::path::{Path, PathBuf};

use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use iono_client::spending_keys::{Credential, GasBalance, GasFunder, GasMoney, SpendingKey};
use iono_client::{Client, Error, ErrorKind, Result};

use crate::context::Context;
use crate::keys::{self, SPENDING_KEY_FILE_VARIABLE, SPENDING_KEY_VARIABLE};

/// The account that is to become a key's signer.
pub(super) enum NewSigner {
    /// An account whose secret was made on this machine.
    Made(Box<PrivateKeySigner>),
    /// An existing account, whose secret somebody else has.
    Named(Address),
}

impl NewSigner {
    /// The named account, or else a new one.
    pub(super) fn choose(address: Option<Address>) -> Result<Self> {
        match address {
            Some(Address::ZERO) => Err(Error::new(ErrorKind::Usage, "the zero address cannot sign")),
            Some(address) => Ok(Self::Named(address)),
            None => Ok(Self::Made(Box::new(PrivateKeySigner::random()))),
        }
    }

    pub(super) fn address(&self) -> Address {
        match self {
            Self::Made(signer) => signer.address(),
            Self::Named(address) => *address,
        }
    }

    /// What the signer lacks of the usual sum for gas.
    pub(super) async fn usual_gas(&self, client: &Client, funder: &GasFunder) -> Result<GasMoney> {
        let held = GasBalance::read(client.chain(), self.address()).await?.money;
        Ok(funder.usual().lacking_in(&held))
    }

    /// Writes the secret of a new signer, and returns its file.
    pub(super) fn save(&self, context: &Context, key: &SpendingKey) -> Result<Option<PathBuf>> {
        let Self::Made(signer) = self else { return Ok(None) };
        keys::save_credential(&context.home, key, &key.credential(*signer.clone())).map(Some)
    }

    /// Replaces a newly made secret by `saved`, which an earlier command has written for a batch. That batch names the
    /// saved signer and may still be sent, so its secret must not be overwritten.
    pub(super) fn or_saved(self, saved: Option<Credential>) -> Self {
        match saved {
            Some(saved) if matches!(self, Self::Made(_)) => Self::Made(Box::new(saved.signer().clone())),
            _ => self,
        }
    }

    /// Makes this account the signer of a key that exists, and gives it gas. Returns the file of its secret.
    pub(super) async fn replace_former(
        &self,
        context: &Context,
        key: &SpendingKey,
    ) -> Result<Option<PathBuf>> {
        let client = context.client().await?;
        // A new signer ends the renewals of the key's leases, so they are read first to warn of each.
        let renewing = client.renewals(&key.open_orders().await?).await?;
        key.set_signer(self.address()).await?;
        for lease in renewing.keys() {
            context.output.warn(&format!(
                "lease {lease} no longer renews; `iono extend {lease} --renew` lets it again"
            ));
        }

        // Take the former signer's gas back, and only then save and fund the new signer.
        retire(context, key).await;
        set_former_secret_aside(context, key)?;
        let file = self.save(context, key)?;
        let gas = self.usual_gas(client, &client.gas_funder().await?).await?;
        client.send_gas_money(self.address(), &gas).await?;
        explain_use(context, key, file.as_deref());
        Ok(file)
    }
}

/// Renames the file of the present secret, to make room for that of a new signer. It is not deleted, since its signer
/// may still have money, or keep its rights until a batch is sent.
pub(super) fn set_former_secret_aside(context: &Context, key: &SpendingKey) -> Result<()> {
    if context.home.spending_key_file(key).exists() {
        let aside = keys::set_credential_aside(&context.home, key)?;
        context.output.warn(&format!("the secret of the former signer is kept in {}", aside.display()));
    }
    Ok(())
}

/// Takes back the money for gas of the former signers whose secrets are on this machine. A failure is only a warning, since
/// they have lost their rights all the same.
pub(super) async fn retire(context: &Context, key: &SpendingKey) -> GasMoney {
    let mut returned = GasMoney::default();
    // `--unsigned-for` sets `dry_run` too, but only because the owner's key is absent. A former signer's secret is on
    // this machine, so that signer does send its money back.
    if context.global.dry_run && context.global.unsigned_for.is_none() {
        return returned;
    }
    let warn =
        |error: Error| context.output.warn(&format!("a former signer keeps its money for gas: {error}"));
    for (file, credential) in former_credentials(context, key).await.map_err(warn).unwrap_or_default() {
        returned += take_gas_back(context, key, &file, &credential).await.map_err(warn).unwrap_or_default();
    }
    returned
}

/// The secrets of a key's former signers on this machine, with their files. A signer that the key has never named is
/// left out, since a batch that names it may be waiting.
async fn former_credentials(context: &Context, key: &SpendingKey) -> Result<Vec<(PathBuf, Credential)>> {
    let mut credentials = keys::all_credentials(&context.home, key)?;
    if credentials.is_empty() {
        return Ok(credentials);
    }
    let named = key.past_delegates().await?;
    let present = key.info().await?.signer;
    credentials.retain(|(_, credential)| {
        let signer = credential.signer().address();
        named.contains(&signer) && Some(signer) != present
    });
    Ok(credentials)
}

/// Sends a former signer's money for gas back to the key's owner. The secret is deleted unless its signer still has
/// tokens, which may be worth sending when gas is cheaper.
async fn take_gas_back(
    context: &Context,
    key: &SpendingKey,
    file: &Path,
    credential: &Credential,
) -> Result<GasMoney> {
    let signers_client =
        context.builder()?.dry_run(false).signer(credential.signer().clone()).connect().await?;
    let returned = signers_client.send_spare_gas_money(key.owner()).await?;
    let tokens = signers_client.balances().await?.tokens;
    if tokens.iter().all(|held| held.balance.units.is_zero()) {
        keys::delete_credential(file)?;
    } else if file == context.home.spending_key_file(key) {
        keys::set_credential_aside(&context.home, key)?;
    }
    Ok(returned)
}

/// Tells the owner what to hand over.
pub(super) fn explain_use(context: &Context, key: &SpendingKey, file: Option<&Path>) {
    context.output.note(&match file {
        Some(_) => format!(
            "to rent with it, put the line of its secret's file into {SPENDING_KEY_VARIABLE}, or that file's path \
             into {SPENDING_KEY_FILE_VARIABLE}"
        ),
        None => format!("its signer rents with it after setting `wallet = {}` in config.toml", key.wallet()),
    });
}
