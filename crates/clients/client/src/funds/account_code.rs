//! Undoes the delegation by EIP-7702 that gave a key's account code, so that a paymaster could pay its gas.

use alloy::primitives::{Bytes, U256};
use alloy::providers::Provider as _;
use iono_bindings::IERC20;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_transactor::paymaster::Delegation;
use iono_transactor::tx::{Step, StepReceipt};

use crate::client::Client;

const STEP_NAME: &str = "revoke_delegation";
const DOING: &str = "revoke the delegation";

impl Client {
    /// Makes the account a plain key again, and takes back the paymaster's allowance. `None` if it is not delegated.
    ///
    /// This needs ether: an account without code cannot have a user operation.
    pub async fn revoke_delegation(&self) -> Result<Option<StepReceipt>> {
        let chain = self.chain();
        let sender = self.sender().await?;
        let account = sender.address();
        if Delegation::of(chain, account).await? == Delegation::None {
            return Ok(None);
        }
        let Some(key) = sender.account().local_key() else {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("cannot {DOING}: the key of {account} is not here"),
            )
            .hint("use the wallet that has the key"));
        };
        // The change of code has to travel with a transaction. That one sets the paymaster's allowance to zero, or does
        // nothing if no paymaster takes a token.
        let paymaster = chain.book.paymaster.as_ref();
        let step = match paymaster.and_then(|paymaster| Some((paymaster.address, paymaster.token?))) {
            Some((spender, token)) => {
                Step::new(STEP_NAME, DOING, token, &IERC20::approveCall { spender, amount: U256::ZERO })
            }
            None => {
                Step { name: STEP_NAME, doing: DOING.into(), to: account, input: Bytes::new(), function: "" }
            }
        };
        let nonce = chain.rpc.get_transaction_count(account).await;
        let nonce = nonce.or_fail(ErrorKind::Rpc, "cannot read the key's nonce")?;
        // The transaction uses a nonce before its authorisation is checked.
        let authorization = Delegation::None.sign(key, chain.book.chain_id, nonce + 1)?;
        let receipt =
            sender.send_with_authorization(step, authorization).await.map_err(|error| match error.kind {
                ErrorKind::Funds => error
                    .hint("no paymaster can pay for this: send this address the ether for one transaction"),
                _ => error,
            })?;
        // A transaction succeeds even if its authorisation is void, as it is when another one took the nonce.
        chain.block_number().await?;
        if Delegation::of(chain, account).await? != Delegation::None {
            return Err(Error::new(
                ErrorKind::Refused,
                format!("cannot {DOING}: other commands send with this key"),
            )
            .hint("try again when they are done"));
        }
        Ok(Some(receipt))
    }
}
