// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Guardian: pauses entry into the market and freezes judges in an emergency, without a vote (SP-52)
/// @notice A pause disables all payment tokens and auto-approval: no deposits, no orders, no new providers. Running
///         leases, withdrawals, cash-outs, unstaking, claims and votes do not depend on either.
///
///         The guardian lifts only what a guardian has set. A pause or a freeze is governance's as soon as governance
///         sets it, here or at the contract itself, even if the guardian had set it before.
interface IGuardian {
    event GuardianSet(address guardian);
    event EntryPaused(address by);
    event EntryResumed(address by);

    error Guardian_NotAllowed(address caller);
    /// Only for the guardian, which could otherwise make a proposal fail by acting just before it.
    error Guardian_WrongState(bool paused);
    error Guardian_SetByGovernance();

    /// @notice Governance only; zero for none.
    function setGuardian(address account) external;
    /// @notice The guardian or governance.
    function pause() external;
    /// @notice The guardian or governance: enables what the pause disabled, unless governance has disabled it since.
    function resume() external;
    /// @notice The guardian or governance: see `IArbiter.setFrozen`.
    function setFrozen(address judge, bool frozen) external;

    function guardian() external view returns (address);
    function paused() external view returns (bool);
    function isPausedByGovernance() external view returns (bool);
    function isFrozenByGovernance(address judge) external view returns (bool);
}
