// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice The seven parameters of SS-8, in bp of a payment. What the margins leave is the node's cost.
struct FeeSplit {
    uint16 stableMargin; // the sum of the next two
    uint16 stableNode;
    uint16 stableReserve; // buys SPON that is burnt
    uint16 sponMargin; // the sum of the next three
    uint16 sponNode; // the node gets it in the stablecoin too, and may swap it
    uint16 sponBurn;
    uint16 sponSupport;
}

/// @notice All zero while nothing is split.
struct FeeTerms {
    address reserve; // gets `stableReserve`, `sponBurn` and `sponSupport`
    uint48 tokens; // a bit for each payment token whose fees are split
    FeeSplit split;
}

/// @title  CallFees: the split of what nodes of functions earn (SS-8)
/// @notice A version keeps the terms of the block that published it.
interface ICallFees {
    event FeeTermsSet(FeeTerms terms);

    /// The parts do not add up to their margins, the cost is below a quarter, or the reserve is no contract.
    error CallFees_BadTerms();

    /// @notice Governance only. They count from the next block on.
    function setTerms(FeeTerms calldata terms) external;

    function termsAt(uint256 blockNumber) external view returns (FeeTerms memory);
    /// @return reserve that gets a part of the earnings in this token
    /// @return share bp; 0 if they are not split
    function reserveAt(uint256 blockNumber, uint256 token) external view returns (address reserve, uint256 share);
}
