//! Finds a market's *successor*, the market with newer contracts that is to replace it, and moves a tenant's free money
//! there. `docs/guides/next-market.md` is the manual.

use std::path::Path;
use std::time::Duration;

use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::{Amount, AmountOrAll};
pub use iono_reader::succession::{READ_INTERVAL, Succession, SuccessionStatus, spon_of_market};
use iono_transactor::tx::StepReceipt;
use serde::Serialize;

use crate::Client;
use crate::funds::{DepositTarget, free_balance, wallets_of};

/// The free money of an escrow account after a move.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct MovedFunds {
    /// One for each token that had a free balance, and that the next market takes.
    pub moved: Vec<MovedBalance>,
    /// The symbols of the tokens that stay, since the next market does not take them.
    pub not_taken: Vec<String>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// The free balance of one token, in the next market.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct MovedBalance {
    /// The token's symbol.
    pub token: String,
    /// What has moved.
    pub amount: Amount,
    /// The escrow account in the next market that has the money now.
    pub wallet: u64,
}

impl Client {
    /// The successor, for a program that only tells its user of it. The cache remembers for some hours that there is
    /// none, and a failed read counts as none.
    pub async fn succession_to_announce(&self) -> Option<Succession> {
        let book = &self.chain().book;
        let name = format!("no-successor-{}-{:x}", book.chain_id, book.access_manager);
        let note = self.cache().map(|cache| cache.join(name));
        if note.as_deref().and_then(age_of).is_some_and(|age| age < READ_INTERVAL) {
            return None;
        }
        let succession = self.chain().succession().await.ok()?;
        if let (None, Some(note)) = (succession, note) {
            // Without the note, the next command only reads again.
            let _ = iono_private_files::write_private(&note, b"");
        }
        succession
    }

    /// Moves the free balances of an escrow account to the market of `next`, a client with the same account. The tokens
    /// pass through that account, where an interruption leaves them.
    pub async fn move_funds(&self, next: &Self, wallet: Option<u64>) -> Result<MovedFunds> {
        let mut funds = MovedFunds::default();
        if self.wallet(wallet).is_none() && wallets_of(self.chain(), self.address().await?).await?.is_empty()
        {
            return Ok(funds);
        }
        let wallet = self.choose_wallet(wallet).await?;
        self.require_no_key_in_use(wallet).await?;
        // The escrow account in the next market is chosen first, so that nothing is withdrawn that has no place to go.
        let owned_there = wallets_of(next.chain(), next.address().await?).await?;
        let mut target = owned_there.first().map_or(DepositTarget::New, |own| DepositTarget::Wallet(*own));
        let next_tokens = next.tokens().await?;
        for token in &self.tokens().await?.0 {
            if free_balance(self.chain(), wallet, token).await?.is_zero() {
                continue;
            }
            if !next_tokens.0.iter().any(|taken| taken.enabled && taken.asset == token.asset) {
                funds.not_taken.push(token.symbol.clone());
                continue;
            }
            // The two markets may number their tokens differently.
            let asset = token.asset.to_string();
            let withdrawal = self.withdraw_amount(AmountOrAll::All, Some(&asset), Some(wallet), None).await?;
            let amount = withdrawal.withdrawn;
            let whole_tokens = token.plain(amount.units);
            let deposit = next.deposit(&whole_tokens, Some(&asset), target).await.map_err(|failure| {
                failure
                    .hint(format!("{amount} are in your account now, from which orders take what they lack"))
            })?;
            target = DepositTarget::Wallet(deposit.wallet);
            funds.moved.push(MovedBalance { token: token.symbol.clone(), amount, wallet: deposit.wallet });
            funds.transactions.extend(withdrawal.transactions);
            funds.transactions.extend(deposit.transactions);
        }
        Ok(funds)
    }

    /// The free money of a spending key pays for its service, its renewals and its signer's next orders.
    async fn require_no_key_in_use(&self, wallet: u64) -> Result<()> {
        let Some(key) = self.spending_key_of(wallet).await? else { return Ok(()) };
        if key.info().await?.signer.is_none() {
            return Ok(());
        }
        let name = key.name();
        let why =
            format!("escrow account {wallet} belongs to spending key {name}, whose leases need its money");
        Err(Error::new(ErrorKind::Refused, why).hint(format!(
            "nothing was sent; `iono service move` moves a service, and `iono spending-key revoke {name}` ends a key"
        )))
    }
}

fn age_of(file: &Path) -> Option<Duration> {
    file.metadata().ok()?.modified().ok()?.elapsed().ok()
}
