//! Limit orders, which travel as files (SS-9).

use std::path::Path;

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::sol_types::eip712_domain;
use alloy_dyn_abi::TypedData;
use iono_bindings::{IERC20, ILimitOrders};
use iono_client::chain::CallContext as _;
use iono_client::tx::Step;
use iono_client::{Amount, Error, ErrorContext as _, ErrorKind, Result, allowance, files};
use serde::{Deserialize, Serialize};

use crate::exchange::{Side, Trade, above_zero};
use crate::{Economy, Sent, part};

/// The version of the file's format.
const FORMAT: u32 = 1;
const UNREAD: &str = "cannot read the order";

alloy::sol! {
    /// As it is signed. Its amounts are text in JSON, which other programs read exactly.
    #[derive(Serialize)]
    struct LimitOrder {
        address maker;
        address sell;
        address buy;
        #[serde(serialize_with = "decimal::serialize")]
        uint128 sellAmount;
        #[serde(serialize_with = "decimal::serialize")]
        uint128 buyAmount;
        uint64 expiry;
        bytes32 salt;
    }
}

/// The content of an order's file. Amounts are in the tokens' smallest units.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedOrder {
    format: u32,
    chain_id: u64,
    maker: Address,
    sell: Address,
    buy: Address,
    #[serde(with = "decimal")]
    sell_amount: u128,
    #[serde(with = "decimal")]
    buy_amount: u128,
    /// Unix seconds.
    pub expiry: u64,
    salt: B256,
    signature: Bytes,
}

/// A new order.
#[derive(Debug, Clone, Serialize)]
pub struct Offer {
    /// What its maker gives.
    pub sells: Amount,
    /// What it gets for all of that.
    pub buys: Amount,
    /// For its file.
    pub order: SignedOrder,
}

