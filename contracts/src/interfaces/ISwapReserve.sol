// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  SwapReserve: buys SPON with its share of call fees, and burns it (SS-9)
/// @notice It spends at most 0.25% of the pool's dollars an hour. That is less than Uniswap's fee of 0.3%, so moving the
///         price costs more than one purchase can lose. Nodes are paid without it.
interface ISwapReserve {
    /// @notice Cannot be changed after deployment. `stb` is zero in a market without it.
    struct Wiring {
        address escrow;
        address fees;
        address spon;
        address dollar;
        address stb;
        address router;
    }

    /// `dollars` is 0 if it has only noted the price. `burnt` and `supported` include fees that were paid in SPON.
    event Bought(uint256 dollars, uint256 spon, uint256 burnt, uint256 supported);
    event SupportSet(address support);

    /// `from` in unix seconds.
    error SwapReserve_TooEarly(uint256 from);
    /// The pool has changed in this block, so the caller may have moved it.
    error SwapReserve_PoolJustChanged();
    error SwapReserve_EmptyPool();
    /// The pool gives more than 2% less than the time-weighted price, which counts as rising by at most 5% a day.
    error SwapReserve_PriceMoved(uint256 spon, uint256 least);

    /// @notice Anyone may call, once an hour. Collects its fees from the escrow, buys, and shares its SPON between the
    ///         burn and network support as CallFees does. The first call only notes the price, and so does one that finds
    ///         it moved after two hours.
    function buy() external;
    /// @notice Governance only. Without an address, all is burnt.
    function setSupport(address support) external;
    /// @notice Governance only: the next `buy` takes the price as it is, such as after a wrong first one.
    function resetPrice() external;
    /// @notice Governance only: moves all of a payment token out, such as when the pool is abandoned.
    function sweep(uint256 token, address to) external;

    function wiring() external view returns (Wiring memory);
    function pair() external view returns (address);
    function support() external view returns (address);
    /// @return unix seconds of the last `buy`
    function observedAt() external view returns (uint40);
    /// @return a bit for each payment token that it can use: SPON, the dollar and STB
    function tokens() external view returns (uint48);
}
