//! Creates and finds spending keys, through the market's `SpendingKeys` contract.

use alloy::primitives::{Address, B256, U256};
use alloy::sol_types::SolCall;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_bindings::ISpendingKeys::{KeyCreated, createCall, keyNamedCall, keyOfCall, keysOfCall};
use iono_bindings::{IEscrow, ISpendingKeys, LIST_PAGE, Stage};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CONCURRENT_READS, CallContext as _, Chain};
use iono_reader::token::{Token, Tokens};
use iono_transactor::tx::Step;

use super::groups::{group_id, group_name};
use super::{Limits, SpendingKey, read_info};
use crate::client::Client;
use crate::funds::delegates::delegated_to;
use crate::funds::{owner_of, wallets_of};
use crate::key_facts::KeyFacts;
use crate::name::check_name;

/// The names of the keys that pay for an owner's own renewing leases begin with this.
pub(super) const RENEWAL_PREFIX: &str = "renewal-";
/// Largest number of one owner's keys that are read, since the RPC is not trusted.
const MAX_KEYS: usize = 100_000;

/// Refuses a name that a new spending key cannot have.
pub fn check_key_name(name: &str) -> Result<()> {
    check_name(name)?;
    group_id(name)?;
    if name.starts_with(RENEWAL_PREFIX) {
        let why = format!("names that begin with `{RENEWAL_PREFIX}` are kept for `iono deploy --renew`");
        return Err(Error::new(ErrorKind::Usage, why).hint("choose another name"));
    }
    Ok(())
}

impl Client {
    /// Whether the market has the contract of spending keys.
    pub async fn has_spending_keys(&self) -> Result<bool> {
        Ok(ask(self.chain(), keyOfCall { wallet: U256::ZERO }).await?.is_some())
    }

    /// Fails with advice on a market without that contract.
    pub async fn require_spending_keys(&self) -> Result<()> {
        self.factory().await.map(drop)
    }

    /// Creates a spending key of the account, with an empty wallet.
    pub async fn create_spending_key(
        &self,
        name: &str,
        token: &Token,
        signer: Address,
        limits: Limits,
    ) -> Result<SpendingKey> {
        check_key_name(name)?;
        self.create_key(name, token, signer, limits).await
    }

    /// The key that the account would get under this name now, for a [`KeyBatch`](super::KeyBatch). Its contract's address
    /// is certain. Its wallet gets another number if anybody opens a wallet first.
    pub async fn foresee_spending_key(&self, name: &str, token: &Token) -> Result<SpendingKey> {
        check_key_name(name)?;
        let owner = self.address().await?;
        let factory = ISpendingKeys::new(self.factory().await?, &self.chain().rpc);
        let creation = factory.create(group_id(name)?, token.id, Address::ZERO, Limits::NONE.for_contract());
        let created =
            creation.from(owner).call().await.or_call("cannot try the creation of a spending key")?;
        let facts = KeyFacts {
            contract: created.key,
            owner,
            name: name.to_owned(),
            wallet: created.wallet.saturating_to(),
            token: token.clone(),
        };
        Ok(SpendingKey { client: self.clone(), facts })
    }

    /// The account's own key for leases that renew, which is created at its first use. The account itself is the
    /// signer, and the key has no limit beside the budget of each renewal.
    pub async fn renewal_key(&self, token: &Token) -> Result<SpendingKey> {
        let owner = self.address().await?;
        // Two commands at once would both find none.
        let _funds = self.lock_funds().await;
        let mut keys = self.spending_keys().await?.into_iter();
        if let Some(key) = keys.find(|key| key.is_renewal_key() && key.token().id == token.id) {
            if key.info().await?.signer != Some(owner) {
                key.set_signer(owner).await?;
            }
            return Ok(key);
        }
        // A key keeps its name even after its wallet was transferred, so each one gets a number of its own.
        let number = contracts_of(self.chain(), owner).await?.len() + 1;
        self.create_key(&format!("{RENEWAL_PREFIX}{number}"), token, owner, Limits::NONE).await
    }

    /// The account's own keys that still have their wallets, oldest first. Revoked ones are among them.
    pub async fn spending_keys(&self) -> Result<Vec<SpendingKey>> {
        let contracts = contracts_of(self.chain(), self.address().await?).await?;
        self.load_keys(contracts).await
    }

