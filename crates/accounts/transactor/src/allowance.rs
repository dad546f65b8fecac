//! Allows a contract to take tokens of the key: by a permit if the token supports it, else by an approval of the
//! exact amount.

use alloy::primitives::{Address, U256};
use iono_bindings::IERC20;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CallContext, Chain};
use iono_reader::token::Token;

use crate::paymaster::{GasPayment, TokenTariff};
use crate::permit::{self, SignedPermit};
use crate::tx::{Sender, Step, StepReceipt};

/// The number of transactions of a payment that needs an approval.
const APPROVAL_AND_PAYMENT: u64 = 2;

/// Allows `spender` to take `amount` in the next transaction. Returns the permit to send with it; `None` if the
/// allowance exists or was approved by a transaction here.
pub async fn permit_or_approve(
    chain: &Chain,
    sender: &Sender,
    token: &Token,
    spender: Address,
    amount: U256,
    sent: &mut Vec<StepReceipt>,
) -> Result<Option<SignedPermit>> {
    if allowance(chain, token, sender.address(), spender).await? >= amount {
        return Ok(None);
    }
    // A key that pays gas in this token may sign a permit for the paymaster too, which would use this permit's nonce.
    if sender.account().signs_permits() && tariff_in(chain, sender, token).await?.is_none() {
        let terms = permit::Terms::for_next_transaction(chain, spender, amount).await?;
        if let Some(signed) = permit::sign(chain, sender.account(), token, terms).await? {
            return Ok(Some(signed));
        }
    }
    approve(chain, sender, token, spender, amount, sent).await?;
    Ok(None)
}

/// The paymaster's tariff, if the sender pays its gas in this token.
async fn tariff_in(chain: &Chain, sender: &Sender, token: &Token) -> Result<Option<Box<TokenTariff>>> {
    if chain.gas_token() != Some(token.asset) || sender.account().local_key().is_none() {
        return Ok(None);
    }
    Ok(match GasPayment::of(chain, sender.address()).await? {
        GasPayment::Token(tariff) => Some(tariff),
        GasPayment::Ether | GasPayment::Sponsored => None,
    })
}

/// For a key that pays its gas in this token, refuses a payment that would leave too little for gas, before the
/// payment's first transaction has cost any. `transactions` is the number of transactions that the payment still takes.
pub async fn require_spendable(
    chain: &Chain,
    sender: &Sender,
    token: &Token,
    amount: U256,
    transactions: u64,
) -> Result<()> {
    let Some(tariff) = tariff_in(chain, sender, token).await? else { return Ok(()) };
    let account = sender.address();
    let held = token.balance(chain, account).await?;
    let spendable = tariff.spendable_in(chain.gas_costs().await?, held, transactions);
    if amount <= spendable {
        return Ok(());
    }
    let why = format!(
        "{account} has no ether, and so keeps {} for gas: it can pay at most {}, and {} are needed",
        token.show(held - spendable),
        token.show(spendable),
        token.show(amount),
    );
    Err(Error::new(ErrorKind::Funds, why).hint("pay less, or send more tokens to this address"))
}

/// Approves the amount if the allowance is too small, for contracts that take no permit.
pub async fn approve(
    chain: &Chain,
    sender: &Sender,
    token: &Token,
    spender: Address,
    amount: U256,
    sent: &mut Vec<StepReceipt>,
) -> Result<()> {
    let allowed = allowance(chain, token, sender.address(), spender).await?;
    if allowed >= amount {
        return Ok(());
    }
    require_spendable(chain, sender, token, amount, APPROVAL_AND_PAYMENT).await?;
    let step = |name, doing: String, amount| {
        Step::new(name, doing, token.asset, &IERC20::approveCall { spender, amount })
    };
    // Some tokens, such as USDT, refuse to change an allowance that is not zero.
    let call = IERC20::approveCall { spender, amount };
    if !allowed.is_zero() && !token.accepts(chain, sender.address(), &call).await? {
        let doing = format!("take back the allowance of {}", token.show(allowed));
        sent.extend(sender.send(step("revoke_approval", doing, U256::ZERO)).await?);
    }
    sent.extend(sender.send(step("approve", format!("approve {}", token.show(amount)), amount)).await?);
    Ok(())
}

async fn allowance(chain: &Chain, token: &Token, owner: Address, spender: Address) -> Result<U256> {
    let allowance = IERC20::new(token.asset, &chain.rpc).allowance(owner, spender).call().await;
    allowance.or_call(&format!("cannot read the allowance of {}", token.symbol))
}
