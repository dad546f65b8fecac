// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Guardian: pauses entry into the market and freezes judges in an emergency, without a vote (SP-52)
/// @notice A pause disables all payment tokens and auto-approval: no deposits, no orders, no new providers. Running
///         leases, withdrawals, cash-outs, unstaking, claims and votes do not depend on either.
interface IGuardian {
    event GuardianSet(address guardian);
    event EntryPaused(address by);
    event EntryResumed(address by);

    error Guardian_NotAllowed(address caller);
    error Guardian_WrongState(bool paused);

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
}
