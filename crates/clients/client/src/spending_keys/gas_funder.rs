//! What an owner gives a signer for gas, and takes back. An owner gives what it pays gas with itself: ether, the
//! paymaster's token, or nothing where a sponsor pays.

use alloy::primitives::{Address, U256};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{GasCosts, GasUse};
use iono_reader::token::Token;
use iono_transactor::paymaster::GasPayment;

use super::gas::{affordable, allowance};
use super::{GasBalance, GasMoney, LEASE_GAS};
use crate::client::Client;

/// An allowance of tokens lasts at this many times the present price of gas, as one of ether does.
const PRICE_MARGIN: u64 = 2;

/// The owner of a spending key, as the source of its signer's money for gas.
#[derive(Debug, Clone)]
pub struct GasFunder {
    owner: Address,
    payment: GasPayment,
    costs: GasCosts,
    /// What it has, without the tokens that it needs for its own gas.
    held: GasMoney,
    /// The contract of the token that the paymaster takes.
    gas_token: Option<Address>,
}

impl Client {
    /// Reads how the account pays gas, what it has for that, and the price of gas.
    pub async fn gas_funder(&self) -> Result<GasFunder> {
        let chain = self.chain();
        let owner = self.address().await?;
        let (payment, costs, balance) = tokio::try_join!(
            GasPayment::of(chain, owner),
            chain.gas_costs(),
            GasBalance::read(chain, owner)
        )?;
        let mut held = balance.money;
        if let GasPayment::Token(tariff) = &payment {
            held.tokens = Some(tariff.token.amount(tariff.spendable(costs, held.token_units())));
        }
        let gas_token = chain.gas_token();
        Ok(GasFunder { owner, payment, costs, held, gas_token })
    }

    /// Sends a sum of the account. A part that is zero takes no transaction.
    pub async fn send_gas_money(&self, to: Address, money: &GasMoney) -> Result<()> {
        if !money.wei.is_zero() {
            self.send_ether(to, money.wei).await?;
        }
        if !money.token_units().is_zero() {
            self.send_gas_token(to, money.token_units()).await?;
        }
        Ok(())
    }

    /// Sends all of the account's money for gas but for a small rest, and returns what it has sent.
    pub async fn send_spare_gas_money(&self, to: Address) -> Result<GasMoney> {
        let held = GasBalance::read(self.chain(), self.address().await?).await?.money;
        let mut sent = GasMoney::default();
        // The tokens go first, since the ether may pay for their transfer.
        if !held.token_units().is_zero() {
            sent.tokens = Some(self.send_spare_gas_token(to).await?);
        }
        if !held.wei.is_zero() {
            sent.wei = self.send_spare_ether(to).await?;
        }
        Ok(sent)
    }
}

impl GasFunder {
    /// The owner as it will be after a deposit. It is an error if that takes the tokens for the owner's own gas.
    pub fn after_deposit(mut self, token: &Token, units: U256) -> Result<Self> {
        let Some(spare) = self.held.tokens.as_mut().filter(|_| self.gas_token == Some(token.asset)) else {
            return Ok(self);
        };
        if units > spare.units && matches!(self.payment, GasPayment::Token(_)) {
            let why = format!(
                "the deposit is {}, and {} can spare {spare}, since it pays its gas with the rest",
                token.show(units),
                self.owner
            );
            return Err(Error::new(ErrorKind::Funds, why)
                .hint("nothing was sent; send tokens to this address, or deposit less"));
        }
        spare.units = spare.units.saturating_sub(units);
        Ok(self)
    }

    /// The sum for about 25 leases at the present price.
    pub fn allowance(&self) -> GasMoney {
        self.money(self.allowance_units())
    }

    /// What a signer gets unless its owner names a sum: the allowance, or at most a quarter of what the owner has.
    pub fn usual(&self) -> GasMoney {
        self.money(affordable(self.allowance_units(), self.held_units()))
    }

    /// The usual sum for a signer that is to pay for these transactions, which is higher if they cost more than the
    /// allowance.
    pub fn usual_for(&self, transactions: GasUse) -> GasMoney {
        let wanted = self.payment.expected(self.costs, transactions).units.max(self.allowance_units());
        self.money(affordable(wanted, self.held_units()))
    }

    /// Whether the owner has nothing from which a signer's gas could be paid.
    pub fn has_nothing(&self) -> bool {
        self.held.is_zero() && !matches!(self.payment, GasPayment::Sponsored)
    }

    /// Fails unless the owner has this sum.
    pub fn require(&self, money: &GasMoney) -> Result<()> {
        if money.lacking_in(&self.held).is_zero() {
            return Ok(());
        }
        let Self { owner, held, .. } = self;
        let advice = match held.token_in_use() {
            Some(symbol) if !money.wei.is_zero() => format!("--gas-tokens gives {symbol} in place of ether"),
            _ => "send more to this address, or name a smaller sum".to_owned(),
        };
        let why = format!("the signer is to get {money} for gas, and {owner} has {held} to spare");
        Err(Error::new(ErrorKind::Funds, why).hint(format!("nothing was sent; {advice}")))
    }

    /// What the owner has to spare for gas.
    pub fn held(&self) -> &GasMoney {
        &self.held
    }

    fn allowance_units(&self) -> U256 {
        allowance(match self.payment {
            // What a paymaster takes in advance comes back at once, so the signer need not have it for each lease.
            GasPayment::Token(_) => {
                self.payment.expected(self.costs, LEASE_GAS).units * U256::from(PRICE_MARGIN)
            }
            GasPayment::Ether | GasPayment::Sponsored => self.payment.required(self.costs, LEASE_GAS).units,
        })
    }

    fn held_units(&self) -> U256 {
        match self.payment {
            GasPayment::Token(_) => self.held.token_units(),
            GasPayment::Ether | GasPayment::Sponsored => self.held.wei,
        }
    }

    fn money(&self, units: U256) -> GasMoney {
        match &self.payment {
            GasPayment::Ether => GasMoney::ether(units),
            GasPayment::Token(tariff) => GasMoney::tokens(tariff.token.amount(units)),
            GasPayment::Sponsored => GasMoney::default(),
        }
    }
}
