//! The accounts with which a service's controllers sign.
//!
//! They are derived from the owner's key and a counter. So the owner finds the present one on any computer, and can take
//! back what all of them have for gas. A signer is never named twice, since its secret may be known.

use std::fmt;
use std::path::Path;

use alloy::primitives::{Address, B256, Keccak256};
use iono_client::spending_keys::GasMoney;
use iono_client::{Client, Error, ErrorKind, PrivateKeySigner, Result};
use zeroize::Zeroizing;

use crate::service_key::ServiceKey;

/// Keeps these secrets apart from all else that is derived from the owner's key.
const DERIVATION_CONTEXT: &[u8] = b"Ionosphere service signer 1";
/// The largest number of signers that one spending key has in its life.
const MAX_SIGNERS: u32 = 1_024;

/// The secret with which a controller signs.
#[derive(Clone)]
pub struct SignerSecret(PrivateKeySigner);

impl SignerSecret {
    pub(crate) fn new(signer: PrivateKeySigner) -> Self {
        Self(signer)
    }

    /// Reads a file with what [`SignerSecret::to_hex`] gives.
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = Zeroizing::new(iono_private_files::read_text(path, ErrorKind::Setup)?);
        text.trim().parse().map(Self).map_err(|_| {
            Error::new(ErrorKind::Setup, format!("{} has no signer's secret", path.display()))
                .hint("`iono service up` writes it again")
        })
    }

    /// The address of the signer's account.
    pub fn address(&self) -> Address {
        self.0.address()
    }

    /// The secret in hexadecimal, as its file has it.
    pub fn to_hex(&self) -> Zeroizing<String> {
        Zeroizing::new(hex::encode(self.0.to_bytes()))
    }

    /// The private key that signs.
    pub fn signer(&self) -> PrivateKeySigner {
        self.0.clone()
    }
}

impl fmt::Debug for SignerSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the secret of {}", self.address())
    }
}

/// What signers have sent back to the owner.
#[derive(Debug, Default)]
pub(crate) struct ReturnedGas {
    pub(crate) money: GasMoney,
    pub(crate) failures: Vec<String>,
}

/// The signers of a service's own spending key.
pub struct Signers {
    owner: PrivateKeySigner,
    service: ServiceKey,
}

impl Signers {
    /// The signers that the owner of the service's key derives.
    pub fn new(owner: PrivateKeySigner, service: &ServiceKey) -> Self {
        Self { owner, service: service.clone() }
    }

    fn all(&self) -> impl Iterator<Item = SignerSecret> {
        let chain_id = self.service.client.chain().book.chain_id;
        (0..MAX_SIGNERS)
            .filter_map(move |count| derive(&self.owner, chain_id, self.service.key.contract(), count))
    }

    /// The key's present signer. This is `None` if the key is revoked, or if its signer is not one of these.
    pub async fn current(&self) -> Result<Option<SignerSecret>> {
        let Some(signer) = self.service.key.info().await?.signer else { return Ok(None) };
        Ok(self.all().find(|secret| secret.address() == signer))
    }

    /// Names a signer that nobody knows yet, and gives it money for gas. The former ones lose their rights and their money.
    pub async fn replace(&self, client: &Client, gas: &GasMoney) -> Result<SignerSecret> {
        let used = self.used().await?;
        let fresh = self.all().nth(used.len()).ok_or_else(|| {
            Error::new(ErrorKind::Failed, format!("the service has had {MAX_SIGNERS} signers"))
                .hint("end it, and start it under another name")
        })?;
        self.service.key.set_signer(fresh.address()).await?;
        client.send_gas_money(fresh.address(), gas).await?;
        // `down` tries again, and reports what fails then.
        self.take_back_gas(&used).await;
        Ok(fresh)
    }

    /// Sends what all signers have for gas to the owner.
    pub(crate) async fn return_gas(&self) -> Result<ReturnedGas> {
        Ok(self.take_back_gas(&self.used().await?).await)
    }

    /// Takes back the signers' money for gas. Whoever knows a former signer's secret can make its transfer fail, so a
    /// failure stops nothing else.
    async fn take_back_gas(&self, secrets: &[SignerSecret]) -> ReturnedGas {
        let mut returned = ReturnedGas::default();
        for secret in secrets {
            let builder = self.service.client.builder_for_signer(secret.signer());
            let transfer =
                async { builder.connect().await?.send_spare_gas_money(self.owner.address()).await };
            match transfer.await {
                Ok(money) => returned.money += money,
                Err(error) => {
                    returned
                        .failures
                        .push(format!("{} still has its money for gas: {error}", secret.address()));
                }
            }
        }
        returned
    }

    /// The signers that the key has ever named, which are the first ones in the order of derivation. Balances and
    /// nonces would not show which were used: a signer with a sponsor holds nothing, and one with tokens can give them
    /// away by a permit, without a transaction of its own.
    async fn used(&self) -> Result<Vec<SignerSecret>> {
        let named = self.service.key.past_delegates().await?;
        Ok(self.all().take_while(|secret| named.contains(&secret.address())).collect())
    }
}

/// Derives the signer with this number. `None` if the hash is no valid secret, which happens once in 2^128.
fn derive(
    owner: &PrivateKeySigner,
    chain_id: u64,
    key_contract: Address,
    count: u32,
) -> Option<SignerSecret> {
    let mut hasher = Keccak256::new();
    hasher.update(DERIVATION_CONTEXT);
    hasher.update(owner.to_bytes());
    hasher.update(chain_id.to_be_bytes());
    hasher.update(key_contract);
    hasher.update(count.to_be_bytes());
    let secret: B256 = hasher.finalize();
    PrivateKeySigner::from_bytes(&secret).ok().map(SignerSecret)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_derivation_never_changes() {
        let owner = PrivateKeySigner::from_bytes(&B256::repeat_byte(7)).unwrap();
        let secret = derive(&owner, 1, Address::repeat_byte(9), 2).unwrap();
        let input = [
            b"Ionosphere service signer 1".as_slice(),
            &[7; 32],
            &[0, 0, 0, 0, 0, 0, 0, 1],
            &[9; 20],
            &[0, 0, 0, 2],
        ];
        assert_eq!(*secret.to_hex(), hex::encode(alloy::primitives::keccak256(input.concat())));
    }
}
