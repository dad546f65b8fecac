//! Reads funds and channels, and sends the transactions of owners, managers and payees.

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use alloy::providers::DynProvider;
use alloy::sol_types::{SolCall, SolValue as _};
use iono_bindings::{Channel, ChannelKey, Fund, FundSettings, IUsageBook, SignedVoucher};
use iono_client::chain::CallContext as _;
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result, allowance};

use crate::voucher::VoucherDomain;

/// Entries in an answer of `fundsOf` and `channelsOf`.
const PAGE: usize = 100;
/// A fund's id can be shortened to this many digits.
const SHORTEST_ID: usize = 4;

/// The id that a fund has, or will have.
#[must_use]
pub fn fund_id(owner: Address, token: u16, salt: B256) -> B256 {
    keccak256((owner, U256::from(token), salt).abi_encode())
}

/// The contract of billing by use, for a client's account.
#[derive(Clone)]
pub struct UsageBook {
    pub(crate) client: Client,
    contract: IUsageBook::IUsageBookInstance<DynProvider>,
}

impl UsageBook {
    /// Fails if the market has none.
    pub fn of(client: &Client) -> Result<Self> {
        let chain = client.chain();
        let at = chain.book.usage_book.ok_or_else(|| {
            Error::new(ErrorKind::Setup, "billing by use is unavailable: the address book names no UsageBook")
                .hint(
                    "the market's deployer adds it with `iono admin deploy`, which writes the book anew; \
                 a market of the first release cannot have it",
                )
        })?;
        Ok(Self { client: client.clone(), contract: IUsageBook::new(at, chain.rpc.clone()) })
    }

    /// The contract's address.
    #[must_use]
    pub fn address(&self) -> Address {
        *self.contract.address()
    }

    /// Signs and checks its vouchers.
    #[must_use]
    pub fn vouchers(&self) -> VoucherDomain {
        VoucherDomain::new(self.client.chain().book.chain_id, *self.contract.address())
    }

    /// The ids of an owner's funds, oldest first.
    pub async fn funds_of(&self, owner: Address) -> Result<Vec<B256>> {
        let mut all = Vec::new();
        loop {
            let call = self.contract.fundsOf(owner, U256::from(all.len()));
            let page = call.call().await.or_call("cannot list the funds")?;
            all.extend(&page);
            if page.len() < PAGE {
                return Ok(all);
            }
        }
    }