    /// The account's own key of this name.
    pub async fn spending_key_named(&self, name: &str) -> Result<Option<SpendingKey>> {
        let call = keyNamedCall { owner: self.address().await?, name: group_id(name)? };
        let contract = ask(self.chain(), call).await?.filter(|contract| !contract.is_zero());
        Ok(self.load_keys(Vec::from_iter(contract)).await?.pop())
    }

    /// The key that owns a wallet now, whoever may use it.
    pub async fn spending_key_of(&self, wallet: u64) -> Result<Option<SpendingKey>> {
        let Some(contract) = contract_of(self.chain(), wallet).await? else { return Ok(None) };
        let known = self.known_keys.lock().get(&wallet).filter(|facts| facts.contract == contract).cloned();
        let Some(facts) = known else { return Ok(self.load_keys(vec![contract]).await?.pop()) };
        let holds_wallet = owner_of(self.chain(), wallet).await? == contract;
        Ok(holds_wallet.then(|| SpendingKey { client: self.clone(), facts }))
    }

    /// The spending key of the wallet that the user has chosen for this client, if any. Anybody can create a key with
    /// this account as its signer, and could read the secrets of the leases that are ordered with it. So a key of
    /// another owner is used only after such a choice.
    pub async fn chosen_spending_key(&self) -> Result<Option<SpendingKey>> {
        match self.wallet(None) {
            Some(wallet) => self.spending_key_of(wallet).await,
            None => Ok(None),
        }
    }

    /// The account's own keys, and the [chosen](Client::chosen_spending_key) one.
    pub async fn usable_spending_keys(&self) -> Result<Vec<SpendingKey>> {
        let mut keys = self.spending_keys().await?;
        if keys.iter().all(|key| Some(key.wallet()) != self.wallet(None)) {
            keys.extend(self.chosen_spending_key().await?);
        }
        Ok(keys)
    }

    /// The account's own wallets and those of its usable keys, lowest number first.
    pub(crate) async fn paying_wallets(&self) -> Result<Vec<u64>> {
        let mut wallets = wallets_of(self.chain(), self.address().await?).await?;
        wallets.extend(self.usable_spending_keys().await?.iter().map(SpendingKey::wallet));
        wallets.sort_unstable();
        Ok(wallets)
    }

    /// The address of `SpendingKeys`.
    pub(crate) async fn factory(&self) -> Result<Address> {
        self.chain().book.require(Stage::Keys)?;
        match self.chain().book.spending_keys() {
            Some(factory) if self.has_spending_keys().await? => Ok(factory),
            _ => Err(Error::new(ErrorKind::Setup, "this market has no spending keys, and so no renewals")
                .hint("nothing was sent; the market's deployer adds them with `iono admin deploy`")),
        }
    }

    async fn create_key(
        &self,
        name: &str,
        token: &Token,
        signer: Address,
        limits: Limits,
    ) -> Result<SpendingKey> {
        let factory = self.factory().await?;
        let sent = self.send(creation_step(factory, name, token, signer, limits)?).await?;
        let created = sent
            .event::<KeyCreated>()
            .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no new spending key"))?;
        let facts = KeyFacts {
            contract: created.key,
            owner: created.owner,
            name: name.to_owned(),
            wallet: created.wallet.saturating_to(),
            token: token.clone(),
        };
        Ok(SpendingKey { client: self.clone(), facts })
    }

    /// Reads the spending keys with these contracts that still own their wallets.
    async fn load_keys(&self, contracts: Vec<Address>) -> Result<Vec<SpendingKey>> {
        if contracts.is_empty() {
            return Ok(Vec::new());
        }
        let chain = self.chain();
        let tokens = self.tokens().await?;
        let reads: Vec<_> =
            contracts.into_iter().map(|contract| read_facts(chain, &tokens, contract)).collect();
        let found: Vec<_> = stream::iter(reads).buffered(CONCURRENT_READS).try_collect().await?;
        let found: Vec<KeyFacts> = found.into_iter().flatten().collect();
        let calls =
            found.iter().map(|facts| IEscrow::ownerOfCall { wallet: U256::from(facts.wallet) }).collect();
        let holders = chain.view_all(chain.book.escrow, calls).await?;
        let mut keys = Vec::new();
        for (facts, holder) in found.into_iter().zip(holders) {
            if holder == facts.contract {
                self.known_keys.lock().insert(facts.wallet, facts.clone());
                keys.push(SpendingKey { client: self.clone(), facts });
            }
        }
        Ok(keys)
    }
}

