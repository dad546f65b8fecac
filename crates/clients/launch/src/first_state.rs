//! Turns a plan into what a new market begins with: first balances, faucet, payment tokens, sales of licenses, locks
//! and emission. The result is ABI-encoded into the variable `LAUNCH`, which `contracts/script/DeployLaunch.sol` reads.

mod describe;
mod earlier_locks;
mod supply;

use std::collections::BTreeSet;

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, Bytes, U256};
use alloy::sol_types::SolValue as _;
use iono_bindings::create3::address_of;
use iono_bindings::{IERC20, Stage};
use iono_error::Result;
use iono_reader::chain::Chain;
use iono_reader::spon::Spon;
use iono_staking::governance::PRICE_DECIMALS;

use crate::plan::{self, Faucet, LICENSE_TIERS, Plan, account, address, wrong};
use crate::predecessor;
use crate::units::{CAP, SPON_DECIMALS};
use crate::value::PlannedValue;

/// The most first balances, since one transaction mints them all.
const MAX_BALANCES: usize = 50;
const DOLLAR_DECIMALS: u8 = 6;

alloy::sol! {
    struct Sale {
        address asset;
        uint96 price;
        uint32 left;
    }

    struct Lock {
        string name;
        address beneficiary;
        uint64 cliff;
        uint64 duration;
    }

    struct Emission {
        uint32 fromEra;
        uint96 perEra;
    }

    struct Split {
        uint32 fromEra;
        uint16[4] split;
    }

    #[derive(Default)]
    struct Launch {
        address[] accounts;
        uint256[] balances;
        address[] tokens;
        uint256[] prices;
        uint256[2] faucetLimits;
        uint256 faucetAccounts;
        uint256 testDollars;
        uint256[] tiers;
        Sale[] sales;
        Lock[] locks;
        Emission[] emission;
        Split[] splits;
    }
}

/// A plan's balances, faucet, tokens, licenses and supply.
#[derive(Default)]
pub(crate) struct FirstState {
    /// The value of `LAUNCH`.
    pub(crate) encoded: Bytes,
    /// The values of the first state, described for people.
    pub(crate) values: Vec<PlannedValue>,
    /// What is allowed, but probably not meant.
    pub(crate) warnings: Vec<String>,
}

/// `deployer` is the account of the key that sends. The market's addresses derive from `origin`, which is the same
/// account, or the contract `Stages` in a launch in stages.
pub(crate) async fn read(
    plan: &Plan,
    chain: &Chain,
    deployer: Address,
    origin: Address,
) -> Result<FirstState> {
    let spon = predecessor::spon(plan, chain).await?.unwrap_or(chain.book.spon);
    let mut launch = balances(plan, deployer, origin)?;
    supply::add(plan, deployer, origin, &mut launch)?;
    for token in &plan.tokens {
        let asset = address(&token.address, "tokens.address")?;
        // Only a token answers this.
        decimals_of(chain, asset, "tokens.address").await?;
        launch.tokens.push(asset);
        launch.prices.push(price(&token.price, PRICE_DECIMALS, "tokens.price")?);
    }
    for sale in &plan.licenses {
        add_sale(sale, chain, origin, spon, &mut launch).await?;
    }
    earlier_locks::require_same_durations(chain, origin, &launch.locks).await?;
    let own_tokens = [spon, address_of(origin, "TestDollar")];
    Ok(FirstState {
        encoded: launch.abi_encode().into(),
        values: describe::values(plan, &launch),
        warnings: [warnings_about_sales(&launch, &own_tokens), warnings_about_slark(plan)].concat(),
    })
}

/// Licenses and the emission belong to contracts that a launch can leave out.
fn warnings_about_slark(plan: &Plan) -> Vec<String> {
    let mut warnings = Vec::new();
    if !plan.leaves_out(Stage::Slark) {
        return warnings;
    }
    if !plan.licenses.is_empty() {
        warnings.push(
            "`licenses`: none are sold without the stage slark; after it, use `iono admin slark sale`"
                .to_owned(),
        );
    }
    if plan.supply.is_some() {
        warnings.push(
            "`supply`: there is no emission without the stage slark; after it, use `iono admin emission`"
                .to_owned(),
        );
    }
    warnings
}

/// The contract sells licenses for any token, but the programs know only the market's payment tokens.
fn warnings_about_sales(launch: &Launch, own_tokens: &[Address]) -> Vec<String> {
    let mut warnings = Vec::new();
    for Sale { asset, .. } in &launch.sales {
        if !own_tokens.contains(asset) && !launch.tokens.contains(asset) {
            warnings.push(format!(
                "`licenses.token`: {asset} is not in [[tokens]], so `iono` cannot buy licenses with it"
            ));
        }
    }
    warnings
}

async fn add_sale(
    sale: &plan::Sale,
    chain: &Chain,
    origin: Address,
    spon: Address,
    launch: &mut Launch,
) -> Result<()> {
    let (asset, decimals) = match sale.token.trim().to_uppercase().as_str() {
        "SPON" => (spon, SPON_DECIMALS),
        "TESTUSD" if launch.testDollars.is_zero() => {
            return Err(wrong("licenses.token", "TESTUSD exists only with `faucet.dollars`"));
        }
        "TESTUSD" => (address_of(origin, "TestDollar"), DOLLAR_DECIMALS),
        _ => {
            let asset = address(&sale.token, "licenses.token")?;
            (asset, decimals_of(chain, asset, "licenses.token").await?)
        }
    };
    let tier = U256::from(sale.tier);
    if !LICENSE_TIERS.contains(&sale.tier) || launch.tiers.contains(&tier) {
        return Err(wrong("licenses.tier", "each of the tiers 1 to 6 can have one sale"));
    }
    let units = price(&sale.price, decimals, "licenses.price")?;
    let Some(price) = U96::checked_from_limbs_slice(units.as_limbs()) else {
        return Err(wrong("licenses.price", "it is too high"));
    };
    launch.tiers.push(tier);
    launch.sales.push(Sale { asset, price, left: sale.count });
    Ok(())
}

