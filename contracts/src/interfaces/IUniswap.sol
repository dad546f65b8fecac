// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  The functions of Uniswap V2's router that Ionosphere calls
interface IUniswapRouter {
    function swapExactTokensForTokens(
        uint256 amountIn,
        uint256 amountOutMin,
        address[] calldata path,
        address to,
        uint256 deadline
    ) external returns (uint256[] memory amounts);

    function factory() external view returns (address);
    function getAmountsOut(uint256 amountIn, address[] calldata path) external view returns (uint256[] memory amounts);
}

/// @title  The same of its factory
interface IUniswapFactory {
    function createPair(address tokenA, address tokenB) external returns (address pair);

    function getPair(address tokenA, address tokenB) external view returns (address pair);
}

/// @title  The same of its pools
/// @notice Token 0 has the lower address. A cumulative price is a sum of seconds times prices with 112 fractional bits,
///         and wraps around.
interface IUniswapPair {
    function getReserves() external view returns (uint112 reserve0, uint112 reserve1, uint32 changedAt);
    function price0CumulativeLast() external view returns (uint256);
    function price1CumulativeLast() external view returns (uint256);
}
