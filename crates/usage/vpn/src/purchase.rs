//! Buys passes, finds them on this machine, and adds money to one.

use std::path::PathBuf;
use std::time::{Instant, UNIX_EPOCH};

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use alloy::signers::local::PrivateKeySigner;
use iono_client::token::Token;
use iono_client::tx::StepReceipt;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use iono_metered::{Code, Market, cents};
use iono_primitives::money::parse_decimal;
use iono_usage::fund_id;
use iono_vault::SigningKey;
use serde::Serialize;

use crate::exits::{Exit, dollars};
use crate::folder::{Folder, RECORD, Record, VERSION};
use crate::pass::{LAG, POLL, Pass};
use crate::status::PassStatus;
use crate::terms::{DollarPrice, Mode, Terms};

/// The passes of a folder, in the client's market.
#[derive(Clone)]
pub struct Vpn {
    client: Client,
    root: PathBuf,
}

/// What to buy.
pub struct Purchase<'a> {
    /// Whose exit.
    pub provider: u32,
    /// Whole tokens.
    pub limit: &'a str,
    /// The default one without it.
    pub token: Option<&'a str>,
    /// Who signs the bill.
    pub mode: Mode,
    /// Dollars for a gigabyte, above which nothing is bought.
    pub max_price: &'a str,
}

/// A pass after a payment.
#[derive(Debug, Serialize)]
pub struct Bought {
    /// Its state.
    #[serde(flatten)]
    pub status: PassStatus,
    /// What was sent.
    pub transactions: Vec<StepReceipt>,
}

impl Vpn {
    /// The folder is made with the first pass.
    #[must_use]
    pub fn new(client: &Client, root: PathBuf) -> Self {
        Self { client: client.clone(), root }
    }

    /// The oldest first.
    pub fn passes(&self) -> Result<Vec<Pass>> {
        let (book, mut all) = (Market::of(&self.client)?.book, Folder::all(&self.root)?);
        all.retain(|(_, record)| record.book == book);
        all.sort_by_key(|(_, record)| (record.bought_at, record.fund));
        all.into_iter().map(|(folder, record)| Pass::new(&self.client, folder, record)).collect()
    }

    /// By the first digits of its id; without them the only one.
    pub fn find(&self, digits: Option<&str>) -> Result<Pass> {
        let digits = digits.unwrap_or_default().trim().to_ascii_lowercase();
        let mut all = self.passes()?;
        all.retain(|pass| format!("{:x}", pass.id()).starts_with(digits.trim_start_matches("0x")));
        match (all.pop(), all.len()) {
            (Some(only), 0) => Ok(only),
            (Some(_), others) => Err(Error::new(ErrorKind::Usage, format!("{} passes fit", others + 1))
                .hint("name one with --pass; `iono vpn status` lists them")),
            (None, _) => {
                Err(Error::new(ErrorKind::NotFound, format!("there is no pass {digits}").trim_end())
                    .hint("`iono vpn status` lists those of this machine, and `iono vpn buy` buys one"))
            }
        }
    }

    /// Reserves the limit for the exit, and has it take the pass.
    pub async fn buy(&self, purchase: &Purchase<'_>) -> Result<Bought> {
        let tokens = self.client.tokens().await?;
        let token = self.client.pick_token(&tokens, purchase.token)?;
        let (limit, exit) = (token.parse(purchase.limit)?, Exit::of(&self.client, purchase.provider).await?);
        check_offer(&exit, purchase, token, limit)?;
        let (pass, transactions) = self.reserve(&exit, token, limit, purchase.mode).await?;
        pass.announce(limit, transactions).await
    }