pub(super) fn creation_step(
    factory: Address,
    name: &str,
    token: &Token,
    signer: Address,
    limits: Limits,
) -> Result<Step> {
    let call = createCall { name: group_id(name)?, token: token.id, signer, limits: limits.for_contract() };
    Ok(Step::new("create_spending_key", format!("create spending key {name}"), factory, &call))
}

/// `None` for a key that was created for a token which the market does not have, and so can pay for nothing.
async fn read_facts(chain: &Chain, tokens: &Tokens, contract: Address) -> Result<Option<KeyFacts>> {
    let info = read_info(chain, contract).await?;
    let Ok(token) = tokens.by_id(info.token) else { return Ok(None) };
    let name = display_name(info.name);
    Ok(Some(KeyFacts { contract, owner: info.owner, name, wallet: info.wallet.to(), token: token.clone() }))
}

/// Another program may have chosen any bytes, which must not reach a terminal.
fn display_name(name: B256) -> String {
    group_name(name).filter(|text| check_name(text).is_ok()).unwrap_or_else(|| name.to_string())
}

/// The contract of the key that was created with a wallet. The wallet may have been transferred since.
pub(crate) async fn contract_of(chain: &Chain, wallet: u64) -> Result<Option<Address>> {
    let contract = ask(chain, keyOfCall { wallet: U256::from(wallet) }).await?;
    Ok(contract.filter(|contract| !contract.is_zero()))
}

/// The wallets of all keys that name the account as their owner or signer. Strangers can add to these.
pub(crate) async fn wallets_open_to(chain: &Chain, account: Address) -> Result<Vec<u64>> {
    if ask(chain, keyOfCall { wallet: U256::ZERO }).await?.is_none() {
        return Ok(Vec::new());
    }
    // A key makes both its owner and its signer delegates of its wallet. The time 0 includes the grants that have
    // expired.
    let wallets: Vec<u64> =
        delegated_to(chain, account, 0).await?.into_iter().map(|(wallet, _)| wallet).collect();
    let calls = wallets.iter().map(|wallet| keyOfCall { wallet: U256::from(*wallet) }).collect();
    let contracts = ask_all(chain, calls).await?;
    let with_key =
        wallets.into_iter().zip(contracts).filter(|(_, key)| key.is_some_and(|key| !key.is_zero()));
    Ok(with_key.map(|(wallet, _)| wallet).collect())
}

pub(super) async fn contracts_of(chain: &Chain, owner: Address) -> Result<Vec<Address>> {
    let mut contracts = Vec::new();
    loop {
        let page =
            ask(chain, keysOfCall { owner, from: U256::from(contracts.len()) }).await?.unwrap_or_default();
        let is_last = page.len() < LIST_PAGE;
        contracts.extend(page);
        if is_last || contracts.len() > MAX_KEYS {
            return Ok(contracts);
        }
    }
}

/// Calls a view function of `SpendingKeys`; `None` on a market without that contract.
async fn ask<C: SolCall>(chain: &Chain, call: C) -> Result<Option<C::Return>> {
    Ok(ask_all(chain, vec![call]).await?.pop().flatten())
}

/// Makes many calls of a view function of `SpendingKeys` at once. On a market without the contract, the list may be
/// empty.
pub(super) async fn ask_all<C: SolCall>(chain: &Chain, calls: Vec<C>) -> Result<Vec<Option<C::Return>>> {
    match chain.book.spending_keys() {
        Some(factory) => chain.try_view_all(factory, calls).await,
        None => Ok(Vec::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_plain_short_and_not_reserved() {
        for good in ["ci", "team.a-1", &"x".repeat(32)] {
            assert_eq!(check_key_name(good), Ok(()), "{good}");
        }
        for bad in ["", "7", "../ci", "a b", "renewal-1", &"x".repeat(33)] {
            assert_eq!(check_key_name(bad).unwrap_err().kind, ErrorKind::Usage, "{bad}");
        }
    }

    #[test]
    fn a_strangers_name_is_shown_as_text_only_if_it_is_plain() {
        assert_eq!(display_name(group_id("ci").unwrap()), "ci");
        assert!(display_name(B256::right_padding_from(b"\x1b[2J")).starts_with("0x1b5b"));
    }
}