/// The first balances, with that of the faucet.
fn balances(plan: &Plan, deployer: Address, origin: Address) -> Result<Launch> {
    if plan.balances.len() > MAX_BALANCES {
        return Err(wrong(
            "balances",
            format!("it has more than {MAX_BALANCES} accounts; `iono send` pays others"),
        ));
    }
    let mut launch = Launch::default();
    let mut seen = BTreeSet::new();
    for (owner, amount) in &plan.balances {
        let key = format!("balances.{owner}");
        let owner = account(owner, deployer, &key)?;
        if !seen.insert(owner) {
            return Err(wrong(&key, "the account has another line too"));
        }
        launch.accounts.push(owner);
        launch.balances.push(amount.units(SPON_DECIMALS, &key)?);
    }
    if let Some(faucet) = &plan.faucet {
        add_faucet(faucet, origin, &mut launch)?;
    }
    let supply = launch.balances.iter().fold(U256::ZERO, |sum, balance| sum.saturating_add(*balance));
    if supply > U256::from(CAP) {
        return Err(wrong(
            "balances",
            format!("with the faucet's they exceed the cap of {} SPON", Spon(CAP)),
        ));
    }
    Ok(launch)
}

/// Fills the faucet for as many days as the plan says, on each of which all gifts are taken.
fn add_faucet(faucet: &Faucet, origin: Address, launch: &mut Launch) -> Result<()> {
    let spon_per_gift = faucet.spon.units(SPON_DECIMALS, "faucet.spon")?;
    let dollars_per_gift = faucet.dollars.units(DOLLAR_DECIMALS, "faucet.dollars")?;
    let gifts = U256::from(faucet.accounts_per_day) * U256::from(faucet.days);
    let spon = spon_per_gift.saturating_mul(gifts);
    let dollars = dollars_per_gift.saturating_mul(gifts);
    let is_empty = spon.is_zero() && dollars.is_zero();
    if is_empty || dollars > U256::from(CAP) {
        return Err(wrong("faucet", "it would hold nothing, or more than any supply"));
    }
    launch.faucetLimits = [spon_per_gift, dollars_per_gift];
    launch.faucetAccounts = U256::from(faucet.accounts_per_day);
    launch.testDollars = dollars;
    launch.accounts.push(address_of(origin, "Faucet"));
    launch.balances.push(spon);
    Ok(())
}

async fn decimals_of(chain: &Chain, asset: Address, key: &str) -> Result<u8> {
    let decimals = IERC20::new(asset, &chain.rpc).decimals().call().await;
    decimals.map_err(|error| wrong(key, format!("{asset} does not answer as a token on this chain: {error}")))
}

/// A price of the plan in the smallest unit.
fn price(amount: &plan::Amount, decimals: u8, key: &str) -> Result<U256> {
    let units = amount.units(decimals, key)?;
    if units.is_zero() { Err(wrong(key, "a price is above zero")) } else { Ok(units) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Launch> {
        balances(&toml::from_str(text).unwrap(), Address::repeat_byte(0xab), Address::ZERO)
    }

    #[test]
    fn the_faucet_holds_enough_for_its_days() {
        let launch = read(
            "balances.deployer = '0.5'\nfaucet = { spon = 3, dollars = 2, accounts_per_day = 10, days = 7 }",
        );
        let launch = launch.unwrap();
        assert_eq!(launch.balances, [5 * 10_u128.pow(17), 210 * 10_u128.pow(18)].map(U256::from));
        assert_eq!(launch.testDollars, U256::from(140_000_000));
    }

    #[test]
    fn a_sale_for_a_token_that_the_market_lacks_gets_a_warning() {
        let [own, listed, unlisted] = [1, 2, 3].map(Address::repeat_byte);
        let sales = [own, listed, unlisted].map(|asset| Sale { asset, price: U96::from(1), left: 1 });
        let launch = Launch { tokens: vec![listed], sales: sales.into(), ..Launch::default() };

        let warnings = warnings_about_sales(&launch, &[own]);

        assert_eq!(warnings.len(), 1, "{warnings:?}");
        assert!(warnings[0].contains(&unlisted.to_string()), "{warnings:?}");
    }

    #[test]
    fn balances_that_cannot_be_meant_are_refused() {
        let many: Vec<String> =
            (1..=51).map(|byte| format!("balances.{} = 1", Address::repeat_byte(byte))).collect();
        for (plan, why) in [
            (format!("[balances]\ndeployer = 1\n{:#x} = 2", Address::repeat_byte(0xab)), "another line"),
            ("balances.deployer = 1_000_000_001".to_owned(), "exceed the cap"),
            ("balances.deployer = '1,000'".to_owned(), "`balances.deployer`"),
            ("faucet = { spon = 1, accounts_per_day = 0, days = 1 }".to_owned(), "hold nothing"),
            (many.join("\n"), "more than 50"),
        ] {
            let message = read(&plan).err().unwrap().message;
            assert!(message.contains(why), "{message}");
        }
    }
}
