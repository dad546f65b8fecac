//! Moves earnings from the exit's ledger to its owner, so that its key holds little.

use alloy::primitives::{Address, U256};
use anyhow::Result;
use iono_bindings::{IClassRewards, IERC20, IEscrow};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::token::Token;
use iono_metered::cents;

use crate::exit::Exit;

/// What waits for an account in escrow.
pub(crate) async fn ledger(chain: &Chain, account: Address, token: &Token) -> Result<U256> {
    let escrow = IEscrow::new(chain.book.escrow, &chain.rpc);
    let ledger = escrow.ledgerOf(account.into_word().into(), U256::from(token.id)).call().await;
    Ok(ledger.or_call("cannot read the ledger")?.net)
}

impl Exit {
    pub(crate) async fn pay_out(&self) -> Result<()> {
        let (client, account) = (self.market.client().await?, self.key.address());
        // A token that refuses must not hold up the others.
        let mut outcome = self.name_provider(client.chain()).await;
        for token in client.tokens().await?.0 {
            let (chain, least) = (client.chain(), cents(&token, self.settings.min_redeem_cents));
            let paid = async {
                if ledger(chain, account, &token).await? >= least {
                    let call = IEscrow::cashOutCall {
                        payee: account.into_word().into(),
                        token: U256::from(token.id),
                    };
                    self.send(chain.book.escrow, call).await?;
                }
                let held = token.balance(chain, account).await?;
                if held >= least && self.settings.payout != account {
                    self.send(token.asset, IERC20::transferCall { to: self.settings.payout, amount: held })
                        .await?;
                    tracing::info!(amount = %token.show(held), to = %self.settings.payout, "paid out");
                }
                Ok(())
            };
            outcome = outcome.and(paid.await);
        }
        outcome
    }

    /// Lets the exit's fees count for its provider, in a market whose distributor has funds.
    async fn name_provider(&self, chain: &Chain) -> Result<()> {
        let Some(at) = chain.book.class_rewards else { return Ok(()) };
        let (provider, cannot) = (U256::from(self.settings.provider), "cannot read the distributor");
        let funds = IERC20::new(chain.book.spon, &chain.rpc).balanceOf(at).call().await.or_call(cannot)?;
        let named =
            IClassRewards::new(at, &chain.rpc).providerOf(self.key.address()).call().await.or_call(cannot)?;
        if funds.is_zero() || named == provider {
            return Ok(());
        }
        self.send(at, IClassRewards::nameProviderCall { provider }).await
    }
}
