// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Multicall} from "@openzeppelin/contracts/utils/Multicall.sol";
import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow, PROVIDER_IDS} from "../interfaces/IEscrow.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {Channel, ChannelKey, IUsageBook, SignedVoucher, USAGE_FEE, USAGE_NOTICE} from "../interfaces/IUsageBook.sol";
import {BP, Bill} from "../lib/Bill.sol";
import {Funds} from "./Funds.sol";

/// @title  UsageBook: channels that pay cumulative vouchers from funds (SR-6, SB-8)
/// @notice See IUsageBook. Only `open` reads a governed value, so governance cannot stop a payment or an exit.
contract UsageBook is Funds, EIP712, Multicall, AccessManaged {
    using SafeCast for uint256;

    bytes32 private constant VOUCHER_TYPE = keccak256("Voucher(bytes32 channel,uint256 total,uint256 traffic)");

    struct ChannelRecord {
        address signer;
        uint96 limit;
        uint96 paid;
        uint96 traffic;
        uint40 closesAt;
        uint16 poolShare;
        bool isOpen;
    }

    /// @dev With its fund, the key of a channel.
    struct Listed {
        uint160 payee;
        uint96 salt;
    }

    /// @dev Sums since the beginning. A voucher adds less than 2^96, so no redemption overflows them in practice.
    struct Traffic {
        uint128 paid;
        uint128 contributed;
    }

    IProviderRegistry private immutable REGISTRY;
    address private immutable POOL;

    /// @inheritdoc IUsageBook
    uint16 public poolShare = 450;
    mapping(bytes32 channel => ChannelRecord) private _channels;
    mapping(bytes32 fund => mapping(uint256 number => Listed)) private _listed;
    // slither-disable-next-line uninitialized-state
    mapping(uint256 token => mapping(uint256 provider => Traffic)) private _traffic;

    constructor(address authority, IEscrow escrow, IProviderRegistry registry, address pool)
        AccessManaged(authority)
        Funds(escrow)
        EIP712("Ionosphere UsageBook", "1")
    {
        (REGISTRY, POOL) = (registry, pool);
    }

    /// @inheritdoc IUsageBook
    function setPoolShare(uint16 share) external restricted {
        if (share > BP - USAGE_FEE) revert UsageBook_ShareTooHigh(share);
        poolShare = share;
        emit PoolShareSet(share);
    }

    /// @inheritdoc IUsageBook
    function open(ChannelKey calldata key, address signer, uint96 limit) external returns (bytes32 channel) {
        if (key.payee == 0) revert UsageBook_BadChannel("payee");
        if (signer == address(0)) revert UsageBook_BadChannel("signer");
        if (limit == 0) revert UsageBook_BadChannel("limit");
        channel = _idOf(key);
        if (_channels[channel].signer != address(0)) revert UsageBook_ChannelExists(channel);
        FundRecord storage f = _funds[key.fund];
        _reserve(key.fund, f, limit);
        uint16 share = key.payee < PROVIDER_IDS ? poolShare : 0;
        _channels[channel] = ChannelRecord(signer, limit, 0, 0, 0, share, true);
        _listed[key.fund][f.channelCount++] = Listed(key.payee, key.salt);
        emit ChannelOpened(channel, key.fund, key.payee, signer, limit);
    }

    /// @inheritdoc IUsageBook
    function raise(ChannelKey calldata key, uint96 limit) external {
        (bytes32 channel, ChannelRecord storage c) = _known(key);
        if (!c.isOpen || c.closesAt != 0) revert UsageBook_Closing(channel);
        if (limit <= c.limit) return;
        _reserve(key.fund, _funds[key.fund], limit - c.limit);
        c.limit = limit;
        emit ChannelRaised(channel, limit);
    }

    /// @inheritdoc IUsageBook
    function redeem(SignedVoucher[] calldata vouchers) external {
        for (uint256 i; i < vouchers.length; ++i) {
            _redeem(vouchers[i]);
        }
    }

    /// @inheritdoc IUsageBook
    function giveNotice(ChannelKey calldata key) external {
        (bytes32 channel, ChannelRecord storage c) = _known(key);
        _requireManager(key.fund, _funds[key.fund]);
        if (!c.isOpen || c.closesAt != 0) return;
        c.closesAt = (block.timestamp + USAGE_NOTICE).toUint40();
        emit NoticeGiven(channel, key.payee, c.closesAt);
    }

    /// @inheritdoc IUsageBook
    function close(ChannelKey calldata key) external {
        (bytes32 channel, ChannelRecord storage c) = _known(key);
        if (!c.isOpen) return;
        FundRecord storage f = _funds[key.fund];
        if (!_isPayee(key.payee)) {
            _requireManager(key.fund, f);
            if (c.closesAt == 0) revert UsageBook_NoNotice(channel);
            _requireTime(c.closesAt);
        }
        uint96 freed = c.limit - c.paid;
        c.isOpen = false;
        f.reserved -= freed;
        emit ChannelClosed(channel, freed);
    }

    /// @inheritdoc IUsageBook
    function multicall(bytes[] calldata calls) public override(IUsageBook, Multicall) returns (bytes[] memory) {
        return super.multicall(calls);
    }

    /// @inheritdoc IUsageBook
    function channelOf(ChannelKey memory key) public view returns (Channel memory) {
        ChannelRecord storage c = _channels[_idOf(key)];
        bool closed = c.signer != address(0) && !c.isOpen;
        return Channel(key, c.signer, c.limit, c.paid, c.traffic, c.poolShare, c.closesAt, closed);
    }

    /// @inheritdoc IUsageBook
    function channelsOf(bytes32 fund, uint256 from) external view returns (Channel[] memory channels) {
        channels = new Channel[](_pageLength(_funds[fund].channelCount, from));
        for (uint256 i; i < channels.length; ++i) {
            Listed storage listed = _listed[fund][from + i];
            channels[i] = channelOf(ChannelKey(fund, listed.payee, listed.salt));
        }
    }

    /// @inheritdoc IUsageBook
    function trafficOf(uint256 token, uint256 provider) external view returns (uint256 traffic, uint256 contributed) {
        Traffic storage sums = _traffic[token][provider];
        return (sums.paid, sums.contributed);
    }

    /// @inheritdoc IUsageBook
    function voucherHash(bytes32 channel, uint256 total, uint256 traffic) public view returns (bytes32) {
        return _hashTypedDataV4(keccak256(abi.encode(VOUCHER_TYPE, channel, total, traffic)));
    }

    function _redeem(SignedVoucher calldata voucher) private {
        (bytes32 channel, ChannelRecord storage c) = _known(voucher.key);
        (uint96 paid, uint96 traffic) = (c.paid, c.traffic);
        uint96 total = voucher.total < c.limit ? voucher.total : c.limit;
        if (!c.isOpen || total <= paid) return;
        FundRecord storage f = _funds[voucher.key.fund];
        // Only keys sign: a contract's signature could be withdrawn after the payee has done its work.
        (address signer, ECDSA.RecoverError failure,) =
            ECDSA.tryRecoverCalldata(voucherHash(channel, voucher.total, voucher.traffic), voucher.signature);
        if (failure != ECDSA.RecoverError.NoError || (signer != c.signer && signer != f.owner)) {
            revert UsageBook_BadSignature(channel);
        }

        // The traffic part never falls, and grows by no more than the total.
        uint256 trafficNow = Math.min(Math.max(voucher.traffic, traffic), traffic + (total - paid));
        (c.paid, c.traffic) = (total, trafficNow.toUint96());
        f.reserved -= total - paid;
        emit Redeemed(channel, total, trafficNow);

        uint256 kept = Bill.part(total, paid, BP - USAGE_FEE);
        // Both are rounded, so a very small payment could otherwise owe the pool a unit more than it has.
        uint256 pooled = Math.min(Bill.part(trafficNow, traffic, c.poolShare), kept);
        if (voucher.key.payee < PROVIDER_IDS) _noteProviderPayment(f, voucher.key.payee, trafficNow - traffic, pooled);
        ESCROW.charge(f.wallet, f.token, voucher.key.payee, kept - pooled, total - paid - kept);
        if (pooled != 0) ESCROW.charge(f.wallet, f.token, uint160(POOL), pooled, 0);
    }

    function _noteProviderPayment(FundRecord storage f, uint256 provider, uint256 traffic, uint256 pooled) private {
        f.owesRent = false;
        if (traffic == 0) return;
        Traffic storage sums = _traffic[f.token][provider];
        (sums.paid, sums.contributed) = (sums.paid + traffic.toUint128(), sums.contributed + pooled.toUint128());
    }

    /// @dev The registry reverts when asked for the owner of a provider that does not exist.
    function _isPayee(uint160 payee) private view returns (bool) {
        if (payee >= PROVIDER_IDS) return payee == uint160(msg.sender);
        address hotKey = REGISTRY.hotKeyOf(payee);
        return hotKey == msg.sender || (hotKey != address(0) && REGISTRY.ownerOf(payee) == msg.sender);
    }

    function _known(ChannelKey calldata key) private view returns (bytes32 channel, ChannelRecord storage c) {
        channel = _idOf(key);
        c = _channels[channel];
        if (c.signer == address(0)) revert UsageBook_UnknownChannel(channel);
    }

    function _idOf(ChannelKey memory key) private pure returns (bytes32) {
        return keccak256(abi.encode(key));
    }
}
