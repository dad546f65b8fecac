// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IPool} from "../interfaces/ICases.sol";
import {RateLimit, Usage} from "../lib/RateLimit.sol";

/// @title  Pool: SPON that a committee pays out, within a limit
/// @notice See IPool.
abstract contract Pool is IPool, AccessManaged {
    using SafeERC20 for IERC20;

    /// The limit counts in tens of SPON, so that it can be the whole supply.
    uint256 private constant WEI_PER_PART = 10e18;

    IERC20 private immutable ASSET;
    uint256 private immutable WINDOW;

    /// @inheritdoc IPool
    uint96 public limit;
    Usage private _paid;

    /// @param window seconds in which payments count against the limit
    constructor(IERC20 asset, uint96 limit_, uint256 window) {
        (ASSET, limit, WINDOW) = (asset, limit_, window);
    }

    /// @inheritdoc IPool
    function setLimit(uint96 tokens) external restricted {
        limit = tokens;
        emit LimitSet(tokens);
    }

    /// @inheritdoc IPool
    function withdraw(address to, uint256 tokens) external restricted {
        if (tokens > free()) revert Pool_TooMuch(free());
        ASSET.safeTransfer(to, tokens);
    }

    /// @inheritdoc IPool
    function free() public view returns (uint256) {
        return ASSET.balanceOf(address(this)) - _owed();
    }

    /// @inheritdoc IPool
    function available() public view returns (uint256) {
        uint256 parts = Math.min(limit / WEI_PER_PART, RateLimit.WHOLE);
        return Math.min(free(), _paid.left(parts, WINDOW) * WEI_PER_PART);
    }

    /// @return tokens that are available of those, and now count against the limit
    function _spend(uint256 wanted) internal returns (uint256 tokens) {
        tokens = Math.min(wanted, available());
        _paid = _paid.add(Math.ceilDiv(tokens, WEI_PER_PART), WINDOW);
    }

    /// @return wei of the balance that belong to somebody
    function _owed() internal view virtual returns (uint256);
}
