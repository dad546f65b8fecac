// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IFaucet} from "../interfaces/IFaucet.sol";

/// @title  Faucet: gives a testnet's tokens away, up to a limit for each account and day
/// @notice See IFaucet. Accounts are free, so all together have a limit too: nobody can empty it in one day.
contract Faucet is IFaucet {
    using SafeERC20 for IERC20;

    struct Usage {
        uint32 day;
        uint224 amount;
    }

    /// @notice All accounts together can take so many times the limit of one.
    uint256 public immutable ACCOUNTS_PER_DAY;

    /// @inheritdoc IFaucet
    mapping(address token => uint256) public limitOf;
    mapping(address token => Usage) private _byAll;
    mapping(address token => mapping(address account => Usage)) private _byAccount;

    constructor(address[] memory tokens, uint256[] memory limits, uint256 accountsPerDay) {
        ACCOUNTS_PER_DAY = accountsPerDay;
        for (uint256 i; i < tokens.length; ++i) {
            limitOf[tokens[i]] = limits[i];
        }
    }

    /// @inheritdoc IFaucet
    function take(address token, uint256 amount) external {
        uint256 left = leftFor(msg.sender, token);
        if (amount == 0 || amount > left) revert Faucet_Limit(amount, left);
        _add(_byAll[token], amount);
        _add(_byAccount[token][msg.sender], amount);
        emit Taken(msg.sender, token, amount);
        IERC20(token).safeTransfer(msg.sender, amount);
    }

    /// @inheritdoc IFaucet
    function leftFor(address account, address token) public view returns (uint256) {
        uint256 limit = limitOf[token];
        if (limit == 0) return 0;
        uint256 own = limit - _today(_byAccount[token][account]);
        uint256 all = limit * ACCOUNTS_PER_DAY - _today(_byAll[token]);
        return Math.min(Math.min(own, all), IERC20(token).balanceOf(address(this)));
    }

    function _add(Usage storage usage, uint256 amount) private {
        (usage.amount, usage.day) = (SafeCast.toUint224(_today(usage) + amount), _day());
    }

    function _today(Usage storage usage) private view returns (uint256) {
        return usage.day == _day() ? usage.amount : 0;
    }

    function _day() private view returns (uint32) {
        return SafeCast.toUint32(block.timestamp / 1 days);
    }
}