    async fn reserve(
        &self,
        exit: &Exit,
        token: &Token,
        limit: U256,
        mode: Mode,
    ) -> Result<(Pass, Vec<StepReceipt>)> {
        let (signer, owner, limit) =
            (PrivateKeySigner::random(), self.client.address().await?, narrow(limit)?);
        let (key, price) = (SigningKey::of_pass(&signer).public(), exit.offer.price.in_token(token));
        let terms = Terms { exit: exit.offer.account, key, price, mode };
        let (salt, fund) = (terms.salt(), fund_id(owner, token.id, terms.salt()));
        let channel =
            (terms.channel(fund), if mode == Mode::Metered { terms.exit } else { signer.address() });
        let record = Record {
            version: VERSION,
            book: Market::of(&self.client)?.book,
            fund,
            owner,
            token: token.id,
            provider: exit.offer.provider,
            endpoint: exit.endpoint.clone(),
            terms,
            secret: signer.to_bytes(),
            bought_at: UNIX_EPOCH.elapsed().unwrap_or_default().as_secs(),
        };
        let pass = Pass::new(&self.client, Folder(self.root.join(format!("{fund:x}"))), record)?;
        pass.folder.write(RECORD, &pass.record)?;
        let sent = pass.book.create_with_channel(token, salt, channel, limit).await;
        // After other failures the transaction may still be mined.
        let is_unsent = |error: &Error| {
            error.plan.is_some()
                || !matches!(error.kind, ErrorKind::Rpc | ErrorKind::Timeout | ErrorKind::Failed)
        };
        if sent.as_ref().is_err_and(is_unsent) {
            pass.folder.remove_all()?;
        }
        Ok((pass, sent?))
    }
}

impl Pass {
    /// Raises the limit by whole tokens, at the price of the pass.
    pub async fn top_up(&self, amount: &str) -> Result<Bought> {
        self.require_owner().await?;
        let token = self.token().await?;
        let (amount, channel) = (token.parse(amount)?, self.channel().await?.ok_or_else(Self::unpaid)?);
        let limit = channel.limit.saturating_add(amount);
        let sent = self.book.top_up_channel(&token, channel.key, amount, narrow(limit)?).await?;
        self.announce(limit, sent).await
    }

    /// Waits until the exit has seen the limit.
    async fn announce(&self, limit: U256, transactions: Vec<StepReceipt>) -> Result<Bought> {
        let (start, bytes) = (Instant::now(), self.record.terms.bytes_for(limit));
        loop {
            let refusal = match self.refresh().await {
                Ok(usage) if usage.limit >= bytes => {
                    return Ok(Bought { status: self.status().await?, transactions });
                }
                Ok(_) => Code::Unavailable.because("it does not see the payment yet"),
                Err(refusal) => refusal,
            };
            if start.elapsed() > LAG || !matches!(refusal.code, Code::Unavailable | Code::UnknownPass) {
                let id = format!("{:.8}", format!("{:x}", self.id()));
                let hint = format!(
                    "`iono vpn status --pass {id}` tries again, and `iono vpn close --pass {id}` returns the money"
                );
                return Err(self.failure(&refusal).hint(hint));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    fn unpaid() -> Error {
        Error::new(ErrorKind::NotFound, "the pass is not on the chain").hint("wait for its transaction")
    }
}

fn check_offer(Exit { offer, .. }: &Exit, purchase: &Purchase<'_>, token: &Token, limit: U256) -> Result<()> {
    let most = parse_decimal(purchase.max_price, DollarPrice::DECIMALS);
    let (most, least) = (most.or_fail(ErrorKind::Usage, "--max-price")?, cents(token, offer.min_limit_cents));
    let why = if U256::from(offer.price.0) > most {
        format!(
            "asks {} dollars for a gigabyte, and --max-price is {}",
            dollars(offer.price),
            purchase.max_price
        )
    } else if limit < least {
        format!("takes limits from {} on", token.show(least))
    } else if !offer.has_room {
        "takes no new passes".to_owned()
    } else {
        return Ok(());
    };
    Err(Error::new(ErrorKind::Provider, format!("the exit of provider {} {why}", offer.provider))
        .hint("nothing was sent; `iono vpn exits` lists all"))
}

fn narrow(limit: U256) -> Result<U96> {
    U96::checked_from_limbs_slice(limit.as_limbs())
        .ok_or_else(|| Error::new(ErrorKind::Usage, "the limit is too high"))
}
