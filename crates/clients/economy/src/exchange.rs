//! The pool of SPON and dollars, STB, and the swap reserve (SS-7 to SS-9).
//!
//! The *pool* is Uniswap's, and *dollars* are the market's stablecoin. *STB* is a token that wraps that one to one. The
//! *swap reserve* is a contract that collects a part of the fees for calls of functions. It buys SPON with them when
//! anybody asks it to, and burns those or passes them to the committee for network support. `bp` are basis points.

mod quote;

use std::time::Duration;

use alloy::primitives::{Address, U256};
use iono_bindings::{ICallFees, IERC20, ISwapReserve, IUniswapRouter};
use iono_client::chain::CallContext as _;
use iono_client::governance::describe_split;
use iono_client::spon::Spon;
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_tasks::Backoff;
use iono_time::{HOUR, MINUTE};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::quote::{Reserves, quote};
use crate::economy::WEI_PER_SPON;
use crate::{Economy, Sent, part};

const UNREAD: &str = "cannot read the exchange";
/// Seconds that the reserve's contract demands between two purchases.
const PURCHASE_INTERVAL: u64 = HOUR;
/// Seconds for which a market order is valid.
const SWAP_VALIDITY: u64 = 20 * MINUTE;
/// The reserve refuses to buy in a block that has changed the pool, so a purchase is tried again in later blocks.
const PURCHASE_RETRY: Backoff = Backoff::constant(Duration::from_secs(2)).attempts(16);
/// The most that a market order loses against the pool's price unless its maker says so, in bp.
pub const DEFAULT_SLIPPAGE: u16 = 200;

alloy::sol! {
    #[sol(rpc)]
    interface IWrapper {
        function depositFor(address account, uint256 value) external returns (bool);
        function withdrawTo(address account, uint256 value) external returns (bool);
        function underlying() external view returns (address);
    }
}

/// What the account does with SPON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Side {
    /// The account buys SPON for dollars.
    Buy,
    /// The account sells SPON for dollars.
    Sell,
}

/// The pool and the reserve.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Exchange {
    /// The stablecoin's symbol.
    pub dollar: String,
    /// Uniswap's pool, to which anybody can add liquidity.
    #[schemars(with = "String")]
    pub pool: Address,
    /// The pool's dollars.
    pub pool_dollars: Amount,
    /// The pool's SPON.
    pub pool_spon: Spon,
    /// The price of one SPON; `None` if the pool is empty.
    pub price: Option<Amount>,
    /// The split of the call fees of new versions, in words.
    pub split: Option<String>,
    /// What waits for the reserve's purchases, in each token that it takes.
    pub reserve: Vec<String>,
    /// Unix seconds from which the reserve can buy.
    pub buys_from: u64,
}

/// What the account has given and got.
#[derive(Debug, Clone, Serialize)]
pub struct Trade {
    /// What the account has given.
    pub paid: Amount,
    /// What the account has got.
    pub received: Amount,
}

/// A purchase of the reserve.
#[derive(Debug, Clone, Serialize)]
pub struct Buyback {
    /// What the reserve has spent; 0 if it has only noted the price.
    pub dollars: Amount,
    /// The SPON that the reserve has bought.
    pub spon: Spon,
    /// What was burnt, with fees that were paid in SPON.
    pub burnt: Spon,
    /// What network support got.
    pub supported: Spon,
}

/// Where SPON is traded.
pub(crate) struct Market {
    reserve: Address,
    router: Address,
    pool: Address,
    pub(crate) dollar: Token,
    pub(crate) spon: Token,
}

