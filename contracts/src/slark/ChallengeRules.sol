// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {IChallengeRules} from "../interfaces/IChallengeRules.sol";
import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IOperatorSets} from "../interfaces/IOperatorSets.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";
import {Bls} from "../verify/Bls.sol";

/// @title  ChallengeRules: the version of the rules in each era, providers' speeds, and requests for challenges
///         (SP-41, SB-3)
/// @notice See IChallengeRules.
contract ChallengeRules is IChallengeRules, IEventBlocks, Eras, AccessManaged, EIP712 {
    uint256 private constant MIN_SPEED = 1500;
    uint256 private constant MAX_SPEED = 1_000_000;
    uint256 private constant REQUESTS_PER_ERA = 4;
    bytes32 private constant REQUEST_TYPEHASH =
        keccak256("ChallengeRequest(uint256 operator,uint256 provider,uint256 era,uint256 number)");

    IProviderRegistry private immutable REGISTRY;
    IOperatorSets private immutable OPERATORS;

    /// The versions before `_fromEra`, and from then on.
    uint32 private _earlier;
    uint32 private _next;
    uint32 private _fromEra;
    /// @inheritdoc IChallengeRules
    uint32 public speedRequiredFrom;
    /// @inheritdoc IChallengeRules
    mapping(uint256 provider => uint32) public speedOf;
    mapping(uint256 operator => mapping(uint256 era => uint256)) private _requests;
    EventBlocks.Index private _eventBlocks;

    /// @param first version from the start; 0 when this contract is added to a market that has challenges already
    constructor(address authority, EraClock clock, IProviderRegistry registry, IOperatorSets operators, uint32 first)
        Eras(clock)
        AccessManaged(authority)
        EIP712("Ionosphere ChallengeRules", "1")
    {
        (REGISTRY, OPERATORS, _next) = (registry, operators, first);
        emit RulesScheduled(0, first, 0);
        EventBlocks.add(_eventBlocks, 0);
    }

    /// @inheritdoc IChallengeRules
    function schedule(uint32 next, uint32 fromEra) external restricted {
        _requireFuture(fromEra);
        uint32 present = _present();
        if (next < present) revert ChallengeRules_OlderVersion(next, present);
        (_earlier, _next, _fromEra) = (present, next, fromEra);
        emit RulesScheduled(fromEra, next, _era());
        EventBlocks.add(_eventBlocks, 0);
    }

    /// @inheritdoc IChallengeRules
    function requireSpeed(uint32 fromEra) external restricted {
        uint256 old = speedRequiredFrom;
        if (old != 0 && old <= _era()) revert ChallengeRules_AlreadyRequired(old);
        if (fromEra != 0) _requireFuture(fromEra);
        speedRequiredFrom = fromEra;
        emit SpeedRequired(fromEra);
        EventBlocks.add(_eventBlocks, 0);
    }

    /// @inheritdoc IChallengeRules
    function registerSpeed(uint256 provider, uint32 speed) external {
        if (msg.sender != REGISTRY.hotKeyOf(provider) && msg.sender != REGISTRY.ownerOf(provider)) {
            revert ChallengeRules_NotProvider(provider, msg.sender);
        }
        if (speed != 0 && (speed < MIN_SPEED || speed > MAX_SPEED)) {
            revert ChallengeRules_BadSpeed(speed, MIN_SPEED, MAX_SPEED);
        }
        speedOf[provider] = speed;
        emit SpeedRegistered(provider, _era(), speed);
    }

    /// @inheritdoc IChallengeRules
    function requestChallenge(uint256 operator, uint256 provider, bytes calldata signature) external {
        uint256 era = _era();
        (, uint256 weight) = OPERATORS.weightAt(operator, era);
        if (weight == 0) revert ChallengeRules_NotMember(operator);
        if (!Bls.verify(OPERATORS.keyOf(operator), bytes.concat(requestDigest(operator, provider)), signature)) {
            revert ChallengeRules_BadSignature();
        }
        if (++_requests[operator][era] > REQUESTS_PER_ERA) {
            revert ChallengeRules_TooManyRequests(operator, REQUESTS_PER_ERA);
        }
        emit ChallengeRequested(provider, operator);
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @inheritdoc IChallengeRules
    function version() external view returns (uint256 present, uint256 next, uint256 fromEra) {
        return (_present(), _next, _fromEra);
    }

    /// @inheritdoc IChallengeRules
    function requestDigest(uint256 operator, uint256 provider) public view returns (bytes32) {
        uint256 era = _era();
        uint256 number = _requests[operator][era];
        return _hashTypedDataV4(keccak256(abi.encode(REQUEST_TYPEHASH, operator, provider, era, number)));
    }

    function _present() private view returns (uint32) {
        return _era() < _fromEra ? _earlier : _next;
    }

    function _requireFuture(uint256 era) private view {
        if (era <= _era()) revert ChallengeRules_PastEra(era, _era());
    }
}
