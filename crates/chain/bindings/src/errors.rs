//! Decodes reverts of contracts into messages for people: what failed, why, and what to do about it.

mod economy;
mod eras;
mod functions;
mod market;
mod other;
mod provider;
mod quorum;
mod slark;
mod spending_keys;
mod subnet;
mod usage;

use std::fmt;

use alloy::primitives::{Bytes, hex};
use alloy::sol_types::{Panic, Revert, SolError, SolInterface};
use alloy::transports::{RpcError, TransportErrorKind};

use crate::governance::{IAccessManager, INetworkGovernor, ITimelock};
use crate::interfaces::{
    IAmendments, IAppMining, IArbiter, IBlsVerifier, ICallFees, ICases, IChallengeManager, IChallengeRules,
    IClassRewards, ICommittees, IComplaints, ICouncil, IDrandRandomness, IEraManager, IEscrow, IFaucet,
    IFizzRegistry, IFoundationDelegation, IFunctionBook, IFunctionFlags, IFunctionJudge, IGasMeter,
    IGuardian, ILeaseAccess, ILeaseBook, ILicenseRewards, ILimitOrders, IMatchPolicy, IMatchTaskManager,
    IMeasurements, IMintLimit, INominalPrice, IOperatorRegistry, IOrderBook, IPaymentTokens, IPenalties,
    IPool, IPriceFeeds, IProviderAccount, IProviderRegistry, IRandomness, IRatings, IRewardRules,
    ISlarkLicense, ISlarkRegistry, ISpendingKey, ISpendingKeys, IStages, IStakeRewards, IStakingManager,
    ISubnetGovernor, ISwapReserve, ITrafficPool, IUsageBook,
};
use crate::successions::ISuccessions;
use crate::tokens::{IERC20, IERC721, IMintable};

/// A decoded revert.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecodedRevert {
    /// Name of the contract's error, such as `OrderBook_TooEarly`; its selector if the error is unknown.
    pub code: String,
    /// What failed and why.
    pub what: String,
    /// What to do about it; may be empty.
    pub hint: String,
}

impl fmt::Display for DecodedRevert {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.hint.is_empty() { f.write_str(&self.what) } else { write!(f, "{}; {}", self.what, self.hint) }
    }
}

impl std::error::Error for DecodedRevert {}

/// Decodes the data of a revert: a custom error of our contracts or of the tokens' library, `Error(string)` or
/// `Panic(uint256)`.
#[must_use]
pub fn explain(data: &[u8]) -> DecodedRevert {
    if let Ok(revert) = Revert::abi_decode(data) {
        return decoded("Error", format!("the contract refused: {}", revert.reason()), "");
    }
    if let Ok(panic) = Panic::abi_decode(data) {
        return decoded("Panic", format!("the contract hit a bug: {panic}"), "report it");
    }
    decode_custom(data).unwrap_or_else(|| {
        decoded(
            &hex::encode_prefixed(data.get(..4).unwrap_or(data)),
            format!("the contract refused with unknown data {}", Bytes::copy_from_slice(data)),
            "contracts and tools may be of different versions",
        )
    })
}

/// Decodes the revert in an RPC error; `None` if the contract did not revert.
#[must_use]
pub fn revert_from_rpc(error: &RpcError<TransportErrorKind>) -> Option<DecodedRevert> {
    let payload = error.as_error_resp()?;
    match payload.as_revert_data() {
        Some(data) if !data.is_empty() => Some(explain(&data)),
        _ => payload.message.contains("revert").then(|| {
            let what = format!("the contract refused without a reason ({})", payload.message);
            decoded("revert", what, "check the address book against the chain")
        }),
    }
}

/// Decodes the revert in the error of a contract call; `None` if there is none.
#[must_use]
pub fn revert_from_call(error: &alloy::contract::Error) -> Option<DecodedRevert> {
    match error {
        alloy::contract::Error::TransportError(error) => revert_from_rpc(error),
        alloy::contract::Error::ZeroData(function, _) => Some(decoded(
            "no_contract",
            format!("{function} got no answer: there is no contract at that address"),
            "check the address book against the chain",
        )),
        _ => None,
    }
}

/// See [`DecodedRevert`].
#[deprecated(note = "renamed to DecodedRevert")]
pub type Explained = DecodedRevert;

/// See [`revert_from_rpc`].
#[deprecated(note = "renamed to revert_from_rpc")]
#[must_use]
pub fn revert_of(error: &RpcError<TransportErrorKind>) -> Option<DecodedRevert> {
    revert_from_rpc(error)
}

/// See [`revert_from_call`].
#[deprecated(note = "renamed to revert_from_call")]
#[must_use]
pub fn revert_in(error: &alloy::contract::Error) -> Option<DecodedRevert> {
    revert_from_call(error)
}

fn decoded(code: &str, what: String, hint: &str) -> DecodedRevert {
    DecodedRevert { code: code.to_owned(), what, hint: hint.to_owned() }
}

