//! The methods of a client that lead to stakes, rewards and votes. `iono-staking` carries them out.

use iono_error::Result;
use iono_staking::earnings::{self, CashedOut, FeesCollected, Payee};
use iono_staking::governance::Governance;
use iono_staking::licenses::Licenses;
use iono_staking::light_nodes::LightNodes;
use iono_staking::rewards::Rewards;
use iono_staking::seizures::{self, StakeRefunded};
use iono_staking::staking::{self, Stakes, Staking};
use iono_staking::subnets::Subnets;

use super::Client;

impl Client {
    /// The licenses of Slark nodes; an error if the market has none.
    pub fn licenses(&self) -> Result<Licenses> {
        Licenses::of(&self.transactor)
    }

    /// The registry of light nodes; an error if the market has none.
    pub fn light_nodes(&self) -> Result<LightNodes> {
        LightNodes::of(&self.transactor)
    }

    /// The market's rewards; an error if it has none.
    pub async fn rewards(&self) -> Result<Rewards> {
        Rewards::of(&self.transactor).await
    }

    /// The subnets of light nodes.
    pub fn subnets(&self) -> Subnets {
        Subnets::of(&self.transactor)
    }

    /// The network's governor; an error if the market has none.
    pub async fn governance(&self) -> Result<Governance> {
        Governance::of(&self.transactor).await
    }

    /// Pays out a ledger in a token, or in the default one.
    pub async fn cash_out(&self, payee: Payee, token: Option<&str>) -> Result<CashedOut> {
        earnings::cash_out(&self.transactor, payee, token).await
    }

    /// Moves the fees from the providers' ledgers to the foundation's, and pays them out.
    pub async fn collect_fees(&self, token: Option<&str>) -> Result<FeesCollected> {
        earnings::collect_fees(&self.transactor, token).await
    }

    /// Claims what the account lost in all seizures that were given back. The foundation claims for its delegations too.
    pub async fn claim_refunds(&self) -> Result<StakeRefunded> {
        seizures::claim_refunds(&self.transactor).await
    }

    /// The account's stakes with providers.
    pub fn staking(&self) -> Staking {
        Staking::with_providers(&self.transactor)
    }

    /// The account's stakes with operators of the matching quorum.
    pub fn operator_staking(&self) -> Staking {
        Staking::with_operators(&self.transactor)
    }

    /// What the account has staked with providers, and what is unbonding.
    pub async fn stakes(&self) -> Result<Stakes> {
        staking::stakes(&self.transactor).await
    }
}
