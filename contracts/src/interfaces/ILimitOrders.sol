// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice An offer to sell, signed as the EIP-712 type of this name and these fields.
struct LimitOrder {
    address maker;
    address sell; // an ERC-20 token
    address buy;
    uint128 sellAmount;
    uint128 buyAmount; // for all of it
    uint64 expiry; // unix seconds of its last fill
    bytes32 salt;
}

/// @title  LimitOrders: fills orders that their makers have signed (SS-9)
/// @notice Immutable code without administrator. It holds no money: maker and taker approve it, and pay each other.
interface ILimitOrders {
    event Filled(bytes32 indexed order, address indexed maker, address indexed taker, uint256 sold, uint256 paid);
    event OrderCancelled(bytes32 indexed order, address indexed maker);

    error LimitOrders_BadSignature();
    error LimitOrders_Expired(uint256 expiry);
    /// The amount is 0, or more than is left. A cancelled order has nothing left.
    error LimitOrders_BadAmount(uint256 left);
    error LimitOrders_NotMaker(address caller);

    /// @notice The caller gets `amount` of `order.sell`, and pays its part of `buyAmount`, rounded up.
    function fill(LimitOrder calldata order, bytes calldata signature, uint256 amount) external returns (uint256 paid);
    /// @notice The maker only.
    function cancel(LimitOrder calldata order) external;

    /// @return what is neither sold nor cancelled
    function leftOf(LimitOrder calldata order) external view returns (uint256);
    /// @return what the maker signs
    function digestOf(LimitOrder calldata order) external view returns (bytes32);
}
