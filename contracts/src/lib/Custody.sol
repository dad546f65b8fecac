// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";

/// @title  Custody: how a book that holds no tokens fills an escrow wallet of its own
library Custody {
    using SafeERC20 for IERC20;

    /// @notice From the caller, who has approved the book.
    function pull(IEscrow escrow, uint256 wallet, uint256 token, uint256 amount) internal {
        IERC20 asset = IERC20(escrow.assetOf(token));
        asset.safeTransferFrom(msg.sender, address(this), amount);
        forward(escrow, asset, wallet, token, amount);
    }

    /// @notice What the book has just received.
    function forward(IEscrow escrow, IERC20 asset, uint256 wallet, uint256 token, uint256 amount) internal {
        asset.forceApprove(address(escrow), amount);
        escrow.deposit(wallet, token, amount);
    }
}
