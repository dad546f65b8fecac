// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAggregatorV3} from "../../src/interfaces/IAggregatorV3.sol";

/// @title  MockAggregator: a price feed that answers what it is told, or fails
contract MockAggregator is IAggregatorV3 {
    enum Fault {
        None,
        Reverts,
        BurnsGas,
        AnswersTooLittle
    }

    uint8 public decimals;
    int256 private _answer;
    uint256 private _updatedAt;
    Fault private _fault;

    constructor(uint8 decimals_, int256 answer) {
        decimals = decimals_;
        write(answer, block.timestamp);
    }

    function write(int256 answer, uint256 updatedAt) public {
        _answer = answer;
        _updatedAt = updatedAt;
    }

    function setFault(Fault fault) external {
        _fault = fault;
    }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        require(_fault != Fault.Reverts, "no data");
        while (_fault == Fault.BurnsGas) {}
        if (_fault == Fault.AnswersTooLittle) {
            assembly {
                return(0, 32)
            }
        }
        return (7, _answer, 1, _updatedAt, 7);
    }
}
