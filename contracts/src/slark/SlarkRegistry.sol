// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {ISlarkLicense} from "../interfaces/ISlarkLicense.sol";
import {ISlarkRegistry} from "../interfaces/ISlarkRegistry.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {TierCounts} from "../lib/TierCounts.sol";
import {OperatorMembers} from "../operator/OperatorMembers.sol";
import {OperatorSets} from "../operator/OperatorSets.sol";
import {EraClock} from "../staking/EraClock.sol";
import {SecretChains} from "./SecretChains.sol";
import {SilentOperators} from "./SilentOperators.sol";

/// @title  SlarkRegistry: operators of Slark nodes, weighted by the licenses that they use (SP-43, SP-46, SP-48)
/// @notice See ISlarkRegistry. Immutable code, wired by constructor; governance only decides about tiers.
contract SlarkRegistry is IEventBlocks, SecretChains, SilentOperators, AccessManaged {
    using SafeCast for uint256;
    using TierCounts for uint256;

    struct License {
        address offeredBy; // its owner at the time of the offer
        uint32 operator; // that uses it, or to which it is offered
        bool inUse;
        uint8 tier; // 0 until it first changes: the tier with which it was sold
        uint8 consent; // highest tier to which its owner agreed
        uint32 usedFrom; // first era in which it counts for `operator`
        uint32 former; // the last operator for which it counted before
        uint32 formerUntil; // last era in which it did
    }

    struct Places {
        uint32 places;
        uint32 taken;
    }

    ISlarkLicense private immutable LICENSES;
    uint256 private immutable MIN_SET_SIZE;
    uint256 private immutable MIN_SET_WEIGHT;

    mapping(uint256 license => License) private _licenses;
    mapping(uint256 tier => Places) private _places;
    /// @inheritdoc ISlarkRegistry
    mapping(uint256 operator => uint256 counts) public licensesOf;
    mapping(uint256 operator => uint256 era) private _excludedIn;
    EventBlocks.Index private _eventBlocks;

    constructor(address authority, Wiring memory w, uint256 minSetSize, uint256 minSetWeight)
        OperatorMembers("Ionosphere SlarkRegistry", w.clock, w.responseEras, w.capacity, TierCounts.LOWEST_WEIGHT)
        SecretChains(EraClock(w.clock))
        AccessManaged(authority)
    {
        if (w.licenses == address(0)) revert OperatorRegistry_BadWiring("licenses");
        if (minSetSize > w.capacity) revert OperatorRegistry_BadWiring("minSetSize");
        (LICENSES, MIN_SET_SIZE, MIN_SET_WEIGHT) = (ISlarkLicense(w.licenses), minSetSize, minSetWeight);
    }

    // ---------------------------------------------------------------- use of licenses

    /// @inheritdoc ISlarkRegistry
    function offer(uint256 license, uint256 operator) external {
        _requireLicenseOwner(license);
        _requireAllowed(license);
        License storage l = _licenses[license];
        if (l.inUse) revert SlarkRegistry_InUse(license, l.operator);
        address owner = _ownerOf(operator);
        (l.offeredBy, l.operator) = (msg.sender, operator.toUint32());
        emit LicenseOffered(license, operator, msg.sender);
        if (owner == msg.sender) {
            _use(license, operator);
            _applyCounts(operator);
        }
    }

    /// @inheritdoc ISlarkRegistry
    function accept(uint256[] calldata licenses) external {
        uint256 last;
        for (uint256 i; i < licenses.length; ++i) {
            uint256 operator = _requireOffered(licenses[i]);
            _ownedByCaller(operator);
            _requireAllowed(licenses[i]);
            // Licenses of one operator that follow each other change its weight once.
            if (last != 0 && last != operator) _applyCounts(last);
            last = operator;
            _use(licenses[i], operator);
        }
        if (last != 0) _applyCounts(last);
    }

    /// @inheritdoc ISlarkRegistry
    function reject(uint256 license) external {
        uint256 operator = _requireOffered(license);
        if (msg.sender != _licenses[license].offeredBy) _ownedByCaller(operator);
        _licenses[license].operator = 0;
        emit LicenseRejected(license, operator);
    }

    /// @inheritdoc ISlarkRegistry
    function release(uint256 license) external {
        License storage l = _licenses[license];
        if (!l.inUse) revert SlarkRegistry_NotInUse(license);
        uint256 operator = l.operator;
        bool isOver = LICENSES.ownerOf(license) != l.offeredBy || LICENSES.isBanned(license);
        if (!isOver && msg.sender != _ownerOf(operator)) _requireLicenseOwner(license);
        if (l.usedFrom <= currentEra()) (l.former, l.formerUntil) = (l.operator, currentEra().toUint32());
        (l.inUse, l.operator) = (false, 0);
        licensesOf[operator] -= tierOf(license).one();
        emit LicenseReleased(license, operator, msg.sender);
        _applyCounts(operator);
    }

    /// @inheritdoc ISlarkRegistry
    function excludeUsers(uint256 license) external {
        if (msg.sender != address(LICENSES)) revert SlarkRegistry_NotLicenses(msg.sender);
        (uint256 operator, uint256 era) = (_licenses[license].former, currentEra());
        if (operator == 0 || _licenses[license].formerUntil + RESPONSE_ERAS < era || _excludedIn[operator] == era) {
            return;
        }
        _excludedIn[operator] = era;
        _exclude(operator);
        emit OperatorExcluded(operator, era);
    }

    // ---------------------------------------------------------------- tiers

    /// @inheritdoc ISlarkRegistry
    function consentTo(uint256 license, uint256 tier) external {
        _requireTier(tier);
        _requireLicenseOwner(license);
        _licenses[license].consent = tier.toUint8();
        emit TierConsent(license, tier);
    }

    /// @inheritdoc ISlarkRegistry
    function setTier(uint256 license, uint256 tier) external restricted {
        _requireTier(tier);
        License storage l = _licenses[license];
        uint256 sold = LICENSES.soldTierOf(license);
        uint256 old = tierOf(license);
        if (tier > old && tier > sold) {
            if (tier > l.consent) revert SlarkRegistry_NoConsent(license, tier);
            Places storage p = _places[tier];
            if (p.taken >= p.places) revert SlarkRegistry_NoPlace(tier, p.places);
        }
        if (old > sold) --_places[old].taken;
        if (tier > sold) ++_places[tier].taken;
        l.tier = tier.toUint8();
        emit TierChanged(license, tier);
        if (l.inUse) {
            licensesOf[l.operator] = licensesOf[l.operator] - old.one() + tier.one();
            _applyCounts(l.operator);
        }
    }

    /// @inheritdoc ISlarkRegistry
    function setPlaces(uint256 tier, uint256 places) external restricted {
        _requireTier(tier);
        _places[tier].places = places.toUint32();
        emit PlacesChanged(tier, places);
    }

    // ---------------------------------------------------------------- views

    /// @inheritdoc ISlarkRegistry
    function ownerOf(uint256 operator) external view returns (address) {
        return _ownerOf(operator);
    }

    /// @inheritdoc ISlarkRegistry
    function operatorUsing(uint256 license) external view returns (uint256) {
        License storage l = _licenses[license];
        return l.inUse ? l.operator : 0;
    }

    /// @inheritdoc ISlarkRegistry
    function offeredTo(uint256 license) public view returns (uint256) {
        License storage l = _licenses[license];
        if (l.operator == 0 || l.inUse || LICENSES.ownerOf(license) != l.offeredBy) return 0;
        return l.operator;
    }

    /// @inheritdoc ISlarkRegistry
    function tierOf(uint256 license) public view returns (uint256 tier) {
        tier = _licenses[license].tier;
        if (tier == 0) tier = LICENSES.soldTierOf(license);
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @inheritdoc ISlarkRegistry
    function placesOf(uint256 tier) external view returns (uint256 places, uint256 taken) {
        Places storage p = _places[tier];
        return (p.places, p.taken);
    }

    /// @inheritdoc ISlarkRegistry
    function smallestSet() external view returns (uint256 size, uint256 weight) {
        return (MIN_SET_SIZE, MIN_SET_WEIGHT);
    }

    /// @inheritdoc ISlarkRegistry
    function wiring() external view returns (Wiring memory) {
        return Wiring({
            clock: address(CLOCK),
            licenses: address(LICENSES),
            responseEras: RESPONSE_ERAS.toUint32(),
            capacity: CAPACITY.toUint32()
        });
    }

    // ---------------------------------------------------------------- internals

    /// @inheritdoc OperatorMembers
    function _weightOf(uint256 operator) internal view override returns (uint256) {
        return licensesOf[operator].weight();
    }

    /// @inheritdoc OperatorSets
    function _checkSet(uint256 size, uint256 weight) internal view override {
        if (size < MIN_SET_SIZE || weight < MIN_SET_WEIGHT) {
            revert SlarkRegistry_SetTooSmall(size, weight, MIN_SET_SIZE, MIN_SET_WEIGHT);
        }
    }

    /// @dev Begins the use; the caller applies the operator's new counts.
    function _use(uint256 license, uint256 operator) private {
        (_licenses[license].inUse, _licenses[license].usedFrom) = (true, (currentEra() + 1).toUint32());
        uint256 tier = tierOf(license);
        licensesOf[operator] += tier.one();
        emit LicenseAccepted(license, operator, tier);
    }

    function _addEventBlock() internal override {
        EventBlocks.add(_eventBlocks, 0);
    }

    function _applyCounts(uint256 operator) private {
        emit LicensesChanged(operator, currentEra() + 1, licensesOf[operator]);
        _addEventBlock();
        _updateWeight(operator);
    }

    function _requireOffered(uint256 license) private view returns (uint256 operator) {
        operator = offeredTo(license);
        if (operator == 0) revert SlarkRegistry_NotOffered(license);
    }

    function _requireAllowed(uint256 license) private view {
        if (LICENSES.isBanned(license)) revert SlarkRegistry_Banned(license);
    }

    function _requireLicenseOwner(uint256 license) private view {
        if (LICENSES.ownerOf(license) != msg.sender) revert SlarkRegistry_NotLicenseOwner(license, msg.sender);
    }

    function _requireTier(uint256 tier) private pure {
        if (!tier.isTier()) revert SlarkRegistry_BadTier(tier);
    }
}
