// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {EraSummary, IEraManager} from "../interfaces/IEraManager.sol";
import {IEscrow} from "../interfaces/IEscrow.sol";
import {IOperatorSets, Quorum} from "../interfaces/IOperatorSets.sol";
import {IRewardRules} from "../interfaces/IRewardRules.sol";
import {BP} from "../lib/Bill.sol";
import {foundationOf} from "../lib/Foundation.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";
import {SPON} from "../token/SPON.sol";

/// @title  EraBudgets: closes eras and mints their rewards within the budget (SP-49, ST-12)
/// @notice See IEraManager. Only the latest closed era is stored. This contract holds its unpaid funds and
///         tips, and `reporterShares`.
abstract contract EraBudgets is IEraManager, Eras, EIP712 {
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    /// Classes of rewards, in the order of `EraRules.split`.
    uint256 internal constant LIVENESS = 0;
    uint256 internal constant BONUS = 1;
    uint256 internal constant LICENSES = 2;
    uint256 private constant FOUNDATION_CLASS = 3;
    uint256 private constant MAX_CARRIED_BUDGETS = 7;
    uint256 private constant MAX_LATE_ERAS = 7;
    /// A tip is at most a thousandth of the licenses' budget, and all of an era are at most a tenth.
    uint256 private constant TIP_DIVISOR = 1000;
    uint256 private constant ALL_TIPS_DIVISOR = 10;
    bytes32 private constant SUMMARY_TYPEHASH =
        keccak256("EraSummary(uint32 era,uint64 lastSlot,uint32 records,bytes32 root,uint128[3] totals)");

    SPON internal immutable TOKEN;
    IRewardRules internal immutable RULES;
    address internal immutable OPERATORS;
    IEscrow private immutable ESCROW;

    EraSummary internal _summary;
    /// The closed era before that of `_summary`.
    uint32 internal _previousEra;
    uint32 private _pending;
    uint40 private _pendingUntil;
    uint128[3] private _funds;
    uint128[3] private _left;
    /// @inheritdoc IEraManager
    uint128[3] public carried;
    /// @inheritdoc IEraManager
    uint256 public reporterShares;
    /// @inheritdoc IEraManager
    uint256 public tip;

    constructor(Wiring memory w) Eras(EraClock(w.clock)) EIP712("Ionosphere EraManager", "1") {
        (TOKEN, RULES, OPERATORS, ESCROW) = (SPON(w.token), IRewardRules(w.rules), w.operators, IEscrow(w.escrow));
    }

    /// @inheritdoc IEraManager
    function close(EraSummary calldata summary, Quorum calldata quorum) external {
        uint256 era = summary.era;
        if (era >= _era()) revert EraManager_EraNotOver(era, _era());
        if (era <= _summary.era) revert EraManager_Closed(era, _summary.era);
        if (era + MAX_LATE_ERAS < _era()) revert EraManager_TooLate(era, _era());
        if (_pending != 0 && block.timestamp < _pendingUntil) {
            revert EraManager_RecordsPending(_summary.era, _pending, _pendingUntil);
        }
        if (quorum.era < era) revert EraManager_WrongSet(era, quorum.era);
        IOperatorSets(OPERATORS).checkQuorum(summaryDigest(summary), quorum);

        uint256 unpaid = _left[LIVENESS] + _left[BONUS] + _left[LICENSES] + _pending * tip;
        (_previousEra, _pending) = (_summary.era, summary.records);
        _pendingUntil = (block.timestamp + CLOCK.LENGTH()).toUint40();
        _summary = summary;
        (uint256 minted, uint256 foundation) = _fund(summary);
        emit EraClosed(era, summary, _funds, foundation, minted, unpaid);
        _addEventBlock(era);
        TOKEN.burn(unpaid);
        TOKEN.mint(address(this), minted);
        TOKEN.safeTransfer(foundationOf(ESCROW), foundation);
        _payTips(1);
    }

    /// @inheritdoc IEraManager
    function summaryDigest(EraSummary calldata s) public view returns (bytes32) {
        bytes32 totals = keccak256(abi.encode(s.totals));
        return _hashTypedDataV4(keccak256(abi.encode(SUMMARY_TYPEHASH, s.era, s.lastSlot, s.records, s.root, totals)));
    }

    /// @inheritdoc IEraManager
    function latest() external view returns (EraSummary memory, uint128[3] memory, uint128[3] memory, uint256) {
        return (_summary, _funds, _left, _pending);
    }

    /// @dev Lists the present block as one with events of this era.
    function _addEventBlock(uint256 era) internal virtual;

    /// @dev Encoded records of both kinds and pairs of hashes all differ in length, so none can pass for another.
    function _accept(bytes memory record, bytes32[] calldata proof) internal {
        if (!MerkleProof.verifyCalldata(proof, _summary.root, keccak256(record))) {
            revert EraManager_BadProof(_summary.era);
        }
        --_pending;
    }

    /// @dev Pays the caller for so many records, or for the closing.
    function _payTips(uint256 count) internal {
        if (count * tip == 0) return;
        emit KeeperPaid(msg.sender, _summary.era, count * tip);
        TOKEN.safeTransfer(msg.sender, count * tip);
    }

    /// @dev The part of a class's funds that belongs to this part of its total. It stays within the funds, also if the
    ///      quorum signed too small a total.
    function _spend(uint256 class, uint256 part) internal returns (uint256 tokens) {
        if (_summary.totals[class] == 0) return 0;
        tokens = Math.min(_scaled(class, part), _left[class]);
        _left[class] -= tokens.toUint128();
    }

    function _scaled(uint256 class, uint256 part) internal view returns (uint256) {
        uint256 total = _summary.totals[class];
        return total == 0 ? part : part * _funds[class] / total;
    }

    /// @dev Near SPON's cap or mint limit the tips and then the classes get what can be minted, in their order.
    function _fund(EraSummary calldata summary) private returns (uint256 minted, uint256 foundation) {
        uint256 emission = RULES.emissionAt(summary.era);
        uint16[4] memory split = RULES.splitAt(summary.era);
        uint256 room = TOKEN.mintable();
        uint256 tips = minted = _fundTips(summary.records, Math.min(emission * split[LICENSES] / BP, room));
        for (uint256 class; class < FOUNDATION_CLASS; ++class) {
            uint256 budget = emission * split[class] / BP;
            uint256 total = summary.totals[class];
            uint256 funds = budget + carried[class] - (class == LICENSES ? tips : 0);
            carried[class] = total == 0 ? Math.min(funds, MAX_CARRIED_BUDGETS * budget).toUint128() : 0;
            // Providers earn fixed rates; licenses share their whole budget.
            if (class != LICENSES || total == 0) funds = Math.min(funds, total);
            funds = Math.min(funds, room - minted);
            minted += funds;
            if (class == LICENSES && total != 0) {
                funds += reporterShares;
                reporterShares = 0;
            }
            _funds[class] = _left[class] = funds.toUint128();
        }
        foundation = Math.min(emission * split[FOUNDATION_CLASS] / BP, room - minted);
        minted += foundation;
    }

    /// @return wei for the closing and for each record
    function _fundTips(uint256 records, uint256 budget) private returns (uint256) {
        tip = records == 0 ? 0 : budget / Math.max(TIP_DIVISOR, ALL_TIPS_DIVISOR * (records + 1));
        return tip * (records + 1);
    }
}
