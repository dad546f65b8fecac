// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {SignatureChecker} from "@openzeppelin/contracts/utils/cryptography/SignatureChecker.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ILimitOrders, LimitOrder} from "../interfaces/ILimitOrders.sol";

/// @title  LimitOrders: fills orders that their makers have signed (SS-9)
/// @notice See ILimitOrders.
contract LimitOrders is ILimitOrders, EIP712 {
    using SafeERC20 for IERC20;

    bytes32 private constant ORDER_TYPE = keccak256(
        "LimitOrder(address maker,address sell,address buy,uint128 sellAmount,uint128 buyAmount,uint64 expiry,bytes32 salt)"
    );

    /// @dev What is sold or cancelled.
    mapping(bytes32 digest => uint256) private _used;

    constructor() EIP712("Ionosphere LimitOrders", "1") {}

    /// @inheritdoc ILimitOrders
    // slither-disable-next-line arbitrary-send-erc20
    function fill(LimitOrder calldata order, bytes calldata signature, uint256 amount) external returns (uint256 paid) {
        bytes32 digest = digestOf(order);
        if (block.timestamp > order.expiry) revert LimitOrders_Expired(order.expiry);
        if (!SignatureChecker.isValidSignatureNowCalldata(order.maker, digest, signature)) {
            revert LimitOrders_BadSignature();
        }
        uint256 left = order.sellAmount - _used[digest];
        if (amount == 0 || amount > left) revert LimitOrders_BadAmount(left);
        _used[digest] += amount;
        paid = Math.ceilDiv(amount * order.buyAmount, order.sellAmount);
        emit Filled(digest, order.maker, msg.sender, amount, paid);
        IERC20(order.buy).safeTransferFrom(msg.sender, order.maker, paid);
        IERC20(order.sell).safeTransferFrom(order.maker, msg.sender, amount);
    }

    /// @inheritdoc ILimitOrders
    function cancel(LimitOrder calldata order) external {
        if (msg.sender != order.maker) revert LimitOrders_NotMaker(msg.sender);
        bytes32 digest = digestOf(order);
        _used[digest] = order.sellAmount;
        emit OrderCancelled(digest, order.maker);
    }

    /// @inheritdoc ILimitOrders
    function leftOf(LimitOrder calldata order) external view returns (uint256) {
        return order.sellAmount - _used[digestOf(order)];
    }

    /// @inheritdoc ILimitOrders
    function digestOf(LimitOrder calldata order) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(ORDER_TYPE, order)));
    }
}
