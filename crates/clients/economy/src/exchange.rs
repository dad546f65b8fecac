//! The pool of SPON and dollars, STB, and the swap reserve (SS-7 to SS-9).

use std::time::Duration;

use alloy::primitives::{Address, U256};
use iono_bindings::{ICallFees, IERC20, ISwapReserve, IUniswapRouter};
use iono_client::chain::CallContext as _;
use iono_client::governance::describe_split;
use iono_client::spon::Spon;
use iono_client::token::Token;
use iono_client::tx::Step;
use iono_client::{Amount, Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Economy, Sent, part};

const UNREAD: &str = "cannot read the exchange";
const BP: u64 = 10_000;
/// Seconds between two purchases of the reserve, and for which a market order is valid.
const TIMES: (u64, u64) = (3_600, 1_200);
/// Of a purchase, while the latest block has changed the pool.
const RETRIES: (u32, Duration) = (15, Duration::from_secs(2));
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
    /// Pays dollars.
    Buy,
    /// Gets dollars.
    Sell,
}

/// The pool and the reserve.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Exchange {
    /// The stablecoin's symbol.
    pub dollar: String,
    /// Uniswap's pool, to which anybody can add liquidity.
    #[ts(type = "string")]
    pub pool: Address,
    /// Its dollars.
    pub pool_dollars: Amount,
    /// Its SPON.
    pub pool_spon: Spon,
    /// Of one SPON; `None` if the pool is empty.
    pub price: Option<Amount>,
    /// The split of the call fees of new versions, in words.
    pub split: Option<String>,
    /// What waits for the reserve's purchases, in each token that it takes.
    pub reserve: Vec<String>,
    /// Unix seconds from which it can buy.
    pub buys_from: u64,
}

/// What the account has given and got.
#[derive(Debug, Clone, Serialize)]
pub struct Trade {
    /// Whole tokens.
    pub paid: Amount,
    /// Whole tokens.
    pub received: Amount,
}

/// A purchase of the reserve.
#[derive(Debug, Clone, Serialize)]
pub struct Buyback {
    /// 0 if it has only noted the price.
    pub dollars: Amount,
    /// What they bought.
    pub spon: Spon,
    /// With fees that were paid in SPON.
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
    /// The pool and the reserve.
    pub async fn exchange(&self) -> Result<Exchange> {
        let (chain, market) = (self.chain(), self.market().await?);
        let (dollars, spon) = (
            market.dollar.balance(chain, market.pool).await?,
            market.spon.balance(chain, market.pool).await?,
        );
        let reserve = ISwapReserve::new(market.reserve, &chain.rpc);
        let (mask, mut waiting) = (reserve.tokens().call().await.or_call(UNREAD)?, Vec::new());
        for token in self.client.tokens().await?.0.iter().filter(|token| mask.bit(token.id.into())) {
            let payee = market.reserve.into_word().into();
            let ledger = chain.escrow().ledgerOf(payee, U256::from(token.id)).call().await.or_call(UNREAD)?;
            waiting.push(token.show(ledger.net + token.balance(chain, market.reserve).await?));
        }
        let observed: u64 = reserve.observedAt().call().await.or_call(UNREAD)?.to();
        Ok(Exchange {
            dollar: market.dollar.symbol.clone(),
            pool: market.pool,
            pool_dollars: market.dollar.amount(dollars),
            pool_spon: spon.into(),
            price: (dollars * U256::from(10_u64.pow(18)))
                .checked_div(spon)
                .map(|price| market.dollar.amount(price)),
            split: self.split().await?,
            reserve: waiting,
            buys_from: (observed + TIMES.0).max(chain.head().await?.1),
        })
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
        let (chain, market, account) = (self.chain(), self.market().await?, self.client.address().await?);
        let (from, to) = match side {
            Side::Buy => (&market.dollar, &market.spon),
            Side::Sell => (&market.spon, &market.dollar),
        };
        let (paid, path) = (above_zero(from, amount)?, vec![from.asset, to.asset]);
        from.require_balance(chain, account, paid).await?;
        let (has, gives) = (from.balance(chain, market.pool).await?, to.balance(chain, market.pool).await?);
        let fair = (paid * gives).checked_div(has).ok_or_else(|| {
            Error::new(ErrorKind::Refused, "the pool is empty").hint("`iono swap order` needs no pool")
        })?;
        let least = (fair * U256::from(BP.saturating_sub(slippage.into())) / U256::from(BP)).max(U256::ONE);
        let router = IUniswapRouter::new(market.router, &chain.rpc);
        let offered =
            router.getAmountsOut(paid, path.clone()).call().await.or_call(UNREAD)?.pop().unwrap_or_default();
        if offered < least {
            let why = format!(
                "the pool gives only {} for this amount, and {} by its price",
                to.show(offered),
                to.show(fair)
            );
            return Err(Error::new(ErrorKind::Refused, why).hint("swap less, or accept it with --slippage"));
        }
        let deadline = U256::from(self.now().await? + TIMES.1);
        let call = IUniswapRouter::swapExactTokensForTokensCall {
            amountIn: paid,
            amountOutMin: least,
            path,
            to: account,
            deadline,
        };
        let doing = format!("swap {} for at least {}", from.show(paid), to.show(least));
        let transactions = self.pay(from.asset, paid, Step::new("swap", doing, market.router, &call)).await?;
        let logs = transactions.iter().flat_map(|sent| &sent.logs).filter(|log| log.address() == to.asset);
        let received = logs
            .filter_map(|log| log.log_decode::<IERC20::Transfer>().ok())
            .map(|log| log.inner.data.value)
            .sum();
        Ok(Sent { result: Trade { paid: from.amount(paid), received: to.amount(received) }, transactions })
    }

