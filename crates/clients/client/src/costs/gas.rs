//! The gas of an account and of the signers of its spending keys. A transaction counts for the first of the account's
//! subjects that its logs mention.
//!
//! A *subject* is what a cost was for, such as a lease, a fund or a function. A log *mentions* the id in its first
//! indexed value. A *signer* is the account that uses a spending key. The key's owner sends it money for gas, so its
//! gas is the owner's cost.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use alloy::primitives::{Address, B256, U256};
use iono_bindings::IERC20;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::amount::Amount;
use iono_reader::chain::{CallContext as _, Chain, Mention, PaidTransaction, creation_blocks};
use iono_reader::token::ether;
use iono_reader::whole_price::{Dollars, Gas, WholePrice};
use iono_transactor::dollar_rates::{PRICE_TIMEOUT, price_within};

use super::funds::Funds;
use super::keys::{self, Signers};
use super::ledger::{Gap, Label, Ledger, Payment, Service, Subject, Sums};
use super::own_logs::Payer;
use super::window::Window;
use crate::client::Client;
use crate::leases::many_order_words;
use crate::spending_keys::SpendingKey;

/// A signer that sends its gas money back has to keep a margin for that transfer. A rest up to this multiple of the
/// transfer's cost counts as such a margin, and so as lost to the owner.
const MAX_REST_MULTIPLE: u64 = 20;
/// How long the status of a lease waits for the gas that the lease has cost.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// What the account's transactions can be about.
pub(super) struct Purposes<'a> {
    /// The period of the report, with its blocks.
    pub(super) window: &'a Window<'a>,
    /// The funds that pay for the account's vaults and VPN passes, by their escrow accounts.
    pub(super) funds: &'a Funds,
    pub(super) keys: &'a [SpendingKey],
    pub(super) signers: &'a Signers,
}

/// Adds the gas of the owner and of its signers to the ledger, the tally of a report of costs. Transactions that cannot
/// be found are noted there as a gap.
pub(super) async fn add(
    client: &Client,
    owner: &Payer,
    purposes: &Purposes<'_>,
    ledger: &mut Ledger,
) -> Result<()> {
    let window = purposes.window;
    let chain = window.chain;
    ledger.open(Subject::Account, Label { service: Service::Account, name: None, token: None });
    let of_owner = chain.transactions_of(owner.account, window.blocks(), &owner.notes).await?;
    let mut missing = of_owner.missing_with_gas;
    let mut payments = Vec::new();
    for transaction in &of_owner.found {
        let subject = purposes.subject_of(transaction, ledger).unwrap_or(Subject::Account);
        let sums = Sums { gas: transaction.gas(), ..Sums::default() };
        payments.push(Payment { block: transaction.block, subject, sums });
    }

    for (&account, signer) in &purposes.signers.by_account {
        let blocks = window.first_block.max(signer.first_block)..=window.last_block;
        let sent = chain.transactions_of(account, blocks, &Payer::new(client, account).notes).await?;
        missing += sent.missing_with_gas;
        let key = Subject::Key(signer.key);
        for transaction in &sent.found {
            let subject = match purposes.subject_of(transaction, ledger) {
                Some(subject) => subject,
                None if is_errand_for(owner.account, transaction) => key,
                None => continue,
            };
            payments.push(Payment {
                block: transaction.block,
                subject,
                sums: paid_by_signer(transaction.gas()),
            });
        }
        // If the signer's last transaction has returned its gas money, the remainder that it kept is a cost too.
        if let Some(last) = sent.found.last()
            && last.recipient == Some(owner.account)
        {
            let remainder = stranded_rest(balances(chain, account).await?, last.gas());
            payments.push(Payment { block: last.block, subject: key, sums: paid_by_signer(remainder) });
        }
    }
    if missing > 0 {
        ledger.gaps.insert(Gap::Gas { transactions: missing });
    }
    if !purposes.signers.is_complete {
        ledger.gaps.insert(Gap::Signers);
    }
    window.book(payments, ledger).await
}

