// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IOrderBook} from "../../src/interfaces/IOrderBook.sol";
import {ProviderRecord} from "../../src/interfaces/IProviderRegistry.sol";
import {Order0} from "../../src/lib/OrderWord.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {ResourcesWord} from "../../src/lib/ResourcesWord.sol";
import {Profile, Terms} from "../../src/lib/Types.sol";
import {MarketBase} from "./MarketBase.sol";

/// @title  SmallLeases: a provider with 2 cores and 2 GiB has room for what its leases really hold
contract SmallLeasesTest is MarketBase {
    using ProfileWord for Profile;

    function setUp() public override {
        super.setUp();
        ProviderRecord memory record = _record(_hotKey(1));
        record.capacity = ResourcesWord.pack(2000, 2048, 10_240, 0, 0, 3, 0, "");
        _providerWith(1, record, 1000e18);
    }

    function _order(uint256 millicores) private returns (uint256) {
        Terms memory terms = _terms();
        terms.maxRate = 1e12;
        return _create(terms, _specOf(millicores, 64, 64, 0, 0));
    }

    function _free60() private view returns (uint256) {
        return registry.profile(1).freeUnits() * 60 + registry.profile(1).freeSixtieths();
    }

    function _expectNoRoom(uint256 order) private {
        vm.expectRevert(abi.encodeWithSelector(IOrderBook.OrderBook_Ineligible.selector, order, 1, "no free units"));
        _bid(1, order, 1e12);
    }

    function test_twentyLeasesOfATenthOfACore() public {
        for (uint256 lease = 1; lease <= 20; ++lease) {
            _bid(1, _order(100), 1e12);
            _resolve(lease);
            _confirm(lease);
            assertEq(_free60(), 120 - 6 * lease);
        }
        _expectNoRoom(_order(100));
        for (uint256 lease = 1; lease <= 20; ++lease) {
            vm.prank(tenant);
            leases.close(lease);
            if (lease == 5) _expectNoRoom(_order(1001));
        }
        assertEq(_free60(), 120);
    }

    /// Programs read the token's id from all 16 bits of its field.
    function test_theWordsOfASmallOrderKeepTheirLayout() public {
        uint256 order = _order(100);
        (Order0 w0,,) = orders.orderWords(order);
        assertEq(abi.encode(w0.token(), w0.units()), abi.encode(DOLLAR, 1));
        vm.prank(_hotKey(1));
        orders.placeBidOn(order, w0, 1e12, 0);
        _resolve(order);
        (w0,,) = orders.orderWords(order);
        assertEq(abi.encode(w0.token(), _w0(order).token(), _w0(order).units()), abi.encode(DOLLAR, DOLLAR, 1));
    }
}
