//! [`Economy`], and the helpers that all its operations share: finding an optional contract, reading amounts and the
//! time, and paying a contract.

use alloy::eips::BlockId;
use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, U256};
use alloy::sol_types::SolCall;
use iono_bindings::view_many;
use iono_client::chain::Chain;
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result, allowance};
use iono_primitives::money::parse_decimal;
use serde::Serialize;

const SPON_DECIMALS: u8 = 18;
pub(crate) const WEI_PER_SPON: u64 = 10_u64.pow(SPON_DECIMALS as u32);

/// The optional parts of a market, for a client's account.
#[derive(Clone)]
pub struct Economy {
    pub(crate) client: Client,
}

/// A result with the transactions that led to it.
#[derive(Debug, Clone, Serialize)]
pub struct Sent<T> {
    /// The result.
    #[serde(flatten)]
    pub result: T,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl<T> Sent<T> {
    /// Joins mined transactions with the result that was read after them. If that read has failed, the error says that they
    /// are mined, since the user would otherwise pay again.
    pub(crate) fn of(result: Result<T>, transactions: Vec<StepReceipt>) -> Result<Self> {
        match result {
            Ok(result) => Ok(Self { result, transactions }),
            Err(error) if transactions.is_empty() => Err(error),
            Err(error) => {
                Err(error
                    .hint("the transaction is mined and only its result was not read: do not send it again"))
            }
        }
    }
}

/// The address of an optional contract, or an error if the market lacks it. `parameter` is the one of a plan that deploys it.
pub fn part(address: Option<Address>, parameter: &str) -> Result<Address> {
    address.ok_or_else(|| {
        Error::new(ErrorKind::Setup, format!("this market was deployed without `{parameter}`")).hint(
            "its deployer adds that to the plan and runs `iono admin deploy`; then get the address book anew",
        )
    })
}

impl Economy {
    /// Acts for the client's account. It makes no request.
    #[must_use]
    pub fn of(client: &Client) -> Self {
        Self { client: client.clone() }
    }

    /// Reads an amount of whole SPON, such as `12.5`, as wei.
    pub fn spon(amount: &str) -> Result<U96> {
        let wei = parse_decimal(amount.trim(), SPON_DECIMALS)
            .map_err(|error| Error::new(ErrorKind::Usage, error))?;
        U96::checked_from_limbs_slice(wei.as_limbs())
            .ok_or_else(|| Error::new(ErrorKind::Usage, format!("{amount} SPON are more than there are")))
    }

    pub(crate) fn chain(&self) -> &Chain {
        self.client.chain()
    }

    /// The account whose own stakes and votes are shown. It is zero for a client without a key.
    pub(crate) async fn reader(&self) -> Address {
        self.client.address().await.unwrap_or_default()
    }

    pub(crate) async fn token(&self, asset: Address) -> Result<Token> {
        let tokens = self.client.tokens().await?;
        tokens.0.into_iter().find(|token| token.asset == asset).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("{asset} is no payment token of this market"))
                .hint("`iono admin token list` shows those that are")
        })
    }

    /// Unix seconds by the chain, or by this machine if that is ahead: an idle chain has no recent block.
    pub(crate) async fn now(&self) -> Result<u64> {
        let here = iono_time::unix_now();
        Ok(self.block_time().await?.max(here))
    }

    /// Unix seconds of the latest block.
    pub(crate) async fn block_time(&self) -> Result<u64> {
        let (_, time) = self.chain().head().await?;
        Ok(time)
    }

    /// Calls a view function that the contract may lack. Each result is then `None`.
    pub(crate) async fn optional_views<C: SolCall>(
        &self,
        at: Address,
        calls: Vec<C>,
    ) -> Result<Vec<Option<C::Return>>> {
        view_many(&self.chain().rpc, at, &calls, BlockId::latest())
            .await
            .or_fail(ErrorKind::Rpc, "cannot read the contracts")
    }

    /// Sends a step whose contract takes this amount of the account's tokens.
    pub(crate) async fn pay(&self, asset: Address, amount: U256, step: Step) -> Result<Vec<StepReceipt>> {
        let token = self.token(asset).await?;
        let sender = self.client.sender().await?;
        let _funds = self.client.lock_funds().await;
        token.require_balance(self.chain(), sender.address(), amount).await?;
        let mut sent = Vec::new();
        allowance::approve(self.chain(), &sender, &token, step.to, amount, &mut sent).await?;
        sent.push(sender.send_last(step).await?);
        Ok(sent)
    }
}
