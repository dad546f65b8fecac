// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {ERC20Wrapper} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Wrapper.sol";

/// @title  STB: a stablecoin, wrapped one to one (SS-7)
/// @notice It has no owner. If the stablecoin's issuer freezes this contract, no STB can be redeemed.
contract STB is ERC20Wrapper, ERC20Permit {
    constructor(IERC20 stablecoin)
        ERC20("Stratosphere Dollar", "STB")
        ERC20Permit("Stratosphere Dollar")
        ERC20Wrapper(stablecoin)
    {}

    function decimals() public view override(ERC20, ERC20Wrapper) returns (uint8) {
        return super.decimals();
    }
}
