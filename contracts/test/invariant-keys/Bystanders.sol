// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ILeaseBook, Quote} from "../../src/interfaces/ILeaseBook.sol";
import {IProviderRegistry, ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {Judged} from "../market/Judged.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {Theft} from "./Theft.sol";

/// @title  Bystanders: what the owner of a stolen key and a judge do, who know nothing of the theft
abstract contract Bystanders is Judged, Theft {
    /// The most that a rounding adds to the price of a change.
    uint256 internal constant ROUNDING = 3;

    /// What is left of an allowance from which the owner takes the price that it has seen for each of its calls.
    uint256 private unnamed = 1e18;

    function setUp() public virtual override(MarketBase, Theft) {
        super.setUp();
        _deployArbiter();
    }

    /// @dev The thief sees the owner's transaction, and may raise the rate before it.
    function ownerExtends(uint256 seed, uint256 secs, bool isOvertaken) public sampled {
        uint256 lease = _pick(seed);
        secs = bound(secs, 1, 8 hours);
        uint256 seenRate = _w1(lease).rate();
        if (isOvertaken) update(seed, MAX_RATE);
        _tryOwner(abi.encodeCall(key.extendCapped, (lease, uint32(secs), seenRate)), _lock(seenRate, secs) + ROUNDING);
    }

    /// @dev The thief may add time before the owner's transaction.
    function ownerUpdates(uint256 seed, uint256 rate, bool isOvertaken) public sampled {
        uint256 lease = _pick(seed);
        rate = bound(rate, 1, MAX_RATE);
        uint256 seenPrice = _priceOfRaise(lease, rate);
        (Quote memory quote, bytes memory signature) = _signedQuote(lease, rate);
        if (isOvertaken) extend(seed, 3 hours);
        _tryOwner(abi.encodeCall(key.updateCapped, (quote, _spec(), signature, seenPrice)), seenPrice);
    }

    /// @dev What the challenges do with a silent provider.
    function proveDowntime(bool suspends) public sampled {
        uint256[] memory down = new uint256[](1);
        down[0] = 1;
        uint256 lastHour = vm.getBlockTimestamp() / 1 hours - 1;
        _judge(address(leases), abi.encodeCall(ILeaseBook.recordDowntime, (lastHour, down)));
        if (suspends) _judge(address(registry), abi.encodeCall(IProviderRegistry.setSuspended, (1, true)));
    }

    function slash(uint256 percent) public sampled {
        _slash(1, staking.slashableOf(1) * bound(percent, 1, 12) / 100);
    }

    function _record(address hotKey) internal pure override(MarketBase, Theft) returns (ProviderRecord memory) {
        return super._record(hotKey);
    }

    /// @dev Leaves out what the owner has agreed to pay.
    function _taken() internal view override returns (uint256) {
        return super._taken() + unnamed;
    }

    function _priceOfRaise(uint256 lease, uint256 rate) private view returns (uint256) {
        if (rate <= _w1(lease).rate() || _w1(lease).end() <= vm.getBlockTimestamp()) return 0;
        return _lock(rate - _w1(lease).rate(), _w1(lease).end() - vm.getBlockTimestamp()) + ROUNDING;
    }

    function _tryOwner(bytes memory data, uint256 seenPrice) private {
        uint256 free = _free();
        vm.prank(tenant);
        (bool hasPassed,) = address(key).call(data);
        if (!hasPassed) return;
        assertGe(_free() + seenPrice, free, "J2");
        unnamed -= seenPrice;
    }
}
