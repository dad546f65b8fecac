//! What an account pays its gas with, and how much of that transactions cost.
//!
//! An account pays with its ether if it has enough. Otherwise its calls become user operations, and the market's
//! paymaster pays: for a token at the price of its *tariff*, or for nothing on a testnet.
//!
//! Each way has two sums. The *expected* one is what the gas will cost. The *required* one is what the account has to
//! hold beforehand. It is higher, since a paymaster takes the price of all gas limits in advance and refunds the rest.

use alloy::primitives::{Address, U256};
use iono_bindings::account_abstraction::{ITokenPaymaster, Paymaster};
use iono_chain::{GasCosts, GasUse};
use iono_error::Result;
use iono_reader::amount::Amount;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::{Token, Tokens, ether};

const WEI_PER_ETHER: u64 = 1_000_000_000_000_000_000;
const BASIS_POINTS: u32 = 10_000;
/// What an operation uses beyond a transaction with the same call: the EntryPoint, the checks of the account and the
/// paymaster, and the refund.
const OPERATION_GAS: u64 = 150_000;
/// What an operation's gas limits add up to beyond those of a transaction with the same call. The paymaster takes that
/// sum in advance.
const OPERATION_GAS_LIMITS: u64 = 500_000;
/// A bundle of one operation has this many times the bytes of a transaction, and a rollup charges for them.
const OPERATION_SIZE_MULTIPLE: u64 = 4;
/// The limit of an order's transaction, rounded up. An account that cannot pay for this with ether counts as having none.
const ORDER_GAS_LIMIT: GasUse = GasUse { transactions: 1, gas: 500_000, new_slots: 12 };
/// The average limit of a payment's transactions.
const PAYMENT_GAS_LIMIT: GasUse = GasUse { transactions: 1, gas: 300_000, new_slots: 7 };
/// The limit of a transaction that closes a lease or withdraws.
const EXIT_GAS_LIMIT: GasUse = GasUse { transactions: 1, gas: 200_000, new_slots: 2 };
/// A payment leaves enough tokens in the account for this many operations that close a lease or withdraw. So one such
/// operation is still possible at five times the price of gas.
const RESERVED_OPERATIONS: u64 = 5;
/// A first payment takes a new escrow account, an approval, and the payment itself.
pub const FIRST_PAYMENT_TRANSACTIONS: u64 = 3;

/// How an account pays for gas.
#[derive(Debug, Clone)]
pub enum GasPayment {
    /// The account pays gas with its own ether.
    Ether,
    /// The account pays gas with a token, which the market's paymaster takes.
    Token(Box<TokenTariff>),
    /// The account pays no gas, since a testnet's paymaster does.
    Sponsored,
}

/// The present terms of a paymaster that takes a token.
#[derive(Debug, Clone)]
pub struct TokenTariff {
    /// The token that the paymaster takes.
    pub token: Token,
    /// The price of one ether in the token's smallest unit.
    units_per_ether: U256,
    /// What the paymaster adds to the price of ether, in basis points.
    surcharge: u32,
    /// The gas that the paymaster charges for its refund. It refuses a lower limit for that phase.
    pub(super) refund_gas: u64,
}

impl GasPayment {
    /// How an account would pay for an order now.
    pub async fn of(chain: &Chain, account: Address) -> Result<Self> {
        if chain.book.paymaster.is_none() || has_ether_for(chain, account, ORDER_GAS_LIMIT).await? {
            return Ok(Self::Ether);
        }
        Self::without_ether(chain).await
    }

    /// How an account without ether pays on this market. Without a paymaster it has to get some.
    pub async fn without_ether(chain: &Chain) -> Result<Self> {
        Ok(match &chain.book.paymaster {
            None => Self::Ether,
            Some(Paymaster { token: None, .. }) => Self::Sponsored,
            Some(Paymaster { address, token: Some(token), .. }) => {
                // The box keeps a tariff's concurrent reads out of every future that asks how gas is paid.
                let tariff = Box::pin(TokenTariff::read(chain, *address, *token)).await?;
                Self::Token(Box::new(tariff))
            }
        })
    }

