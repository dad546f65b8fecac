// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {INominalPrice} from "../../src/interfaces/INominalPrice.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  NominalPrice: both formulas, and their bounds
contract NominalPriceTest is MarketBase {
    INominalPrice private nominal;

    function setUp() public override {
        super.setUp();
        nominal = INominalPrice(Built.make("NominalPrice", abi.encode(manager)));
    }

    /// Rows are S, S1, D, D1, A and the price. The first is SB-7's fall by a tenth.
    function test_adjust_followsDemandUpToTheCompetitorsPrice() public {
        _assertTable(
            [
                [uint64(80), 20, 60, 30, 20e8, 9e8],
                [uint64(100), 0, 150, 0, 20e8, 15e8],
                [uint64(100), 0, 300, 0, 20e8, 20e8],
                [uint64(1e18), 0, 1, 0, 20e8, 1]
            ]
        );
    }

    function test_adjust_byTheLiteralFormula() public {
        vm.prank(governor);
        nominal.setFormula(true);
        assertTrue(nominal.isLiteral());
        _assertTable(
            [
                [uint64(80), 20, 40, 10, 20e8, 1e8],
                [uint64(800), 200, 5, 5, 5e8, 200e8],
                [uint64(1), 0, 1e18, 0, 20e8, 1],
                [uint64(1e18), 0, 1, 0, 1, type(uint64).max]
            ]
        );
    }

    function test_adjust_takesTheMeanOfSixPeriods() public {
        assertEq(_adjust(1, 4, 100e8), 40e8);
        assertEq(_adjust(1, 1, 100e8), 25e8);
        for (uint256 i; i < 6; ++i) {
            _adjust(1, 100, 3e8);
        }
        assertEq(_adjust(1, 1, 100e8), 3e8);
        assertEq(nominal.priceOf(1), 10e8);
    }

    function testFuzz_adjust_staysWithinItsBounds(uint96 supply, uint96 demand, uint64 competitor) public {
        vm.assume(supply != 0 && demand != 0 && competitor != 0);
        uint256 price = _adjust(supply, demand, competitor);
        assertTrue(price >= 1 && price <= competitor);
    }

    function test_adjust_RevertIf_AnInputIsZero() public {
        for (uint8 zero; zero < 3; ++zero) {
            vm.expectRevert(INominalPrice.NominalPrice_ZeroInput.selector);
            _adjust(zero == 0 ? 0 : 1, zero == 1 ? 0 : 1, zero == 2 ? 0 : 1);
        }
    }

    function test_priceOf_RevertIf_UnknownResource() public {
        vm.expectRevert(abi.encodeWithSelector(INominalPrice.NominalPrice_UnknownResource.selector, 2));
        nominal.priceOf(2);
    }

    function test_onlyGovernanceChangesIt() public {
        bytes memory refusal = abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, stranger);
        vm.startPrank(stranger);
        vm.expectRevert(refusal);
        nominal.adjust(0, INominalPrice.PriceInputs(1, 0, 1, 0, 1));
        vm.expectRevert(refusal);
        nominal.setFormula(true);
    }

    function _adjust(uint96 supply, uint96 demand, uint64 competitor) private returns (uint256) {
        vm.prank(governor);
        return nominal.adjust(0, INominalPrice.PriceInputs(supply, 0, demand, 0, competitor));
    }

    /// @dev Each row begins at the first price.
    function _assertTable(uint64[6][4] memory table) private {
        for (uint256 i; i < table.length; ++i) {
            (uint256 start, uint64[6] memory row) = (vm.snapshotState(), table[i]);
            vm.prank(governor);
            nominal.adjust(0, INominalPrice.PriceInputs(row[0], row[1], row[2], row[3], row[4]));
            assertEq(nominal.priceOf(0), row[5]);
            vm.revertToState(start);
        }
    }
}