mod decimal {
    use serde::{Deserialize as _, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(units: &u128, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(units)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u128, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl SignedOrder {
    /// Reads a file.
    pub fn read(path: &Path) -> Result<Self> {
        let text = files::read_text(path, ErrorKind::Usage)?;
        Self::parse(&text).or_hint(
            ErrorKind::Usage,
            format_args!("{} is no order", path.display()),
            "`iono swap order` writes one",
        )
    }

    /// Writes a file that does not exist yet: an order cannot be cancelled without its file.
    pub fn write(&self, path: &Path) -> Result<()> {
        let write =
            || Ok::<_, std::io::Error>(serde_json::to_writer_pretty(std::fs::File::create_new(path)?, self)?);
        write().or_hint(
            ErrorKind::Setup,
            format_args!("cannot write {}", path.display()),
            "nobody has the order",
        )
    }

    fn parse(text: &str) -> std::io::Result<Self> {
        let order: Self = serde_json::from_str(text.trim_start_matches('\u{feff}'))?;
        match order.format {
            FORMAT => Ok(order),
            other => Err(std::io::Error::other(format!("it has format {other}, which this release lacks"))),
        }
    }

    fn call(&self) -> iono_bindings::LimitOrder {
        let Self { maker, sell, buy, sell_amount, buy_amount, expiry, salt, .. } = *self;
        iono_bindings::LimitOrder {
            maker,
            sell,
            buy,
            sellAmount: sell_amount,
            buyAmount: buy_amount,
            expiry,
            salt,
        }
    }
}

impl Economy {
    /// Signs an order for whole SPON at a price in dollars, and approves what it sells besides the account's other orders.
    pub async fn make_order(&self, side: Side, spon: &str, price: &str, seconds: u64) -> Result<Sent<Offer>> {
        let (chain, at, market) = (self.chain(), self.limit_orders()?, self.market().await?);
        let (spon, whole) = (above_zero(&market.spon, spon)?, U256::from(10_u64.pow(18)));
        let worth = spon.saturating_mul(above_zero(&market.dollar, price)?);
        let ((sell, sold), (buy, bought)) = match side {
            Side::Buy => ((&market.dollar, worth / whole), (&market.spon, spon)),
            Side::Sell => ((&market.spon, spon), (&market.dollar, worth.div_ceil(whole))),
        };
        let (Ok(sell_amount @ 1..), Ok(buy_amount)) = (u128::try_from(sold), u128::try_from(bought)) else {
            return Err(Error::new(ErrorKind::Usage, "the order is too small or too large"));
        };
        let (sender, mut transactions) = (self.client.sender().await?, Vec::new());
        let (maker, expiry, salt) =
            (sender.address(), self.now().await?.saturating_add(seconds), B256::new(rand::random()));
        sell.require_balance(chain, maker, sold).await?;
        let allowed =
            IERC20::new(sell.asset, &chain.rpc).allowance(maker, at).call().await.or_call(UNREAD)?;
        allowance::approve(chain, &sender, sell, at, allowed.saturating_add(sold), &mut transactions).await?;
        sender.finish()?;

        let (chain_id, (sells, buys)) = (chain.book.chain_id, (sell.amount(sold), buy.amount(bought)));
        let (sell, buy) = (sell.asset, buy.asset);
        let domain = eip712_domain! { name: "Ionosphere LimitOrders", version: "1", chain_id: chain_id, verifying_contract: at, };
        let signed =
            LimitOrder { maker, sell, buy, sellAmount: sell_amount, buyAmount: buy_amount, expiry, salt };
        let data = TypedData::from_struct(&signed, Some(domain));
        let signature = sender.account().sign(&format!("offer {sells} for {buys}"), &data).await?;
        let order = SignedOrder {
            format: FORMAT,
            chain_id,
            maker,
            sell,
            buy,
            sell_amount,
            buy_amount,
            expiry,
            salt,
            signature,
        };
        Ok(Sent { result: Offer { sells, buys, order }, transactions })
    }

    /// Takes an amount of what the order sells, or all that is left. `pay_at_most` is in the token that it buys.
    pub async fn fill_order(
        &self,
        order: &SignedOrder,
        amount: Option<&str>,
        pay_at_most: &str,
    ) -> Result<Sent<Trade>> {
        let (chain, at) = (self.chain(), self.contract_of(order)?);
        let (sell, buy) = (self.token(order.sell).await?, self.token(order.buy).await?);
        let left = ILimitOrders::new(at, &chain.rpc).leftOf(order.call()).call().await.or_call(UNREAD)?;
        let amount = amount.map_or(Ok(left), |amount| above_zero(&sell, amount))?;
        let refuse = |why: String| Err(Error::new(ErrorKind::Refused, why));
        if amount.is_zero() || amount > left {
            return refuse(format!(
                "the order has {} left; the rest is filled or cancelled",
                sell.show(left)
            ));
        }
        if order.expiry < self.now().await? {
            return refuse("the order has expired".to_owned());
        }
        let paid = (amount * U256::from(order.buy_amount)).div_ceil(U256::from(order.sell_amount));
        if paid > buy.parse(pay_at_most)? {
            return refuse(format!(
                "the order asks {} for {}, which is more than you pay",
                buy.show(paid),
                sell.show(amount)
            ));
        }
        let allowed =
            IERC20::new(sell.asset, &chain.rpc).allowance(order.maker, at).call().await.or_call(UNREAD)?;
        let backed = allowed.min(sell.balance(chain, order.maker).await?);
        if backed < amount {
            return refuse(format!("its maker has only {} for it now", sell.show(backed)));
        }
        let call = ILimitOrders::fillCall { order: order.call(), signature: order.signature.clone(), amount };
        let doing = format!("pay {} for {}", buy.show(paid), sell.show(amount));
        let step = Step::new("fill_order", doing, at, &call);
        // The approval of the account's own orders stays.
        let (sender, mut transactions) = (self.client.sender().await?, Vec::new());
        buy.require_balance(chain, sender.address(), paid).await?;
        let own = IERC20::new(buy.asset, &chain.rpc)
            .allowance(sender.address(), at)
            .call()
            .await
            .or_call(UNREAD)?;
        allowance::approve(chain, &sender, &buy, at, own.saturating_add(paid), &mut transactions).await?;
        transactions.push(sender.send_last(step).await?);
        Ok(Sent { result: Trade { paid: buy.amount(paid), received: sell.amount(amount) }, transactions })
    }

    /// For its maker.
    pub async fn cancel_order(&self, order: SignedOrder) -> Result<Sent<SignedOrder>> {
        let call = ILimitOrders::cancelCall { order: order.call() };
        let step = Step::new("cancel_order", "cancel the order", self.contract_of(&order)?, &call);
        Ok(Sent { transactions: vec![self.client.send(step).await?], result: order })
    }

    fn limit_orders(&self) -> Result<Address> {
        part(self.chain().book.limit_orders, "swap_router")
    }

    fn contract_of(&self, order: &SignedOrder) -> Result<Address> {
        if order.chain_id != self.chain().book.chain_id {
            return Err(Error::new(ErrorKind::Usage, format!("the order is for chain {}", order.chain_id)));
        }
        self.limit_orders()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_file_is_read_as_it_was_written(sell_amount: u128, buy_amount: u128, expiry: u64, format in 1_u32..3) {
            let [maker, sell, buy] = [1, 2, 3].map(Address::repeat_byte);
            let (salt, signature) = (B256::ZERO, Bytes::from([7; 65]));
            let order = SignedOrder { format, chain_id: 1, maker, sell, buy, sell_amount, buy_amount, expiry, salt, signature };
            let text = format!("\u{feff}{}", serde_json::to_string_pretty(&order).unwrap().replace('\n', "\r\n"));
            assert_eq!(SignedOrder::parse(&text).ok(), (format == FORMAT).then_some(order));
        }
    }
}