    /// What transactions cost at the present price.
    pub fn expected(&self, costs: GasCosts, used: GasUse) -> Amount {
        match self {
            Self::Ether => Amount::ether(costs.expected_wei(used)),
            Self::Token(tariff) => tariff.amount_for(costs.expected_wei(as_operations(used, OPERATION_GAS))),
            Self::Sponsored => Amount::ether(U256::ZERO),
        }
    }

    /// What an account has to hold in order to send these transactions.
    pub fn required(&self, costs: GasCosts, used: GasUse) -> Amount {
        match self {
            Self::Ether => Amount::ether(costs.required_wei(used)),
            Self::Token(tariff) => tariff.amount_for(required_wei_as_operations(costs, used)),
            Self::Sponsored => Amount::ether(U256::ZERO),
        }
    }

    /// An account's balance of what it pays gas with. For a sponsored account that is its ether.
    pub async fn balance(&self, chain: &Chain, account: Address) -> Result<Amount> {
        match self {
            Self::Token(tariff) => Ok(tariff.token.amount(tariff.token.balance(chain, account).await?)),
            Self::Ether | Self::Sponsored => Ok(Amount::ether(ether(chain, account).await?)),
        }
    }
}

impl TokenTariff {
    async fn read(chain: &Chain, paymaster: Address, asset: Address) -> Result<Self> {
        let contract = ITokenPaymaster::new(paymaster, &chain.rpc);
        let terms = async {
            let terms = tokio::try_join!(
                async { contract.fetchPrice().call().await },
                async { contract.feeSpread().call().await },
                async { contract.additionalGasCharge().call().await },
            );
            terms.or_call("cannot read the paymaster's price")
        };
        let (tokens, (units_per_ether, surcharge, refund_gas)) =
            tokio::try_join!(Tokens::load(chain), terms)?;
        let token = tokens.find(&asset.to_string())?.clone();
        Ok(Self { token, units_per_ether, surcharge, refund_gas: refund_gas.into() })
    }

    /// What the paymaster takes for gas of this many wei, in the token's smallest unit.
    pub fn units_for(&self, wei: U256) -> U256 {
        wei.saturating_mul(self.charged_per_ether()).div_ceil(U256::from(WEI_PER_ETHER))
    }

    /// The wei of gas that an amount in the token's smallest unit pays for.
    pub fn wei_for(&self, units: U256) -> U256 {
        let scaled = units.saturating_mul(U256::from(WEI_PER_ETHER));
        scaled.checked_div(self.charged_per_ether()).unwrap_or_default()
    }

    /// What a payment leaves in the account, in the token's smallest unit. Escrow never pays gas, so without it the
    /// account could neither close its leases nor withdraw.
    pub fn reserve(&self, costs: GasCosts) -> U256 {
        let wei_per_operation = required_wei_as_operations(costs, EXIT_GAS_LIMIT);
        self.units_for(wei_per_operation.saturating_mul(U256::from(RESERVED_OPERATIONS)))
    }

    /// The most that an account can pay to a contract out of what it holds, in the token's smallest unit. The rest is its
    /// reserve, and the gas of the payment.
    pub fn spendable(&self, costs: GasCosts, held: U256) -> U256 {
        self.spendable_in(costs, held, FIRST_PAYMENT_TRANSACTIONS)
    }

    /// The most that an account can pay to a contract, in a payment of which this many transactions are left.
    pub(crate) fn spendable_in(&self, costs: GasCosts, held: U256, transactions: u64) -> U256 {
        let wei_per_transaction = required_wei_as_operations(costs, PAYMENT_GAS_LIMIT);
        let gas = self.units_for(wei_per_transaction.saturating_mul(U256::from(transactions)));
        held.saturating_sub(gas).saturating_sub(self.reserve(costs))
    }

