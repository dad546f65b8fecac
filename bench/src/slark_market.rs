//! The logs of a large market with Slark operators, made without a chain. Slots have an hour.

use alloy::primitives::aliases::{U24, U48};
use alloy::primitives::{Address, B256, Bytes, Log, U256};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolEvent;
use anyhow::{Context as _, Result};
use iono_bindings::{
    AddressBook, IChallengeManager, IChallengeRules, IProviderRegistry, ISlarkRegistry, ProfileWord,
    ProviderRecord, profile_flags,
};
use iono_bls::SecretKey;
use iono_challenge::{Domain, LATEST_RULES, REFERENCE_SPEED, SecretChain, Slots};
use iono_primitives::Resources;
use iono_testkit::Devnet;

/// The first slot of era 1.
pub(crate) const FIRST_SLOT: u64 = 1_000;

/// A market's constants, and its logs that were not taken yet.
pub(crate) struct Market {
    pub(crate) book: AddressBook,
    pub(crate) slots: Slots,
    pub(crate) domain: Domain,
    pub(crate) logs: Vec<Log>,
}

impl Market {
    /// With the latest rules, operators of equal weight, and providers of 8 cores. Both are numbered from 1.
    pub(crate) async fn new(operators: u32, providers: u32) -> Result<Self> {
        let book = Devnet::start().await?.book.clone();
        let manager = book.challenge_manager.context("no ChallengeManager")?;
        let (registry, rules) =
            book.slark_registry.zip(book.challenge_rules).context("no Slark contracts")?;
        let slots = Slots::new(86_400, FIRST_SLOT * 3_600).context("no slots")?;
        let mut market =
            Self { domain: Domain { chain_id: book.chain_id, manager }, book, slots, logs: Vec::new() };
        market.emit(manager, &IChallengeManager::RulesVersion { version: U256::from(2) });
        let (era, version) = (U256::ZERO, U256::from(LATEST_RULES));
        market.emit(rules, &IChallengeRules::RulesScheduled { fromEra: U256::ONE, version, era });
        (1..=operators).for_each(|operator| market.add_operator(registry, operator));
        for provider in 1..=providers {
            market.add_provider(provider)?;
            let (provider, speed) = (U256::from(provider), U256::from(REFERENCE_SPEED));
            market.emit(rules, &IChallengeRules::SpeedRegistered { provider, era, speed });
        }
        Ok(market)
    }

    pub(crate) fn emit(&mut self, contract: Address, event: &impl SolEvent) {
        self.logs.push(Log { address: contract, data: event.encode_log_data() });
    }

    fn add_operator(&mut self, registry: Address, number: u32) {
        let (operator, era, weight) = (U256::from(number), U256::ONE, U256::from(10));
        let (key, tip) = (Bytes::from(bls_key(number).public_key().to_bytes()), secrets(number).tip());
        self.emit(registry, &ISlarkRegistry::OperatorRegistered { operator, owner: Address::ZERO, key });
        self.emit(registry, &ISlarkRegistry::LicensesChanged { operator, fromEra: era, counts: U256::ONE });
        self.emit(registry, &ISlarkRegistry::WeightChanged { operator, fromEra: era, weight });
        self.emit(registry, &ISlarkRegistry::AnchorSet { operator, fromEra: era, tip });
        let (weight, key) = (weight * operator, Bytes::new());
        self.emit(
            registry,
            &ISlarkRegistry::SetChanged { point: era, fromEra: era, weight, size: operator, key },
        );
    }

    fn add_provider(&mut self, number: u32) -> Result<()> {
        let capacity = Resources { cpu: 8_000, memory: 32_768, storage: 1 << 19, ..Resources::default() };
        let record = ProviderRecord {
            hotKey: hot_key(number)?.address(),
            region: 0,
            attributes: U24::ZERO,
            tokens: U48::ONE,
            offersOwn: true,
            offersFizz: false,
            capacity: capacity.packed(),
            pin: B256::repeat_byte(1),
            endpoint: format!("provider-{number}.example:8443"),
        };
        let (registry, owner, provider) = (self.book.provider_registry, Address::ZERO, U256::from(number));
        self.emit(registry, &IProviderRegistry::ProviderProposed { proposal: provider, owner, record });
        let registered =
            IProviderRegistry::ProviderRegistered { provider, owner, account: owner, proposal: provider };
        self.emit(registry, &registered);
        self.set_free_units(number, 8);
        Ok(())
    }

    /// A provider's profile, as it changes with each lease.
    pub(crate) fn set_free_units(&mut self, id: u32, free_units: u32) {
        let flags = profile_flags::ACTIVE | profile_flags::STAKED;
        let profile =
            ProfileWord { id, trust_tier: 7, free_units, total_units: 8, flags, ..ProfileWord::default() };
        let changed =
            IProviderRegistry::ProfileChanged { provider: U256::from(id), profile: profile.packed()[0] };
        self.emit(self.book.provider_registry, &changed);
    }
}

pub(crate) fn hot_key(provider: u32) -> Result<PrivateKeySigner> {
    Ok(PrivateKeySigner::from_bytes(&U256::from(provider).into())?)
}

pub(crate) fn bls_key(operator: u32) -> SecretKey {
    SecretKey::derive(&U256::from(operator).to_be_bytes())
}

/// An operator's secrets of the first era.
pub(crate) fn secrets(operator: u32) -> SecretChain {
    SecretChain::derive(&U256::from(operator).to_be_bytes(), FIRST_SLOT, 24)
}
