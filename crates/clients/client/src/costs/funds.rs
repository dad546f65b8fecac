//! What the funds of vaults and VPN passes have paid. A fund has an escrow account, which its payees charge, and a
//! *channel* for each payee. The logs tell on which days it paid, and the contract's state has the sums, so an RPC that
//! gives no logs loses no payment.

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256, U256};
use futures::future::try_join_all;
use iono_bindings::Fund;
use iono_bindings::IEscrow::Charged;
use iono_bindings::IUsageBook::{self, fundOfCall};
use iono_error::Result;
use iono_reader::chain::{CONCURRENT_READS, CallContext as _, Chain, filter};

use super::ledger::{Gap, Label, Ledger, Payment, Service, Subject, Sums};
use super::window::{MAX_TOPICS, Window};

/// Largest number of funds, and of channels of one, that are read, since the RPC is not trusted.
const MAX_LISTED: usize = 1_000_000;
/// Bytes of a fund's id that name it, as in `iono usage list`.
const SHORT_ID_BYTES: usize = 4;

pub(super) struct OwnFund {
    pub(super) id: B256,
    record: Fund,
}

/// An account's funds by the number of their escrow account as a topic, and so oldest first.
pub(super) type Funds = BTreeMap<B256, OwnFund>;

pub(super) async fn of(chain: &Chain, owner: Address) -> Result<Funds> {
    let Some(address) = chain.book.usage_book else { return Ok(Funds::new()) };
    let book = IUsageBook::new(address, &chain.rpc);
    let mut ids: Vec<B256> = Vec::new();
    while ids.len() < MAX_LISTED {
        let page =
            book.fundsOf(owner, U256::from(ids.len())).call().await.or_call("cannot list the funds")?;
        if page.is_empty() {
            break;
        }
        ids.extend(page);
    }
    let calls = ids.iter().map(|&fund| fundOfCall { fund }).collect();
    let records = chain.view_all(address, calls).await?;
    Ok(ids
        .into_iter()
        .zip(records)
        .map(|(id, record)| (B256::from(record.wallet), OwnFund { id, record }))
        .collect())
}

/// Adds what the funds have paid to the ledger. `paid` is the result of [`paid_in_period`], which shows what the logs
/// lack.
pub(super) async fn add(
    funds: &Funds,
    paid: Result<BTreeMap<Subject, U256>>,
    window: &Window<'_>,
    ledger: &mut Ledger,
) -> Result<()> {
    for fund in funds.values() {
        ledger.open(Subject::Fund(fund.id), fund.label());
    }
    let charges = read_charges(funds, window).await?;
    match paid {
        Ok(paid) => add_unlogged(paid, &charges.payments, ledger),
        // Many RPCs have no old state, and then the logs cannot be checked.
        Err(error) => {
            tracing::debug!(%error, "the payments of funds follow from their logs alone");
            if !charges.is_complete {
                ledger.gaps.insert(Gap::Funds);
            }
        }
    }
    window.book(charges.payments, ledger).await
}

/// Adds what the funds have paid beyond their logs.
fn add_unlogged(mut paid: BTreeMap<Subject, U256>, logged: &[Payment], ledger: &mut Ledger) {
    for payment in logged {
        if let Some(units) = paid.get_mut(&payment.subject) {
            *units = units.saturating_sub(payment.sums.usage);
        }
    }
    paid.retain(|_, units| !units.is_zero());
    for (subject, usage) in paid {
        ledger.gaps.insert(Gap::FundDays);
        ledger.add_undated(subject, Sums { usage, ..Sums::default() });
    }
}

/// What each fund has paid according to the state before the period and at its end.
pub(super) async fn paid_in_period(funds: &Funds, window: &Window<'_>) -> Result<BTreeMap<Subject, U256>> {
    let funds: Vec<&OwnFund> = funds.values().collect();
    let mut paid = BTreeMap::new();
    for batch in funds.chunks(CONCURRENT_READS) {
        let units = try_join_all(batch.iter().map(|fund| fund.paid_in(window))).await?;
        paid.extend(batch.iter().map(|fund| Subject::Fund(fund.id)).zip(units));
    }
    Ok(paid)
}

/// The logged payments of a period.
struct Charges {
    payments: Vec<Payment>,
    /// False if the logs would have taken too many requests.
    is_complete: bool,
}

async fn read_charges(funds: &Funds, window: &Window<'_>) -> Result<Charges> {
    let escrow = window.chain.book.escrow;
    let wallets: Vec<B256> = funds.keys().copied().collect();
    let mut payments = Vec::new();
    let mut is_complete = true;
    for group in wallets.chunks(MAX_TOPICS) {
        let query =
            window.query(filter::<Charged>(escrow, [None; 3]).topic1(group.to_vec()), window.blocks());
        let name = format!("charges in {escrow} from account {}", group[0]);
        let history = window.chain.growing_history(&query, name).await?;
        is_complete &= history.is_complete;
        for (charge, log) in history.events::<Charged>()? {
            let Some(fund) = funds.get(&B256::from(charge.wallet)) else { continue };
            // The network's fee comes out of the payee's price, so it is no fee of the payer.
            let sums = Sums { usage: charge.net + charge.fee, ..Sums::default() };
            payments.push(Payment {
                block: log.block_number.unwrap_or_default(),
                subject: Subject::Fund(fund.id),
                sums,
            });
        }
    }
    Ok(Charges { payments, is_complete })
}

impl OwnFund {
    async fn paid_in(&self, window: &Window<'_>) -> Result<U256> {
        let before = self.paid_until(window.chain, window.first_block.saturating_sub(1)).await?;
        let after = self.paid_until(window.chain, window.last_block).await?;
        Ok(after.saturating_sub(before))
    }

    /// All that its channels have paid up to a block.
    async fn paid_until(&self, chain: &Chain, block: u64) -> Result<U256> {
        let is_launched = block > chain.book.start_block;
        let Some(address) = chain.book.usage_book.filter(|_| is_launched) else { return Ok(U256::ZERO) };
        let book = IUsageBook::new(address, &chain.rpc);
        let channel_count = self.record.channelCount.saturating_to::<usize>().min(MAX_LISTED);
        let mut paid: Vec<U256> = Vec::new();
        while paid.len() < channel_count {
            let call = book.channelsOf(self.id, U256::from(paid.len())).block(block.into());
            let page = call.call().await.or_call("cannot list the channels of a fund")?;
            if page.is_empty() {
                break;
            }
            paid.extend(page.iter().map(|channel| channel.paid));
        }
        Ok(paid.into_iter().sum())
    }

    fn label(&self) -> Label {
        // The chain does not say what a fund is for. Only that of a pass has no manager and one channel.
        let is_pass = self.record.settings.manager.is_zero() && self.record.channelCount == U256::ONE;
        Label {
            service: if is_pass { Service::Vpn } else { Service::Storage },
            name: Some(format!("fund {}", alloy::hex::encode(&self.id[..SHORT_ID_BYTES]))),
            token: Some(self.record.token.saturating_to()),
        }
    }
}
