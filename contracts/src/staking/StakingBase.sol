// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {SPON} from "../token/SPON.sol";
import {EraClock} from "./EraClock.sol";
import {Eras} from "./Eras.sol";

/// @title  StakingBase: the token and the clock, which all parts of StakingManager use
abstract contract StakingBase is IStakingManager, Eras {
    SPON internal immutable TOKEN;

    constructor(SPON token, EraClock clock) Eras(clock) {
        TOKEN = token;
    }
}