/// Gas as a cost, which is also counted in the signers' part.
fn paid_by_signer(gas: Gas) -> Sums {
    Sums { gas, signers_wei: gas.wei, ..Sums::default() }
}

/// Whether a signer's transaction is the owner's cost although it mentions nothing of the owner's: it has returned the
/// gas money, or has had no effect. A signer may be a person's own key, whose other transactions are not the owner's.
fn is_errand_for(owner: Address, transaction: &PaidTransaction) -> bool {
    match transaction.recipient {
        Some(recipient) => recipient == owner,
        None => transaction.mentions.is_empty(),
    }
}

/// What a signer has kept after it sent its gas money back, if that is not worth another transfer. The owner has lost it.
fn stranded_rest(held: Gas, transfer_cost: Gas) -> Gas {
    let if_small = |held: U256, cost: U256| {
        if held <= cost.saturating_mul(U256::from(MAX_REST_MULTIPLE)) { held } else { U256::ZERO }
    };
    Gas {
        wei: if_small(held.wei, transfer_cost.wei),
        token_units: if_small(held.token_units, transfer_cost.token_units),
    }
}

/// What an account holds for gas.
async fn balances(chain: &Chain, account: Address) -> Result<Gas> {
    let token_units = match chain.gas_token() {
        Some(token) => {
            let balance = IERC20::new(token, &chain.rpc).balanceOf(account).call().await;
            balance.or_call("cannot read a signer's balance")?
        }
        None => U256::ZERO,
    };
    Ok(Gas { wei: ether(chain, account).await?, token_units })
}

impl Purposes<'_> {
    /// What a transaction was for: the first of the ledger's subjects that its logs mention, or else the spending key
    /// whose signer it has sent money to.
    fn subject_of(&self, transaction: &PaidTransaction, ledger: &Ledger) -> Option<Subject> {
        let mut subjects: Vec<Subject> =
            transaction.mentions.iter().filter_map(|mention| self.subject_in(mention)).collect();
        if let Some(recipient) = transaction.recipient
            && let Some(funded_signer) = self.signers.by_account.get(&recipient)
        {
            subjects.push(Subject::Key(funded_signer.key));
        }
        subjects.retain(|subject| ledger.is_open(*subject));
        // A call that goes through a spending key mentions the key too, but is about the lease. So keys come last.
        let first_besides_keys = subjects.iter().find(|subject| !matches!(subject, Subject::Key(_)));
        first_besides_keys.or(subjects.first()).copied()
    }

    /// What a log's id stands for, which depends on the contract that has logged it.
    fn subject_in(&self, mention: &Mention) -> Option<Subject> {
        let Mention { contract, id } = *mention;
        let chain = self.window.chain;
        if let Some(lease) = lease_in(mention, chain) {
            Some(Subject::Lease(lease))
        } else if Some(contract) == chain.book.function_book {
            Some(Subject::Function(id))
        } else if Some(contract) == chain.book.usage_book {
            Some(Subject::Fund(id))
        } else if contract == chain.book.escrow {
            self.holder_of_wallet(id)
        } else {
            self.keys.iter().any(|key| key.contract() == contract).then_some(Subject::Key(contract))
        }
    }

    /// The fund or the spending key that owns the escrow account with this number.
    fn holder_of_wallet(&self, wallet: B256) -> Option<Subject> {
        let key = self.keys.iter().find(|key| B256::from(U256::from(key.wallet())) == wallet);
        let fund = self.funds.get(&wallet).map(|fund| Subject::Fund(fund.id));
        fund.or(key.map(|key| Subject::Key(key.contract())))
    }
}

fn lease_in(mention: &Mention, chain: &Chain) -> Option<u64> {
    let is_of_lease = [chain.book.order_book, chain.book.lease_book].contains(&mention.contract);
    is_of_lease.then(|| U256::from_be_bytes(mention.id.0).saturating_to())
}

