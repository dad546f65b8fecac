//! Wins the provider's share of the traffic pool back, when that is worth the gas.

use alloy::primitives::U256;
use alloy::sol_types::SolCall as _;
use iono_bindings::ITrafficPool;
use iono_storage_api::FundView;

use crate::node::Node;

impl Node {
    /// For the token of this fund. It takes one step in each round: enters the board, closes the cycle, or claims.
    pub(crate) async fn collect_prizes(&self, view: &FundView) -> anyhow::Result<()> {
        let chain = self.market.client().await?.chain();
        let Some(address) = chain.book.traffic_pool else { return Ok(()) };
        let pool = ITrafficPool::new(address, &chain.rpc);
        let (token, provider) = (U256::from(view.token.id), U256::from(self.settings.provider));
        let (standing, least) =
            (pool.standingOf(token, provider).call().await?, view.cents(self.settings.min_redeem_cents));
        let data = if standing.unclaimed >= least {
            ITrafficPool::claimCall { token, provider }.abi_encode()
        } else if standing.credit < least {
            return Ok(());
        } else if pool.boardOf(token).call().await?.iter().any(|entry| U256::from(entry.provider) == provider)
        {
            let call = pool.closeCycle(token);
            // The cycle may not be over.
            let Ok(_) = call.call().await else { return Ok(()) };
            call.calldata().to_vec()
        } else {
            let call = pool.enter(token, provider);
            // The board may be full.
            let Ok(_) = call.call().await else { return Ok(()) };
            call.calldata().to_vec()
        };
        let intent = format!("pool:{}", alloy::hex::encode(&data));
        self.sender.submit_again(&intent, address, data.into()).await?;
        Ok(())
    }
}
