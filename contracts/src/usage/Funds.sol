// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {Fund, FundSettings, IUsageBook, USAGE_NOTICE} from "../interfaces/IUsageBook.sol";
import {Custody} from "../lib/Custody.sol";

/// @title  Funds: the money of UsageBook, and who may reserve it
abstract contract Funds is IUsageBook, ReentrancyGuardTransient {
    using SafeCast for uint256;

    uint256 internal constant PAGE = 100;

    /// @dev A redemption needs the first two slots, an opening the first three.
    struct FundRecord {
        address owner;
        uint48 wallet;
        uint8 token;
        uint96 reserved;
        uint96 reservedToday;
        uint24 today;
        uint32 channelCount;
        bool owesRent; // no provider was paid since the last `requestRent`
        address manager;
        uint96 dailyLimit;
        address standby;
        uint40 managedSince;
        uint40 rentRequestedAt;
        bytes32 salt;
    }

    IEscrow internal immutable ESCROW;

    mapping(bytes32 fund => FundRecord) internal _funds;
    mapping(address owner => bytes32[]) private _owned;
    mapping(address manager => uint256) private _pingedAt;

    constructor(IEscrow escrow) {
        ESCROW = escrow;
    }

    /// @inheritdoc IUsageBook
    // slither-disable-next-line reentrancy-no-eth
    function create(uint256 token, bytes32 salt, FundSettings calldata settings) external returns (bytes32 fund) {
        if (ESCROW.assetOf(token) == address(0)) revert UsageBook_UnknownToken(token);
        fund = keccak256(abi.encode(msg.sender, token, salt));
        FundRecord storage f = _funds[fund];
        if (f.owner != address(0)) revert UsageBook_FundExists(fund);
        (f.owner, f.token, f.salt, f.today) = (msg.sender, token.toUint8(), salt, _today());
        _owned[msg.sender].push(fund);
        uint256 wallet = ESCROW.createWallet(address(this));
        f.wallet = wallet.toUint48();
        emit FundCreated(fund, msg.sender, wallet, token);
        _configure(fund, f, settings);
        ESCROW.allowBook(wallet, address(this), token, type(uint256).max);
    }

    /// @inheritdoc IUsageBook
    function configure(bytes32 fund, FundSettings calldata settings) external {
        _configure(fund, _ownFund(fund), settings);
    }

    /// @inheritdoc IUsageBook
    function deposit(bytes32 fund, uint256 amount) external nonReentrant {
        FundRecord storage f = _funds[fund];
        if (f.owner == address(0)) revert UsageBook_UnknownFund(fund);
        Custody.pull(ESCROW, f.wallet, f.token, amount);
    }

    /// @inheritdoc IUsageBook
    function withdraw(bytes32 fund, uint256 token, uint256 amount, address to) external {
        FundRecord storage f = _ownFund(fund);
        if (token == f.token) _requireFree(fund, f, amount);
        ESCROW.withdraw(f.wallet, token, amount, to);
    }

    /// @inheritdoc IUsageBook
    function ping() external {
        _pingedAt[msg.sender] = block.timestamp;
        emit Pinged(msg.sender);
    }

    /// @inheritdoc IUsageBook
    function requestRent(bytes32 fund) external {
        FundRecord storage f = _standbyFund(fund);
        _requireTime(f.rentRequestedAt + USAGE_NOTICE);
        (f.rentRequestedAt, f.owesRent) = (block.timestamp.toUint40(), true);
        emit RentRequested(fund, f.manager, block.timestamp + USAGE_NOTICE);
    }

    /// @inheritdoc IUsageBook
    function takeOver(bytes32 fund) external {
        FundRecord storage f = _standbyFund(fund);
        _requireTime(_takeOverAt(f));
        _configure(fund, f, FundSettings(msg.sender, address(0), f.dailyLimit));
    }

    /// @inheritdoc IUsageBook
    function fundOf(bytes32 fund) external view returns (Fund memory shown) {
        FundRecord storage f = _funds[fund];
        if (f.owner == address(0)) return shown;
        (shown.owner, shown.wallet, shown.token, shown.salt) = (f.owner, f.wallet, f.token, f.salt);
        shown.settings = FundSettings(f.manager, f.standby, f.dailyLimit);
        (shown.free, shown.reserved, shown.reservedToday) = (_free(f), f.reserved, _reservedToday(f));
        (shown.channelCount, shown.takeOverAt) = (f.channelCount, _takeOverAt(f));
    }

    /// @inheritdoc IUsageBook
    function fundsOf(address owner, uint256 from) external view returns (bytes32[] memory funds) {
        bytes32[] storage all = _owned[owner];
        funds = new bytes32[](_pageLength(all.length, from));
        for (uint256 i; i < funds.length; ++i) {
            funds[i] = all[from + i];
        }
    }

    /// @dev For the owner, or for the manager within its limit.
    function _reserve(bytes32 fund, FundRecord storage f, uint96 amount) internal {
        _requireManager(fund, f);
        _requireFree(fund, f, amount);
        f.reserved += amount;
        if (msg.sender == f.owner) return;
        uint96 used = _reservedToday(f);
        uint256 left = Math.saturatingSub(f.dailyLimit, used);
        if (amount > left) revert UsageBook_DailyLimit(fund, left, amount);
        (f.reservedToday, f.today) = (used + amount, _today());
    }

    /// @dev The owner has all rights of the manager.
    function _requireManager(bytes32 fund, FundRecord storage f) internal view {
        if (msg.sender != f.owner && msg.sender != f.manager) revert UsageBook_NotManager(fund, msg.sender);
    }

    function _requireTime(uint256 from) internal view {
        if (block.timestamp < from) revert UsageBook_TooEarly(from);
    }

    function _pageLength(uint256 count, uint256 from) internal pure returns (uint256) {
        return Math.min(Math.saturatingSub(count, from), PAGE);
    }

    function _configure(bytes32 fund, FundRecord storage f, FundSettings memory settings) private {
        if (settings.manager != f.manager) (f.managedSince, f.owesRent) = (block.timestamp.toUint40(), false);
        (f.manager, f.standby, f.dailyLimit) = (settings.manager, settings.standby, settings.dailyLimit);
        emit FundConfigured(fund, settings.manager, settings.standby, settings.dailyLimit);
    }

    function _takeOverAt(FundRecord storage f) private view returns (uint256) {
        uint256 since = Math.max(_pingedAt[f.manager], f.managedSince);
        if (f.owesRent) since = Math.min(since, f.rentRequestedAt);
        return since + USAGE_NOTICE;
    }

    function _ownFund(bytes32 fund) private view returns (FundRecord storage f) {
        f = _funds[fund];
        if (msg.sender != f.owner) revert UsageBook_NotOwner(fund, msg.sender);
    }

    function _standbyFund(bytes32 fund) private view returns (FundRecord storage f) {
        f = _funds[fund];
        if (msg.sender != f.standby) revert UsageBook_NotStandby(fund, msg.sender);
    }

    function _requireFree(bytes32 fund, FundRecord storage f, uint256 amount) private view {
        uint256 free = _free(f);
        if (free < amount) revert UsageBook_Insufficient(fund, free, amount);
    }

    function _free(FundRecord storage f) private view returns (uint256) {
        return ESCROW.balanceOf(f.wallet, f.token) - f.reserved;
    }

    function _reservedToday(FundRecord storage f) private view returns (uint96) {
        return f.today == _today() ? f.reservedToday : 0;
    }

    function _today() private view returns (uint24) {
        return (block.timestamp / 1 days).toUint24();
    }
}
