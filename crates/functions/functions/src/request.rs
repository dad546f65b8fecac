//! Calls a function by a transaction of the account, a *request*. The contract reserves the call's highest price from
//! the budget. A node's transaction later ends the call and frees the rest; after the deadline anybody can end it.

use std::time::Duration;

use alloy::primitives::{Address, B256, Bytes, U256};
use iono_bindings::IFunctionBook::{self, CallEnded, FunctionBook_NotOpen, Requested};
use iono_client::chain::CallContext as _;
use iono_client::tx::StepReceipt;
use iono_client::whole_price::WholePrice;
use iono_client::{Error, ErrorKind, Result};
use iono_function_protocol::gas::price_without_gas;
use iono_rounds::{NodeSet, Status};
use iono_tasks::Backoff;

use crate::budget::Spender;
use crate::function::{Function, Version};
use crate::result::CallResult;

const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// How long a node's transaction may take to reach a block: two minutes, which are ten blocks of Ethereum.
const WAIT_FOR_NODE: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(120);

impl Function {
    /// Calls the function by a transaction, and waits for the call's end. The account's own budget pays, unless
    /// another `payer` has one for it. If the call becomes overdue, this ends it, which frees its reserve.
    pub async fn request(&self, payer: Option<Address>, input: Bytes) -> Result<CallResult> {
        let (result, _) = self.request_with_receipt(payer, input).await?;
        Ok(result)
    }

    /// Some units of the function's token with the gas of these transactions; `None` if the chain does not tell it.
    pub async fn paid_price(&self, units: U256, transactions: &[StepReceipt]) -> Option<WholePrice> {
        self.client().paid_price(self.token.id, units, transactions).await
    }

    /// Like [`Self::request`], and also returns the receipt of the request.
    pub async fn request_with_receipt(
        &self,
        payer: Option<Address>,
        input: Bytes,
    ) -> Result<(CallResult, StepReceipt)> {
        let version = self.version(self.info.current).await?;
        self.require_backing(&version).await?;
        let payer = match payer {
            Some(payer) => payer,
            None => self.client().address().await?,
        };
        require_reserve(self, &version, payer).await?;
        let call = IFunctionBook::requestCall { id: self.id, payer, version: version.id, input };
        let receipt = self.client().send(self.functions.step("request", "request the call", &call)).await?;
        let request = receipt.event::<Requested>();
        let request = request.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no request"))?;

        let deadline = request.details.time + u64::from(version.record.terms.timeout);
        let ended = wait_for_end(self, &request, receipt.block, deadline).await?;
        let status = Status::from_number(ended.report.status).unwrap_or(Status::Expired);
        let paid = NodeSet(ended.report.paid);
        let price = self.token.amount(ended.price);
        let result = CallResult::new(ended.call, &version, status, paid, ended.report.output, price);
        Ok((result, receipt))
    }
}

/// Fails unless the budget covers what a request reserves. The contract checks this too. But in a *metered* version,
/// which repays gas at its present price, the reserve follows the base fee, which an estimate of gas may see as zero.
/// The estimate would then pass, and the real transaction revert.
async fn require_reserve(function: &Function, version: &Version, payer: Address) -> Result<()> {
    let quote = function.gas_quote(version.id, &version.record).await?;
    let caller = function.client().address().await?;
    let budget = function.budget(&function.budget_key(payer, Spender::Chain(caller))).await?;
    // In these cases the estimate of gas finds any refusal by itself, and the contract's error explains it better.
    let is_being_withdrawn = budget.closesAt != 0;
    if !quote.isMetered || is_being_withdrawn || !function.admits(caller).await? {
        return Ok(());
    }
    let price = price_without_gas(&version.record) + quote.reserve;
    let refusal = |verb: &str, units: u128| {
        let price = function.token.show(price);
        let amount = function.token.show(U256::from(units));
        let why =
            format!("at the present gas price a request reserves {price}, and the budget {verb} {amount}");
        Error::new(ErrorKind::Refused, why)
    };
    if budget.balance != 0 && price > U256::from(budget.priceLimit) {
        let hint = "wait, or raise the limit with `iono fn budget NAME 0 --chain --max-price AMOUNT`";
        return Err(refusal("allows", budget.priceLimit).hint(hint));
    }
    if price > U256::from(budget.balance) {
        return Err(
            refusal("has", budget.balance).hint("add money with `iono fn budget NAME AMOUNT --chain`")
        );
    }
    Ok(())
}

/// Waits for the event that ends a request from block `requested_in`. After the `deadline`, a unix time, it ends the
/// call itself.
async fn wait_for_end(
    function: &Function,
    request: &Requested,
    requested_in: u64,
    deadline: u64,
) -> Result<CallEnded> {
    let client = function.client();
    let mut waits_for_node = WAIT_FOR_NODE.start();
    loop {
        let (_, now) = client.chain().head().await?;
        // Ask the contract's state before searching the logs. That takes one request however many blocks have passed.
        let is_open = function.functions.book.isOpen(request.details.clone()).call().await;
        let is_open = is_open.or_call("cannot read whether the call is open")?;
        if !is_open && let Some(ended) = find_end(function, request.call, requested_in).await? {
            return Ok(ended);
        }
        if now > deadline {
            let call = IFunctionBook::expireCall { call: request.details.clone() };
            let expiry = client.send(function.functions.step("expire", "end the overdue call", &call)).await;
            // The transaction fails if a node was first, so its error counts only if the call is still open.
            if let Some(ended) = find_end(function, request.call, requested_in).await? {
                return Ok(ended);
            }
            if let Err(error) = expiry {
                // On some chains an estimate of gas sees a node's pending transaction, whose event comes with the next block.
                let node_was_first = error.is_revert::<FunctionBook_NotOpen>();
                let may_try_again = node_was_first && waits_for_node.wait().await;
                if !may_try_again {
                    return Err(error);
                }
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn find_end(function: &Function, call: B256, from_block: u64) -> Result<Option<CallEnded>> {
    let mut ends = function.events::<CallEnded>(Some(call), from_block).await?;
    Ok(ends.pop().map(|logged| logged.event))
}
