//! Moves the token in which keys without ether pay their gas.

use alloy::primitives::{Address, U256};
use iono_bindings::IERC20;
use iono_chain::{GasCosts, GasUse};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::Amount;
use iono_reader::token::Token;
use iono_transactor::paymaster::{GasPayment, TokenTariff};
use iono_transactor::tx::{Step, StepReceipt};

use crate::client::Client;

/// The limit of a transfer to an account that has none of the token.
const TRANSFER_GAS_LIMIT: GasUse = GasUse { transactions: 1, gas: 100_000, new_slots: 4 };
/// An account keeps this multiple of what its last transfer needs, since a bundler's price can be above the chain's.
const TRANSFER_RESERVE_MULTIPLE: u64 = 2;

impl Client {
    /// Sends an amount of that token, in its smallest unit.
    pub async fn send_gas_token(&self, to: Address, units: U256) -> Result<StepReceipt> {
        let token = self.gas_tariff().await?.token;
        let _funds = self.lock_funds().await;
        token.require_balance(self.chain(), self.address().await?, units).await?;
        self.send(transfer(&token, to, units)).await
    }

    /// Sends all of the account's balance of that token but for a small rest, and returns that amount. It sends nothing if
    /// the amount is not worth the gas.
    pub async fn send_spare_gas_token(&self, to: Address) -> Result<Amount> {
        let chain = self.chain();
        let account = self.address().await?;
        let token = self.gas_tariff().await?.token;
        let _funds = self.lock_funds().await;
        let held = token.balance(chain, account).await?;
        let spare = match GasPayment::of(chain, account).await? {
            payment @ GasPayment::Token(_) => spare_of(held, &payment, chain.gas_costs().await?),
            GasPayment::Ether | GasPayment::Sponsored => held,
        };
        if spare.is_zero() {
            return Ok(token.amount(spare));
        }
        self.send(transfer(&token, to, spare)).await?;
        Ok(token.amount(spare))
    }

    async fn gas_tariff(&self) -> Result<Box<TokenTariff>> {
        match GasPayment::without_ether(self.chain()).await? {
            GasPayment::Token(tariff) => Ok(tariff),
            GasPayment::Ether | GasPayment::Sponsored => {
                Err(Error::new(ErrorKind::Setup, "this market has no paymaster that takes a token for gas"))
            }
        }
    }
}

/// What an account can send of the token that also pays for the transfer. It is zero if that is not worth the gas.
fn spare_of(held: U256, payment: &GasPayment, costs: GasCosts) -> U256 {
    let reserve = payment.required(costs, TRANSFER_GAS_LIMIT).units * U256::from(TRANSFER_RESERVE_MULTIPLE);
    let spare = held.saturating_sub(reserve);
    if spare > payment.expected(costs, TRANSFER_GAS_LIMIT).units { spare } else { U256::ZERO }
}

fn transfer(token: &Token, to: Address, amount: U256) -> Step {
    let doing = format!("send {} for gas to {to}", token.show(amount));
    Step::new("send_gas_token", doing, token.asset, &IERC20::transferCall { to, amount })
}