impl Economy {
    /// Reads the pool and the reserve.
    pub async fn exchange(&self) -> Result<Exchange> {
        let chain = self.chain();
        let market = self.market().await?;
        let pool_dollars = market.dollar.balance(chain, market.pool).await?;
        let pool_spon = market.spon.balance(chain, market.pool).await?;
        let price = (pool_dollars * U256::from(WEI_PER_SPON)).checked_div(pool_spon);

        let waiting = self.waiting_in_reserve(market.reserve).await?;
        let reserve = ISwapReserve::new(market.reserve, &chain.rpc);
        let observed_at: u64 = reserve.observedAt().call().await.or_call(UNREAD)?.to();
        Ok(Exchange {
            dollar: market.dollar.symbol.clone(),
            pool: market.pool,
            pool_dollars: market.dollar.amount(pool_dollars),
            pool_spon: pool_spon.into(),
            price: price.map(|price| market.dollar.amount(price)),
            split: self.split().await?,
            reserve: waiting,
            buys_from: (observed_at + PURCHASE_INTERVAL).max(self.block_time().await?),
        })
    }

    /// What the reserve has of each token that it takes, in its ledger and on its address together.
    async fn waiting_in_reserve(&self, reserve: Address) -> Result<Vec<String>> {
        let chain = self.chain();
        let taken_tokens = ISwapReserve::new(reserve, &chain.rpc).tokens().call().await.or_call(UNREAD)?;
        let tokens = self.client.tokens().await?;
        let mut waiting = Vec::new();
        for token in tokens.0.iter().filter(|token| taken_tokens.bit(token.id.into())) {
            let payee = reserve.into_word().into();
            let ledger = chain.escrow().ledgerOf(payee, U256::from(token.id)).call().await.or_call(UNREAD)?;
            let balance = token.balance(chain, reserve).await?;
            waiting.push(token.show(ledger.net + balance));
        }
        Ok(waiting)
    }

    /// The split of the call fees of new versions in words; `None` without one.
    pub async fn split(&self) -> Result<Option<String>> {
        let fees = ICallFees::new(part(self.chain().book.call_fees, "swap_router")?, &self.chain().rpc);
        let next = U256::from(self.chain().block_number().await? + 1);
        let terms = fees.termsAt(next).call().await.or_call(UNREAD)?;
        Ok((!terms.tokens.is_zero()).then(|| describe_split(&terms.split)))
    }

    /// A market order for an amount of what is paid. It gets at most `slippage` bp less than the pool's price now gives,
    /// with the pool's fee and the order's own effect.
    pub async fn swap(&self, side: Side, amount: &str, slippage: u16) -> Result<Sent<Trade>> {
        let chain = self.chain();
        let market = self.market().await?;
        let account = self.client.address().await?;
        let (from, to) = match side {
            Side::Buy => (&market.dollar, &market.spon),
            Side::Sell => (&market.spon, &market.dollar),
        };
        let paid = above_zero(from, amount)?;
        from.require_balance(chain, account, paid).await?;

        let reserves = Reserves {
            paid: from.balance(chain, market.pool).await?,
            received: to.balance(chain, market.pool).await?,
        };
        let Some(quote) = quote(paid, reserves, slippage) else {
            return Err(
                Error::new(ErrorKind::Refused, "the pool is empty").hint("`iono swap order` needs no pool")
            );
        };
        let path = vec![from.asset, to.asset];
        let router = IUniswapRouter::new(market.router, &chain.rpc);
        let amounts_on_path = router.getAmountsOut(paid, path.clone()).call().await.or_call(UNREAD)?;
        let offered = amounts_on_path.last().copied().unwrap_or_default();
        if offered < quote.least {
            let why = format!(
                "the pool gives only {} for this amount, and {} by its price",
                to.show(offered),
                to.show(quote.at_price)
            );
            return Err(Error::new(ErrorKind::Refused, why).hint("swap less, or accept it with --slippage"));
        }

        let call = IUniswapRouter::swapExactTokensForTokensCall {
            amountIn: paid,
            amountOutMin: quote.least,
            path,
            to: account,
            deadline: U256::from(self.now().await? + SWAP_VALIDITY),
        };
        let doing = format!("swap {} for at least {}", from.show(paid), to.show(quote.least));
        let transactions = self.pay(from.asset, paid, Step::new("swap", doing, market.router, &call)).await?;
        let received = transferred(to.asset, &transactions);
        Ok(Sent { result: Trade { paid: from.amount(paid), received: to.amount(received) }, transactions })
    }

