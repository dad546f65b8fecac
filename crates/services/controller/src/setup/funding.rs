//! Creates and fills a service's spending key. It pays only what the chain shows to be lacking, so it can be repeated.
//!
//! A controller never has the owner's key, so the owner has to give it three things in advance: a daily limit, a
//! deposit in the key's escrow account, and money for gas for its signer, the account with which it sends transactions.
//! `Funding::plan` works these out and refuses what cannot suffice before anything is paid. A host is the lease in
//! which a hosted controller runs, and is paid from the same key.

use alloy::primitives::{Address, U256};
use iono_client::chain::GasUse;
use iono_client::spending_keys::{GasBalance, GasFunder, GasMoney, GasTokens, KeyState, LEASE_GAS, Limits};
use iono_client::whole_price::{Dollars, Gas};
use iono_client::{ETHER_DECIMALS, Error, ErrorKind, Result};
use iono_primitives::Rate;
use iono_primitives::money::parse_decimal;
use iono_storage::NEW_VAULT_GAS;
use schemars::JsonSchema;
use serde::Serialize;

use super::draft::Draft;
use super::limit::{self, HostNeeds};
use super::payer::{Payer, PayingKey};
use super::request::{GasChoice, MoneyOptions};
use crate::groups;
use crate::service_key::ServiceKey;
use crate::signers::{SignerSecret, Signers};

/// Unless the owner names a deposit, it lasts for this many days at the daily limit.
const DEPOSIT_DAYS: u64 = 3;
/// What the owner sends for a new service, rounded up: the key, its claim, an approval, the deposit, the signer and its gas.
const SETUP_GAS: GasUse = GasUse { transactions: 6, gas: 600_000, new_slots: 30 };

/// What `up` has to send for a service's spending key.
pub struct Funding {
    payer: Payer,
    name: String,
    /// The key's limits, if they are new.
    limits: Option<Limits>,
    /// The highest price of a replica.
    replica_rate: Rate,
    deposit: U256,
    /// What a new signer gets for gas.
    full_gas: GasMoney,
    /// What the controller's signer lacks of a new signer's money for gas.
    missing_gas: GasMoney,
    /// The deposit and the signer's gas, in dollars.
    moved_dollars: Dollars,
    /// The most that the owner's own transactions cost.
    own_gas_dollars: Dollars,
    /// Why the daily limit may not suffice.
    warning: Option<String>,
}

/// What went from the owner's account to a service.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Funded {
    /// The whole tokens that went into the service's escrow account.
    pub deposit: String,
    /// The ether that went to the service's signer for gas.
    pub ether: String,
    /// The tokens that went to the service's signer for gas, beside the deposit.
    pub gas_tokens: Option<GasTokens>,
    /// The most that this has taken in dollars, with the owner's own gas. A vault's deposit is not in it.
    pub total_dollars: Dollars,
}

impl Funding {
    /// Plans the funding, and checks that the limit and the money suffice.
    pub async fn plan(payer: Payer, draft: &Draft, money: &MoneyOptions, host: HostNeeds) -> Result<Self> {
        let name = draft.description.name.clone();
        let mut funding = Self {
            payer,
            name,
            limits: None,
            replica_rate: draft.description.terms.max_rate,
            deposit: U256::ZERO,
            full_gas: GasMoney::default(),
            missing_gas: GasMoney::default(),
            moved_dollars: Dollars::default(),
            own_gas_dollars: Dollars::default(),
            warning: None,
        };
        let state = match &funding.payer.key {
            PayingKey::New => None,
            PayingKey::Own(_, state) => Some(state.clone()),
            // The owner of a given key sets its limit and fills it, so there is nothing to pay here.
            PayingKey::Given(_, state) => {
                let is_named_now = false;
                funding.warning =
                    limit::check(&funding.payer.token, draft, host, state.limits.daily, is_named_now)?;
                return Ok(funding);
            }
        };
        // The key has one highest rate for all its leases, so that has to admit both a replica and the host.
        let max_rate = draft.description.terms.max_rate.max(host.max_rate);
        let limits = funding.wanted_limits(state.as_ref(), money, max_rate).await?;
        let is_named_now = money.daily_limit.is_some() && !money.inherits_daily_limit;
        funding.warning = limit::check(&funding.payer.token, draft, host, limits.daily, is_named_now)?;
        let has_these_limits = state.as_ref().is_some_and(|state| state.limits == limits);
        if !has_these_limits {
            funding.limits = Some(limits);
        }

        let escrow_balance = state.as_ref().map_or(U256::ZERO, |state| state.free);
        funding.deposit = funding.missing_deposit(draft, money, limits.daily, escrow_balance).await?;

        // The funder is the owner's account, with what it can give for gas.
        let funder = funding.payer.client.gas_funder().await?;
        // Gas may be paid in the token of the deposit, and the same tokens must not be planned for both.
        let funder = funder.after_deposit(&funding.payer.token, funding.deposit)?;
        funding.full_gas = funding.wanted_gas(&funder, &money.gas, host).await?;
        // A new host gets a signer of its own, so the money of the present one does not count.
        let kept_signer = if host.is_new { None } else { state.and_then(|state| state.signer) };
        funding.missing_gas = funding.lacking_gas(&funder, kept_signer).await?;
        if funding.payments().is_some() {
            funding.count_in_dollars(owners_gas(draft, host)).await?;
        }
        Ok(funding)
    }

