// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {INominalPrice} from "../interfaces/INominalPrice.sol";

/// @title  NominalPrice: a reference price that follows supply and demand (SB-6)
/// @notice See INominalPrice.
contract NominalPrice is INominalPrice, AccessManaged {
    using SafeCast for uint256;

    uint256 private constant RESOURCES = 2;
    uint256 private constant PERIODS = 6;
    uint64 private constant DOLLAR = 1e8;
    uint64 private constant FIRST_PRICE = 10 * DOLLAR;

    /// @inheritdoc INominalPrice
    bool public isLiteral;
    mapping(uint256 resource => uint64[]) private _prices;

    constructor(address authority) AccessManaged(authority) {
        for (uint256 resource; resource < RESOURCES; ++resource) {
            _prices[resource].push(FIRST_PRICE);
        }
    }

    /// @inheritdoc INominalPrice
    function adjust(uint256 resource, PriceInputs calldata inputs) external restricted returns (uint256 price) {
        uint64[] storage prices = _pricesOf(resource);
        uint256 supply = uint256(inputs.supply) + inputs.newSupply;
        uint256 demand = uint256(inputs.demand) + inputs.newDemand;
        if (supply == 0 || demand == 0 || inputs.competitorPrice == 0) revert NominalPrice_ZeroInput();
        uint256 count = Math.min(prices.length, PERIODS);
        uint256 sum;
        for (uint256 back = 1; back <= count; ++back) {
            sum += prices[prices.length - back];
        }
        price = isLiteral
            ? Math.min(supply * sum * DOLLAR / (demand * count * inputs.competitorPrice), type(uint64).max)
            : Math.min(sum * demand / (count * supply), inputs.competitorPrice);
        price = Math.max(price, 1);
        prices.push(price.toUint64());
        emit PriceAdjusted(resource, price, inputs);
    }

    /// @inheritdoc INominalPrice
    function setFormula(bool isLiteral_) external restricted {
        isLiteral = isLiteral_;
        emit FormulaSet(isLiteral_);
    }

    /// @inheritdoc INominalPrice
    function priceOf(uint256 resource) external view returns (uint64 price) {
        uint64[] storage prices = _pricesOf(resource);
        return prices[prices.length - 1];
    }

    function _pricesOf(uint256 resource) private view returns (uint64[] storage) {
        if (resource >= RESOURCES) revert NominalPrice_UnknownResource(resource);
        return _prices[resource];
    }
}
