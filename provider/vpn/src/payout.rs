//! Moves earnings from the exit's ledger to its owner, so that its key holds little.

use alloy::primitives::{Address, U256};
use anyhow::Result;
use iono_bindings::{IClassRewards, IERC20, IEscrow};
use iono_metered::cents;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::Token;

use crate::exit::Exit;

/// What waits for an account in escrow.
pub(crate) async fn ledger(chain: &Chain, account: Address, token: &Token) -> Result<U256> {
    let escrow = IEscrow::new(chain.book.escrow, &chain.rpc);
    let ledger = escrow.ledgerOf(account.into_word().into(), U256::from(token.id)).call().await;
    Ok(ledger.or_call("cannot read the ledger")?.net)
}

/// Pays out the earnings in each token, and names the exit's provider where rewards need that.
pub(crate) async fn pay_out(exit: &Exit) -> Result<()> {
    let client = exit.market.transactor().await?;
    // A token that refuses must not hold up the others. The first failure is returned.
    let mut outcome = name_provider(exit, client.chain()).await;
    for token in client.tokens().await?.0 {
        outcome = outcome.and(pay_out_token(exit, client.chain(), &token).await);
    }
    outcome
}

/// Moves a token from escrow to the exit's key, and from there to the payout account. Each step costs gas, so it
/// waits for `min_redeem_cents`.
async fn pay_out_token(exit: &Exit, chain: &Chain, token: &Token) -> Result<()> {
    let account = exit.key.address();
    let min_amount = cents(token, exit.settings.min_redeem_cents);
    if ledger(chain, account, token).await? >= min_amount {
        let call = IEscrow::cashOutCall { payee: account.into_word().into(), token: U256::from(token.id) };
        exit.send(chain.book.escrow, call).await?;
    }
    let payout = exit.settings.payout;
    let held = token.balance(chain, account).await?;
    if held >= min_amount && payout != account {
        exit.send(token.asset, IERC20::transferCall { to: payout, amount: held }).await?;
        tracing::info!(amount = %token.show(held), to = %payout, "paid out");
    }
    Ok(())
}

/// Lets the exit's fees count for its provider, in a market whose distributor of rewards has funds.
async fn name_provider(exit: &Exit, chain: &Chain) -> Result<()> {
    const UNREAD: &str = "cannot read the distributor";
    let Some(distributor) = chain.book.class_rewards else { return Ok(()) };
    let spon = IERC20::new(chain.book.spon, &chain.rpc);
    let funds = spon.balanceOf(distributor).call().await.or_call(UNREAD)?;
    let rewards = IClassRewards::new(distributor, &chain.rpc);
    let named = rewards.providerOf(exit.key.address()).call().await.or_call(UNREAD)?;
    let provider: U256 = exit.settings.provider.into();
    if funds.is_zero() || named == provider {
        return Ok(());
    }
    exit.send(distributor, IClassRewards::nameProviderCall { provider }).await
}