    fn amount_for(&self, wei: U256) -> Amount {
        self.token.amount(self.units_for(wei))
    }

    fn charged_per_ether(&self) -> U256 {
        let basis_points = U256::from(BASIS_POINTS) + U256::from(self.surcharge);
        self.units_per_ether.saturating_mul(basis_points).div_ceil(U256::from(BASIS_POINTS))
    }
}

/// The paymaster that has to pay for a transaction with this gas limit; `None` if the account's ether does.
pub(crate) async fn paymaster_for(
    chain: &Chain,
    account: Address,
    gas_limit: u64,
) -> Result<Option<&Paymaster>> {
    let has_ether =
        has_ether_for(chain, account, GasUse { transactions: 1, gas: gas_limit, new_slots: 0 }).await?;
    Ok(chain.book.paymaster.as_ref().filter(|_| !has_ether))
}

/// Whether an account's ether covers what it would offer for transactions with these limits.
async fn has_ether_for(chain: &Chain, account: Address, limits: GasUse) -> Result<bool> {
    // Reads go to the newest block that the connection has heard of, which may be from before the key was funded.
    chain.block_number().await?;
    let held = ether(chain, account).await?;
    Ok(!held.is_zero() && held >= chain.gas_costs().await?.required_wei(limits))
}

/// The wei that a paymaster has to advance for calls that are sent as operations.
pub(super) fn required_wei_as_operations(costs: GasCosts, calls: GasUse) -> U256 {
    costs.required_wei(as_operations(calls, OPERATION_GAS_LIMITS))
}

/// What calls use when they are sent as operations. A rollup's fee for data is estimated by the number of transactions,
/// so an operation counts as several.
fn as_operations(calls: GasUse, gas_per_operation: u64) -> GasUse {
    GasUse {
        transactions: calls.transactions.saturating_mul(OPERATION_SIZE_MULTIPLE),
        gas: calls.gas.saturating_add(calls.transactions.saturating_mul(gas_per_operation)),
        new_slots: calls.new_slots,
    }
}

#[cfg(test)]
mod tests {
    use iono_chain::GasPrice;

    use super::*;

    const GWEI: u128 = 1_000_000_000;

    /// Ether costs 3,000 dollars, and the paymaster adds a tenth.
    fn tariff() -> TokenTariff {
        let token = Token {
            id: 1,
            symbol: "USDC".to_owned(),
            asset: Address::ZERO,
            decimals: 6,
            enabled: true,
            spon: false,
            price: 100_000_000,
        };
        TokenTariff {
            token,
            units_per_ether: U256::from(3_000_000_000_u64),
            surcharge: 1_000,
            refund_gas: 35_000,
        }
    }

    #[test]
    fn a_tariff_has_its_surcharge_and_rounds_against_the_account() {
        let tariff = tariff();
        assert_eq!(tariff.units_for(U256::from(WEI_PER_ETHER)), U256::from(3_300_000_000_u64));
        assert_eq!(tariff.units_for(U256::ONE), U256::ONE);
        assert_eq!(tariff.units_for(tariff.wei_for(U256::from(7))), U256::from(7));
    }

    #[test]
    fn each_way_of_paying_has_its_own_cost() {
        let price = GasPrice { base_fee: GWEI, tip: 0 };
        let costs = GasCosts { price, new_slot_gas: 20_000, l1_fee_wei: U256::ZERO };
        let used = GasUse { transactions: 2, gas: 100_000, new_slots: 5 };
        for (payment, expected, required) in [
            (GasPayment::Ether, "0.0002 ether", "0.0004 ether"),
            (GasPayment::Token(Box::new(tariff())), "1.65 USDC", "7.92 USDC"),
            (GasPayment::Sponsored, "0 ether", "0 ether"),
        ] {
            assert_eq!(payment.expected(costs, used).to_string(), expected);
            assert_eq!(payment.required(costs, used).to_string(), required);
        }
    }
}
