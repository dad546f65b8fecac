// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Channel, ChannelKey, IUsageBook, SignedVoucher, USAGE_NOTICE} from "../../src/interfaces/IUsageBook.sol";
import {UsageBase} from "./UsageBase.sol";

/// @title  UsageBook: channels and their vouchers
contract ChannelsTest is UsageBase {
    ChannelKey private key;

    function setUp() public override {
        super.setUp();
        key = _open(1, 200e6);
    }

    function test_open_refusesWhatCannotPay() public {
        vm.startPrank(payer);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_BadChannel.selector, "payee"));
        book.open(ChannelKey(fund, 0, 0), indexer, 1);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_BadChannel.selector, "signer"));
        book.open(ChannelKey(fund, 1, 0), address(0), 1);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_BadChannel.selector, "limit"));
        book.open(ChannelKey(fund, 1, 0), indexer, 0);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_Insufficient.selector, fund, 800e6, 801e6));
        book.open(ChannelKey(fund, 1, 0), indexer, 801e6);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotManager.selector, 0, payer));
        book.open(ChannelKey(0, 1, 0), indexer, 1);
    }

    /// Otherwise its vouchers would pay again.
    function test_open_refusesTheKeyOfAClosedChannel() public {
        vm.prank(_hotKey(1));
        book.close(key);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_ChannelExists.selector, _id(key)));
        vm.prank(payer);
        book.open(key, indexer, 1);
    }

    function test_open_copiesTheShare() public {
        _setShare(9950);
        assertEq(book.channelOf(key).poolShare, 450);
        assertEq(book.channelOf(_open(1, 1)).poolShare, 9950);
        assertEq(book.channelOf(_open(uint160(indexer), 1)).poolShare, 0);
    }

    function test_channelsOf_hasPages() public {
        ChannelKey memory last;
        for (uint256 i; i < 100; ++i) {
            last = _open(2, 1);
        }
        assertEq(book.channelsOf(fund, 0).length, 100);
        assertEq(abi.encode(book.channelsOf(fund, 0)[0]), abi.encode(Channel(key, indexer, 200e6, 0, 0, 450, 0, false)));
        assertEq(_id(book.channelsOf(fund, 100)[0].key), _id(last));
        assertFalse(book.channelOf(ChannelKey(fund, 1, 0)).closed);
    }

    function test_raise_canBeRepeated() public {
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotManager.selector, fund, address(this)));
        book.raise(key, 250e6);
        vm.startPrank(indexer);
        book.raise(key, 250e6);
        book.raise(key, 250e6);
        book.raise(key, 1);
        assertEq(book.fundOf(fund).reserved, 250e6);
        book.giveNotice(key);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_Closing.selector, _id(key)));
        book.raise(key, 260e6);
    }

    /// SB-8: half a percent of everything, and the pool's share of the traffic.
    function test_redeem_splitsTheIncrease() public {
        _pay(key, 100e6, 40e6);
        assertEq(abi.encode(_net(1), _fee(1), pool.poolOf(DOLLAR)), abi.encode(97.7e6, 0.5e6, 1.8e6));
        _pay(key, 100e6, 100e6);
        _pay(key, 99e6, 0);
        assertEq(_net(1), 97.7e6);
        book.redeem(_signed(OWNER_KEY, key, 200e6, 40e6));
        assertEq(abi.encode(_net(1), _fee(1), pool.poolOf(DOLLAR)), abi.encode(197.2e6, 1e6, 1.8e6));
        assertEq(abi.encode(book.fundOf(fund).free, book.fundOf(fund).reserved), abi.encode(800e6, 0));
    }

    function test_redeem_paysUpToTheLimit() public {
        _pay(key, 300e6, 0);
        assertEq(book.channelOf(key).paid, 200e6);
        vm.prank(payer);
        book.raise(key, 400e6);
        _pay(key, 300e6, 0);
        assertEq(_net(1) + _fee(1), 300e6);
    }

    function test_redeem_boundsTheTraffic() public {
        _pay(key, 100e6, 10e6);
        _pay(key, 101e6, 101e6);
        assertEq(book.channelOf(key).traffic, 11e6);
        _pay(key, 102e6, 0);
        assertEq(book.channelOf(key).traffic, 11e6);
    }

    /// The unit goes to the foundation, whose fee is rounded up, although the pool's share reaches a unit too.
    function test_redeem_givesThePoolNoMoreThanIsLeft() public {
        _pay(key, 200, 22);
        _pay(key, 201, 23);
        assertEq(abi.encode(_net(1), _fee(1), pool.poolOf(DOLLAR)), abi.encode(199, 2, 0));
    }

    function test_redeem_refusesOtherSignatures() public {
        bytes memory refusal = abi.encodeWithSelector(IUsageBook.UsageBook_BadSignature.selector, _id(key));
        SignedVoucher[] memory vouchers = _signed(0xbad, key, 1, 0);
        vm.expectRevert(refusal);
        book.redeem(vouchers);
        vouchers = _signed(MANAGER_KEY, _open(2, 1), 1, 0);
        vouchers[0].key = key;
        vm.expectRevert(refusal);
        book.redeem(vouchers);
        vouchers = _signed(MANAGER_KEY, key, 1, 0);
        vm.chainId(5);
        vm.expectRevert(refusal);
        book.redeem(vouchers);
        vouchers[0].signature = "";
        vm.expectRevert(refusal);
        book.redeem(vouchers);
        vouchers[0].key.salt = 99;
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_UnknownChannel.selector, _id(vouchers[0].key)));
        book.redeem(vouchers);
    }

    function testFuzz_redeem_inTwoStepsPaysTheSame(uint96 total, uint96 first) public {
        total = uint96(bound(total, 1, 200e6));
        _pay(key, total, 0);
        ChannelKey memory other = _open(2, 200e6);
        _pay(other, first % total, 0);
        _pay(other, total, 0);
        assertEq(abi.encode(_net(2), _fee(2)), abi.encode(_net(1), _fee(1)));
        assertEq(_net(1) + _fee(1), total);
    }

    function test_close_byTheOwnerNeedsANotice() public {
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotManager.selector, fund, address(this)));
        book.giveNotice(key);
        vm.startPrank(payer);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NoNotice.selector, _id(key)));
        book.close(key);
        book.giveNotice(key);
        uint256 due = vm.getBlockTimestamp() + USAGE_NOTICE;
        vm.warp(due - 1);
        book.giveNotice(key);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_TooEarly.selector, due));
        book.close(key);
        vm.warp(due);
        vm.stopPrank();
        _pay(key, 50e6, 0);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_NotManager.selector, fund, address(this)));
        book.close(key);
        vm.startPrank(indexer);
        book.close(key);
        book.close(key);
        _pay(key, 60e6, 0);
        assertEq(abi.encode(book.fundOf(fund).free, book.channelOf(key).closed), abi.encode(950e6, true));
    }

    function test_close_byThePayeeAtOnce() public {
        bytes[] memory calls = new bytes[](2);
        calls[0] = abi.encodeCall(book.redeem, (_signed(MANAGER_KEY, key, 50e6, 0)));
        calls[1] = abi.encodeCall(book.close, (key));
        vm.prank(_owner(1));
        book.multicall(calls);
        ChannelKey memory other = _open(uint160(stranger), 5e6);
        vm.prank(stranger);
        book.close(other);
        assertEq(abi.encode(book.fundOf(fund).free, book.fundOf(fund).reserved), abi.encode(950e6, 0));
        vm.startPrank(payer);
        book.giveNotice(key);
        assertEq(book.channelOf(key).closesAt, 0);
        vm.expectRevert(abi.encodeWithSelector(IUsageBook.UsageBook_Closing.selector, _id(key)));
        book.raise(key, 300e6);
    }

    function test_close_worksForAProviderThatDoesNotExist() public {
        ChannelKey memory other = _open(77, 5e6);
        vm.startPrank(payer);
        book.giveNotice(other);
        skip(USAGE_NOTICE);
        book.close(other);
        assertEq(book.fundOf(fund).reserved, 200e6);
    }
}
