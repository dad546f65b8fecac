//! Lets keys without ether send: the real EntryPoint, a paymaster, and the real bundler on a test's chain. The first test
//! that needs them installs their packages in the cache, which takes about a minute.

use std::time::Duration;

use alloy::primitives::{B256, U256, hex};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolValue as _;
use anyhow::{Result, ensure};
use iono_bindings::account_abstraction::Paymaster;
use iono_bindings::sponsor::{Creation, ISponsorCaps};
use iono_presets::bundler::{BundlerSetup, PACKAGES};
use iono_presets::paymaster::{Call, LocalPaymaster};

use crate::{Daemon, Devnet, TEST_TIMEOUT, free_port};

/// The token paymaster's first price of an ether: 2,000 test dollars, in their smallest unit.
pub const ETHER_PRICE: u128 = 2_000_000_000;
/// `DevTokenPaymaster.sol`, as `tools/paymasters` writes it.
const TOKEN_PAYMASTER: &str = include_str!("paymaster/token_paymaster.hex").trim_ascii();
const BUNDLER_WEI: u128 = 1_000 * 10_u128.pow(18);
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(60);

alloy::sol! {
    function setPrice(uint256 price);
}

/// Who pays for gas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The sender, in test dollars, to a paymaster that behaves as Circle's.
    Token,
    /// The sponsor of a testnet. Its daily caps are 1 ether for an account, and 100 for all.
    Sponsor,
}

/// A running bundler, and a paymaster for it. The bundler is stopped when this is dropped.
pub struct Bundler {
    process: Daemon,
    setup: BundlerSetup,
    rpc_url: String,
    paymaster: Paymaster,
}

impl Bundler {
    /// Deploys what the chain lacks, and starts a bundler. The address book stays as it is: see [`Devnet::add_paymaster`].
    ///
    /// # Errors
    /// When Node.js is missing, a transaction fails, or the bundler does not start.
    pub async fn start(devnet: &Devnet, kind: Kind) -> Result<Self> {
        let packages = PACKAGES.install().await?;
        let (contract, token) = match kind {
            Kind::Sponsor => (LocalPaymaster::sponsor(), None),
            Kind::Token => (token_paymaster(devnet).await?, Some(devnet.dollar().await?)),
        };
        let setup = BundlerSetup::new(&packages, free_port()?);
        let rpc_url = devnet.anvil.url();
        devnet.anvil.fund(setup.key.address(), BUNDLER_WEI).await?;

        let start = async {
            for call in contract.missing_calls(devnet.anvil.provider(), &packages).await? {
                send_as_admin(devnet, call).await?;
            }
            run(&setup, &rpc_url).await
        };
        let process = devnet.setting_up(start).await?;
        let paymaster = Paymaster {
            address: contract.creation.address(),
            token,
            max_charge: Paymaster::DEFAULT_MAX_CHARGE,
            bundlers: vec![setup.url()],
        };
        Ok(Self { process, setup, rpc_url, paymaster })
    }

    /// The entry for an address book.
    #[must_use]
    pub fn paymaster(&self) -> Paymaster {
        self.paymaster.clone()
    }

    /// Where it takes operations.
    #[must_use]
    pub fn url(&self) -> String {
        self.setup.url()
    }

    /// What it has logged since its last start.
    #[must_use]
    pub fn logs(&self) -> String {
        self.process.logs()
    }

    /// Kills it, so that it forgets the operations that it has not sent.
    ///
    /// # Errors
    /// When it does not run.
    pub async fn stop(&mut self) -> Result<()> {
        self.process.kill().await.map(drop)
    }

    /// Starts it again at the same URL.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn resume(&mut self) -> Result<()> {
        self.process = run(&self.setup, &self.rpc_url).await?;
        Ok(())
    }

    /// Sets the token paymaster's price of an ether, in the test dollar's smallest unit.
    ///
    /// # Errors
    /// When the paymaster is a sponsor.
    pub async fn set_ether_price(&self, devnet: &Devnet, units: u128) -> Result<()> {
        let call = setPriceCall { price: U256::from(units) };
        devnet.send(&devnet.admin(), self.paymaster.address, call).await.map(drop)
    }

    /// Sets the sponsor's daily caps.
    ///
    /// # Errors
    /// When the paymaster is no sponsor.
    pub async fn set_caps(&self, devnet: &Devnet, account_wei: u128, total_wei: u128) -> Result<()> {
        let call = ISponsorCaps::setCapsCall { accountCap: account_wei, totalCap: total_wei };
        devnet.send(&devnet.admin(), self.paymaster.address, call).await.map(drop)
    }
}

impl Devnet {
    /// Starts a bundler, and names it and its paymaster in the address book and in the book's file.
    ///
    /// # Errors
    /// As [`Bundler::start`].
    pub async fn add_paymaster(&mut self, kind: Kind) -> Result<Bundler> {
        let bundler = Bundler::start(self, kind).await?;
        self.set_paymaster(Some(bundler.paymaster()))?;
        Ok(bundler)
    }

    /// Replaces the paymaster in the address book and in the book's file.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn set_paymaster(&mut self, paymaster: Option<Paymaster>) -> Result<()> {
        self.book.paymaster = paymaster;
        self.write_book()
    }

    /// A new key that has only these test dollars, in their smallest unit.
    ///
    /// # Errors
    /// When they cannot be minted.
    pub async fn key_without_ether(&self, dollar_units: u128) -> Result<PrivateKeySigner> {
        let key = PrivateKeySigner::random();
        self.mint(key.address(), dollar_units).await?;
        Ok(key)
    }
}

async fn token_paymaster(devnet: &Devnet) -> Result<LocalPaymaster> {
    let arguments = (devnet.admin().address(), devnet.dollar().await?, ETHER_PRICE).abi_encode();
    let code = [hex::decode(TOKEN_PAYMASTER)?, arguments].concat();
    Ok(LocalPaymaster { creation: Creation { salt: B256::ZERO, code }, settings: Vec::new() })
}

async fn send_as_admin(devnet: &Devnet, call: Call) -> Result<()> {
    let request = TransactionRequest::default().to(call.to).input(call.input.into()).value(call.wei);
    let pending = devnet.anvil.signing(&devnet.admin()).send_transaction(request).await?;
    let receipt = pending.with_timeout(Some(RECEIPT_TIMEOUT)).get_receipt().await?;
    ensure!(receipt.status(), "the call of {} reverted", call.to);
    Ok(())
}

async fn run(setup: &BundlerSetup, rpc_url: &str) -> Result<Daemon> {
    let mut launch = Daemon::launch("node").arg(&setup.script);
    for (name, value) in setup.environment(rpc_url) {
        launch = launch.env(name, value);
    }
    let mut process = launch.start()?;
    process.ready(&setup.ready_url(), TEST_TIMEOUT).await?;
    Ok(process)
}
