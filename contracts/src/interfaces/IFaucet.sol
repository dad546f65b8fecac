// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Faucet: gives a testnet's tokens away, up to a limit for each account and day
/// @notice It mints nothing: it gives what it holds, and anybody can send it more. Days are those of UTC. Amounts are in
///         the token's smallest unit.
interface IFaucet {
    event Taken(address indexed account, address indexed token, uint256 amount);

    /// `left` is what the account can still take today.
    error Faucet_Limit(uint256 amount, uint256 left);

    /// @notice Sends tokens to the caller.
    function take(address token, uint256 amount) external;

    /// @return what an account can take in a day; 0 for a token that the faucet does not give
    function limitOf(address token) external view returns (uint256);
    /// @return what this account can take now, by its own limit, that of all accounts, and the faucet's balance
    function leftFor(address account, address token) external view returns (uint256);
}
