// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";

/// @title  TestDollar: test dollar of testnets
/// @notice Its whole supply goes to the faucet. It has six decimals and permits like common dollar tokens.
contract TestDollar is ERC20Permit {
    /// @param supply millionths of a dollar
    constructor(address faucet, uint256 supply) ERC20("Testnet Dollar", "TESTUSD") ERC20Permit("Testnet Dollar") {
        _mint(faucet, supply);
    }

    function decimals() public pure override returns (uint8) {
        return 6;
    }
}
