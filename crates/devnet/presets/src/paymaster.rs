//! The calls that give a local chain ERC-4337's contracts and a paymaster. [`DEPLOYER`] sends them, and owns the paymaster.

use alloy::primitives::{Address, B256, U256, b256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::sol_types::SolCall as _;
use anyhow::{Result, ensure};
use iono_bindings::account_abstraction::{ACCOUNT_CODE, ENTRY_POINT, IEntryPoint};
use iono_bindings::sponsor::{Creation, ISponsorCaps, IStakedPaymaster, UNSTAKE_DELAY_SECONDS};
use iono_bindings::successions::CREATE2_FACTORY;

use crate::deployment::DEPLOYER;
use crate::npm::Installed;

const ETHER: u128 = 10_u128.pow(18);
const STAKE_WEI: u128 = ETHER;
const DEPOSIT_WEI: u128 = 1_000 * ETHER;
/// The sponsor's daily caps, which only a very high base fee reaches.
const ACCOUNT_CAP_WEI: u128 = ETHER;
const TOTAL_CAP_WEI: u128 = 100 * ETHER;

/// The contracts that public chains have already: their artifacts, and the salts that give them the same addresses.
const STANDARD_CONTRACTS: [(&str, B256, Address); 2] = [
    ("EntryPoint", b256!("0x0a59dbff790c23c976a548690c27297883cc66b4c67024f9117b0238995e35e9"), ENTRY_POINT),
    ("Simple7702Account", B256::ZERO, ACCOUNT_CODE),
];

/// A transaction of the deployer.
#[derive(Debug, Clone)]
pub struct Call {
    /// The contract that is called.
    pub to: Address,
    /// The call's data.
    pub input: Vec<u8>,
    /// The ether that it carries.
    pub wei: U256,
}

/// A paymaster for a local chain.
#[derive(Debug, Clone)]
pub struct LocalPaymaster {
    /// Its contract, which has the functions of [`IStakedPaymaster`].
    pub creation: Creation,
    /// The data of the calls that it needs before it can pay.
    pub settings: Vec<Vec<u8>>,
}

impl LocalPaymaster {
    /// The paymaster of a testnet, which takes nothing.
    #[must_use]
    pub fn sponsor() -> Self {
        let caps = ISponsorCaps::setCapsCall { accountCap: ACCOUNT_CAP_WEI, totalCap: TOTAL_CAP_WEI };
        Self { creation: Creation::of_sponsor(DEPLOYER), settings: vec![caps.abi_encode()] }
    }

    /// The calls that still have to be sent, in order, until the paymaster works. `packages` are those of the
    /// [`bundler`](crate::bundler).
    ///
    /// # Errors
    /// When the chain does not answer, or the packages are damaged.
    pub async fn missing_calls(&self, chain: &DynProvider, packages: &Installed) -> Result<Vec<Call>> {
        let mut creations = standard_contracts(packages)?;
        creations.push(self.creation.clone());
        let mut calls = Vec::new();
        for creation in creations {
            if chain.get_code_at(creation.address()).await?.is_empty() {
                calls.push(Call { to: CREATE2_FACTORY, input: creation.factory_input(), wei: U256::ZERO });
            }
        }

        let to = self.creation.address();
        // The deposit comes last, so a paymaster that has one has everything.
        if calls.is_empty() && !IEntryPoint::new(ENTRY_POINT, chain).balanceOf(to).call().await?.is_zero() {
            return Ok(calls);
        }
        calls.extend(self.settings.iter().map(|input| Call { to, input: input.clone(), wei: U256::ZERO }));
        let stake = IStakedPaymaster::addStakeCall { unstakeDelay: UNSTAKE_DELAY_SECONDS };
        calls.push(Call { to, input: stake.abi_encode(), wei: U256::from(STAKE_WEI) });
        calls.push(Call { to, input: Vec::new(), wei: U256::from(DEPOSIT_WEI) });
        Ok(calls)
    }
}

fn standard_contracts(packages: &Installed) -> Result<Vec<Creation>> {
    let mut creations = Vec::new();
    for (name, salt, address) in STANDARD_CONTRACTS {
        let code =
            packages.creation_code(&format!("@account-abstraction/contracts/artifacts/{name}.json"))?;
        let creation = Creation { salt, code };
        ensure!(creation.address() == address, "npm has installed another {name} than that at {address}");
        creations.push(creation);
    }
    Ok(creations)
}
