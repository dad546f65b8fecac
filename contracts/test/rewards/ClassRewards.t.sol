// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";

import {IClassRewards} from "../../src/interfaces/IClassRewards.sol";
import {ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {EraRules} from "../../src/interfaces/IRewardRules.sol";
import {Built} from "../Built.sol";
import {EraBase} from "./EraBase.sol";

/// @notice C1 the distributor holds what is reserved
///         C2 a provider gets at most half of its fees in the classes VPN and rent
///         C3 all that it has paid and holds is what it was sent
contract ClassRewardsTest is EraBase {
    uint256 private constant FUNDS = 1_000_000e18;
    uint16 private constant GPU_TIER = 3 << 4;

    IClassRewards private classes;
    uint256 private feeWallet;
    uint256 private providers = 1;

    function setUp() public override {
        super.setUp();
        classes = IClassRewards(Built.make("ClassRewards", abi.encode(manager, clock, escrow, tokens, rules, eras)));
        vm.startPrank(governor);
        spon.transfer(address(classes), FUNDS);
        spon.approve(address(escrow), FUNDS);
        feeWallet = escrow.depositTo(address(this), 0, 0, FUNDS);
        classes.setBudget(60_480e18);
        vm.stopPrank();
        escrow.allowBook(feeWallet, address(this), 0, type(uint256).max);
        _setEmission(0);
        _join(1);
    }

    function test_ST12_tenNodesThatDoAllGet6048Each() public {
        while (providers < 10) _addProvider();
        for (uint256 p = 1; p <= 10; ++p) {
            vm.prank(governor);
            rules.attest(p, GPU_TIER);
            _payFees(p, 2000e18, 2000e18);
        }
        uint256 era = _closeAndEnter();
        // The paper prints 36,240, 12,080 and 6,040.
        uint128[4] memory expected = [uint128(36_288e18), 12_096e18, 6048e18, 6048e18];
        assertEq(abi.encode(classes.potsOf(era).tokens), abi.encode(expected));
        _closeAndEnter();
        for (uint256 p = 1; p <= 10; ++p) {
            assertEq(_paid(p), 6048e18);
        }
    }

    function test_ST12_anEmptyClassCarriesOverUpToSevenBudgets() public {
        for (uint256 i = 1; i <= 10; ++i) {
            assertEq(classes.potsOf(_closeAndEnter()).tokens[1], (i < 8 ? i : 8) * 12_096e18);
        }
        assertEq(_paid(1), 9 * 36_288e18, "no attestation, and no fees");
        vm.prank(governor);
        rules.attest(1, GPU_TIER);
        _closeAndEnter();
        assertEq(classes.potsOf(_closeAndEnter()).tokens[1], 12_096e18);
        assertEq(_paid(1), 11 * 36_288e18 + 8 * 12_096e18);
    }

    /// forge-config: default.fuzz.runs = 24
    function testFuzz_buyingFromOneselfLoses(uint72[6] memory fees, uint8 entries) public {
        _addProvider();
        vm.prank(governor);
        classes.setBudget(1000e18);
        (uint256 sum, uint256 base) = (0, 0);
        for (uint256 i; i < 3; ++i) {
            _payFees(1, fees[2 * i], fees[2 * i + 1]);
            sum += uint256(fees[2 * i]) + fees[2 * i + 1];
            _closeEra();
            classes.enter(1);
            classes.enter(1);
            bool shares = entries >> i & 1 == 1;
            if (shares) classes.enter(2);
            base += shares ? 300e18 : 600e18;
            assertGe(spon.balanceOf(address(classes)), classes.reserved(), "C1");
        }
        _closeEra();
        for (uint256 i; i < 4; ++i) {
            classes.claim(1 + i % 2);
        }
        assertGe(_paid(1), base);
        assertLe(_paid(1) - base, sum / 2, "C2");
        assertEq(_paid(1) + _paid(2) + spon.balanceOf(address(classes)), FUNDS, "C3");
    }

    function test_rentCountsOnlyWhileErasMintNothingForProviders() public {
        _setEmission(EMISSION);
        _payFees(1, 10e18, 10e18);
        EraRules memory changed = rules.rulesAt(clock.current());
        changed.split = [0, 0, 1000, 1000];
        vm.prank(governor);
        rules.setRules(changed);
        _nextEra();
        _payFees(1, 0, 10e18);
        assertEq(classes.standingOf(1).rentCredit, 0, "these may be of the era before");
        _payFees(1, 0, 10e18);
        assertEq(classes.standingOf(1).rentCredit, 5e18);
        assertEq(classes.standingOf(1).vpnCredit, 5e18);
    }

    function test_rentDoesNotCountOverAnEraThatMintedOrOverEightEras() public {
        _setEmission(EMISSION);
        _setEmission(0);
        _payFees(1, 0, 10e18);
        skip(8 * clock.LENGTH());
        _payFees(1, 0, 10e18);
        assertEq(classes.standingOf(1).rentCredit, 0);
        skip(7 * clock.LENGTH());
        _payFees(1, 0, 10e18);
        assertEq(classes.standingOf(1).rentCredit, 5e18);
    }

    function test_dollarsCountAtTheirPriceWhileTheyAreEnabled() public {
        dollar.mint(address(this), 2e6);
        dollar.approve(address(escrow), 2e6);
        escrow.deposit(feeWallet, DOLLAR, 2e6);
        escrow.allowBook(feeWallet, address(this), DOLLAR, 2e6);
        for (uint256 i; i < 2; ++i) {
            escrow.charge(feeWallet, DOLLAR, uint160(_exit(1)), 0, 1e6);
            classes.countFees(1, _exit(1), DOLLAR);
            assertApproxEqAbs(classes.standingOf(1).vpnCredit, tokens.unitsFor(0, 50), 1);
            if (i == 1) break;
            vm.prank(governor);
            tokens.disableToken(DOLLAR);
        }
        vm.prank(governor);
        tokens.enableToken(address(dollar), 1e8);
        classes.countFees(1, _exit(1), DOLLAR);
        assertEq(classes.standingOf(1).vpnCredit, 1e18, "a count while it was disabled has erased nothing");
    }

    function test_feesCountOnceWhoeverCollectsThem() public {
        uint256[] memory payees = new uint256[](2);
        payees[0] = uint160(_exit(1));
        payees[1] = 1;
        escrow.charge(feeWallet, 0, payees[0], 0, 100e18);
        escrow.charge(feeWallet, 0, payees[1], 0, 10e18);
        assertEq(escrow.totalFeesOf(1, 0), 10e18);
        vm.prank(stranger);
        escrow.collectFees(payees, 0);
        _payFees(1, 2e18, 2e18);
        classes.countFees(1, _exit(1), 0);
        assertEq(classes.standingOf(1).vpnCredit, 51e18);
        assertEq(classes.standingOf(1).rentCredit, 6e18);

        vm.prank(_exit(1));
        classes.nameProvider(2);
        classes.countFees(2, _exit(1), 0);
        assertEq(classes.standingOf(2).vpnCredit, 0, "nor again for another provider");
    }

    function test_feesOfOthersDoNotCount() public {
        uint256[3] memory named = [0, 2, uint256(uint160(_exit(1)))];
        address[3] memory exits = [alice, _exit(1), address(0)];
        for (uint256 i; i < 3; ++i) {
            vm.expectRevert(abi.encodeWithSelector(IClassRewards.ClassRewards_NotItsExit.selector, exits[i], named[i]));
            classes.countFees(named[i], exits[i], 0);
        }
        classes.countFees(1, address(0), 0);
    }

    function test_onlyProvidersThatMetTheirTierEnter() public {
        _expectRefusal(0);
        _close(0, 0, [uint128(0), 0, 0]);
        _expectRefusal(clock.current() - 1);
        ProviderEra memory r = _perfect();
        r.uptime = 5000;
        _runEra(r);
        _expectRefusal(clock.current() - 1);
        _setTier(7);
        _runEra(_perfect());
        _expectRefusal(clock.current() - 1);
    }

    function test_governanceTakesBackOnlyWhatIsFree() public {
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, this));
        classes.withdraw(alice, 1);
        vm.expectRevert(abi.encodeWithSelector(IAccessManaged.AccessManagedUnauthorized.selector, this));
        classes.setBudget(1);
        _closeAndEnter();
        classes.claim(1);
        assertEq(_paid(1), 0, "others may still enter");
        vm.startPrank(governor);
        vm.expectRevert(abi.encodeWithSelector(IClassRewards.ClassRewards_Reserved.selector, FUNDS - 60_480e18));
        classes.withdraw(alice, FUNDS);
        classes.withdraw(alice, FUNDS - 60_480e18);
        vm.stopPrank();
        _closeAndEnter();
        assertEq(_paid(1), 36_288e18);
    }

    function test_nobodyEntersWithoutFunds() public {
        vm.prank(governor);
        classes.withdraw(alice, FUNDS);
        _closeEra();
        vm.expectRevert(IClassRewards.ClassRewards_NotFunded.selector);
        classes.enter(1);
    }

    function _expectRefusal(uint256 era) private {
        vm.expectRevert(abi.encodeWithSelector(IClassRewards.ClassRewards_NotEligible.selector, 1, era));
        classes.enter(1);
    }

    function _addProvider() private {
        _provider(++providers);
        vm.prank(governor);
        registry.setTrustTier(providers, 6);
        _join(providers);
    }

    function _join(uint256 provider) private {
        vm.prank(_exit(provider));
        classes.nameProvider(provider);
        classes.countFees(provider, _exit(provider), 0);
    }

    function _payFees(uint256 provider, uint256 vpn, uint256 rent) private {
        escrow.charge(feeWallet, 0, uint160(_exit(provider)), 0, vpn);
        escrow.charge(feeWallet, 0, provider, 0, rent);
        classes.countFees(provider, _exit(provider), 0);
    }

    /// @dev With a perfect record of each provider, in a tree that is a chain.
    function _closeEra() private {
        ProviderEra[] memory records = new ProviderEra[](providers);
        bytes32[][] memory proofs = new bytes32[][](providers);
        bytes32 root;
        for (uint256 i; i < providers; ++i) {
            records[i] = _perfect();
            records[i].provider = uint32(i + 1);
            bytes32 leaf = keccak256(abi.encode(records[i]));
            proofs[i] = new bytes32[](providers - (i == 0 ? 1 : i));
            if (i != 0) proofs[i][0] = root;
            for (uint256 j; j < i; ++j) {
                proofs[j][j == 0 ? i - 1 : i - j] = leaf;
            }
            root = i == 0 ? leaf : keccak256(root < leaf ? abi.encode(root, leaf) : abi.encode(leaf, root));
        }
        _close(root, uint32(providers), [uint128(0), 0, 0]);
        eras.applyProviders(records, proofs);
    }

    function _closeAndEnter() private returns (uint256 era) {
        _closeEra();
        for (uint256 p = 1; p <= providers; ++p) {
            classes.enter(p);
        }
        return clock.current() - 1;
    }

    function _paid(uint256 provider) private view returns (uint256) {
        return spon.balanceOf(escrow.payoutOf(provider));
    }

    function _exit(uint256 provider) private pure returns (address) {
        return address(uint160(0xe817 << 32 | provider));
    }
}