/// What failed and why, and what to do about it (may be empty).
type Message = (String, &'static str);

/// Decodes an error of our contracts or of the tokens' library.
fn decode_custom(data: &[u8]) -> Option<DecodedRevert> {
    // Tries one interface after the other, each with the function that returns the messages of its errors.
    macro_rules! first_of {
        ($($errors:path => $message:expr,)*) => {
            None$(.or_else(|| decode_as::<$errors>(data, <$errors>::name_by_selector, $message)))*
        };
    }
    first_of!(
        IOrderBook::IOrderBookErrors => market::order_book,
        ILeaseBook::ILeaseBookErrors => market::lease_book,
        IEscrow::IEscrowErrors => market::escrow,
        IProviderRegistry::IProviderRegistryErrors => provider::provider_registry,
        IStakingManager::IStakingManagerErrors => provider::staking,
        IFoundationDelegation::IFoundationDelegationErrors => provider::foundation,
        IArbiter::IArbiterErrors => eras::arbiter,
        IOperatorRegistry::IOperatorRegistryErrors => quorum::registry,
        IMatchTaskManager::IMatchTaskManagerErrors => quorum::tasks,
        ISlarkRegistry::ISlarkRegistryErrors => slark::registry,
        ISlarkLicense::ISlarkLicenseErrors => slark::licenses,
        IChallengeManager::IChallengeManagerErrors => slark::challenges,
        IChallengeRules::IChallengeRulesErrors => slark::rules,
        IMeasurements::IMeasurementsErrors => slark::measurements,
        IFizzRegistry::IFizzRegistryErrors => subnet::registry,
        ISubnetGovernor::ISubnetGovernorErrors => subnet::governor,
        ISpendingKeys::ISpendingKeysErrors => |error| Some(spending_keys::factory(error)),
        ISpendingKey::ISpendingKeyErrors => spending_keys::key,
        IUsageBook::IUsageBookErrors => usage::book,
        ITrafficPool::ITrafficPoolErrors => |_| None,
        INominalPrice::INominalPriceErrors => |_| None,
        IFunctionBook::IFunctionBookErrors => functions::book,
        IFunctionJudge::IFunctionJudgeErrors => |_| None,
        IGasMeter::IGasMeterErrors => |_| None,
        ICallFees::ICallFeesErrors => economy::fees,
        ISwapReserve::ISwapReserveErrors => economy::reserve,
        ILimitOrders::ILimitOrdersErrors => economy::orders,
        ICommittees::ICommitteesErrors => economy::committees,
        ICases::ICasesErrors => economy::cases,
        IComplaints::IComplaintsErrors => economy::complaints,
        IFunctionFlags::IFunctionFlagsErrors => economy::flags,
        IPool::IPoolErrors => |_| None,
        IAppMining::IAppMiningErrors => economy::mining,
        IAmendments::IAmendmentsErrors => economy::amendments,
        ICouncil::ICouncilErrors => economy::council,
        ITimelock::ITimelockErrors => economy::timelock,
        IEraManager::IEraManagerErrors => eras::manager,
        IClassRewards::IClassRewardsErrors => eras::classes,
        IRewardRules::IRewardRulesErrors => eras::rules,
        IStakeRewards::IStakeRewardsErrors => eras::stake_rewards,
        ILicenseRewards::ILicenseRewardsErrors => |_| None,
        IPenalties::IPenaltiesErrors => eras::penalties,
        IMintLimit::IMintLimitErrors => eras::mint_limit,
        IMintable::IMintableErrors => eras::cap,
        IFaucet::IFaucetErrors => |_| None,
        IStages::IStagesErrors => |_| None,
        IGuardian::IGuardianErrors => eras::guardian,
        INetworkGovernor::INetworkGovernorErrors => eras::governor,
        IAccessManager::IAccessManagerErrors => eras::roles,
        ISuccessions::ISuccessionsErrors => other::successions,
        IERC20::IERC20Errors => other::tokens,
        IERC721::IERC721Errors => slark::token,
        IRandomness::IRandomnessErrors => other::randomness,
        IRatings::IRatingsErrors => other::ratings,
        IPaymentTokens::IPaymentTokensErrors => |_| None,
        IPriceFeeds::IPriceFeedsErrors => |error| Some(market::feeds(error)),
        ILeaseAccess::ILeaseAccessErrors => |_| None,
        IMatchPolicy::IMatchPolicyErrors => |_| None,
        IProviderAccount::IProviderAccountErrors => |_| None,
        IBlsVerifier::IBlsVerifierErrors => |_| None,
        IDrandRandomness::IDrandRandomnessErrors => |_| None,
    )
}

/// Decodes an error of one interface. One without a message of its own is shown with its name and values.
fn decode_as<E: SolInterface + fmt::Debug>(
    data: &[u8],
    name_of: fn([u8; 4]) -> Option<&'static str>,
    message: fn(&E) -> Option<Message>,
) -> Option<DecodedRevert> {
    let error = E::abi_decode(data).ok()?;
    let name = name_of(error.selector())?;
    let (what, hint) = message(&error).unwrap_or_else(|| (name_and_values(&error), ""));
    Some(decoded(name, what, hint))
}

/// `Escrow: NotBook { caller: 0x… }` for `IEscrowErrors::Escrow_NotBook`.
fn name_and_values(error: &dyn fmt::Debug) -> String {
    let text = format!("{error:?}");
    // The name of the variant is followed by the struct, which has the same name, in parentheses.
    let inner = text.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')')).unwrap_or(&text);
    inner.replace('_', ": ")
}
