//! Addresses of the contracts, from the JSON file that `contracts/script/Deploy.s.sol` writes for each chain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use alloy::primitives::Address;
use serde::{Deserialize, Serialize};

use crate::account_abstraction::Paymaster;
use crate::create3;

/// Addresses of one deployment. Unknown keys are ignored, since a newer script may write more.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AddressBook {
    /// EIP-155 chain id.
    pub chain_id: u64,
    /// First block that can have events of these contracts; followers start there.
    pub start_block: u64,
    /// The SPON token.
    pub spon: Address,
    /// Payment tokens and market terms.
    pub payment_tokens: Address,
    /// Registry of providers.
    pub provider_registry: Address,
    /// Stakes of providers.
    pub staking_manager: Address,
    /// Escrow accounts, which the contracts call wallets, and the ledgers of what payees have earned.
    pub escrow: Address,
    /// Orders and bids.
    pub order_book: Address,
    /// Leases.
    pub lease_book: Address,
    /// Scoring weights.
    pub match_policy: Address,
    /// Random seeds for matches.
    pub randomness: Address,
    /// Ratings of providers.
    pub ratings: Address,
    /// Delegates of wallets and revoked access.
    pub lease_access: Address,
    /// BLS12-381 signature checks.
    pub bls_verifier: Address,
    /// Operators of the matching quorum.
    pub operator_registry: Address,
    /// Stakes of operators.
    pub operator_staking: Address,
    /// Matches that operators have signed.
    pub match_task_manager: Address,
    /// Era boundaries.
    pub era_clock: Address,
    /// Permissions for functions of governance.
    pub access_manager: Address,
    /// The account from which the contracts' addresses derive. If `launcher` is set, this account is the contract
    /// `Stages`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployer: Option<Address>,
    /// The account that has launched the market in stages, so that governance adds some groups of contracts later. A
    /// market that was launched whole has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub launcher: Option<Address>,
    /// The names of the stages that such a market lacks. Their contracts have no code, even if the book has their addresses.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub missing_stages: BTreeSet<String>,
    /// Delegations of the foundation; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub foundation_delegation: Option<Address>,
    /// Light nodes and subnets; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fizz_registry: Option<Address>,
    /// Votes of subnets; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subnet_governor: Option<Address>,
    /// Decisions about providers by the judges that governance appoints; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arbiter: Option<Address>,
    /// Licenses to run a Slark node; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slark_license: Option<Address>,
    /// Operators of Slark nodes; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slark_registry: Option<Address>,
    /// Outcomes of providers' challenges; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub challenge_manager: Option<Address>,
    /// Versions of the rules of challenges, and providers' speeds; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub challenge_rules: Option<Address>,
    /// Speeds of GPUs and response times of operators; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measurements: Option<Address>,
    /// Read access to the market's data as structs; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub market_lens: Option<Address>,
    /// Tables of tiers and the emission schedule; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reward_rules: Option<Address>,
    /// Closed eras and their records; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub era_manager: Option<Address>,
    /// Rewards of providers and delegators; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stake_rewards: Option<Address>,
    /// Earnings of Slark licenses; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub license_rewards: Option<Address>,
    /// Penalties and restitution; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub penalties: Option<Address>,
    /// Votes of the network; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_governor: Option<Address>,
    /// Carries out what votes decided; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timelock: Option<Address>,
    /// Pauses entry into the market; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guardian: Option<Address>,
    /// Gives a testnet's tokens away; other markets have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faucet: Option<Address>,
    /// Funds and channels of billing by use; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage_book: Option<Address>,
    /// Prizes for traffic; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic_pool: Option<Address>,
    /// The reference price of storage and traffic; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nominal_price: Option<Address>,
    /// Trusted functions; older deployments have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function_book: Option<Address>,
    /// Slashes the nodes of functions for false reveals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function_judge: Option<Address>,
    /// The optional distributor by classes of work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class_rewards: Option<Address>,
    /// The split of call fees.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call_fees: Option<Address>,
    /// The wrapped stablecoin, if the market has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stb: Option<Address>,
    /// Buys SPON with call fees, and burns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub swap_reserve: Option<Address>,
    /// Fills signed orders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_orders: Option<Address>,
    /// Delegations to committees, and their motions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub committees: Option<Address>,
    /// Complaints about providers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub complaints: Option<Address>,
    /// Flags, bonds and ratings of functions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function_flags: Option<Address>,
    /// Pays for damage and reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub insurance_fund: Option<Address>,
    /// Pays for development and bounties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub support_fund: Option<Address>,
    /// Shares a pool among functions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app_mining: Option<Address>,
    /// Calls that need four votes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amendments: Option<Address>,
    /// Elections and motions of the council.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub council: Option<Address>,
    /// Releases the allocation for deposits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposits_lock: Option<Address>,
    /// Releases the allocation of the ecosystem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ecosystem_lock: Option<Address>,
    /// Releases the allocation of the team.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team_lock: Option<Address>,
    /// Releases the allocation of the investors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub investors_lock: Option<Address>,
    /// Pays the gas of keys that have no ether. Without it, every key needs ether.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paymaster: Option<Paymaster>,
    /// Payment tokens by symbol.
    #[serde(default)]
    pub tokens: BTreeMap<String, Address>,
}

