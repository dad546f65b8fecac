// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {EmissionStep, EraRules, IRewardRules, SplitStep} from "../interfaces/IRewardRules.sol";
import {BP} from "../lib/Bill.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";

/// @title  RewardRules: tables of tiers, parameters of rewards, and the emission schedule (SP-5, SP-6, SP-46, SP-49)
/// @notice See IRewardRules.
contract RewardRules is IRewardRules, IEventBlocks, Eras, AccessManaged {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;

    uint256 private constant MAX_STEPS = 64;
    uint256 private constant MAX_PENALTY_BP = 2000;
    /// 1,000 SPON, so that sums of rewards fit into 128 bits.
    uint256 private constant MAX_HOURLY_GWEI = 1e12;
    uint256 private constant STANDARDS = 3;
    /// Time for providers to upgrade.
    uint256 private constant UPGRADE_ERAS = 14;

    /// By era: the key in `_rules`.
    Checkpoints.Trace208 private _versions;
    mapping(uint256 fromEra => EraRules) private _rules;
    EmissionStep[] private _emission;
    /// @inheritdoc IRewardRules
    mapping(uint256 provider => uint16) public attested;
    /// By era.
    Checkpoints.Trace208 private _minVersions;
    EventBlocks.Index private _eventBlocks;
    SplitStep[] private _splits;

    /// @param perEra wei of emission until governance sets a schedule
    constructor(address authority, EraClock clock, uint96 perEra) Eras(clock) AccessManaged(authority) {
        _emission.push(EmissionStep(0, perEra));
        emit EmissionSet(_emission);
        EraRules memory r;
        (r.hourlyGwei, r.stakePerUnit, r.reporterCap, r.reporterBp) = (2_000_000, 100, 100, 1000);
        (r.maxPenaltyBp, r.bonusBp, r.complianceBp) = (500, 2500, 500);
        r.split = [6000, 2000, 1000, 1000];
        r.streaks = [uint16(3), 5, 3, 2];
        r.uptime = [9900, 9800, 9700, 9500, 9000, 8500, 7500];
        r.completion = [9800, 9600, 9400, 9000, 8500, 8000, 7500];
        r.responseMs = [100, 150, 200, 250, 300, 400, 500];
        r.rating = [450, 420, 400, 380, 350, 320, 300];
        r.trust = [uint16(200), 170, 150, 120, 110, 100, 0];
        r.compute = [uint16(20), 40, 60];
        r.disk = [uint16(0), 10, 20];
        r.gpu = [uint16(20), 40, 60, 80, 100, 120, 140, 160, 180, 200];
        r.connectivity = [uint16(0), 10, 20, 30];
        r.accuracy = [9000, 9200, 9500, 9700, 9800, 9900];
        _store(0, r);
    }

    /// @inheritdoc IRewardRules
    function setRules(EraRules calldata r) external restricted {
        _require(r.hourlyGwei <= MAX_HOURLY_GWEI, "hourlyGwei");
        _require(r.stakePerUnit != 0, "stakePerUnit");
        _require(r.reporterBp <= BP / 2, "reporterBp");
        _require(r.maxPenaltyBp <= MAX_PENALTY_BP, "maxPenaltyBp");
        // Otherwise a provider would earn by renting from itself.
        _require(r.bonusBp + STANDARDS * r.complianceBp < BP, "bonusBp");
        for (uint256 i; i < 4; ++i) {
            _require(r.streaks[i] != 0, "streaks");
        }
        _require(_sum(r.split) <= BP, "split");
        _store(_era() + 1, r);
    }

    /// @inheritdoc IRewardRules
    function setEmission(EmissionStep[] calldata steps) external restricted {
        _require(steps.length <= MAX_STEPS, "steps");
        uint256 era = _era();
        while (_emission[_emission.length - 1].fromEra > era) _emission.pop();
        for (uint256 i; i < steps.length; ++i) {
            _require(steps[i].fromEra > era, "fromEra");
            era = steps[i].fromEra;
            _emission.push(steps[i]);
        }
        emit EmissionSet(steps);
    }

    /// @inheritdoc IRewardRules
    function setSplits(SplitStep[] calldata steps) external restricted {
        _require(steps.length <= MAX_STEPS, "steps");
        uint256 era = _era();
        while (_splits.length != 0 && _splits[_splits.length - 1].fromEra > era) _splits.pop();
        for (uint256 i; i < steps.length; ++i) {
            _require(steps[i].fromEra > era, "fromEra");
            _require(_sum(steps[i].split) <= BP, "split");
            era = steps[i].fromEra;
            _splits.push(steps[i]);
        }
        emit SplitsSet(steps);
    }

    /// @inheritdoc IRewardRules
    function attest(uint256 provider, uint16 attributes) external restricted {
        _require(attributes >> 14 == 0 && (attributes >> 4) & 15 <= 10 && (attributes >> 8) & 7 <= 4, "attributes");
        attested[provider] = attributes;
        emit Attested(provider, attributes);
    }

    /// @inheritdoc IRewardRules
    function setMinVersion(uint32 version) external restricted {
        uint256 fromEra = _era() + UPGRADE_ERAS;
        _minVersions.push(fromEra.toUint48(), version);
        emit MinVersionSet(fromEra, version);
    }

    /// @inheritdoc IRewardRules
    function minVersion() external view returns (uint256 present, uint256 next, uint256 fromEra) {
        (, fromEra, next) = _minVersions.latestCheckpoint();
        present = _minVersions.upperLookup(_era().toUint48());
    }

    /// @inheritdoc IRewardRules
    function rulesAt(uint256 era) external view returns (EraRules memory) {
        return _rules[_versions.upperLookup(era.toUint48())];
    }

    /// @inheritdoc IRewardRules
    function emissionAt(uint256 era) external view returns (uint256) {
        uint256 i = _emission.length - 1;
        while (_emission[i].fromEra > era) --i;
        return _emission[i].perEra;
    }

    /// @inheritdoc IRewardRules
    function emission() external view returns (EmissionStep[] memory) {
        return _emission;
    }

    /// @inheritdoc IRewardRules
    function splitAt(uint256 era) external view returns (uint16[4] memory) {
        uint256 count = _splits.length;
        while (count != 0 && _splits[count - 1].fromEra > era) --count;
        if (count != 0 && _sum(_splits[count - 1].split) != 0) return _splits[count - 1].split;
        return _rules[_versions.upperLookup(era.toUint48())].split;
    }

    /// @inheritdoc IRewardRules
    function splits() external view returns (SplitStep[] memory) {
        return _splits;
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    function _store(uint256 fromEra, EraRules memory rules) private {
        _versions.push(fromEra.toUint48(), fromEra.toUint208());
        _rules[fromEra] = rules;
        emit RulesSet(fromEra, rules);
        EventBlocks.add(_eventBlocks, 0);
    }

    function _sum(uint16[4] memory split) private pure returns (uint256) {
        return uint256(split[0]) + split[1] + split[2] + split[3];
    }

    function _require(bool holds, string memory what) private pure {
        if (!holds) revert RewardRules_OutOfBounds(what);
    }
}
