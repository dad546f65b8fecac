// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  LeaseAccess: accounts that may use a wallet's leases besides its owner, through the lease API
/// @notice Holds no money. Providers check it for each connection and close connections whose access was revoked.
interface ILeaseAccess {
    event DelegateSet(uint256 indexed wallet, address indexed delegate, uint256 until, bool write);
    /// Authorisations with a lower nonce are invalid.
    event AuthorisationsRevoked(uint256 indexed wallet, uint256 nonce);

    error LeaseAccess_NotOwner(uint256 wallet, address caller);

    /// @param until unix seconds; 0 revokes the access
    function setDelegate(uint256 wallet, address delegate, uint40 until, bool write) external;
    function revokeAuthorisations(uint256 wallet) external;

    /// @return until 0 when `account` is no delegate of the wallet's current owner
    function delegateOf(uint256 wallet, address account) external view returns (uint256 until, bool write);
    /// @notice Wallets of which an account was ever made a delegate. One that changed its owner may be listed again.
    /// @param from position of the first to return, from 0
    /// @return wallets at most 512, and fewer at the end of the list
    function delegatedWallets(address account, uint256 from) external view returns (uint256[] memory wallets);
    /// @notice The same for the accounts that were ever made delegates of a wallet.
    function walletDelegates(uint256 wallet, uint256 from) external view returns (address[] memory accounts);
    function nonceOf(uint256 wallet) external view returns (uint256);
    /// @notice Rights of an account and the wallet's nonce in one call.
    function access(uint256 wallet, address account) external view returns (bool read, bool write, uint256 nonce);
}
