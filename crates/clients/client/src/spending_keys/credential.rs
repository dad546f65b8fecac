//! All that a signer needs to use a spending key, in one line of text.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use alloy::primitives::{Address, hex};
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::AddressBook;
use iono_error::{Error, ErrorKind, Result};
use zeroize::Zeroizing;

use super::SpendingKey;
use crate::builder::ClientBuilder;
use crate::client::Client;

/// The first field of the line, by which scanners for leaked secrets can find it.
const PREFIX: &str = "iono-spending-key";
/// Editors on Windows begin a file with it, and it stays when the file's content becomes a variable.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Wallets are numbered from one, so this marks a credential whose wallet is not known yet.
const NO_WALLET: u64 = 0;

/// The secret of a spending key's signer, with the market, the wallet and the token that it is for.
#[derive(Clone)]
pub struct Credential {
    chain_id: u64,
    escrow: Address,
    wallet: u64,
    token: u16,
    signer: PrivateKeySigner,
}

impl SpendingKey {
    /// The credential for this key, if `signer` is its signer.
    pub fn credential(&self, signer: PrivateKeySigner) -> Credential {
        let book = &self.client.chain().book;
        Credential {
            chain_id: book.chain_id,
            escrow: book.escrow,
            wallet: self.wallet(),
            token: self.token().id,
            signer,
        }
    }
}

impl Credential {
    /// The same secret without its wallet, so that nobody can rent with it yet. This is for a key whose creation is
    /// still to be signed, so that its wallet's number is only a prediction. A stranger may get that number first, and
    /// could then read the secrets of the leases that the signer orders from it.
    #[must_use]
    pub fn unconfirmed(self) -> Self {
        Self { wallet: NO_WALLET, ..self }
    }

    /// The signer.
    pub fn signer(&self) -> &PrivateKeySigner {
        &self.signer
    }

    /// The number of the key's escrow wallet.
    pub fn wallet(&self) -> u64 {
        self.wallet
    }

    /// The number of the key's token.
    pub fn token(&self) -> u16 {
        self.token
    }

    /// Fails on another market, where the wallet's number is a stranger's.
    pub fn check_market(&self, book: &AddressBook) -> Result<()> {
        if self.chain_id == book.chain_id && self.escrow == book.escrow {
            return Ok(());
        }
        let why = format!(
            "the spending key is for another market: that of chain {} with the escrow {}",
            self.chain_id, self.escrow
        );
        Err(Error::new(ErrorKind::Setup, why)
            .hint("name that market with `iono init`, or use a key of this one"))
    }

    /// The line, which contains the secret.
    pub fn reveal(&self) -> Zeroizing<String> {
        let Self { chain_id, escrow, wallet, token, signer } = self;
        let secret = Zeroizing::new(hex::encode(signer.to_bytes()));
        Zeroizing::new(format!("{PREFIX}:{chain_id}:{escrow:x}:{wallet}:{token}:{}", secret.as_str()))
    }

    fn parse(line: &str) -> Option<Self> {
        let line = line.trim_start_matches(BYTE_ORDER_MARK).trim();
        let fields: Vec<&str> = line.splitn(6, ':').collect();
        let [PREFIX, chain_id, escrow, wallet, token, secret] = fields[..] else { return None };
        Some(Self {
            chain_id: chain_id.parse().ok()?,
            escrow: escrow.parse().ok()?,
            wallet: wallet.parse().ok()?,
            token: token.parse().ok()?,
            signer: secret.parse().ok()?,
        })
    }
}

impl FromStr for Credential {
    type Err = Error;

    /// The error quotes nothing of the text.
    fn from_str(line: &str) -> Result<Self> {
        Self::parse(line).ok_or_else(|| {
            let fault = if line.trim().is_empty() { "empty" } else { "incomplete or damaged" };
            Error::new(ErrorKind::Setup, format!("the spending key is {fault}")).hint(format!(
                "give the whole line that `iono spending-key add` has written, which begins with `{PREFIX}:`"
            ))
        })
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credential").field("wallet", &self.wallet).finish_non_exhaustive()
    }
}

impl Client {
    /// The cache folder that the signers of the account's spending keys should use on this machine. It is the account's
    /// own, so that the report of the account's costs finds the signers' transactions there.
    pub fn signers_cache(&self) -> Option<&Path> {
        self.cache()
    }

    /// A builder for such a signer.
    pub fn builder_for_signer(&self, signer: PrivateKeySigner) -> ClientBuilder {
        let chain = self.chain();
        let builder = Self::builder([chain.url.clone()], chain.book.clone()).signer(signer);
        match self.signers_cache() {
            Some(folder) => builder.cache(folder),
            None => builder,
        }
    }
}

impl ClientBuilder {
    /// Signs as the signer of a spending key, and pays from its wallet in its token. It is an error if the key is for
    /// another market.
    pub fn credential(self, credential: &Credential) -> Result<Self> {
        credential.check_market(self.book())?;
        if credential.wallet() == NO_WALLET {
            return Err(Error::new(
                ErrorKind::Setup,
                "the spending key's secret was copied before the key existed",
            )
            .hint("its owner completes the file with `iono spending-key show NAME --unsigned-for ADDRESS`"));
        }
        let paying = self.wallet(credential.wallet()).token(credential.token().to_string());
        Ok(paying.signer(credential.signer().clone()))
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn random_credential(random: &mut StdRng) -> Credential {
        Credential {
            chain_id: random.random(),
            escrow: Address::new(random.random()),
            wallet: random.random(),
            token: random.random(),
            signer: PrivateKeySigner::from_bytes(&B256::new(random.random())).unwrap(),
        }
    }

    #[test]
    fn a_line_is_read_back_as_editors_save_it() {
        let credential = random_credential(&mut StdRng::seed_from_u64(1));
        let line = credential.reveal();
        let read: Credential = format!("\u{feff}{}\r\n", line.as_str()).parse().unwrap();
        assert_eq!(read.reveal(), line);
        assert!(!format!("{read:?}").contains(&hex::encode(&credential.signer.to_bytes()[..4])));
    }

    #[test]
    fn a_line_that_is_cut_off_is_refused() {
        let line = random_credential(&mut StdRng::seed_from_u64(2)).reveal();
        for length in 1..line.len() {
            let error = line[..length].parse::<Credential>().unwrap_err();
            assert_eq!(error.message, "the spending key is incomplete or damaged", "{length}");
        }
        assert_eq!("\n".parse::<Credential>().unwrap_err().message, "the spending key is empty");
    }

    #[test]
    fn no_error_about_a_damaged_line_shows_its_secret() {
        let mut random = StdRng::seed_from_u64(3);
        for _ in 0..500 {
            let credential = random_credential(&mut random);
            let mut line = credential.reveal().to_string();
            let damage = ["", ":", " ", "é", "\0", "99999999999999999999"][random.random_range(0..6)];
            let position = random.random_range(0..line.len());
            line.replace_range(position..=position, damage);
            let shown = format!("{:?}", line.parse::<Credential>());
            for part in credential.signer.to_bytes().chunks(8) {
                assert!(!shown.contains(&hex::encode(part)), "{shown}");
            }
        }
    }
}
