// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Amendments: calls that need four votes of the network, each a period after the one before (SS-13)
/// @notice It binds only as far as it has roles that the timelock has given up. Calls that are all remedies, which the
///         library Remedies lists, take only the last step.
interface IAmendments {
    /// Step 4 has made the calls.
    event AmendmentApproved(bytes32 indexed amendment, uint256 step);

    error Amendments_NotTimelock(address caller);
    error Amendments_BadCalls();
    /// `next` is 1 if the last step is more than two periods old.
    error Amendments_WrongStep(uint256 next);
    /// `from` in unix seconds.
    error Amendments_TooEarly(uint256 from);

    /// @notice The timelock only. The steps are 1 to 4: selection, approval, testing, and adoption, which makes the calls.
    function approve(uint8 step, address[] calldata targets, bytes[] calldata calls) external;

    /// @return seconds
    function period() external view returns (uint256);
    /// @return step 1 to 4
    /// @return from unix seconds
    function nextOf(address[] calldata targets, bytes[] calldata calls) external view returns (uint8 step, uint256 from);
}
