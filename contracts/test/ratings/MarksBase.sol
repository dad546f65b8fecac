// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IRatings} from "../../src/interfaces/IRatings.sol";
import {CloseReason} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  MarksBase: a market with marks and three providers, of which the tenant rents
abstract contract MarksBase is MarketBase {
    uint256 internal constant PROVIDERS = 3;

    IRatings internal ratings;
    /// The leases whose fees the next mark counts.
    uint256[] internal paidLeases;

    function setUp() public virtual override {
        super.setUp();
        ratings = IRatings(Built.make("Ratings", abi.encode(escrow, leases, tokens, registry, 1 hours, 100)));
        for (uint256 provider = 1; provider <= PROVIDERS; ++provider) {
            _provider(provider);
        }
    }

    function _running(uint256 provider, uint256 rate) internal returns (uint256 lease) {
        lease = _create();
        _bid(provider, lease, rate);
        _resolve(lease);
        vm.prank(_hotKey(provider));
        leases.confirm(lease);
    }

    /// @dev A job that the provider wins for a wei, and closes as completed at once.
    function _dropped(uint256 provider) internal returns (uint256 lease) {
        lease = _running(provider, 1);
        vm.prank(tenant);
        leases.allowCompletion(lease);
        vm.prank(_hotKey(provider));
        leases.closeByProvider(lease, CloseReason.Completed);
    }

    /// @dev A settled lease of the last provider at a cent a second, of which 24% are fees.
    function _payFor(uint256 secs) internal {
        uint256 lease = _running(PROVIDERS, MAX_RATE);
        skip(secs);
        vm.prank(tenant);
        leases.close(lease);
        skip(HOLDBACK);
        leases.settle(lease);
        paidLeases.push(lease);
    }

    function _markEnd(uint256 lease) internal {
        vm.prank(tenant);
        ratings.markFalseEnd(lease, paidLeases);
    }

    function _handWalletTo(address next) internal {
        vm.prank(tenant);
        escrow.transferWallet(wallet, next);
        tenant = next;
    }
}
