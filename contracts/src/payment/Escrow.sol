// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {IAuthority} from "@openzeppelin/contracts/access/manager/IAuthority.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";

import {IEscrow, PROVIDER_IDS} from "../interfaces/IEscrow.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IdList} from "../lib/IdList.sol";
import {TokenWord} from "../lib/TokenWord.sol";

/// @title  Escrow: holds all tokens of the market (SP-17 to SP-19)
/// @notice See IEscrow. Values from governed contracts (a token's address, a provider's account) are copied at the
///         first deposit and the first cash-out, so that later payouts do not depend on these contracts.
contract Escrow is IEscrow, ReentrancyGuardTransient {
    using IdList for IdList.List;
    using SafeERC20 for IERC20;

    uint256 private constant FREE_SHIFT = 160;
    uint256 private constant FEE_SHIFT = 128;
    uint256 private constant NET_MASK = type(uint128).max;
    uint256 private constant SETTER_SHIFT = 160;

    address private immutable ORDER_BOOK;
    address private immutable LEASE_BOOK;
    IPaymentTokens private immutable PAYMENT_TOKENS;
    IProviderRegistry private immutable REGISTRY;
    /// Token that most wallets use: its free balance shares a slot with the owner.
    uint256 private immutable HOME_TOKEN;

    /// owner 160 | free balance of the home token 96
    mapping(uint256 wallet => uint256) private _heads;
    /// Free balances of all other tokens.
    mapping(uint256 wallet => mapping(uint256 token => uint256)) private _free;
    /// net 128 | fee 128
    mapping(uint256 payee => mapping(uint256 token => uint256)) private _ledgers;
    /// payout address 160 | low bits of the owner that set it 96, or 0 for the provider's own account
    mapping(uint256 provider => uint256) private _payouts;
    mapping(uint256 token => address) private _assets;
    uint256 private _walletCount;
    /// Remaining allowance, by keccak256(wallet, its owner, allowed contract, token).
    mapping(bytes32 key => uint256) private _allowances;
    address private _foundation;
    mapping(uint256 payee => mapping(uint256 token => uint256)) private _collectedFees;
    /// The foundations that governance has replaced, by tenure.
    address[] private _dismissed;
    mapping(address account => IdList.List) private _ownedWallets;

    modifier onlyBook() {
        if (msg.sender != ORDER_BOOK && msg.sender != LEASE_BOOK) revert Escrow_NotBook(msg.sender);
        _;
    }

    constructor(Wiring memory w) {
        if (
            w.orderBook == address(0) || w.leaseBook == address(0) || w.paymentTokens == address(0)
                || w.registry == address(0) || w.foundation == address(0)
        ) revert Escrow_ZeroAddress();
        ORDER_BOOK = w.orderBook;
        LEASE_BOOK = w.leaseBook;
        PAYMENT_TOKENS = IPaymentTokens(w.paymentTokens);
        REGISTRY = IProviderRegistry(w.registry);
        _foundation = w.foundation;
        HOME_TOKEN = w.homeToken;
    }

    // ---------------------------------------------------------------- wallets

    /// @inheritdoc IEscrow
    function createWallet(address owner) external returns (uint256 wallet) {
        return _createWallet(owner);
    }

    /// @inheritdoc IEscrow
    function deposit(uint256 wallet, uint256 token, uint256 amount) external nonReentrant {
        _deposit(wallet, token, amount, msg.sender);
    }

    /// @inheritdoc IEscrow
    // slither-disable-next-line reentrancy-no-eth
    function permitAndDeposit(
        uint256 wallet,
        uint256 token,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external nonReentrant {
        _permit(token, amount, deadline, v, r, s);
        _deposit(wallet, token, amount, msg.sender);
    }

    /// @inheritdoc IEscrow
    function depositTo(address owner, uint256 wallet, uint256 token, uint256 amount)
        external
        nonReentrant
        returns (uint256 id)
    {
        return _depositTo(owner, wallet, token, amount);
    }

    /// @inheritdoc IEscrow
    // slither-disable-next-line reentrancy-no-eth
    function permitAndDepositTo(
        address owner,
        uint256 wallet,
        uint256 token,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external nonReentrant returns (uint256 id) {
        _permit(token, amount, deadline, v, r, s);
        return _depositTo(owner, wallet, token, amount);
    }

    /// @inheritdoc IEscrow
    function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external nonReentrant {
        if (to == address(0)) revert Escrow_ZeroAddress();
        _debitWallet(wallet, token, amount, msg.sender);
        emit Withdrawn(wallet, token, to, amount);
        IERC20(_assets[token]).safeTransfer(to, amount);
    }

    /// @inheritdoc IEscrow
    function transferWallet(uint256 wallet, address to) external {
        if (to == address(0)) revert Escrow_ZeroAddress();
        uint256 head = _heads[wallet];
        if (_ownerIn(head) != msg.sender) revert Escrow_NotOwner(wallet, msg.sender);
        _heads[wallet] = (head >> FREE_SHIFT << FREE_SHIFT) | uint160(to);
        _ownedWallets[to].add(wallet);
        emit WalletTransferred(wallet, msg.sender, to);
    }

    /// @inheritdoc IEscrow
    function allowBook(uint256 wallet, address book, uint256 token, uint256 amount) external {
        if (_ownerIn(_heads[wallet]) != msg.sender) revert Escrow_NotOwner(wallet, msg.sender);
        _allowances[_allowanceKey(wallet, msg.sender, book, token)] = amount;
        emit BookAllowed(wallet, book, token, amount);
    }

    // ---------------------------------------------------------------- the books

    /// @inheritdoc IEscrow
    function charge(uint256 wallet, uint256 token, uint256 payee, uint256 net, uint256 fee) external {
        if (payee == 0 || payee > type(uint160).max) revert Escrow_ZeroAddress();
        address owner = _ownerIn(_heads[wallet]);
        bytes32 key = _allowanceKey(wallet, owner, msg.sender, token);
        uint256 allowed = _allowances[key];
        uint256 amount = net + fee;
        if (allowed < amount) revert Escrow_NotAllowed(wallet, msg.sender, allowed, amount);
        _allowances[key] = allowed - amount;
        _debitWallet(wallet, token, amount, owner);
        _creditLedger(payee, token, net, fee);
        emit Charged(wallet, msg.sender, payee, token, net, fee);
    }

    /// @inheritdoc IEscrow
    function reserve(uint256 wallet, uint256 token, uint256 amount, address caller)
        external
        onlyBook
        returns (uint256 free)
    {
        return _debitWallet(wallet, token, amount, caller);
    }

    /// @inheritdoc IEscrow
    function release(uint256 wallet, uint256 token, uint256 amount) external onlyBook {
        _creditWallet(wallet, token, amount);
    }

    /// @inheritdoc IEscrow
    function releaseTo(uint256 wallet, uint256 token, uint256 amount, address caller) external onlyBook {
        if (_ownerIn(_heads[wallet]) != caller) revert Escrow_NotOwner(wallet, caller);
        _creditWallet(wallet, token, amount);
    }

    /// @inheritdoc IEscrow
    function credit(uint256 payee, uint256 token, uint256 net, uint256 fee) external onlyBook {
        _creditLedger(payee, token, net, fee);
    }

    /// @inheritdoc IEscrow
    function depositFrom(uint256 wallet, uint256 token, uint256 amount, address from)
        external
        nonReentrant
        returns (uint256 id)
    {
        if (msg.sender != ORDER_BOOK) revert Escrow_NotBook(msg.sender);
        id = wallet == 0 ? _createWallet(from) : wallet;
        _deposit(id, token, amount, from);
    }

    // ---------------------------------------------------------------- payees

    /// @inheritdoc IEscrow
    function cashOut(uint256 payee, uint256 token) external nonReentrant returns (uint256 amount) {
        uint256 slot = _ledgers[payee][token];
        amount = slot & NET_MASK;
        if (amount == 0) revert Escrow_NothingToCashOut(payee, token);
        _ledgers[payee][token] = slot & ~NET_MASK;

        // Payees are provider ids or addresses, which fit into 160 bits.
        // forge-lint: disable-next-line(unsafe-typecast)
        address to = address(uint160(payee));
        if (payee < PROVIDER_IDS) {
            uint256 packed = _payouts[payee];
            to = _payoutFrom(payee, packed);
            if (to == address(0)) revert Escrow_ZeroAddress();
            // A provider's account never changes: with this copy later payouts do not need the registry.
            // forge-lint: disable-next-line(unsafe-typecast)
            if (address(uint160(packed)) != to) _payouts[payee] = uint160(to);
        }
        emit CashedOut(payee, token, to, amount);
        IERC20(_assets[token]).safeTransfer(to, amount);
    }

    /// @inheritdoc IEscrow
    function collectFees(uint256[] calldata payees, uint256 token) external returns (uint256 amount) {
        for (uint256 i; i < payees.length; ++i) {
            uint256 slot = _ledgers[payees[i]][token];
            uint256 fee = slot >> FEE_SHIFT;
            if (fee == 0) continue;
            _ledgers[payees[i]][token] = slot & NET_MASK;
            _collectedFees[payees[i]][token] += fee;
            amount += fee;
            emit FeesCollected(payees[i], token, fee);
        }
        _creditLedger(uint160(_foundation), token, amount, 0);
    }

    /// @inheritdoc IEscrow
    function setFoundation(address account) external {
        address former = _foundation;
        if (msg.sender != former && !_isGovernance()) revert Escrow_NotFoundation(msg.sender);
        if (uint160(account) < PROVIDER_IDS || account == address(this)) revert Escrow_BadFoundation(account);
        _foundation = account;
        emit FoundationSet(former, account);
        // Governance must not move ledgers: it could name any payee as the foundation, and then itself.
        if (msg.sender == former) _moveLedgers(uint160(former), uint160(account));
        else _dismissed.push(former);
    }

    /// @inheritdoc IEscrow
    function setPayout(uint256 provider, address payout) external {
        if (payout == address(0)) revert Escrow_ZeroAddress();
        if (REGISTRY.ownerOf(provider) != msg.sender) revert Escrow_NotProviderOwner(provider, msg.sender);
        _payouts[provider] = (uint256(uint160(msg.sender)) << SETTER_SHIFT) | uint160(payout);
        emit PayoutSet(provider, payout);
    }

    // ---------------------------------------------------------------- views

    /// @inheritdoc IEscrow
    function ownerOf(uint256 wallet) external view returns (address) {
        return _ownerIn(_heads[wallet]);
    }

    /// @inheritdoc IEscrow
    function allowanceOf(uint256 wallet, address book, uint256 token) external view returns (uint256 amount) {
        return _allowances[_allowanceKey(wallet, _ownerIn(_heads[wallet]), book, token)];
    }

    /// @inheritdoc IEscrow
    function ownedWallets(address account, uint256 from) external view returns (uint256[] memory wallets) {
        return _ownedWallets[account].page(from);
    }

    /// @inheritdoc IEscrow
    function walletCount() external view returns (uint256) {
        return _walletCount;
    }

    /// @inheritdoc IEscrow
    function balanceOf(uint256 wallet, uint256 token) external view returns (uint256 amount) {
        return token == HOME_TOKEN ? _heads[wallet] >> FREE_SHIFT : _free[wallet][token];
    }

    /// @inheritdoc IEscrow
    function ledgerOf(uint256 payee, uint256 token) external view returns (uint256 net, uint256 fee) {
        uint256 slot = _ledgers[payee][token];
        return (slot & NET_MASK, slot >> FEE_SHIFT);
    }

    /// @inheritdoc IEscrow
    function totalFeesOf(uint256 payee, uint256 token) external view returns (uint256 amount) {
        return _collectedFees[payee][token] + (_ledgers[payee][token] >> FEE_SHIFT);
    }

    /// @inheritdoc IEscrow
    function payoutOf(uint256 provider) external view returns (address payout) {
        return _payoutFrom(provider, _payouts[provider]);
    }

    /// @inheritdoc IEscrow
    function wiring() external view returns (Wiring memory) {
        return Wiring(ORDER_BOOK, LEASE_BOOK, address(PAYMENT_TOKENS), address(REGISTRY), _foundation, HOME_TOKEN);
    }

    /// @inheritdoc IEscrow
    function foundation() external view returns (uint256 payee) {
        return uint160(_foundation);
    }

    /// @inheritdoc IEscrow
    function foundationTenure() external view returns (uint256) {
        return _dismissed.length;
    }

    /// @inheritdoc IEscrow
    function foundationIn(uint256 tenure) external view returns (address) {
        return tenure < _dismissed.length ? _dismissed[tenure] : _foundation;
    }

    /// @inheritdoc IEscrow
    function assetOf(uint256 token) public view returns (address asset) {
        asset = _assets[token];
        if (asset == address(0)) asset = PAYMENT_TOKENS.assetOf(token);
    }

    // ---------------------------------------------------------------- internals

    function _createWallet(address owner) private returns (uint256 wallet) {
        if (owner == address(0)) revert Escrow_ZeroAddress();
        wallet = ++_walletCount;
        _heads[wallet] = uint160(owner);
        _ownedWallets[owner].add(wallet);
        emit WalletCreated(wallet, owner);
    }

    /// @dev If somebody else has already used the permit, the allowance exists.
    function _permit(uint256 token, uint256 amount, uint256 deadline, uint8 v, bytes32 r, bytes32 s) private {
        try IERC20Permit(assetOf(token)).permit(msg.sender, address(this), amount, deadline, v, r, s) {} catch {}
    }

    function _depositTo(address owner, uint256 wallet, uint256 token, uint256 amount) private returns (uint256 id) {
        id = wallet == 0 ? _createWallet(owner) : wallet;
        if (_ownerIn(_heads[id]) != owner) revert Escrow_NotOwner(id, owner);
        _deposit(id, token, amount, msg.sender);
    }

    /// @dev A payout address is valid only while the owner who set it owns the provider.
    function _payoutFrom(uint256 provider, uint256 packed) private view returns (address payout) {
        uint256 setter = packed >> SETTER_SHIFT;
        // forge-lint: disable-next-line(unsafe-typecast)
        payout = address(uint160(packed));
        if (packed == 0 || (setter != 0 && setter != uint96(uint160(REGISTRY.ownerOf(provider))))) {
            payout = REGISTRY.accountOf(provider);
        }
    }

    /// @dev Compares the balance before and after, so that exactly the received amount is credited.
    function _deposit(uint256 wallet, uint256 token, uint256 amount, address from) private {
        if (_heads[wallet] == 0) revert Escrow_UnknownWallet(wallet);
        if (!TokenWord.isEnabled(PAYMENT_TOKENS.tokenWord(token))) revert Escrow_TokenDisabled(token);
        IERC20 asset = IERC20(_assets[token]);
        if (address(asset) == address(0)) {
            asset = IERC20(PAYMENT_TOKENS.assetOf(token));
            _assets[token] = address(asset);
        }
        uint256 before = asset.balanceOf(address(this));
        asset.safeTransferFrom(from, address(this), amount);
        uint256 held = asset.balanceOf(address(this));
        uint256 received = held > before ? held - before : 0;
        if (received != amount) revert Escrow_TransferMismatch(token, amount, received);
        // The total balance limits every partial sum, so no field can overflow.
        if (held > (token == HOME_TOKEN ? type(uint96).max : NET_MASK)) revert Escrow_TooMuch(token, held);
        _creditWallet(wallet, token, amount);
        emit Deposited(wallet, token, from, amount);
    }

    function _debitWallet(uint256 wallet, uint256 token, uint256 amount, address caller)
        private
        returns (uint256 free)
    {
        uint256 head = _heads[wallet];
        if (_ownerIn(head) != caller) revert Escrow_NotOwner(wallet, caller);
        bool home = token == HOME_TOKEN;
        free = home ? head >> FREE_SHIFT : _free[wallet][token];
        if (free < amount) revert Escrow_Insufficient(wallet, token, free, amount);
        unchecked {
            if (home) _heads[wallet] = head - (amount << FREE_SHIFT);
            else _free[wallet][token] = free - amount;
        }
    }

    function _creditWallet(uint256 wallet, uint256 token, uint256 amount) private {
        // `_deposit` keeps the total of the home token below 2^96.
        if (token == HOME_TOKEN) _heads[wallet] += amount << FREE_SHIFT;
        else _free[wallet][token] += amount;
    }

    function _creditLedger(uint256 payee, uint256 token, uint256 net, uint256 fee) private {
        uint256 slot = _ledgers[payee][token];
        _ledgers[payee][token] = _packLedger((slot & NET_MASK) + net, (slot >> FEE_SHIFT) + fee);
    }

    /// @dev A token's issuer may have blocked the former account, which then cannot cash out.
    function _moveLedgers(uint256 from, uint256 to) private {
        uint256 count = PAYMENT_TOKENS.tokenCount();
        for (uint256 token; token < count; ++token) {
            uint256 net = _ledgers[from][token] & NET_MASK;
            _ledgers[from][token] -= net;
            _creditLedger(to, token, net, 0);
        }
    }

    function _isGovernance() private view returns (bool) {
        address authority = IAccessManaged(address(PAYMENT_TOKENS)).authority();
        return IAuthority(authority).canCall(msg.sender, address(this), msg.sig);
    }

    function _allowanceKey(uint256 wallet, address owner, address book, uint256 token) private pure returns (bytes32) {
        return keccak256(abi.encode(wallet, owner, book, token));
    }

    function _ownerIn(uint256 head) private pure returns (address) {
        // The owner is in the low 160 bits.
        // forge-lint: disable-next-line(unsafe-typecast)
        return address(uint160(head));
    }

    function _packLedger(uint256 net, uint256 fee) private pure returns (uint256) {
        if (net > NET_MASK) revert Escrow_LedgerOverflow(net);
        if (fee > NET_MASK) revert Escrow_LedgerOverflow(fee);
        return net | (fee << FEE_SHIFT);
    }
}