    /// Converts the planned payments, and the gas of the owner's own transactions, to dollars.
    async fn count_in_dollars(&mut self, own_gas: GasUse) -> Result<()> {
        let Payer { client, token, .. } = &self.payer;
        let rates = client.dollar_rates().await?;
        let own = client.highest_price(token, self.deposit, own_gas).await?;
        self.moved_dollars =
            rates.whole_price(token, self.deposit, Gas::from(&self.missing_gas)).total_dollars;
        self.own_gas_dollars = own.gas_dollars;
        Ok(())
    }

    /// The limits that the key should have. `state` is `None` for a key that is yet to be created.
    async fn wanted_limits(
        &self,
        state: Option<&KeyState>,
        money: &MoneyOptions,
        max_rate: Rate,
    ) -> Result<Limits> {
        let daily = money.daily_limit.as_deref().map(|text| self.payer.token.parse(text)).transpose()?;
        let Some(state) = state else {
            let daily = daily.ok_or_else(|| {
                Error::new(ErrorKind::Usage, "a new service needs --daily-limit").hint(format!(
                    "it is the most that the service can spend in 24 hours, in {}",
                    self.payer.token.symbol
                ))
            })?;
            return Ok(Limits { daily, max_rate: Some(max_rate), expires_at: None });
        };
        let (_, now) = self.payer.client.chain().head().await?;
        Ok(Limits {
            daily: daily.unwrap_or(state.limits.daily),
            // It is never lowered here, since running replicas and the version to go back to may have a higher rate.
            max_rate: state.limits.max_rate.map(|before| before.max(max_rate)),
            expires_at: state.limits.expires_at.filter(|_| !state.has_expired(now)),
        })
    }

    /// What the owner has to add to the key's escrow account, whose free balance is `escrow_balance`. Fails if the
    /// result would not allow an order, or if the owner lacks the tokens.
    async fn missing_deposit(
        &self,
        draft: &Draft,
        money: &MoneyOptions,
        daily_limit: U256,
        escrow_balance: U256,
    ) -> Result<U256> {
        let token = &self.payer.token;
        let owner = self.payer.account.address();
        let owners_balance = token.balance(self.payer.client.chain(), owner).await?;
        // The market asks for a free balance at each order, so the last of the first replicas has to find it too.
        let host_reserve = draft.description.terms.reserve;
        let needed_for_order = draft.order.wallet_needs.units + host_reserve;
        let first_replicas = U256::from(draft.description.replicas.min.max(1));
        let minimum_deposit = needed_for_order + draft.order.reserve.units * first_replicas;
        let target_balance = match &money.deposit {
            Some(text) => token.parse(text)?,
            None => {
                usual_deposit(daily_limit, minimum_deposit, owners_balance.saturating_add(escrow_balance))
            }
        };
        if target_balance < needed_for_order {
            let why = format!(
                "the market takes an order only from an escrow account with {}",
                token.show(needed_for_order)
            );
            return Err(Error::new(ErrorKind::Usage, why)
                .hint(format!("give a --deposit of {} or more", token.plain(minimum_deposit))));
        }
        let missing = refill(escrow_balance, target_balance, needed_for_order);
        if missing > owners_balance {
            let why = format!(
                "the service needs a deposit of {}, and {owner} holds {}",
                token.show(missing),
                token.show(owners_balance)
            );
            return Err(Error::new(ErrorKind::Funds, why).hint(
                "nothing is paid; send tokens to this address, or on a devnet or a testnet run `iono faucet`",
            ));
        }
        Ok(missing)
    }

