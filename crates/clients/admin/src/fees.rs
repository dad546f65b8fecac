//! The split of the fees for calls of functions, and the swap reserve that gets a part of them.

use alloy::primitives::{Address, U256};
use iono_bindings::{FeeSplit, FeeTerms, ICallFees, ISwapReserve};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::tx::Step;
use iono_client::{Client, Result};
use iono_economy::part;

use crate::described::{Changes, send_described};

/// Basis points of a payment: the stablecoin's margin with its parts for the node and the reserve, then SPON's margin
/// with its parts for the node, the burn and network support.
pub type SplitParts = [u16; 7];

/// Sets the split for new versions of functions. Seven zeros end it.
pub async fn set_split(client: &Client, parts: SplitParts) -> Result<Changes> {
    let chain = client.chain();
    let mut terms = FeeTerms::default();
    if parts != SplitParts::default() {
        terms.reserve = reserve(chain)?;
        let reserve = ISwapReserve::new(terms.reserve, &chain.rpc);
        terms.tokens = reserve.tokens().call().await.or_call("cannot read the reserve")?;
        // The bindings make a struct of a tuple with its fields in order.
        terms.split = FeeSplit::from(<(_, _, _, _, _, _, _)>::from(parts));
    }
    let call_fees = part(chain.book.call_fees, "swap_router")?;
    let step = Step::new("set_split", "set the split", call_fees, &ICallFees::setTermsCall { terms });
    send_described(client, vec![step]).await
}

/// Lets the reserve forget the price of SPON that it has noted.
pub async fn reset_reserve_price(client: &Client) -> Result<Changes> {
    let call = ISwapReserve::resetPriceCall {};
    let step = Step::new("reset_price", "reset the price", reserve(client.chain())?, &call);
    send_described(client, vec![step]).await
}

/// Moves what the reserve holds of a payment token to an account.
pub async fn sweep_reserve(client: &Client, token: &str, to: Address) -> Result<Changes> {
    let reserve = reserve(client.chain())?;
    let token_id = client.tokens().await?.find(token)?.id;
    let call = ISwapReserve::sweepCall { token: U256::from(token_id), to };
    send_described(client, vec![Step::new("sweep", "move the token out", reserve, &call)]).await
}

fn reserve(chain: &Chain) -> Result<Address> {
    part(chain.book.swap_reserve, "swap_router")
}
