//! Limit orders, which travel as files (SS-9).
//!
//! The *maker* signs an offer to trade SPON for dollars or back, and approves the contract to take what it sells. The
//! order itself is not sent to the chain. Whoever has its file can *fill* it, wholly or in part, and only then do the
//! tokens move.

mod amounts;

use std::path::Path;

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::sol_types::eip712_domain;
use alloy_dyn_abi::TypedData;
use iono_bindings::{IERC20, ILimitOrders};
use iono_client::chain::CallContext as _;
use iono_client::token::Token;
use iono_client::tx::{Sender, Step, StepReceipt};
use iono_client::{Amount, Error, ErrorContext as _, ErrorKind, Result, allowance};
use serde::{Deserialize, Serialize};

use self::amounts::OrderAmounts;
use crate::exchange::{Side, Trade, above_zero};
use crate::{Economy, Sent, part};

/// The version of the file's format.
const FORMAT: u32 = 1;
const UNREAD: &str = "cannot read the order";

alloy::sol! {
    /// An order as it is signed. Its amounts are text in JSON, which other programs read exactly.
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
    /// Unix seconds after which the order cannot be filled.
    pub expiry: u64,
    salt: B256,
    signature: Bytes,
}

/// A new order.
#[derive(Debug, Clone, Serialize)]
pub struct Offer {
    /// What its maker gives.
    pub sells: Amount,
    /// What the maker gets for all that the order sells.
    pub buys: Amount,
    /// The content of the order's file.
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
    /// Reads an order's file.
    pub fn read(path: &Path) -> Result<Self> {
        let text = iono_private_files::read_text(path, ErrorKind::Usage)?;
        Self::parse(&text).or_hint(
            ErrorKind::Usage,
            format_args!("{} is no order", path.display()),
            "`iono swap order` writes one",
        )
    }

    /// Writes a file that does not exist yet: an order cannot be cancelled without its file.
    pub fn write(&self, path: &Path) -> Result<()> {
        let write = || -> std::io::Result<()> {
            let file = std::fs::File::create_new(path)?;
            Ok(serde_json::to_writer_pretty(file, self)?)
        };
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

    fn amounts(&self) -> OrderAmounts {
        OrderAmounts { sell: self.sell_amount, buy: self.buy_amount }
    }

    /// The order as the contract's functions take it.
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
    /// Signs an order for whole SPON at a price in dollars, valid for `seconds`. It raises the contract's allowance by
    /// what the order sells, so that the account's other orders keep theirs.
    pub async fn make_order(&self, side: Side, spon: &str, price: &str, seconds: u64) -> Result<Sent<Offer>> {
        let chain = self.chain();
        let contract = self.limit_orders()?;
        let market = self.market().await?;
        let spon = above_zero(&market.spon, spon)?;
        let price = above_zero(&market.dollar, price)?;
        let Some(amounts) = OrderAmounts::at_price(side, spon, price) else {
            return Err(Error::new(ErrorKind::Usage, "the order is too small or too large"));
        };
        let (sell, buy) = match side {
            Side::Buy => (&market.dollar, &market.spon),
            Side::Sell => (&market.spon, &market.dollar),
        };

        let sender = self.client.sender().await?;
        let expiry = self.now().await?.saturating_add(seconds);
        let _funds = self.client.lock_funds().await;
        let transactions = self.approve_more(&sender, sell, contract, U256::from(amounts.sell)).await?;
        sender.finish()?;

        let terms = LimitOrder {
            maker: sender.address(),
            sell: sell.asset,
            buy: buy.asset,
            sellAmount: amounts.sell,
            buyAmount: amounts.buy,
            expiry,
            salt: B256::new(rand::random()),
        };
        let domain = eip712_domain! {
            name: "Ionosphere LimitOrders",
            version: "1",
            chain_id: chain.book.chain_id,
            verifying_contract: contract,
        };
        let data = TypedData::from_struct(&terms, Some(domain));
        let sells = sell.amount(U256::from(amounts.sell));
        let buys = buy.amount(U256::from(amounts.buy));
        let signature = sender.account().sign(&format!("offer {sells} for {buys}"), &data).await?;
        let order = SignedOrder {
            format: FORMAT,
            chain_id: chain.book.chain_id,
            maker: terms.maker,
            sell: terms.sell,
            buy: terms.buy,
            sell_amount: terms.sellAmount,
            buy_amount: terms.buyAmount,
            expiry,
            salt: terms.salt,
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
        let chain = self.chain();
        let contract = self.contract_of(order)?;
        let sell = self.token(order.sell).await?;
        let buy = self.token(order.buy).await?;
        let left =
            ILimitOrders::new(contract, &chain.rpc).leftOf(order.call()).call().await.or_call(UNREAD)?;
        let amount = match amount {
            Some(amount) => above_zero(&sell, amount)?,
            None => left,
        };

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
        let paid = order.amounts().price_of(amount);
        if paid > buy.parse(pay_at_most)? {
            return refuse(format!(
                "the order asks {} for {}, which is more than you pay",
                buy.show(paid),
                sell.show(amount)
            ));
        }
        // The tokens stay with the maker, who may have spent them or withdrawn the approval.
        let allowed = self.allowance(&sell, order.maker, contract).await?;
        let backed = allowed.min(sell.balance(chain, order.maker).await?);
        if backed < amount {
            return refuse(format!("its maker has only {} for it now", sell.show(backed)));
        }

        let call = ILimitOrders::fillCall { order: order.call(), signature: order.signature.clone(), amount };
        let doing = format!("pay {} for {}", buy.show(paid), sell.show(amount));
        let step = Step::new("fill_order", doing, contract, &call);
        let sender = self.client.sender().await?;
        let _funds = self.client.lock_funds().await;
        let mut transactions = self.approve_more(&sender, &buy, contract, paid).await?;
        transactions.push(sender.send_last(step).await?);
        Ok(Sent { result: Trade { paid: buy.amount(paid), received: sell.amount(amount) }, transactions })
    }

    /// Cancels an order that the account has made.
    pub async fn cancel_order(&self, order: SignedOrder) -> Result<Sent<SignedOrder>> {
        let call = ILimitOrders::cancelCall { order: order.call() };
        let step = Step::new("cancel_order", "cancel the order", self.contract_of(&order)?, &call);
        Ok(Sent { transactions: vec![self.client.send(step).await?], result: order })
    }

    /// Lets the contract take `amount` more of the account's tokens. What it may take now is for the account's other
    /// orders, and has to stay.
    async fn approve_more(
        &self,
        sender: &Sender,
        token: &Token,
        contract: Address,
        amount: U256,
    ) -> Result<Vec<StepReceipt>> {
        token.require_balance(self.chain(), sender.address(), amount).await?;
        let allowed = self.allowance(token, sender.address(), contract).await?;
        let mut sent = Vec::new();
        allowance::approve(self.chain(), sender, token, contract, allowed.saturating_add(amount), &mut sent)
            .await?;
        Ok(sent)
    }

    async fn allowance(&self, token: &Token, owner: Address, spender: Address) -> Result<U256> {
        IERC20::new(token.asset, &self.chain().rpc).allowance(owner, spender).call().await.or_call(UNREAD)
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
            let salt = B256::ZERO;
            let signature = Bytes::from([7; 65]);
            let order = SignedOrder { format, chain_id: 1, maker, sell, buy, sell_amount, buy_amount, expiry, salt, signature };
            let text = format!("\u{feff}{}", serde_json::to_string_pretty(&order).unwrap().replace('\n', "\r\n"));
            assert_eq!(SignedOrder::parse(&text).ok(), (format == FORMAT).then_some(order));
        }
    }
}