    /// The money for gas to which a signer is filled: the sum that the owner has named, or else the usual one.
    async fn wanted_gas(&self, funder: &GasFunder, choice: &GasChoice, host: HostNeeds) -> Result<GasMoney> {
        let (named, rule) = match choice {
            GasChoice::Usual => {
                return Ok(host.unattended_gas.map_or_else(|| funder.usual(), |gas| funder.usual_for(gas)));
            }
            GasChoice::Modest => return Ok(funder.usual()),
            GasChoice::Ether(text) => {
                let wei = parse_decimal(text, ETHER_DECIMALS).unwrap_or_default();
                (GasMoney::ether(wei), "--gas is an amount of ether above zero, such as 0.02")
            }
            GasChoice::Tokens(text) => {
                let tokens = GasMoney::parse_tokens(self.payer.client.chain(), text).await?;
                (tokens, "--gas-tokens is an amount above zero, such as 2")
            }
        };
        if named.is_zero() { Err(Error::new(ErrorKind::Usage, rule)) } else { Ok(named) }
    }

    /// What the owner has to send to fill the signer for gas. `signer` is `None` if the controller gets a new one.
    async fn lacking_gas(&self, funder: &GasFunder, signer: Option<Address>) -> Result<GasMoney> {
        let signers_money = match signer {
            Some(signer) => GasBalance::read(self.payer.client.chain(), signer).await?.money,
            None => GasMoney::default(),
        };
        if funder.has_nothing() && signers_money.is_zero() {
            let owner = self.payer.account.address();
            let held = funder.held();
            let currency = held.token_in_use().unwrap_or("ether");
            let why =
                format!("the controller needs {currency} for gas, and {owner} has {held} beside the deposit");
            return Err(Error::new(ErrorKind::Funds, why)
                .hint(format!("nothing is paid; send {currency} to this address")));
        }
        let missing = self.full_gas.refill_of(&signers_money);
        funder.require(&missing)?;
        Ok(missing)
    }