/// Why an address book is invalid.
#[derive(Debug, thiserror::Error)]
pub enum AddressBookError {
    /// The file cannot be read.
    #[error(
        "cannot read the address book {path}: {source}; `iono init --address-book ADDRESS --out FILE` writes it, as does `iono admin deploy`"
    )]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// The file is not an address book in JSON.
    #[error("{path} is no address book: {source}")]
    Parse {
        /// The file.
        path: PathBuf,
        /// The problem with its line.
        source: serde_json::Error,
    },
    /// The address of a contract is zero.
    #[error("{path} has the zero address for {name}; deploy again or mend the file")]
    Zero {
        /// The file.
        path: PathBuf,
        /// The contract.
        name: &'static str,
    },
    /// The book is for another chain than the RPC's.
    #[error(
        "the address book is for chain {book}, but the RPC serves chain {rpc}; use the book or the RPC of one chain"
    )]
    Chain {
        /// The book's chain id.
        book: u64,
        /// The RPC's chain id.
        rpc: u64,
    },
}

impl AddressBook {
    /// Whether both books describe one market. One of them may lack contracts that were added later.
    #[must_use]
    pub fn is_same_market(&self, other: &Self) -> bool {
        self.chain_id == other.chain_id && self.escrow == other.escrow
    }

    /// Whether the deployment has a `MarketLens`, which the contracts of the first release do not. With it,
    /// `placeBidOn` also checks the order's first word and `depositTo` the wallet's owner, so that after a re-org
    /// neither call reaches another order or wallet with the same number.
    #[must_use]
    pub fn has_market_lens(&self) -> bool {
        self.market_lens.is_some()
    }

    /// See [`AddressBook::has_market_lens`].
    #[deprecated(note = "renamed to has_market_lens")]
    #[must_use]
    pub fn takes_more_than_numbers(&self) -> bool {
        self.has_market_lens()
    }

    /// Where `SpendingKeys` is, or will be once the market's deployer has added it. The address follows from the
    /// deployer's, so that no book has to be replaced then. `None` for a book that names no deployer.
    #[must_use]
    pub fn spending_keys(&self) -> Option<Address> {
        Some(create3::address_of(self.deployer?, "SpendingKeys"))
    }

