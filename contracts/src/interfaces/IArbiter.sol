// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice Stake that a judge has seized. Amounts in wei of SPON.
struct Seizure {
    uint256 provider;
    address judge;
    uint256 tokens; // that are still held; 0 after the release
    uint256 payout; // at most so many go to tenants and reporters: half, and what the owner's own stake lost
    uint256 releaseAt; // unix seconds
    bool givenBack;
    uint256 previous; // the provider's seizure before this one, or 0
}

/// @title  Arbiter: forwards calls of judges to LeaseBook, StakingManager and ProviderRegistry, within limits
/// @notice A judge is a contract that proves faults, for example by challenging providers. Governance appoints it, and
///         it may act only after a delay, so that tenants and providers who do not trust it can leave before. Without a
///         judge the arbiter does nothing.
///
///         All judges together take at most the slash limit of a provider's stake in any `window`; a call that
///         asks for more takes what is left. Penalties for lost leases have a limit of the same size. A provider with
///         less than a quarter of either left is barred for that time. Whatever a judge slashes is seized and held for
///         a window, in which the guardian can freeze the judge and governance can give it back.
interface IArbiter {
    event JudgeAppointed(address indexed judge, uint256 from);
    event JudgeDismissed(address indexed judge);
    event JudgeFrozen(address indexed judge, bool frozen);
    /// `from` in unix seconds.
    event SlashLimitSet(uint256 bp, uint256 from);
    event Seized(uint256 indexed seizure, uint256 indexed provider, address judge, uint256 tokens, uint256 releaseAt);
    event SeizureReleased(uint256 indexed seizure);
    event SeizuresGivenBack(uint256 first, uint256 last);
    event StakeRefunded(uint256 indexed seizure, address indexed staker, uint256 tokens);

    /// `from` is 0 when the caller was never appointed, and the largest number while it is frozen.
    error Arbiter_NotJudge(address caller, uint256 from);
    error Arbiter_NotLeaseBook(address caller);
    error Arbiter_BadTarget(address target);
    /// Judges cannot call this function.
    error Arbiter_BadCall(bytes4 selector);
    error Arbiter_BadLimit(uint256 bp);
    /// It does not exist, or was released.
    error Arbiter_NothingSeized(uint256 seizure);
    /// `until` in unix seconds; the largest number while its judge is frozen.
    error Arbiter_StillHeld(uint256 seizure, uint256 until);
    error Arbiter_NoRefund(uint256 seizure);

    /// @notice Governance only: `judge` may act after the delay.
    function appoint(address judge) external;
    /// @notice Governance only: takes effect at once.
    function dismiss(address judge) external;
    /// @notice Governance or Guardian: a frozen judge cannot act, and what it has seized is not released.
    function setFrozen(address judge, bool frozen) external;
    /// @notice Governance only: at most half of a stake. A lower limit counts at once, a higher one after a window.
    function setSlashLimit(uint256 bp) external;
    /// @notice Governance only: stakers can claim back these seizures, unless they were released. What nobody has
    ///         claimed a year after the seizure can be burnt.
    function giveBack(uint256 first, uint256 last) external;

    /// @notice Judges only: calls one of the three contracts, which see the arbiter as the caller. `releaseSeized`
    ///         releases those of the provider's 16 latest seizures that are due and fit into its amount. Of ProviderRegistry
    ///         a judge can call `setSuspended`, `setVerified` and `barUntil`. Of LeaseBook it can call `recordDowntime`,
    ///         which does nothing once both the holdback and three slots have passed since the slot's end.
    function execute(address target, bytes calldata call) external returns (bytes memory result);
    /// @notice Judges only: pays `wanted`, but at most the seizure's payout, and burns the rest.
    function release(uint256 seizure, address payee, uint256 wanted) external returns (uint256 paid);
    /// @notice LeaseBook only: counts the penalty for a lost lease.
    /// @param excess what governance has added to `tokens` since the deployment; it is seized like a judge's slash
    /// @return allowed wei of `tokens` that may be slashed
    function limitPenalty(uint256 provider, uint256 tokens, uint256 excess) external returns (uint256 allowed);
    /// @notice Pays a staker what it lost in a seizure that was given back; anyone may call. Stake counts that it had
    ///         when the seizure's era began, so that nobody can buy into a refund.
    /// @param requests its unbonding requests from before that era; others are ignored
    function claimRefund(uint256 seizure, address staker, uint256[] calldata requests) external returns (uint256 tokens);

    /// @return unix seconds from which the judge may act; 0 when it is not appointed, the largest number while frozen
    function judgeFrom(address judge) external view returns (uint256);
    function isFrozen(address judge) external view returns (bool);
    /// @return the caller of the latest freeze; zero if it is not frozen
    function frozenBy(address judge) external view returns (address);
    /// @return seconds between the appointment and the first possible call
    function delay() external view returns (uint256);
    /// @return seconds of the slash limit's window, and for which seized stake is held: unbonding and three days
    function window() external view returns (uint256);
    /// @return bp of a provider's stake, now
    /// @return nextBp from `from` on
    /// @return from unix seconds
    function slashLimit() external view returns (uint256 bp, uint256 nextBp, uint256 from);
    /// @return wei that judges can take from the provider now
    function slashableNow(uint256 provider) external view returns (uint256);
    /// @notice The same as a part of the stake, which costs less gas to read. Both are in 1e-8 of a stake.
    /// @return left what judges can take from the provider now
    /// @return limit what they could take if none had slashed it within the window
    function limitLeftOf(uint256 provider) external view returns (uint256 left, uint256 limit);
    /// @notice Seizures are numbered from 1.
    function seizureCount() external view returns (uint256);
    function latestSeizureOf(uint256 provider) external view returns (uint256);
    function seizureOf(uint256 seizure) external view returns (Seizure memory);
}
