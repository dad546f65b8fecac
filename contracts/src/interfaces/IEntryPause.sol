// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  EntryPause: a way into the market that the guardian can close for a time (SP-52)
interface IEntryPause {
    /// @notice Governance or Guardian. A pause switches off what is on, and its end switches that on again, except for
    ///         what governance has set meanwhile.
    function setEntryPaused(bool paused) external;

    /// @return the caller of the latest pause; zero after its end
    function entryPausedBy() external view returns (address);
}
