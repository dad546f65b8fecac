// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  NominalPrice: a reference price that follows supply and demand (SB-6)
/// @notice It moves no money. New vaults take it as their price ceiling, and indexers reserve deposits by it.
///         Resource 0 is a terabyte kept for 30 days, and 1 a terabyte sent. Prices are in 1e-8 dollars.
interface INominalPrice {
    /// @notice What governance states about one resource. The first four have any one unit.
    struct PriceInputs {
        uint96 supply; // S: idle in the last period
        uint96 newSupply; // S1
        uint96 demand; // D: used in the last period
        uint96 newDemand; // D1: the expected increase
        uint64 competitorPrice; // A
    }

    event PriceAdjusted(uint256 indexed resource, uint256 price, PriceInputs inputs);
    event FormulaSet(bool isLiteral);

    error NominalPrice_UnknownResource(uint256 resource);
    /// Supply, demand or the competitors' price is zero.
    error NominalPrice_ZeroInput();

    /// @notice Governance only. Begins a period with the price a × (D + D1) ÷ (S + S1), at least 1 and at most A.
    ///         `a` is the mean of the last six prices.
    function adjust(uint256 resource, PriceInputs calldata inputs) external returns (uint256 price);
    /// @notice Governance only. The literal formula is the paper's (S + S1) ÷ (D + D1) × a ÷ A dollars, which rises
    ///         with supply and is not bounded by A.
    function setFormula(bool isLiteral_) external;

    function isLiteral() external view returns (bool);
    /// @return price ten dollars until the first adjustment
    function priceOf(uint256 resource) external view returns (uint64 price);
}