    /// Reads and validates a file.
    ///
    /// # Errors
    /// [`AddressBookError`] when it cannot be read, is malformed, or lacks a contract.
    pub fn load(path: impl AsRef<Path>) -> Result<Self, AddressBookError> {
        let path = path.as_ref().to_owned();
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(source) => return Err(AddressBookError::Read { path, source }),
        };
        let book: Self = match serde_json::from_str(&text) {
            Ok(book) => book,
            Err(source) => return Err(AddressBookError::Parse { path, source }),
        };
        match book.contracts().into_iter().find(|(_, address)| address.is_zero()) {
            Some((name, _)) => Err(AddressBookError::Zero { path, name }),
            None => Ok(book),
        }
    }

    /// Checks that the book is for the RPC's chain.
    ///
    /// # Errors
    /// [`AddressBookError::Chain`].
    pub fn check_chain(&self, rpc: u64) -> Result<(), AddressBookError> {
        if self.chain_id == rpc { Ok(()) } else { Err(AddressBookError::Chain { book: self.chain_id, rpc }) }
    }

    /// Contracts that every deployment must have, with their keys in the file.
    #[must_use]
    pub fn contracts(&self) -> [(&'static str, Address); 17] {
        [
            ("spon", self.spon),
            ("paymentTokens", self.payment_tokens),
            ("providerRegistry", self.provider_registry),
            ("stakingManager", self.staking_manager),
            ("escrow", self.escrow),
            ("orderBook", self.order_book),
            ("leaseBook", self.lease_book),
            ("matchPolicy", self.match_policy),
            ("randomness", self.randomness),
            ("ratings", self.ratings),
            ("leaseAccess", self.lease_access),
            ("blsVerifier", self.bls_verifier),
            ("operatorRegistry", self.operator_registry),
            ("operatorStaking", self.operator_staking),
            ("matchTaskManager", self.match_task_manager),
            ("eraClock", self.era_clock),
            ("accessManager", self.access_manager),
        ]
    }

    /// Contracts that older deployments lack, with their keys in the file.
    fn optional_contracts(&self) -> impl Iterator<Item = (&'static str, Address)> {
        let all = [
            ("foundationDelegation", self.foundation_delegation),
            ("fizzRegistry", self.fizz_registry),
            ("subnetGovernor", self.subnet_governor),
            ("arbiter", self.arbiter),
            ("slarkLicense", self.slark_license),
            ("slarkRegistry", self.slark_registry),
            ("challengeManager", self.challenge_manager),
            ("challengeRules", self.challenge_rules),
            ("measurements", self.measurements),
            ("marketLens", self.market_lens),
            ("rewardRules", self.reward_rules),
            ("eraManager", self.era_manager),
            ("stakeRewards", self.stake_rewards),
            ("licenseRewards", self.license_rewards),
            ("penalties", self.penalties),
            ("networkGovernor", self.network_governor),
            ("timelock", self.timelock),
            ("guardian", self.guardian),
            ("faucet", self.faucet),
            ("usageBook", self.usage_book),
            ("trafficPool", self.traffic_pool),
            ("nominalPrice", self.nominal_price),
            ("functionBook", self.function_book),
            ("functionJudge", self.function_judge),
            ("classRewards", self.class_rewards),
            ("callFees", self.call_fees),
            ("stb", self.stb),
            ("swapReserve", self.swap_reserve),
            ("limitOrders", self.limit_orders),
            ("committees", self.committees),
            ("complaints", self.complaints),
            ("functionFlags", self.function_flags),
            ("insuranceFund", self.insurance_fund),
            ("supportFund", self.support_fund),
            ("appMining", self.app_mining),
            ("amendments", self.amendments),
            ("council", self.council),
            ("depositsLock", self.deposits_lock),
            ("ecosystemLock", self.ecosystem_lock),
            ("teamLock", self.team_lock),
            ("investorsLock", self.investors_lock),
            ("spendingKeys", self.spending_keys()),
            ("stages", self.stages()),
        ];
        all.into_iter().filter_map(|(name, address)| Some((name, address?)))
    }

    /// Name of the contract or symbol of the token at an address.
    #[must_use]
    pub fn name_of(&self, address: Address) -> Option<&str> {
        let mut contracts = self.contracts().into_iter().chain(self.optional_contracts());
        let contract = contracts.find(|(_, a)| *a == address).map(|(name, _)| name);
        contract
            .or_else(|| self.tokens.iter().find(|(_, a)| **a == address).map(|(symbol, _)| symbol.as_str()))
    }
}
