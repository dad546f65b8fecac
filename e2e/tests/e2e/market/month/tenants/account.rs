//! One tenant's key and money.

use alloy::primitives::Address;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::IERC20;
use iono_e2e::cli::{field, text};
use iono_e2e::{Iono, Network};
use iono_primitives::money::parse_decimal;
use serde_json::Value;

use crate::market::month::daemons::Stage;
use crate::market::month::record::Bill;

const NOT_FOUND_EXIT_CODE: i32 = 7;
const DOLLAR_DECIMALS: u8 = 6;
/// A thousand test dollars, in their smallest unit.
const STARTING_UNITS: u128 = 1_000_000_000;

pub(crate) struct Account {
    pub(crate) iono: Iono,
    name: String,
    address: Address,
    /// Its test dollars before its first order, in their smallest unit.
    starting_units: u128,
}

impl Account {
    /// A tenant behind the tenants' RPC endpoint, who pays gas with ether.
    pub(super) async fn with_ether(stage: &Stage, name: &str) -> Result<Self> {
        let iono = stage.network.tenant_at(name, &stage.tenants_endpoint.url()).await?;
        iono.json(&["faucet", "--amount", "900"]).await?;
        Self::open(&stage.network, name, iono).await
    }

    /// A tenant who pays gas to the paymaster.
    pub(super) async fn without_ether(stage: &Stage, name: &str) -> Result<Self> {
        let iono = stage.network.tenant_without_ether(name, STARTING_UNITS).await?;
        Self::open(&stage.network, name, iono).await
    }

    async fn open(network: &Network, name: &str, iono: Iono) -> Result<Self> {
        let address = text(&iono.json(&["wallet", "show"]).await?, "/address")?.parse()?;
        let starting_units = balance(network, address).await?;
        Ok(Self { iono, name: name.to_owned(), address, starting_units })
    }

    /// Runs a command of `iono` whose words are separated by spaces.
    pub(crate) async fn run(&self, line: &str) -> Result<Value> {
        self.iono.json(&line.split_whitespace().collect::<Vec<_>>()).await
    }

    /// Closes the funds of its vaults.
    pub(super) async fn close_funds(&self) -> Result<()> {
        for fund in self.run("usage list").await?.as_array().context("no list of funds")? {
            self.run(&format!("usage close {}", text(fund, "/fund")?)).await?;
        }
        Ok(())
    }

    /// Empties its escrow account. A tenant who has rented only through a spending key, or not at all, has none.
    pub(super) async fn withdraw_all(&self) -> Result<()> {
        let output = self.iono.output(&["withdraw", "all"]).await?;
        let is_empty = matches!(output.status.code(), Some(0 | NOT_FOUND_EXIT_CODE));
        ensure!(is_empty, "{} cannot withdraw: {output:?}", self.name);
        Ok(())
    }

    /// Compares `iono costs` with the chain. Money that it could not withdraw counts as paid, and is not shown.
    pub(crate) async fn bill(&self, network: &Network) -> Result<Bill> {
        let costs = self.run("costs --all").await?;
        let mut paymaster_units = 0;
        if !costs["gas_token"].is_null() {
            paymaster_units = units(&costs, "/gas_in_token")?;
        }
        let mut shown = paymaster_units;
        for total in field(&costs, "/totals")?.as_array().context("no list of totals")? {
            shown += units(total, "/total")?;
        }
        let gaps = field(&costs, "/gaps")?.as_array().context("no list of gaps")?;
        Ok(Bill {
            tenant: self.name.clone(),
            paid: self.starting_units - balance(network, self.address).await?,
            shown,
            paymaster_units,
            is_estimate: gaps.iter().any(|gap| gap["part"] == "rent"),
        })
    }
}

async fn balance(network: &Network, account: Address) -> Result<u128> {
    let dollar = IERC20::new(network.dollar().await?, network.anvil.provider());
    Ok(dollar.balanceOf(account).call().await?.to())
}

fn units(document: &Value, pointer: &str) -> Result<u128> {
    Ok(parse_decimal(&text(document, pointer)?, DOLLAR_DECIMALS)?.to())
}