impl Client {
    /// The total of some leases, each with what it has cost, and of all [their gas](Self::gas_of_leases). It is `None` if
    /// they are paid in several tokens, or if the chain does not tell it in time.
    pub async fn price_of_leases(&self, costs: &[(u64, Amount)]) -> Option<WholePrice> {
        price_within(PRICE_TIMEOUT, Box::pin(self.read_price_of_leases(costs))).await
    }

    /// The total of one lease with its gas, for a status, which has to be quick. It is also `None` for a lease that has
    /// cost the account no gas, as somebody else's has.
    pub async fn quick_price_of_lease(&self, lease: u64, cost: &Amount) -> Option<WholePrice> {
        let notes = Payer::new(self, self.address().await.ok()?).notes;
        // On a computer that has sent nothing, each transaction would take a search of old state.
        if notes.transactions.is_empty() && notes.operations.is_empty() {
            return None;
        }
        let costs = [(lease, cost.clone())];
        let price = price_within(STATUS_TIMEOUT, Box::pin(self.read_price_of_leases(&costs))).await?;
        (price.gas_dollars != Dollars::default()).then_some(price)
    }

    async fn read_price_of_leases(&self, costs: &[(u64, Amount)]) -> Result<WholePrice> {
        let leases: Vec<u64> = costs.iter().map(|(lease, _)| *lease).collect();
        let orders = many_order_words(self.chain(), leases.clone()).await?;
        let mut tokens: Vec<u16> = orders.iter().map(|(_, words)| words.token).collect();
        tokens.dedup();
        let [token] = tokens[..] else {
            return Err(Error::new(ErrorKind::Usage, "a total needs leases that are paid in one token"));
        };
        let units: U256 = costs.iter().map(|(_, cost)| cost.units).sum();
        let (rates, gas) = tokio::try_join!(self.dollar_rates(), self.gas_of_leases(&leases))?;
        Ok(rates.whole_price(rates.token(token)?, units, gas))
    }

    /// The gas that the account and its signers have paid for some orders and their leases, as [`Client::costs`] counts
    /// it. It is an error if some of their transactions since the first order cannot be found.
    pub async fn gas_of_leases(&self, leases: &[u64]) -> Result<Gas> {
        let chain = self.chain();
        let orders = many_order_words(chain, leases.to_vec()).await?;
        let first_block = orders.iter().map(|(_, words)| *creation_blocks(words).start()).min();
        let Some(first_block) = first_block else { return Ok(Gas::default()) };
        let wallets = orders.iter().map(|(_, words)| words.wallet).collect();
        let leases: BTreeSet<u64> = leases.iter().copied().collect();

        let mut gas = Gas::default();
        for payer in self.payers_for(wallets).await? {
            let sent = chain.transactions_of(payer.account, first_block..=u64::MAX, &payer.notes).await?;
            if sent.missing_with_gas > 0 {
                return Err(Error::new(ErrorKind::Rpc, Gap::Gas { transactions: sent.missing_with_gas }));
            }
            for transaction in sent.found {
                let mut mentioned =
                    transaction.mentions.iter().filter_map(|mention| lease_in(mention, chain));
                if mentioned.any(|lease| leases.contains(&lease)) {
                    gas += transaction.gas();
                }
            }
        }
        Ok(gas)
    }

    /// The account, and the signers of those of its spending keys that own these escrow accounts.
    async fn payers_for(&self, wallets: BTreeSet<u64>) -> Result<Vec<Payer>> {
        let owner = Payer::new(self, self.address().await?);
        let mut paying_keys = Vec::new();
        for wallet in wallets {
            paying_keys.extend(self.spending_key_of(wallet).await?);
        }
        let signers = keys::signers(&owner, &paying_keys, &Window::whole(self.chain()).await?).await?;
        if !signers.is_complete {
            return Err(Error::new(ErrorKind::Rpc, Gap::Signers));
        }
        let signers = signers.by_account.into_keys().map(|account| Payer::new(self, account));
        Ok(std::iter::once(owner).chain(signers).collect())
    }
}
