//! Decodes the logs from which the ledger is derived.

use alloy_primitives::{Address, B256, Log, U256};
use alloy_sol_types as sol_types;
use alloy_sol_types::SolEventInterface;
use iono_bindings::AddressBook;
use iono_bindings::IArbiter::IArbiterEvents;
use iono_bindings::IChallengeManager::IChallengeManagerEvents;
use iono_bindings::IChallengeRules::IChallengeRulesEvents;
use iono_bindings::IEraManager::IEraManagerEvents;
use iono_bindings::ILeaseBook::ILeaseBookEvents;
use iono_bindings::ILicenseRewards::ILicenseRewardsEvents;
use iono_bindings::IMeasurements::IMeasurementsEvents;
use iono_bindings::IPaymentTokens::IPaymentTokensEvents;
use iono_bindings::IPenalties::IPenaltiesEvents;
use iono_bindings::IProviderRegistry::IProviderRegistryEvents;
use iono_bindings::IRewardRules::IRewardRulesEvents;
use iono_bindings::ISlarkRegistry::ISlarkRegistryEvents;
use iono_bindings::IStakeRewards::IStakeRewardsEvents;
use iono_time::Timestamp;

/// A log has the signature of a known event, but not its fields. Records without that event would be wrong.
#[derive(Debug, thiserror::Error)]
#[error(
    "event {signature} of contract {contract} cannot be decoded ({cause}): check the address book and the RPC"
)]
pub struct UndecodableEvent {
    contract: Address,
    signature: B256,
    cause: Box<sol_types::Error>,
}

/// An event, by its contract.
pub(crate) enum Event {
    Era(IEraManagerEvents),
    Lease(ILeaseBookEvents),
    Token(IPaymentTokensEvents),
    Provider(IProviderRegistryEvents),
    License(ISlarkRegistryEvents),
    Challenge(IChallengeManagerEvents),
    ChallengeRules(IChallengeRulesEvents),
    Rules(IRewardRulesEvents),
    StakeReward(IStakeRewardsEvents),
    LicenseReward(ILicenseRewardsEvents),
    Arbiter(IArbiterEvents),
    Penalty(IPenaltiesEvents),
    Measurement(IMeasurementsEvents),
}

impl Event {
    /// Decodes a log; `None` for other contracts, and for unknown signatures such as those of a later release.
    pub(crate) fn decode(book: &AddressBook, log: &Log) -> Result<Option<Self>, UndecodableEvent> {
        Ok(match log.address {
            from if from == book.lease_book => decode(log)?.map(Self::Lease),
            from if from == book.payment_tokens => decode(log)?.map(Self::Token),
            from if from == book.provider_registry => decode(log)?.map(Self::Provider),
            from if Some(from) == book.era_manager => decode(log)?.map(Self::Era),
            from if Some(from) == book.slark_registry => decode(log)?.map(Self::License),
            from if Some(from) == book.challenge_manager => decode(log)?.map(Self::Challenge),
            from if Some(from) == book.challenge_rules => decode(log)?.map(Self::ChallengeRules),
            from if Some(from) == book.reward_rules => decode(log)?.map(Self::Rules),
            from if Some(from) == book.stake_rewards => decode(log)?.map(Self::StakeReward),
            from if Some(from) == book.license_rewards => decode(log)?.map(Self::LicenseReward),
            from if Some(from) == book.arbiter => decode(log)?.map(Self::Arbiter),
            from if Some(from) == book.penalties => decode(log)?.map(Self::Penalty),
            from if Some(from) == book.measurements => decode(log)?.map(Self::Measurement),
            _ => None,
        })
    }
}

fn decode<E: SolEventInterface>(log: &Log) -> Result<Option<E>, UndecodableEvent> {
    let Some(&signature) = log.topics().first() else { return Ok(None) };
    match E::decode_log(log) {
        Ok(event) => Ok(Some(event.data)),
        // No event of the interface has this signature.
        Err(sol_types::Error::InvalidLog { .. }) => Ok(None),
        Err(cause) => Err(UndecodableEvent { contract: log.address, signature, cause: cause.into() }),
    }
}

/// A time that an event states in unix seconds.
pub(crate) fn time_of(unix_seconds: U256) -> Timestamp {
    Timestamp::from_secs(unix_seconds.saturating_to())
}