    /// Turns the stablecoin into STB, or back.
    pub async fn wrap(&self, amount: &str, back: bool) -> Result<Sent<Trade>> {
        let (chain, at, account) =
            (self.chain(), part(self.chain().book.stb, "stb")?, self.client.address().await?);
        let underlying = IWrapper::new(at, &chain.rpc).underlying().call().await.or_call(UNREAD)?;
        let (stb, dollar) = (self.token(at).await?, self.token(underlying).await?);
        let (from, to) = if back { (&stb, &dollar) } else { (&dollar, &stb) };
        let value = above_zero(from, amount)?;
        let doing = format!("turn {} into {}", from.show(value), to.symbol);
        let transactions = if back {
            stb.require_balance(chain, account, value).await?;
            vec![
                self.client
                    .send(Step::new("unwrap", doing, at, &IWrapper::withdrawToCall { account, value }))
                    .await?,
            ]
        } else {
            self.pay(
                underlying,
                value,
                Step::new("wrap", doing, at, &IWrapper::depositForCall { account, value }),
            )
            .await?
        };
        Ok(Sent { result: Trade { paid: from.amount(value), received: to.amount(value) }, transactions })
    }

    /// Has the reserve buy and burn.
    pub async fn buyback(&self) -> Result<Sent<Buyback>> {
        let market = self.market().await?;
        let step = Step::new("buyback", "have the reserve buy", market.reserve, &ISwapReserve::buyCall {});
        let mut sent = self.client.send(step.clone()).await;
        for _ in 0..RETRIES.0 {
            if !sent.as_ref().is_err_and(|error| error.message.contains("SwapReserve_PoolJustChanged")) {
                break;
            }
            tokio::time::sleep(RETRIES.1).await;
            sent = self.client.send(step.clone()).await;
        }
        let sent = sent?;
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
        let at = part(self.chain().book.swap_reserve, "swap_router")?;
        let reserve = ISwapReserve::new(at, &self.chain().rpc);
        let (wiring, pool) =
            (reserve.wiring().call().await.or_call(UNREAD)?, reserve.pair().call().await.or_call(UNREAD)?);
        let (dollar, spon) = (self.token(wiring.dollar).await?, self.token(wiring.spon).await?);
        Ok(Market { reserve: at, router: wiring.router, pool, dollar, spon })
    }

    /// Unix seconds by the chain, or by this machine if that is ahead: an idle chain has no recent block.
    pub(crate) async fn now(&self) -> Result<u64> {
        let here = std::time::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_secs());
        Ok(self.chain().head().await?.1.max(here))
    }
}

pub(crate) fn above_zero(token: &Token, amount: &str) -> Result<U256> {
    let units = token.parse(amount)?;
    if units.is_zero() { Err(Error::new(ErrorKind::Usage, "an amount is above zero")) } else { Ok(units) }
}
