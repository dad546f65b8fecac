//! What a new market begins with, as `contracts/script/DeployLaunch.sol` reads it.

mod supply;

use std::collections::BTreeSet;

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, Bytes, U256};
use alloy::sol_types::SolValue as _;
use iono_bindings::IERC20;
use iono_client::Result;
use iono_client::chain::Chain;
use iono_client::governance::PRICE_DECIMALS;
use iono_client::spon::Spon;

use crate::addresses::address_of;
use crate::plan::{Faucet, Plan, account, address, wrong};

/// One transaction mints them all.
const MAX_BALANCES: usize = 50;
/// The cap of SPON, in wei.
const CAP: u128 = 10_u128.pow(27);
const SPON_DECIMALS: u8 = 18;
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

/// The value of `LAUNCH`.
pub(crate) async fn encode(plan: &Plan, chain: &Chain, deployer: Address) -> Result<Bytes> {
    let mut launch = balances(plan, deployer)?;
    supply::add(plan, deployer, &mut launch)?;
    for token in &plan.tokens {
        let asset = address(&token.address, "tokens.address")?;
        decimals_of(chain, asset, "tokens.address").await?;
        launch.tokens.push(asset);
        launch.prices.push(above_zero(token.price.units(PRICE_DECIMALS, "tokens.price")?, "tokens.price")?);
    }
    for sale in &plan.licenses {
        let (asset, decimals) = match sale.token.trim().to_uppercase().as_str() {
            "SPON" => (chain.book.spon, SPON_DECIMALS),
            "TESTUSD" if launch.testDollars.is_zero() => {
                return Err(wrong("licenses.token", "TESTUSD exists only with `faucet.dollars`"));
            }
            "TESTUSD" => (address_of(deployer, "TestDollar"), DOLLAR_DECIMALS),
            _ => {
                let asset = address(&sale.token, "licenses.token")?;
                (asset, decimals_of(chain, asset, "licenses.token").await?)
            }
        };
        let tier = U256::from(sale.tier);
        if !(1..=6).contains(&sale.tier) || launch.tiers.contains(&tier) {
            return Err(wrong("licenses.tier", "each of the tiers 1 to 6 can have one sale"));
        }
        let price = above_zero(sale.price.units(decimals, "licenses.price")?, "licenses.price")?;
        let price = U96::checked_from_limbs_slice(price.as_limbs());
        let price = price.ok_or_else(|| wrong("licenses.price", "it is too high"))?;
        launch.tiers.push(tier);
        launch.sales.push(Sale { asset, price, left: sale.count });
    }
    Ok(launch.abi_encode().into())
}

/// The first balances, with that of the faucet.
fn balances(plan: &Plan, deployer: Address) -> Result<Launch> {
    if plan.balances.len() > MAX_BALANCES {
        return Err(wrong(
            "balances",
            format!("it has more than {MAX_BALANCES} accounts; `iono send` pays others"),
        ));
    }
    let (mut launch, mut seen) = (Launch::default(), BTreeSet::new());
    for (owner, amount) in &plan.balances {
        let key = format!("balances.{owner}");
        let owner = account(owner, deployer, &key)?;
        if !seen.insert(owner) {
            return Err(wrong(&key, "the account has another line too"));
        }
        launch.accounts.push(owner);
        launch.balances.push(amount.units(SPON_DECIMALS, &key)?);
    }
    if let Some(Faucet { spon, dollars, accounts_per_day, days }) = &plan.faucet {
        let limits =
            [spon.units(SPON_DECIMALS, "faucet.spon")?, dollars.units(DOLLAR_DECIMALS, "faucet.dollars")?];
        let gifts = U256::from(u64::from(*accounts_per_day) * u64::from(*days));
        let [spon, dollars] = limits.map(|limit| limit.saturating_mul(gifts));
        if (spon | dollars).is_zero() || dollars > U256::from(CAP) {
            return Err(wrong("faucet", "it would hold nothing, or more than any supply"));
        }
        (launch.faucetLimits, launch.faucetAccounts, launch.testDollars) =
            (limits, U256::from(*accounts_per_day), dollars);
        launch.accounts.push(address_of(deployer, "Faucet"));
        launch.balances.push(spon);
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

async fn decimals_of(chain: &Chain, asset: Address, key: &str) -> Result<u8> {
    let decimals = IERC20::new(asset, &chain.rpc).decimals().call().await;
    decimals.map_err(|error| wrong(key, format!("{asset} does not answer as a token on this chain: {error}")))
}

fn above_zero(units: U256, key: &str) -> Result<U256> {
    if units.is_zero() { Err(wrong(key, "a price is above zero")) } else { Ok(units) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Launch> {
        balances(&toml::from_str(text).unwrap(), Address::repeat_byte(0xab))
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
