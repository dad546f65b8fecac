// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {Case, CaseKind, ICases, MAX_EVIDENCE_BYTES} from "../interfaces/ICases.sol";
import {ICommittees, MotionState} from "../interfaces/ICommittees.sol";
import {SPON} from "../token/SPON.sol";

/// @title  Cases: deposits, verdicts and the voters' fee (SS-14)
/// @notice See ICases.
abstract contract Cases is ICases, AccessManaged {
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    struct Wiring {
        address authority;
        SPON token;
        ICommittees committees;
        address insurance;
        uint96 deposit;
    }

    uint96 private constant FEE_DIVISOR = 5;

    SPON internal immutable TOKEN;
    address internal immutable INSURANCE;
    ICommittees private immutable COMMITTEES;

    /// @inheritdoc ICases
    uint96 public deposit;
    /// @inheritdoc ICases
    uint256 public held;
    mapping(uint256 motion => Case) internal _cases;
    mapping(uint256 motion => mapping(address voter => bool)) private _collected;

    constructor(Wiring memory w) AccessManaged(w.authority) {
        (TOKEN, INSURANCE, COMMITTEES, deposit) = (w.token, w.insurance, w.committees, w.deposit);
    }

    /// @inheritdoc ICases
    // slither-disable-next-line reentrancy-no-eth
    function close(uint256 motion) external {
        (MotionState state, uint256 votes) = COMMITTEES.close(motion);
        Case storage c = _cases[motion];
        if (state == MotionState.Passed || state == MotionState.Rejected) {
            (c.fee, c.votes) = (c.deposit / FEE_DIVISOR, votes.toUint96());
        }
        uint96 rest = c.deposit - c.fee;
        if (state == MotionState.Passed) {
            _refundUpheld(motion, rest);
            c.result = _uphold(c).toUint96();
        } else {
            _release(state == MotionState.Rejected ? INSURANCE : c.filer, rest);
        }
        emit CaseClosed(motion, state, c.result);
    }

    /// @inheritdoc ICases
    function collect(uint256 motion, address voter) external returns (uint256 tokens) {
        tokens = feeOf(motion, voter);
        if (tokens == 0) revert Cases_NothingToCollect(voter);
        _recordCollection(motion, voter);
        emit FeeCollected(motion, voter, tokens);
        _release(voter, tokens);
    }

    /// @inheritdoc ICases
    function setDeposit(uint96 tokens) external restricted {
        deposit = tokens;
        emit DepositSet(tokens);
    }

    /// @inheritdoc ICases
    function caseOf(uint256 motion) external view returns (Case memory) {
        return _cases[motion];
    }

    /// @inheritdoc ICases
    function feeOf(uint256 motion, address voter) public view virtual returns (uint256) {
        return _voterFee(motion, voter);
    }

    /// @dev Gives the filer of an upheld case the rest of its deposit.
    function _refundUpheld(uint256 motion, uint96 tokens) internal virtual {
        _release(_cases[motion].filer, tokens);
    }

    /// @dev Afterwards `feeOf` is zero for this account.
    function _recordCollection(uint256 motion, address account) internal virtual {
        if (_collected[motion][account]) return;
        Case storage c = _cases[motion];
        c.fee -= _voterFee(motion, account).toUint96();
        c.votes -= COMMITTEES.votesOf(motion, account).toUint96();
        _collected[motion][account] = true;
    }

    /// @dev Must not revert, since the deposit waits for it.
    /// @return wei that were slashed or paid
    function _uphold(Case storage c) internal virtual returns (uint256);

    // slither-disable-next-line reentrancy-no-eth
    function _file(CaseKind kind, bytes32 subject, bytes32 detail, uint96 amount, string calldata evidence)
        internal
        returns (uint256 motion)
    {
        if (bytes(evidence).length == 0 || bytes(evidence).length > MAX_EVIDENCE_BYTES) {
            revert Cases_BadEvidence();
        }
        motion = COMMITTEES.open(false);
        Case storage c = _cases[motion];
        (c.filer, c.deposit, c.kind, c.amount) = (msg.sender, deposit, kind, amount);
        (c.subject, c.detail, c.evidence) = (subject, detail, evidence);
        emit CaseFiled(motion, msg.sender, subject, kind);
        _hold(deposit);
    }

    function _hold(uint256 tokens) internal {
        held += tokens;
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
    }

    function _release(address to, uint256 tokens) internal {
        held -= tokens;
        TOKEN.safeTransfer(to, tokens);
    }

    function _voterFee(uint256 motion, address voter) private view returns (uint256) {
        Case storage c = _cases[motion];
        if (c.votes == 0 || _collected[motion][voter]) return 0;
        return c.fee * COMMITTEES.votesOf(motion, voter) / c.votes;
    }
}
