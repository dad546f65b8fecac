//! Spending keys: contracts that each own one escrow wallet, from which a signer rents within a daily limit.
//!
//! A client whose wallet belongs to a spending key sends the tenant's calls to that contract, so orders and leases work
//! as with any other wallet. `docs/guides/spending-keys.md` is the manual.

mod batch;
mod credential;
mod directory;
mod gas;
mod gas_balance;
mod gas_funder;
mod gas_money;
mod groups;
pub(crate) mod limits;
mod marks;
mod money;
mod refusal;
mod renewal;
mod routing;

use alloy::primitives::{Address, U256};
use iono_bindings::ILeaseAccess::{DelegateSet, walletDelegatesCall};
use iono_bindings::{ISpendingKey, KeyInfo};
pub use iono_error::KeyRefusal;
use iono_error::Result;
use iono_primitives::Rate;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::Token;
use iono_transactor::tx::{Step, StepReceipt};

pub use self::batch::KeyBatch;
pub use self::credential::Credential;
pub use self::directory::check_key_name;
pub(crate) use self::directory::{contract_of, wallets_open_to};
pub use self::gas::LEASE_GAS;
pub use self::gas_balance::{GasBalance, LOW_GAS_LEASES};
pub use self::gas_funder::GasFunder;
pub use self::gas_money::{GasMoney, GasTokens, describe_gas};
pub use self::groups::{Group, HOST_GROUP_PREFIX, REPLICAS_GROUP_PREFIX, group_id, group_name};
pub use self::limits::{KeyState, Limits};
pub use self::money::{KeptFunds, WithdrawnAll};
pub use self::renewal::{RenewalState, RenewalStatus, RenewalTerms};
pub(crate) use self::routing::route;
use crate::client::Client;
use crate::key_facts::KeyFacts;
pub use crate::renewal_plan::RenewalPlan;

/// A handle of a spending key. It acts as the account of the client that gave it.
#[derive(Debug, Clone)]
pub struct SpendingKey {
    pub(crate) client: Client,
    facts: KeyFacts,
}

impl SpendingKey {
    /// The name that the spending key's owner has given it.
    pub fn name(&self) -> &str {
        &self.facts.name
    }

    /// The chain of the spending key's contract.
    pub fn chain_id(&self) -> u64 {
        self.client.chain().book.chain_id
    }

    /// The spending key's contract, which owns the wallet.
    pub fn contract(&self) -> Address {
        self.facts.contract
    }

    /// The account that sets the spending key's limits, and alone can withdraw.
    pub fn owner(&self) -> Address {
        self.facts.owner
    }

    /// The number of the spending key's escrow wallet.
    pub fn wallet(&self) -> u64 {
        self.facts.wallet
    }

    /// The only token in which the spending key's signer pays.
    pub fn token(&self) -> &Token {
        &self.facts.token
    }

    /// Whether it is the one that [`Client::renewal_key`] gives its owner.
    pub fn is_renewal_key(&self) -> bool {
        self.name().starts_with(directory::RENEWAL_PREFIX)
    }

    /// The spending key's signer, limits and funds now.
    pub async fn info(&self) -> Result<KeyState> {
        let info = read_info(self.client.chain(), self.contract()).await?;
        Ok(KeyState::from_info(&info))
    }

    /// Replaces the spending key's limits. What was spent in the last day still counts.
    pub async fn set_limits(&self, limits: Limits) -> Result<StepReceipt> {
        self.client.send(self.limits_step(limits)).await
    }

    /// Replaces the spending key's signer. The former one loses all rights, and all renewals of its leases end.
    pub async fn set_signer(&self, signer: Address) -> Result<StepReceipt> {
        self.client.send(self.signer_step(signer)).await
    }

    /// All accounts that have ever had rights to the spending key's leases: its owner, and each signer that it has had.
    pub async fn past_delegates(&self) -> Result<Vec<Address>> {
        let chain = self.client.chain();
        let wallet = U256::from(self.wallet());
        let page = |from| walletDelegatesCall { wallet, from: U256::from(from) };
        if let Some(accounts) = chain.list(chain.book.lease_access, page).await? {
            return Ok(accounts);
        }
        // Markets of early releases have no such list.
        let topics = [Some(wallet.into()), None, None];
        let named = chain.all_events::<DelegateSet>(chain.book.lease_access, topics).await?;
        Ok(named.iter().map(|(event, _)| event.delegate).collect())
    }

    /// Leaves the spending key without a signer. Its leases run until their paid time ends, and its money stays in its
    /// wallet.
    pub async fn revoke(&self) -> Result<StepReceipt> {
        self.set_signer(Address::ZERO).await
    }

    /// Makes any call in the name of the spending key's contract. Only the owner may.
    pub async fn execute(&self, step: Step) -> Result<StepReceipt> {
        self.client.send(routing::through_execute(self.contract(), step)).await
    }

    fn limits_step(&self, limits: Limits) -> Step {
        let call = ISpendingKey::setLimitsCall { limits: limits.for_contract() };
        let doing = format!("change the limits of spending key {}", self.name());
        Step::new("set_limits", doing, self.contract(), &call)
    }

    fn signer_step(&self, signer: Address) -> Step {
        let call = ISpendingKey::setSignerCall { signer };
        let doing = format!("change the signer of spending key {}", self.name());
        Step::new("set_signer", doing, self.contract(), &call)
    }

    /// Fails unless the client's account may lock `amount` for a lease at this rate. The contract would refuse too, but
    /// its errors know neither whole tokens nor the key's name.
    pub(crate) async fn check_spending(&self, rate: Rate, amount: U256) -> Result<()> {
        if self.is_used_by_owner().await? {
            return Ok(());
        }
        let state = self.signers_state().await?;
        if state.limits.max_rate.is_some_and(|highest| rate > highest) {
            return Err(self.rate_too_high(&state));
        }
        if amount > state.left() {
            return Err(self.over_limit(&state, amount));
        }
        Ok(())
    }

    /// The contract would refuse too, but its error does not name the key, which may be another than the caller's own.
    async fn require_owner_or_signer(&self) -> Result<()> {
        let account = self.client.address().await?;
        if account == self.owner() {
            return Ok(());
        }
        let state = self.info().await?;
        if state.signer == Some(account) { Ok(()) } else { Err(self.not_signer(&state, account)) }
    }

    /// The spending key's state; an error unless the client's account is its signer, and it has not expired.
    pub(crate) async fn signers_state(&self) -> Result<KeyState> {
        let account = self.client.address().await?;
        let state = self.info().await?;
        if state.signer != Some(account) {
            return Err(self.not_signer(&state, account));
        }
        if state.limits.expires_at.is_some() {
            let (_, now) = self.client.chain().head().await?;
            if state.has_expired(now) {
                return Err(self.expired());
            }
        }
        Ok(state)
    }

    pub(crate) async fn is_used_by_owner(&self) -> Result<bool> {
        Ok(self.client.address().await? == self.owner())
    }
}

async fn read_info(chain: &Chain, contract: Address) -> Result<KeyInfo> {
    ISpendingKey::new(contract, &chain.rpc).info().call().await.or_call("cannot read a spending key")
}
