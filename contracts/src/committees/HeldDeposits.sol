// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {Case, CaseKind, ICases, IHeldDeposits} from "../interfaces/ICases.sol";
import {Cases} from "./Cases.sol";
import {RecentSum} from "./RecentSum.sol";

/// @title  HeldDeposits: a mark or a flag that governance undoes costs its filer the deposit (SS-11, SS-14)
/// @notice See IHeldDeposits.
abstract contract HeldDeposits is IHeldDeposits, Cases {
    using RecentSum for RecentSum.Sum;
    using SafeCast for uint256;

    struct HeldDeposit {
        uint96 tokens; // wei; 0 once they are collected
        uint40 until; // unix seconds
        uint32 nextOverruling; // the index that its subject's first later overruling has, or will have
    }

    /// Longer than a vote of the network that begins some days late.
    uint256 private constant HOLDING_TIME = 14 days;

    mapping(uint256 motion => HeldDeposit) private _deposits;
    mapping(bytes32 subject => RecentSum.Sum) private _atRisk;
    mapping(bytes32 subject => uint40[] times) private _overrulings;

    /// @inheritdoc IHeldDeposits
    function heldDepositOf(uint256 motion) public view returns (uint256 tokens, uint256 until, bool isLost) {
        HeldDeposit storage d = _deposits[motion];
        uint40[] storage times = _overrulings[_cases[motion].subject];
        isLost = d.nextOverruling < times.length && times[d.nextOverruling] < d.until;
        return (d.tokens, d.until, isLost);
    }

    /// @inheritdoc ICases
    function feeOf(uint256 motion, address voter) public view override returns (uint256) {
        return super.feeOf(motion, voter) + _dueDeposit(motion, voter);
    }

    /// @dev Gives insurance the deposits that are held for this provider or function.
    function _overrule(bytes32 subject) internal {
        uint256 tokens = _atRisk[subject].youngerThan(HOLDING_TIME);
        _atRisk[subject].clear();
        _overrulings[subject].push(block.timestamp.toUint40());
        emit DepositsForfeited(subject, tokens);
        _release(INSURANCE, tokens);
    }

    function _refundUpheld(uint256 motion, uint96 tokens) internal override {
        Case storage c = _cases[motion];
        if (c.kind != CaseKind.Complaint && c.kind != CaseKind.Flag) return super._refundUpheld(motion, tokens);
        uint40 until = (block.timestamp + HOLDING_TIME).toUint40();
        _deposits[motion] = HeldDeposit(tokens, until, _overrulings[c.subject].length.toUint32());
        _atRisk[c.subject].add(tokens);
    }

    function _recordCollection(uint256 motion, address account) internal override {
        if (_dueDeposit(motion, account) != 0) delete _deposits[motion];
        super._recordCollection(motion, account);
    }

    function _dueDeposit(uint256 motion, address account) private view returns (uint256) {
        (uint256 tokens, uint256 until, bool isLost) = heldDepositOf(motion);
        bool isDue = account == _cases[motion].filer && block.timestamp >= until && !isLost;
        return isDue ? tokens : 0;
    }
}
