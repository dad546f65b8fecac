//! What an account has for gas, and how long that lasts.

use alloy::primitives::{Address, U256};
use iono_error::Result;
use iono_reader::chain::{Chain, GasCosts, GasUse};
use iono_reader::token::ether;
use iono_reader::whole_price::Gas;
use iono_transactor::paymaster::GasPayment;

use super::{GasMoney, LEASE_GAS};

/// An account is low on gas when it can pay for fewer leases than this.
pub const LOW_GAS_LEASES: u64 = 5;

/// What an account has for gas. It spends its ether first, and then pays through the market's paymaster.
#[derive(Debug, Clone)]
pub struct GasBalance {
    /// The account's ether, and its tokens if the paymaster takes any.
    pub money: GasMoney,
    without_ether: GasPayment,
}

impl GasBalance {
    /// Reads the balances of an account.
    pub async fn read(chain: &Chain, account: Address) -> Result<Self> {
        let wei = ether(chain, account).await?;
        let mut balance = Self::holding(chain, GasMoney::ether(wei)).await?;
        if let GasPayment::Token(tariff) = &balance.without_ether {
            let units = tariff.token.balance(chain, account).await?;
            balance.money.tokens = Some(tariff.token.amount(units));
        }
        Ok(balance)
    }

    /// The balance of an account that has this sum.
    pub async fn holding(chain: &Chain, money: GasMoney) -> Result<Self> {
        let without_ether = match GasPayment::without_ether(chain).await {
            Ok(payment) => payment,
            // A paymaster that fails must not stop an account that does not need it.
            Err(_) if !money.wei.is_zero() => GasPayment::Ether,
            Err(error) => return Err(error),
        };
        Ok(Self { money, without_ether })
    }

    /// Whether the account has no ether, and a sponsor pays in its place.
    pub fn is_sponsored(&self) -> bool {
        self.money.wei.is_zero() && matches!(self.without_ether, GasPayment::Sponsored)
    }

    /// How many times the account can pay for these transactions at the present price. It is `u64::MAX` where they are
    /// free.
    pub fn pays_for(&self, costs: GasCosts, transactions: GasUse) -> u64 {
        let times = |payment: &GasPayment, held: U256| {
            let required = payment.required(costs, transactions).units;
            times_paid(held, required, payment.expected(costs, transactions).units)
        };
        let with_paymaster = match &self.without_ether {
            GasPayment::Ether => 0,
            GasPayment::Token(_) => times(&self.without_ether, self.money.token_units()),
            GasPayment::Sponsored => u64::MAX,
        };
        times(&GasPayment::Ether, self.money.wei).saturating_add(with_paymaster)
    }

    /// What transactions cost at the present price: in ether if the account has enough of it for a lease, and else in
    /// what it pays without ether.
    pub fn cost_of(&self, costs: GasCosts, transactions: GasUse) -> Gas {
        let has_ether = self.money.wei >= costs.required_wei(LEASE_GAS);
        let payment = if has_ether { &GasPayment::Ether } else { &self.without_ether };
        let units = payment.expected(costs, transactions).units;
        match payment {
            GasPayment::Token(_) => Gas { wei: U256::ZERO, token_units: units },
            GasPayment::Ether | GasPayment::Sponsored => Gas { wei: units, token_units: U256::ZERO },
        }
    }

    /// The number of leases that the account can order, extend and close.
    pub fn leases_left(&self, costs: GasCosts) -> u64 {
        self.pays_for(costs, LEASE_GAS)
    }
}

/// How many times the balance `held` pays the `expected` cost. It is 0 below `required`, which is more than that cost,
/// since a transaction offers a higher fee than the present one and the account must be able to cover it.
fn times_paid(held: U256, required: U256, expected: U256) -> u64 {
    if held < required {
        return 0;
    }
    held.checked_div(expected).map_or(u64::MAX, |times| times.saturating_to())
}

#[cfg(test)]
mod tests {
    use iono_chain::GasPrice;

    use super::*;

    #[test]
    fn money_that_covers_no_offer_pays_for_nothing() {
        for (held, required, expected, times) in
            [(19, 20, 10, 0), (20, 20, 10, 2), (95, 20, 10, 9), (0, 0, 0, u64::MAX)]
        {
            assert_eq!(times_paid(U256::from(held), U256::from(required), U256::from(expected)), times);
        }
    }

    #[test]
    fn an_account_with_a_sponsor_is_never_out_of_gas() {
        let costs = GasCosts { price: GasPrice { base_fee: 1, tip: 0 }, ..GasCosts::default() };
        let transaction = GasUse { transactions: 1, gas: 10, new_slots: 0 };
        for (wei, without_ether, times, is_sponsored) in [
            (0, GasPayment::Ether, 0, false),
            (50, GasPayment::Ether, 5, false),
            (0, GasPayment::Sponsored, u64::MAX, true),
            (5, GasPayment::Sponsored, u64::MAX, false),
        ] {
            let balance = GasBalance { money: GasMoney::ether(U256::from(wei)), without_ether };
            assert_eq!(balance.pays_for(costs, transaction), times);
            assert_eq!(balance.is_sponsored(), is_sponsored);
        }
    }
}
