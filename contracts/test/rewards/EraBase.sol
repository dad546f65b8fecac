// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {EraSummary, IEraManager, LicenseEra, ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {ILicenseRewards} from "../../src/interfaces/ILicenseRewards.sol";
import {Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {Harm, IPenalties} from "../../src/interfaces/IPenalties.sol";
import {EmissionStep, IRewardRules} from "../../src/interfaces/IRewardRules.sol";
import {IStakeRewards} from "../../src/interfaces/IStakeRewards.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {Terms} from "../../src/lib/Types.sol";
import {Built} from "../Built.sol";
import {ChallengeBase} from "../slark/ChallengeBase.sol";

/// @title  EraBase: a market with rewards, and provider 1 in trust tier 6 with 1,000 SPON of stake
abstract contract EraBase is ChallengeBase {
    uint96 internal constant EMISSION = 8640e18;
    /// Of `_perfect` in tier 6: 10 units × 0.002 SPON × 1.0.
    uint128 internal constant HOUR_REWARD = 0.02e18;
    uint128 internal constant ERA_REWARD = 24 * HOUR_REWARD;
    uint128 internal constant TIP = 0.864e18;
    uint16 internal constant SOC2 = 1 << 11;
    uint64 internal constant ERA_ROLE = 2;

    address internal alice = makeAddr("alice");
    address internal bob = makeAddr("bob");
    IRewardRules internal rules;
    IStakeRewards internal rewards;
    ILicenseRewards internal licenseRewards;
    IPenalties internal penalties;
    IEraManager internal eras;

    function setUp() public virtual override {
        super.setUp();
        address erasAt = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 4);
        rules = IRewardRules(Built.make("RewardRules", abi.encode(manager, clock, EMISSION)));
        rewards = IStakeRewards(Built.make("StakeRewards", abi.encode(clock, spon, staking, registry, erasAt)));
        licenseRewards = ILicenseRewards(Built.make("LicenseRewards", abi.encode(spon, staking, erasAt)));
        bytes memory wiring = abi.encode(manager, clock, spon, arbiter, staking);
        wiring = bytes.concat(wiring, abi.encode(leases, escrow, tokens, rules, erasAt));
        penalties = IPenalties(Built.make("Penalties", wiring));
        wiring = abi.encode(clock, spon, rules, registry, staking);
        wiring = bytes.concat(wiring, abi.encode(slark, rewards, licenseRewards, penalties, escrow));
        eras = IEraManager(Built.make("EraManager", wiring));
        _allow(erasAt, address(spon), spon.mint.selector);
        _allow(erasAt, address(registry), registry.setTrustTier.selector);
        _allow(erasAt, address(slark), slark.setTier.selector);
        vm.prank(governor);
        IArbiter(arbiter).appoint(address(penalties));
        _provider(1);
        _setTier(6);
        skip(JUDGE_DELAY);
        _nextEra();
    }

    function _operatorCount() internal pure override returns (uint256) {
        return 2;
    }

    function _allow(address caller, address target, bytes4 selector) internal {
        bytes4[] memory selectors = new bytes4[](1);
        selectors[0] = selector;
        vm.startPrank(governor);
        manager.setTargetFunctionRole(target, selectors, ERA_ROLE);
        manager.grantRole(ERA_ROLE, caller, 0);
        manager.grantRole(ERA_ROLE, governor, 0);
        vm.stopPrank();
    }

    function _setTier(uint256 tier) internal {
        vm.prank(governor);
        registry.setTrustTier(1, tier);
    }

    function _tier() internal view returns (uint256) {
        return ProfileWord.trustTier(registry.profile(1));
    }

    /// @dev Also begins the era from which it counts.
    function _setEmission(uint96 perEra) internal {
        EmissionStep[] memory steps = new EmissionStep[](1);
        steps[0] = EmissionStep(uint32(clock.current() + 1), perEra);
        vm.prank(governor);
        rules.setEmission(steps);
        _nextEra();
    }

    function _delegate(address staker, uint256 amount) internal {
        vm.startPrank(governor);
        spon.approve(address(staking), amount);
        staking.delegateFor(1, staker, amount, 0);
        vm.stopPrank();
    }

    function _claimable(address staker) internal view returns (uint256 amount) {
        (amount,) = rewards.claimable(1, staker);
    }

    function _unclaimed() internal view returns (uint256 amount) {
        (amount,,) = staking.unclaimedOf(1);
    }

    /// @dev An active lease of provider 1, paid in SPON from a new wallet that has just enough.
    function _rent(address who, uint80 rate, uint32 duration) internal returns (uint256 lease) {
        uint256 deposit = uint256(rate) * duration + 100e18;
        Terms memory terms = _terms();
        vm.startPrank(governor);
        spon.approve(address(escrow), deposit);
        terms.wallet = uint48(escrow.depositTo(who, 0, 0, deposit));
        (terms.token, terms.maxRate, terms.duration) = (0, rate, duration);
        vm.startPrank(who);
        lease = orders.createOrder(terms, _spec());
        vm.stopPrank();
        _bid(1, lease, rate);
        _resolve(lease);
        _confirm(lease);
    }

    /// @dev Waits for the release of the latest seizure.
    function _release(address reporter, Harm[] memory harms) internal {
        skip(IArbiter(arbiter).window());
        penalties.release(IArbiter(arbiter).seizureCount(), reporter, harms);
    }

    // ---------------------------------------------------------------- eras

    /// @dev An era of provider 1 that meets every tier.
    function _perfect() internal pure returns (ProviderEra memory r) {
        (r.provider, r.tier, r.capacity, r.stake, r.rewardedHours) = (1, 6, 10_000, 1000, 24);
        (r.uptime, r.completion, r.responseMs, r.rating, r.attributes) = (10_000, 10_000, 20, 500, SOC2);
    }

    /// @dev Ends the present era.
    function _summary(bytes32 root, uint32 records, uint128[3] memory totals) internal returns (EraSummary memory) {
        return EraSummary(uint32(_nextEra() - 1), 0, records, root, totals);
    }

    function _signed(EraSummary memory summary) internal view returns (Quorum memory) {
        return _quorum(clock.current(), eras.summaryDigest(summary), 0);
    }

    function _close(bytes32 root, uint32 records, uint128[3] memory totals) internal {
        EraSummary memory summary = _summary(root, records, totals);
        eras.close(summary, _signed(summary));
    }

    /// @param sibling the only hash of its proof; zero for none
    function _apply(ProviderEra memory r, bytes32 sibling) internal {
        ProviderEra[] memory records = new ProviderEra[](1);
        records[0] = r;
        eras.applyProviders(records, _proofs(sibling));
    }

    function _apply(LicenseEra memory r, bytes32 sibling) internal {
        LicenseEra[] memory records = new LicenseEra[](1);
        records[0] = r;
        eras.applyLicenses(records, _proofs(sibling));
    }

    /// @dev Ends, closes and applies an era whose funds are enough for the record.
    /// @return paid wei for the provider and its delegators, if there is no penalty
    function _runEra(ProviderEra memory r) internal returns (uint256 paid) {
        _close(keccak256(abi.encode(r)), 1, [uint128(1000e18), 1000e18, 0]);
        uint256 before = _unpaid();
        _apply(r, 0);
        return before - _unpaid();
    }

    /// @dev Wei of the closed era's funds.
    function _unpaid() internal view returns (uint256) {
        (,, uint128[3] memory left,) = eras.latest();
        return left[0] + left[1] + left[2];
    }

    function _runEras(ProviderEra memory r, uint256 count) internal {
        for (uint256 i; i < count; ++i) {
            _runEra(r);
        }
    }

    /// @dev Eras in which license 1, owned by Alice, does all the work.
    function _runLicenseEras(uint16 accuracy, uint256 count) internal {
        LicenseEra memory r = LicenseEra(1, alice, accuracy, 1);
        for (uint256 i; i < count; ++i) {
            _close(keccak256(abi.encode(r)), 1, [uint128(0), 0, 1]);
            _apply(r, 0);
        }
    }

    function _proofs(bytes32 sibling) private pure returns (bytes32[][] memory proofs) {
        proofs = new bytes32[][](1);
        if (sibling == 0) return proofs;
        proofs[0] = new bytes32[](1);
        proofs[0][0] = sibling;
    }
}
