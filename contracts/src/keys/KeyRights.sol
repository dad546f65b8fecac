// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ILeaseAccess} from "../interfaces/ILeaseAccess.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IOrderBook} from "../interfaces/IOrderBook.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IRatings} from "../interfaces/IRatings.sol";
import {ISpendingKey, KeyLimits} from "../interfaces/ISpendingKeys.sol";
import {Order0} from "../lib/OrderWord.sol";

/// @notice The contracts that a spending key calls.
struct KeyWiring {
    IEscrow escrow;
    IOrderBook orderBook;
    ILeaseBook leaseBook;
    ILeaseAccess leaseAccess;
    IRatings ratings;
}

/// @title  KeyRights: who may use a spending key, and what only its owner may do
abstract contract KeyRights is ISpendingKey {
    using SafeCast for uint256;

    address private immutable FACTORY = msg.sender;
    IEscrow internal immutable ESCROW;
    IOrderBook internal immutable ORDERS;
    ILeaseBook internal immutable LEASES;
    IProviderRegistry internal immutable REGISTRY;
    ILeaseAccess private immutable ACCESS;
    IRatings internal immutable RATINGS;
    /// Spending keys can be added to a market of an older release, whose orders forfeit nothing.
    bool internal immutable MARKET_HAS_FORFEITS;

    address internal _owner;
    uint48 internal _wallet;
    uint16 internal _token;
    address internal _signer;
    /// Counts the changes of the signer. A renewal holds only under the signer that was there when it was set.
    uint32 internal _signerVersion;
    KeyLimits internal _limits;
    bytes32 internal _name;

    modifier onlyOwner() {
        if (msg.sender != _owner) revert SpendingKey_NotOwner(msg.sender);
        _;
    }

    modifier onlySignerOrOwner() {
        _requireSignerOrOwner();
        _;
    }

    constructor(KeyWiring memory wiring) {
        ESCROW = wiring.escrow;
        ORDERS = wiring.orderBook;
        LEASES = wiring.leaseBook;
        REGISTRY = IProviderRegistry(LEASES.wiring().registry);
        ACCESS = wiring.leaseAccess;
        RATINGS = wiring.ratings;
        // slither-disable-next-line low-level-calls
        (MARKET_HAS_FORFEITS,) = address(ORDERS).staticcall(abi.encodeCall(IOrderBook.forfeitOf, (0)));
    }

    /// @inheritdoc ISpendingKey
    // slither-disable-next-line missing-zero-check,reentrancy-no-eth
    function initialize(address owner, bytes32 name, uint16 token, address signer, KeyLimits calldata limits)
        external
        returns (uint256 wallet)
    {
        if (msg.sender != FACTORY) revert SpendingKey_NotFactory(msg.sender);
        wallet = ESCROW.createWallet(address(this));
        _owner = owner;
        _wallet = wallet.toUint48();
        _token = token;
        _signer = signer;
        _limits = limits;
        _name = name;
        emit SignerSet(signer);
        emit LimitsSet(limits);
        ACCESS.setDelegate(wallet, owner, type(uint40).max, true);
        _grantLeaseApi(signer, limits.expiresAt);
    }

    /// @inheritdoc ISpendingKey
    // slither-disable-next-line missing-zero-check
    function setSigner(address signer) external onlyOwner {
        address former = _signer;
        _signer = signer;
        ++_signerVersion;
        emit SignerSet(signer);
        _grantLeaseApi(former, 0);
        _grantLeaseApi(signer, _limits.expiresAt);
    }

    /// @inheritdoc ISpendingKey
    function setLimits(KeyLimits calldata limits) external onlyOwner {
        bool hasNewExpiry = limits.expiresAt != _limits.expiresAt;
        _limits = limits;
        emit LimitsSet(limits);
        if (hasNewExpiry) _grantLeaseApi(_signer, limits.expiresAt);
    }

    /// @inheritdoc ISpendingKey
    function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external onlyOwner {
        ESCROW.withdraw(wallet, token, amount, to);
    }

    /// @inheritdoc ISpendingKey
    function execute(address target, bytes calldata data) external onlyOwner returns (bytes memory result) {
        return Address.functionCall(target, data);
    }

    function _freeBalance() internal view returns (uint256) {
        return ESCROW.balanceOf(_wallet, _token);
    }

    /// @dev Anybody can transfer a wallet to this contract. The limit watches only the key's own wallet, so the signer
    ///      must not reach the orders and leases of another one.
    function _requireOwnOrder(uint256 order) internal view returns (Order0 word0) {
        // slither-disable-next-line unused-return
        (word0,,) = ORDERS.orderWords(order);
        _requireOwnWallet(word0.wallet());
    }

    function _requireOwnWallet(uint256 wallet) internal view {
        if (wallet != _wallet) revert SpendingKey_OtherWallet(wallet, _wallet);
    }

    function _requireOwnToken(uint256 token) internal view {
        if (token != _token) revert SpendingKey_OtherToken(token, _token);
    }

    function _requireSignerOrOwner() private view {
        if (msg.sender == _owner) return;
        if (msg.sender != _signer) revert SpendingKey_NotSigner(msg.sender);
        if (block.timestamp >= _limits.expiresAt) revert SpendingKey_Expired(_limits.expiresAt);
    }

    /// @dev The owner keeps its own grant, also while it is the signer.
    /// @param until unix seconds; 0 takes the grant away
    function _grantLeaseApi(address signer, uint40 until) private {
        if (signer != address(0) && signer != _owner) ACCESS.setDelegate(_wallet, signer, until, true);
    }
}
