//! Recomputes a lease's bill from its terms and two block times, and compares it with every balance that it
//! changed. The balances are read with Foundry's `cast`, independently of this project's code.

use alloy::primitives::utils::parse_units;
use alloy::primitives::{Address, U256};
use alloy::sol_types::SolEvent;
use anyhow::{Result, ensure};
use iono_bindings::{
    IEscrow, ILeaseBook, IOrderBook, IPaymentTokens, IProviderRegistry, LeaseWords, OrderWords,
};
use iono_primitives::Rate;
use iono_testkit::events;

use crate::cli::text;
use crate::{Market, cast, network};

/// A whole bill: the gross is rounded down once, the provider's net is rounded down, and the payer's fee comes on
/// top of the gross. Amounts are in the token's smallest unit.
#[derive(Debug)]
struct Bill {
    /// Goes to the provider.
    net: U256,
    /// Goes to the foundation, from the provider's share and from the payer.
    fees: U256,
}

impl Bill {
    fn of(words: &LeaseWords, seconds: u64) -> Self {
        let basis = U256::from(10_000);
        let gross = Rate(words.rate).gross(seconds, words.decimals);
        let net = gross * (basis - U256::from(words.fee)) / basis;
        Self { net, fees: gross - net + gross * U256::from(words.payer_fee) / basis }
    }
}

/// Settles a closed lease of at least 2,000 seconds, which must be the market's only one, and cashes out. Then
/// checks the balances of provider, tenant, matchmaker, foundation and escrow.
///
/// # Errors
/// When a balance differs from the recomputed one.
pub async fn settle_and_check(market: &Market, lease: u64) -> Result<()> {
    let (network, id) = (&market.network, U256::from(lease));
    let (chain, book, rpc) = (network.anvil.provider(), &network.book, network.anvil.url());
    let words = market.lease_words(lease).await?;
    let start = block_time::<ILeaseBook::LeaseConfirmed>(market, |event| event.lease == id).await?;
    let end = block_time::<ILeaseBook::LeaseClosed>(market, |event| event.lease == id).await?;
    let bill = Bill::of(&words, end - start);
    ensure!(end - start >= 2_000, "too short to be settled in two parts: {start} to {end}");
    let order = IOrderBook::new(book.order_book, chain).orderWords(id).call().await?;
    let match_fee = U256::from(OrderWords::read([order.word0, order.word1]).match_fee);
    ensure!(match_fee > U256::ZERO, "the match cost nothing");
    // The only bid held its machine for ten seconds.
    let forfeit = words.rate().gross(10, words.decimals).min(match_fee / U256::from(2));
    let deposits = events::all::<IEscrow::Deposited>(chain, book.escrow).await?;
    let deposited: U256 = deposits.iter().map(|found| found.event.amount).sum();

    // Settles in two parts, the second after the holdback: splitting a settlement never changes the sum.
    let signing = network.anvil.signing(&network.anvil.key(0));
    for seconds in [2_600, 1_100] {
        network.anvil.advance(seconds).await?;
        let settle = ILeaseBook::new(book.lease_book, &signing).settle(id).send().await?;
        ensure!(settle.get_receipt().await?.status(), "the settlement failed");
    }
    let settled = events::all::<ILeaseBook::LeaseSettled>(chain, book.lease_book).await?.len();
    ensure!(settled == 2, "{settled} settlements");

    let status = market.tenant.json(&["status", &lease.to_string()]).await?;
    let spent = parse_units(&text(&status, "/spent")?, words.decimals)?.get_absolute();
    ensure!(spent == bill.net + bill.fees, "`iono status` says {spent}, not {bill:?}");

    let (escrow, token) = (book.escrow.to_string(), network::DOLLAR.to_string());
    let expect = async |signature: &str, of: String, expected: &[U256]| -> Result<()> {
        let found = cast::call(&rpc, &escrow, signature, &[&of, &token]).await?;
        ensure!(found == expected, "{signature} of {of} is {found:?}, not {expected:?}: {bill:?}");
        Ok(())
    };
    let ledger = "ledgerOf(uint256,uint256)(uint256,uint256)";
    let provider = market.provider.id.to_string();
    expect(ledger, provider.clone(), &[bill.net, bill.fees]).await?;
    let keeper = U256::from_be_slice(market.matchmaker.key.address().as_slice());
    expect(ledger, keeper.to_string(), &[match_fee - forfeit, U256::ZERO]).await?;
    let foundation = IEscrow::new(book.escrow, chain).foundation().call().await?;
    expect(ledger, foundation.to_string(), &[forfeit, U256::ZERO]).await?;
    let left = deposited - bill.net - bill.fees - match_fee;
    expect("balanceOf(uint256,uint256)(uint256)", words.wallet.to_string(), &[left]).await?;
    let dollar =
        IPaymentTokens::new(book.payment_tokens, chain).assetOf(U256::from(network::DOLLAR)).call().await?;
    let holds = async |who: Address, expected: U256| -> Result<()> {
        let found = cast::balance(&rpc, dollar, who).await?;
        ensure!(found == expected, "{who} holds {found}, not {expected}: {bill:?}");
        Ok(())
    };
    holds(book.escrow, deposited).await?;
    market.check_accounts().await?;

    // A cash-out moves the provider's net from the escrow to its account.
    market.provider.json(&["cash-out"]).await?;
    let registry = IProviderRegistry::new(book.provider_registry, chain);
    let account = registry.accountOf(U256::from(market.provider.id)).call().await?;
    holds(account, bill.net).await?;
    holds(book.escrow, deposited - bill.net).await?;
    expect(ledger, provider, &[U256::ZERO, bill.fees]).await?;
    market.check_accounts().await
}

/// Timestamp of the block with a lease's event.
async fn block_time<E: SolEvent>(market: &Market, wanted: impl Fn(&E) -> bool) -> Result<u64> {
    let network = &market.network;
    let found = events::last(network.anvil.provider(), network.book.lease_book, wanted).await?;
    cast::timestamp(&network.anvil.url(), found.block).await
}
