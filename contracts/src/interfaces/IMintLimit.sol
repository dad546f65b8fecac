// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  MintLimit: how much SPON all minters together can create in any 30 days
/// @notice There is no limit until governance sets one. Amounts in wei; the limit and each mint count in whole tens of
///         SPON, rounded up.
interface IMintLimit {
    /// `from` in unix seconds.
    event MintLimitSet(uint256 tokens, uint256 from);

    error SPON_MintLimit(uint256 amount, uint256 mintable);

    /// @notice Governance only. A lower limit counts at once, a higher one after 30 days. The cap means no limit.
    function setMintLimit(uint256 tokens) external;

    /// @return tokens the limit now
    /// @return nextTokens from `from` on
    /// @return from unix seconds
    function mintLimit() external view returns (uint256 tokens, uint256 nextTokens, uint256 from);
    /// @return wei that the limit and the cap allow now
    function mintable() external view returns (uint256);
}