    /// Any fund by its whole id, or one of the account by the first digits.
    pub async fn find(&self, text: &str) -> Result<B256> {
        let text = text.trim().to_ascii_lowercase();
        let digits = text.strip_prefix("0x").unwrap_or(&text);
        if let Ok(id) = digits.parse() {
            return Ok(id);
        }
        let hint = "`iono usage list` shows your funds";
        if digits.len() < SHORTEST_ID || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            let message = format!("a fund is named by {SHORTEST_ID} or more hexadecimal digits of its id");
            return Err(Error::new(ErrorKind::Usage, message).hint(hint));
        }
        let mut funds = self.funds_of(self.client.address().await?).await?;
        funds.retain(|id| format!("{id:x}").starts_with(digits));
        match funds[..] {
            [only] => Ok(only),
            [] => Err(Error::new(ErrorKind::NotFound, format!("you have no fund {digits}")).hint(hint)),
            _ => Err(Error::new(
                ErrorKind::Usage,
                format!("{} of your funds begin with {digits}", funds.len()),
            )
            .hint("write more digits; `iono usage list --json` has all")),
        }
    }

    /// Fails if there is no such fund.
    pub async fn fund(&self, id: B256) -> Result<Fund> {
        let fund = self.contract.fundOf(id).call().await.or_call("cannot read the fund")?;
        if fund.owner.is_zero() {
            return Err(Error::new(ErrorKind::NotFound, format!("there is no fund {id}")));
        }
        Ok(fund)
    }

    /// A fund's channels, closed ones too, oldest first.
    pub async fn channels(&self, fund: B256) -> Result<Vec<Channel>> {
        let mut all = Vec::new();
        loop {
            let call = self.contract.channelsOf(fund, U256::from(all.len()));
            let page = call.call().await.or_call("cannot list the channels")?;
            let is_last = page.len() < PAGE;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// `None` if it was never opened.
    pub async fn channel(&self, key: &ChannelKey) -> Result<Option<Channel>> {
        let channel = self.contract.channelOf(key.clone()).call().await.or_call("cannot read the channel")?;
        Ok(Some(channel).filter(|channel| !channel.signer.is_zero()))
    }

    /// Creates a fund of the account with a first deposit, both or neither. Its id is [`fund_id`].
    pub async fn create(
        &self,
        token: &Token,
        salt: B256,
        settings: FundSettings,
        amount: U256,
    ) -> Result<Vec<StepReceipt>> {
        let fund = fund_id(self.client.address().await?, token.id, salt);
        let create = IUsageBook::createCall { token: U256::from(token.id), salt, settings };
        let calls = vec![encoded(&create), encoded(&IUsageBook::depositCall { fund, amount })];
        let doing = format!("create a fund with {}", token.show(amount));
        self.pay_in(token, amount, self.step("create_fund", doing, &IUsageBook::multicallCall { calls }))
            .await
    }

    /// Creates a fund of the account whose whole deposit is reserved in one channel, all or nothing.
    pub async fn create_with_channel(
        &self,
        token: &Token,
        salt: B256,
        (key, signer): (ChannelKey, Address),
        limit: U96,
    ) -> Result<Vec<StepReceipt>> {
        let (amount, settings) = (U256::from(limit), FundSettings::default());
        let calls = vec![
            encoded(&IUsageBook::createCall { token: U256::from(token.id), salt, settings }),
            encoded(&IUsageBook::depositCall { fund: key.fund, amount }),
            encoded(&IUsageBook::openCall { key, signer, limit }),
        ];
        let doing = format!("reserve {}", token.show(amount));
        self.pay_in(token, amount, self.step("open_channel", doing, &IUsageBook::multicallCall { calls }))
            .await
    }

    /// Deposits `amount` and raises the channel to `limit`, both or neither.
    pub async fn top_up_channel(
        &self,
        token: &Token,
        key: ChannelKey,
        amount: U256,
        limit: U96,
    ) -> Result<Vec<StepReceipt>> {
        let calls = vec![
            encoded(&IUsageBook::depositCall { fund: key.fund, amount }),
            encoded(&IUsageBook::raiseCall { key, limit }),
        ];
        let doing = format!("reserve {} more", token.show(amount));
        self.pay_in(token, amount, self.step("raise_channel", doing, &IUsageBook::multicallCall { calls }))
            .await
    }

    /// Moves whole tokens, such as `12.5`, from the account into anybody's fund.
    pub async fn top_up(&self, fund: B256, amount: &str) -> Result<Vec<StepReceipt>> {
        let token = self.token_of(&self.fund(fund).await?).await?;
        let amount = token.parse(amount)?;
        let call = IUsageBook::depositCall { fund, amount };
        self.pay_in(&token, amount, self.step("deposit", format!("deposit {}", token.show(amount)), &call))
            .await
    }

    /// Reserves money of a fund for a payee, as its owner or manager.
    pub async fn open(&self, key: ChannelKey, signer: Address, limit: U96) -> Result<StepReceipt> {
        let call = IUsageBook::openCall { key, signer, limit };
        self.client.send(self.step("open_channel", "open a channel", &call)).await
    }

    /// Reserves more in a channel.
    pub async fn raise(&self, key: ChannelKey, limit: U96) -> Result<StepReceipt> {
        self.client
            .send(self.step("raise_channel", "raise a channel", &IUsageBook::raiseCall { key, limit }))
            .await
    }

    /// Pays what the vouchers add to their payees' ledgers.
    pub async fn redeem(&self, vouchers: Vec<SignedVoucher>) -> Result<StepReceipt> {
        self.client.send(self.step("redeem", "redeem vouchers", &IUsageBook::redeemCall { vouchers })).await
    }

    /// Names the manager and the standby of the account's fund.
    pub async fn configure(&self, fund: B256, settings: FundSettings) -> Result<StepReceipt> {
        let call = IUsageBook::configureCall { fund, settings };
        self.client.send(self.step("configure_fund", "set the fund's manager", &call)).await
    }

    /// The token that a fund holds.
    pub async fn token_of(&self, fund: &Fund) -> Result<Token> {
        Ok(self.client.tokens().await?.by_id(fund.token.saturating_to())?.clone())
    }

    pub(crate) fn step(&self, name: &'static str, doing: impl Into<String>, call: &impl SolCall) -> Step {
        Step::new(name, doing, *self.contract.address(), call)
    }

    async fn pay_in(&self, token: &Token, amount: U256, step: Step) -> Result<Vec<StepReceipt>> {
        if amount.is_zero() {
            return Err(Error::new(ErrorKind::Usage, "the amount is zero"));
        }
        let (chain, sender, mut sent) = (self.client.chain(), self.client.sender().await?, Vec::new());
        token.require_balance(chain, sender.address(), amount).await?;
        allowance::approve(chain, &sender, token, *self.contract.address(), amount, &mut sent).await?;
        sent.push(sender.send_last(step).await?);
        Ok(sent)
    }
}

/// A part of a `multicall`.
pub(crate) fn encoded(call: &impl SolCall) -> Bytes {
    call.abi_encode().into()
}
