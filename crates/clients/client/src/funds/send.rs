//! Sends tokens of the account to another account, outside escrow.

use alloy::primitives::Address;
use iono_bindings::{AddressBook, IERC20};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::Amount;
use iono_reader::token::Token;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::client::Client;

/// Tokens that were sent to another account.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct TokensSent {
    /// The account that has sent the tokens.
    pub from: Address,
    /// The account that has received the tokens.
    pub to: Address,
    /// The token's symbol.
    pub token: String,
    /// How much was sent.
    pub sent: Amount,
    /// What the sender has left.
    pub balance: Amount,
    /// What was sent to the chain.
    pub transactions: Vec<StepReceipt>,
}

impl Client {
    /// Sends an amount of whole tokens to another account. Refuses receivers at which they would be lost.
    pub async fn send_tokens(&self, to: Address, amount: &str, token: Option<&str>) -> Result<TokensSent> {
        let chain = self.chain();
        let tokens = self.tokens().await?;
        let token = self.pick_token(&tokens, token)?;
        let amount = token.parse(amount)?;
        if amount.is_zero() {
            return Err(Error::new(ErrorKind::Usage, "the amount is zero"));
        }
        check_receiver(&chain.book, token, to)?;

        let sender = self.sender().await?;
        let _funds = self.lock_funds().await;
        let before = token.balance(chain, sender.address()).await?;
        token.check_balance(sender.address(), before, amount)?;
        let call = IERC20::transferCall { to, amount };
        let doing = format!("send {} to {to}", token.show(amount));
        let receipt = sender.send_last(Step::new("send", doing, token.asset, &call)).await?;
        // It is paid: an error would make the caller pay again.
        let balance = token.balance(chain, sender.address()).await.unwrap_or(before.saturating_sub(amount));
        Ok(TokensSent {
            from: sender.address(),
            to,
            token: token.symbol.clone(),
            sent: token.amount(amount),
            balance: token.amount(balance),
            transactions: vec![receipt],
        })
    }
}

/// Tokens that are sent to a contract of the market are lost, but for SPON that fills the distributor or a pool.
fn check_receiver(book: &AddressBook, token: &Token, to: Address) -> Result<()> {
    if to.is_zero() {
        let why = "the zero address belongs to nobody: what is sent there is lost";
        return Err(Error::new(ErrorKind::Usage, why));
    }
    let pools = [book.class_rewards, book.insurance_fund, book.support_fund, book.app_mining];
    if token.spon && pools.contains(&Some(to)) {
        return Ok(());
    }
    let Some(name) = book.name_of(to) else { return Ok(()) };
    let why = format!("{to} is the contract of {name}: what is sent there is lost");
    Err(Error::new(ErrorKind::Usage, why)
        .hint("`iono deposit` pays into escrow, `iono stake add` stakes SPON"))
}