    /// Turns the stablecoin into STB, or back.
    pub async fn wrap(&self, amount: &str, back: bool) -> Result<Sent<Trade>> {
        let chain = self.chain();
        let wrapper = part(chain.book.stb, "stb")?;
        let account = self.client.address().await?;
        let underlying = IWrapper::new(wrapper, &chain.rpc).underlying().call().await.or_call(UNREAD)?;
        let stb = self.token(wrapper).await?;
        let dollar = self.token(underlying).await?;
        let (from, to) = if back { (&stb, &dollar) } else { (&dollar, &stb) };
        let value = above_zero(from, amount)?;
        let doing = format!("turn {} into {}", from.show(value), to.symbol);
        let transactions = if back {
            // The wrapper burns its own token, which needs no approval.
            stb.require_balance(chain, account, value).await?;
            let step = Step::new("unwrap", doing, wrapper, &IWrapper::withdrawToCall { account, value });
            vec![self.client.send(step).await?]
        } else {
            let step = Step::new("wrap", doing, wrapper, &IWrapper::depositForCall { account, value });
            self.pay(underlying, value, step).await?
        };
        Ok(Sent { result: Trade { paid: from.amount(value), received: to.amount(value) }, transactions })
    }

    /// Has the reserve buy and burn.
    pub async fn buyback(&self) -> Result<Sent<Buyback>> {
        let market = self.market().await?;
        let step = Step::new("buyback", "have the reserve buy", market.reserve, &ISwapReserve::buyCall {});
        let has_pool_changed = |error: &Error| error.is_revert::<ISwapReserve::SwapReserve_PoolJustChanged>();
        let mut retries = PURCHASE_RETRY.start();
        let sent = loop {
            match self.client.send(step.clone()).await {
                Ok(sent) => break sent,
                Err(error) => {
                    if !has_pool_changed(&error) || !retries.wait().await {
                        return Err(error);
                    }
                }
            }
        };
        let ISwapReserve::Bought { dollars, spon, burnt, supported } = sent.event().unwrap_or_default();
        let result = Buyback {
            dollars: market.dollar.amount(dollars),
            spon: spon.into(),
            burnt: burnt.into(),
            supported: supported.into(),
        };
        Ok(Sent { result, transactions: vec![sent] })
    }

    pub(crate) async fn market(&self) -> Result<Market> {
        let reserve = part(self.chain().book.swap_reserve, "swap_router")?;
        let contract = ISwapReserve::new(reserve, &self.chain().rpc);
        let wiring = contract.wiring().call().await.or_call(UNREAD)?;
        Ok(Market {
            reserve,
            router: wiring.router,
            pool: contract.pair().call().await.or_call(UNREAD)?,
            dollar: self.token(wiring.dollar).await?,
            spon: self.token(wiring.spon).await?,
        })
    }
}

/// Reads an amount of whole tokens as the token's smallest units, and refuses zero.
pub(crate) fn above_zero(token: &Token, amount: &str) -> Result<U256> {
    let units = token.parse(amount)?;
    if units.is_zero() {
        return Err(Error::new(ErrorKind::Usage, "an amount is above zero"));
    }
    Ok(units)
}

/// The sum of all transfers of a token in these transactions.
fn transferred(asset: Address, transactions: &[StepReceipt]) -> U256 {
    let logs = transactions.iter().flat_map(|sent| &sent.logs);
    let of_token = logs.filter(|log| log.address() == asset);
    let transfers = of_token.filter_map(|log| log.log_decode::<IERC20::Transfer>().ok());
    transfers.map(|transfer| transfer.inner.data.value).sum()
}
