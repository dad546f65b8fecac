// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IBlsVerifier} from "../../src/interfaces/IBlsVerifier.sol";
import {IChallengeManager, Outcome} from "../../src/interfaces/IChallengeManager.sol";
import {IOperatorRegistry} from "../../src/interfaces/IOperatorRegistry.sol";
import {Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {IProviderRegistry} from "../../src/interfaces/IProviderRegistry.sol";
import {ISlarkRegistry} from "../../src/interfaces/ISlarkRegistry.sol";
import {ProfileWord} from "../../src/lib/ProfileWord.sol";
import {Profile, ProfileFlags} from "../../src/lib/Types.sol";
import {Arbiter} from "../../src/market/Arbiter.sol";
import {ChallengeManager} from "../../src/slark/ChallengeManager.sol";
import {SlarkLicense} from "../../src/slark/SlarkLicense.sol";
import {SlarkRegistry} from "../../src/slark/SlarkRegistry.sol";
import {Built} from "../Built.sol";
import {MarketBase} from "../market/MarketBase.sol";
import {QuorumSigner} from "../operator/QuorumSigner.sol";

/// @title  ChallengeBase: a market whose providers are checked by Slark operators with one license of tier 1 each
/// @notice Time starts with the first slot of an era in which all operators are members and ChallengeManager may act.
abstract contract ChallengeBase is MarketBase, QuorumSigner {
    using ProfileWord for Profile;

    uint256 internal constant JUDGE_DELAY = 14 days;
    uint16 internal constant SLASH_BP = 1000;
    uint256 internal constant STAKE = 1000e18;
    bytes32 internal constant SEED = keccak256("seed");
    uint64 private constant VERIFIER = 1;

    SlarkLicense internal licenses;
    SlarkRegistry internal slark;
    ChallengeManager internal challenges;

    function setUp() public virtual override {
        super.setUp();
        bls = IBlsVerifier(Built.make("BlsVerifier", ""));
        _deployArbiter();
        address slarkAt = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 1);
        licenses = SlarkLicense(Built.make("SlarkLicense", abi.encode(manager, escrow, 365 days, slarkAt)));
        slark = SlarkRegistry(
            Built.make(
                "SlarkRegistry",
                abi.encode(
                    manager,
                    ISlarkRegistry.Wiring({
                        clock: address(clock), licenses: address(licenses), responseEras: 2, capacity: 100
                    }),
                    2,
                    20
                )
            )
        );
        challenges = ChallengeManager(Built.make("ChallengeManager", abi.encode(_challengeWiring())));
        vm.prank(governor);
        Arbiter(arbiter).appoint(address(challenges));
        for (uint256 n = 1; n <= _operatorCount(); ++n) {
            _joinOperator(n);
        }
        skip(JUDGE_DELAY);
        _nextEra();
    }

    /// @dev At the address that the other contracts know.
    function _deployArbiter() private {
        deployCodeTo(
            "out/Arbiter.sol/Arbiter.json",
            abi.encode(manager, leases, staking, registry, JUDGE_DELAY, clock, 2000),
            arbiter
        );
        bytes4[] memory methods = new bytes4[](3);
        methods[2] = IProviderRegistry.barUntil.selector;
        (methods[0], methods[1]) = (IProviderRegistry.setSuspended.selector, IProviderRegistry.setVerified.selector);
        vm.startPrank(governor);
        manager.setTargetFunctionRole(address(registry), methods, VERIFIER);
        manager.grantRole(VERIFIER, arbiter, 0);
        manager.grantRole(VERIFIER, governor, 0);
        vm.stopPrank();
    }

    function _challengeWiring() internal view returns (IChallengeManager.Wiring memory) {
        return IChallengeManager.Wiring({
            clock: address(clock),
            operators: address(slark),
            arbiter: arbiter,
            leases: address(leases),
            registry: address(registry),
            staking: address(staking),
            randomness: address(randomness),
            slashBp: SLASH_BP,
            repeatBp: 200
        });
    }

    // ---------------------------------------------------------------- operators

    function _operatorCount() internal pure virtual returns (uint256) {
        return 4;
    }

    /// @dev QuorumSigner calls only functions that all registries of operators have.
    function _operatorRegistry() internal view override returns (IOperatorRegistry) {
        return IOperatorRegistry(address(slark));
    }

    function _operatorOwner(uint256 operator) internal pure returns (address) {
        return address(uint160(0xabc000 + operator));
    }

    function _joinOperator(uint256 n) private {
        address owner = _operatorOwner(n);
        vm.prank(governor);
        uint256 license = licenses.grant(owner, 1);
        bytes memory key = _keyOf(_secretOf(n));
        bytes memory proof = _signPossession(_secretOf(n), slark.possessionDigest(owner, key));
        vm.startPrank(owner);
        slark.register(key, proof);
        slark.offer(license, n);
        slark.enter(n, 0);
        vm.stopPrank();
    }

    // ---------------------------------------------------------------- time

    function _nextEra() internal returns (uint256 era) {
        era = clock.current() + 1;
        vm.warp(clock.startOf(era));
    }

    /// @return slot the one that ends
    function _endSlot() internal returns (uint256 slot) {
        slot = challenges.currentSlot();
        vm.warp((slot + 1) * challenges.slotLength());
    }

    function _eraOf(uint256 slot) internal view returns (uint256) {
        return (slot * challenges.slotLength() - clock.GENESIS()) / clock.LENGTH() + 1;
    }

    // ---------------------------------------------------------------- reports

    /// @dev A result with the number of seats that a failure needs at least.
    function _result(uint256 provider, Outcome outcome) internal view returns (bytes memory) {
        (uint256 failures,,,) = challenges.standingOf(provider);
        return _result(provider, outcome, failures == 0 ? 5 : failures == 1 ? 21 : 61);
    }

    /// @dev All seats agree. The provider had to prove CPU, memory and disk.
    function _result(uint256 provider, Outcome outcome, uint256 seats) internal pure returns (bytes memory) {
        return _result(provider, uint256(outcome), seats, seats);
    }

    function _result(uint256 provider, uint256 outcome, uint256 seats, uint256 agreeing)
        internal
        pure
        returns (bytes memory)
    {
        uint256 missing = outcome == uint256(Outcome.Failed) ? 2 : 0;
        uint256 word = (provider << 96) | (outcome << 92) | (missing << 88) | (seats << 80) | (agreeing << 72);
        word |= (90 << 65) | (50 << 58) | (1 << 51) | (250 << 32) | (900 << 16) | 400;
        return abi.encodePacked(uint128(word));
    }

    function _results(uint256 first, uint256 count, Outcome outcome, uint256 seats)
        internal
        pure
        returns (bytes memory results)
    {
        results = new bytes(16 * count + 16); // the last copy is longer than the result
        for (uint256 i; i < count; ++i) {
            bytes memory result = _result(first + i, outcome, seats);
            assembly ("memory-safe") {
                mstore(add(add(results, 0x20), shl(4, i)), mload(add(result, 0x20)))
            }
        }
        assembly ("memory-safe") {
            mstore(results, shl(4, count))
        }
    }

    function _vote(uint256 operator, uint256 seats, uint256 agreeing) internal pure returns (bytes memory) {
        return abi.encodePacked(uint32(operator), uint16(seats), uint16(agreeing));
    }

    /// @dev Signed by all operators of the slot's era except those in the mask `silent`.
    function _signed(uint256 slot, bytes memory results, uint256 silent) internal view returns (Quorum memory) {
        return _quorum(_eraOf(slot), challenges.reportDigest(slot, SEED, results, ""), silent);
    }

    function _report(uint256 slot, bytes memory results) internal {
        Quorum memory quorum = _signed(slot, results, 0);
        vm.prank(keeper);
        challenges.report(slot, SEED, results, "", quorum);
    }

    /// @dev Ends the present slot and reports one result for it.
    function _report(uint256 provider, Outcome outcome) internal returns (uint256 slot) {
        bytes memory results = _result(provider, outcome);
        slot = _endSlot();
        _report(slot, results);
    }

    /// @dev Failures of provider 1 in the next slots.
    function _fail(uint256 times) internal {
        for (uint256 i; i < times; ++i) {
            _report(1, Outcome.Failed);
        }
    }

    // ---------------------------------------------------------------- providers

    function _isSuspended(uint256 provider) internal view returns (bool) {
        return registry.profile(provider).flags() & ProfileFlags.SUSPENDED != 0;
    }

    /// @return marks measured properties in the provider's profile
    function _marksOf(uint256 provider) internal view returns (uint256 marks) {
        return registry.profile(provider).attributes() >> 14;
    }

    function _stakeOf(uint256 provider) internal view returns (uint256) {
        (uint256 active,, uint256 thawing,) = staking.poolOf(provider);
        return active + thawing;
    }

    function _assertStanding(uint256 provider, uint256 failures, uint256 silent, bool suspended, bool verified)
        internal
        view
    {
        (uint256 f, uint256 s, bool isSuspended, bool isVerified) = challenges.standingOf(provider);
        assertEq(f, failures, "failures");
        assertEq(s, silent, "silent");
        assertEq(isSuspended, suspended, "suspended");
        assertEq(isVerified, verified, "verified");
        assertEq(_isSuspended(provider), suspended, "suspended in the registry");
        assertEq(_marksOf(provider) != 0, verified, "marks in the registry");
    }
}