    /// What the owner should know about the daily limit.
    pub fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
    }

    /// The spending key that pays for the service.
    pub fn payer(&self) -> &Payer {
        &self.payer
    }

    /// The tokens that the funding moves from the owner's account, in their smallest unit.
    pub fn deposit(&self) -> U256 {
        self.deposit
    }

    /// What a new signer gets for gas.
    pub fn gas(&self) -> &GasMoney {
        &self.full_gas
    }

    /// Whether the funding sets the key's limits.
    pub fn changes_limits(&self) -> bool {
        self.limits.is_some()
    }

    /// What the funding moves from the owner's account, if anything.
    pub fn payments(&self) -> Option<Funded> {
        let is_any = !self.deposit.is_zero() || !self.missing_gas.is_zero();
        is_any.then(|| Funded {
            deposit: self.payer.token.plain(self.deposit),
            ether: self.missing_gas.short_ether(),
            gas_tokens: self.missing_gas.gas_tokens(),
            total_dollars: self.moved_dollars + self.own_gas_dollars,
        })
    }

    /// One sentence for each thing that the funding will do.
    pub fn announcements(&self) -> Vec<String> {
        let name = &self.name;
        let token = &self.payer.token;
        let mut lines = Vec::new();
        if let Some(limits) = &self.limits {
            lines.push(format!("the spending key {name} gets a limit of {} a day", token.show(limits.daily)));
            let price = token.hourly(self.replica_rate).exact();
            lines.push(format!("a replica costs at most {price}"));
        }
        if !self.deposit.is_zero() {
            lines.push(format!("{} go from your account to its escrow account", token.show(self.deposit)));
        }
        if !self.missing_gas.is_zero() {
            lines.push(format!("{} go to the controller, for gas", self.missing_gas));
        }
        if let Some(Funded { total_dollars, .. }) = self.payments() {
            lines.push(format!(
                "that is at most {total_dollars} in all, with {} for your own gas",
                self.own_gas_dollars
            ));
            lines.push(format!("`iono service down {name}` returns what is left"));
        }
        lines
    }

    /// Creates the key or sets its limits, fills its escrow account, and lists the service on the chain.
    pub async fn carry_out(&self) -> Result<ServiceKey> {
        let client = &self.payer.client;
        let service = match (self.payer.service(), self.limits) {
            (Some(service), None) => service.clone(),
            (Some(service), Some(limits)) => {
                service.key.set_limits(limits).await?;
                service.clone()
            }
            (None, Some(limits)) => {
                // Its signers are derived from its address, so it starts without one.
                let key =
                    client.create_spending_key(&self.name, &self.payer.token, Address::ZERO, limits).await?;
                ServiceKey::new(client, &self.name, key)
            }
            (None, None) => unreachable!("the plan for a new key has its limits"),
        };
        // This comes before the deposit, so that `iono service ls` shows all services that hold money.
        if !groups::is_live(service.claim().await?) {
            service.key.claim_group(groups::replicas(&self.name), groups::FUNDED).await?;
        }
        if !self.deposit.is_zero() {
            service.key.deposit(self.deposit).await?;
        }
        Ok(service)
    }

    /// The secret for a controller on this machine. Its signer has rights and gas afterwards.
    pub async fn local_signer(&self, service: &ServiceKey) -> Result<SignerSecret> {
        let Payer { client, account, .. } = &self.payer;
        if !self.payer.is_owner() {
            return Ok(SignerSecret::new(account.clone()));
        }
        let signers = Signers::new(account.clone(), service);
        let Some(secret) = signers.current().await? else {
            return signers.replace(client, &self.full_gas).await;
        };
        client.send_gas_money(secret.address(), &self.missing_gas).await?;
        Ok(secret)
    }
}

/// What the owner sends for the key, for the order of a new host, and for a vault that may be new.
fn owners_gas(draft: &Draft, host: HostNeeds) -> GasUse {
    let snapshots = draft.description.snapshots.as_ref();
    let may_create_vault = snapshots.is_some_and(|snapshots| snapshots.credential.is_empty());
    let mut sum = SETUP_GAS;
    if host.is_new {
        sum += LEASE_GAS;
    }
    if may_create_vault {
        sum += NEW_VAULT_GAS;
    }
    sum
}

/// The deposit for some days at the limit. It takes at most half of the owner's tokens, unless the service needs more.
fn usual_deposit(daily_limit: U256, minimum: U256, owners_tokens: U256) -> U256 {
    let for_days = daily_limit.saturating_mul(U256::from(DEPOSIT_DAYS)).saturating_add(minimum);
    for_days.min(owners_tokens / U256::from(2)).max(minimum)
}

/// What fills a balance again. Nothing is added while half is left, so that the same command pays only once.
fn refill(balance: U256, full: U256, needed: U256) -> U256 {
    let is_low = balance < needed || balance < full / U256::from(2);
    if is_low { full.saturating_sub(balance) } else { U256::ZERO }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_deposit_leaves_the_owner_half() {
        // The daily limit, the minimum deposit, the owner's tokens, and the deposit.
        for [daily, minimum, held, expected] in
            [[20, 18, 1_000, 78], [20, 18, 100, 50], [20, 18, 20, 18], [20, 18, 0, 18]]
        {
            assert_eq!(
                usual_deposit(U256::from(daily), U256::from(minimum), U256::from(held)),
                U256::from(expected)
            );
        }
    }

    #[test]
    fn only_a_low_balance_is_filled_again() {
        // The balance, the full one, what an order needs, and the payment.
        for [balance, full, needed, expected] in [
            [0, 80, 15, 80],
            [75, 80, 15, 0],
            [40, 80, 15, 0],
            [39, 80, 15, 41],
            [14, 20, 15, 6],
            [90, 80, 15, 0],
        ] {
            assert_eq!(
                refill(U256::from(balance), U256::from(full), U256::from(needed)),
                U256::from(expected)
            );
        }
    }
}
