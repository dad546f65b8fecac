// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IArbiter, Seizure} from "../interfaces/IArbiter.sol";
import {
    BACKING_PERIOD,
    FunctionCall,
    FunctionNode,
    FunctionVersion,
    IFunctionBook
} from "../interfaces/IFunctionBook.sol";
import {IFunctionJudge, SignedReveal} from "../interfaces/IFunctionJudge.sol";
import {IPenalties} from "../interfaces/IPenalties.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {FunctionSignatures} from "./FunctionSignatures.sol";

/// @title  FunctionJudge: slashes false reveals (SS-2, SS-12)
/// @notice See IFunctionJudge.
contract FunctionJudge is IFunctionJudge, AccessManaged {
    using SafeCast for uint256;

    bytes32 private constant REVEAL_TYPE = keccak256(
        "Reveal(bytes32 call,bytes32 commitment,bytes32 appSalt,bytes32 nodeSalt,bytes32 answer,bytes32 list)"
    );
    uint256 private constant FIRST_RATE = 500;
    uint256 private constant MAX_DOUBLINGS = 4;
    uint256 private constant WINDOW = 730 days;
    /// @dev A replaced key and a withdrawn pledge answer for further calls as long as the book may count their stake.
    uint256 private constant NOTICE = BACKING_PERIOD;
    /// @dev Leaves time for a proof that comes a day late, after a day without blocks.
    uint256 private constant EVIDENCE_LIFE = 3 days;

    struct Record {
        uint40 slashedAt;
        uint8 doublings; // of the next slash, until a window has passed
    }

    IFunctionBook private immutable BOOK;
    IArbiter private immutable ARBITER;
    IStakingManager private immutable STAKING;
    IProviderRegistry private immutable REGISTRY;
    /// @dev Has no code in a market without rewards.
    IPenalties private immutable PENALTIES;

    /// @inheritdoc IFunctionJudge
    address public insurance;
    mapping(uint256 provider => Record) private _records;
    /// @inheritdoc IFunctionJudge
    mapping(uint256 provider => uint256) public pledgedUntil;

    constructor(
        address authority,
        IFunctionBook book,
        IArbiter arbiter,
        IStakingManager staking,
        IProviderRegistry registry,
        IPenalties penalties
    ) AccessManaged(authority) {
        (BOOK, ARBITER, STAKING, REGISTRY, PENALTIES) = (book, arbiter, staking, registry, penalties);
    }

    /// @inheritdoc IFunctionJudge
    function slash(FunctionCall calldata call, uint256 node, SignedReveal calldata reveal) external {
        FunctionVersion memory version = BOOK.versionOf(call.version);
        if (node >= version.nodes.length) revert FunctionJudge_BadSignature();
        FunctionNode memory n = version.nodes[node];
        bytes32 callId = keccak256(abi.encode(call));
        _requireFalse(callId, n.key, reveal);
        if (!_counts(n, call.time)) revert FunctionJudge_DoesNotCount();

        uint256 doublings = _doublings(n.provider);
        _records[n.provider] = Record(block.timestamp.toUint40(), Math.min(doublings + 1, MAX_DOUBLINGS).toUint8());
        uint256 bp = FIRST_RATE << doublings;
        uint256 wanted = STAKING.slashableOf(n.provider) * bp / BP;
        bytes memory seize = abi.encodeCall(IStakingManager.seize, (n.provider, wanted, "false reveal", true));
        uint256 tokens = abi.decode(ARBITER.execute(address(STAKING), seize), (uint256));
        emit NodeSlashed(n.provider, version.id, callId, bp, tokens);
    }

    /// @inheritdoc IFunctionJudge
    function setPledged(uint256 provider, bool pledged) external {
        if (REGISTRY.ownerOf(provider) != msg.sender) revert FunctionJudge_NotOwner(msg.sender);
        uint256 until = pledged ? type(uint256).max : Math.min(pledgedUntil[provider], block.timestamp + NOTICE);
        pledgedUntil[provider] = until;
        emit PledgeSet(provider, until);
    }

    /// @inheritdoc IFunctionJudge
    function retire(uint256 provider, address key) external {
        if (REGISTRY.ownerOf(provider) != msg.sender) revert FunctionJudge_NotOwner(msg.sender);
        if (REGISTRY.hotKeyOf(provider) == key) revert FunctionJudge_KeyInUse(key);
        emit KeyRetired(provider, key, _retiredFrom(provider, key));
    }

    /// @inheritdoc IFunctionJudge
    // slither-disable-next-line unused-return
    function release(uint256 seizure) external {
        Seizure memory s = ARBITER.seizureOf(seizure);
        // Penalties files the claims of tenants with any judge's seizure, and pays them when it releases that.
        bool isClaimed = address(PENALTIES).code.length != 0 && PENALTIES.claimsOf(seizure) != 0;
        if (s.judge != address(this) || isClaimed) revert FunctionJudge_OtherJudge(seizure);
        // SPON refuses a transfer to zero, even of nothing.
        if (insurance == address(0)) ARBITER.release(seizure, address(this), 0);
        else ARBITER.release(seizure, insurance, s.tokens / 2);
    }

    /// @inheritdoc IFunctionJudge
    function setInsurance(address insurance_) external restricted {
        insurance = insurance_;
        emit InsuranceSet(insurance_);
    }

    /// @inheritdoc IFunctionJudge
    function rateOf(uint256 provider) external view returns (uint256) {
        return FIRST_RATE << _doublings(provider);
    }

    /// @inheritdoc IFunctionJudge
    function slashedAt(uint256 provider) external view returns (uint256) {
        return _records[provider].slashedAt;
    }

    function _requireFalse(bytes32 call, address key, SignedReveal calldata r) private view {
        bytes32 hash = keccak256(abi.encode(REVEAL_TYPE, call, r.commitment, r.appSalt, r.nodeSalt, r.answer, r.list));
        if (!FunctionSignatures.isBy(key, FunctionSignatures.digest(address(BOOK), hash), r.signature)) {
            revert FunctionJudge_BadSignature();
        }
        if (keccak256(abi.encode(key, r.appSalt, r.nodeSalt, r.answer)) == r.commitment) {
            revert FunctionJudge_RevealIsTrue();
        }
    }

    /// @dev Pledge and key count as of the call's time, so a liar gains nothing by ending them afterwards. A thief can
    ///      sign any time, and is stopped by the expiry of evidence.
    function _counts(FunctionNode memory n, uint256 callTime) private view returns (bool) {
        if (callTime > block.timestamp || block.timestamp > callTime + EVIDENCE_LIFE) return false;
        // Faults from before the latest slash do not count again, so one bug climbs one step.
        if (callTime <= _records[n.provider].slashedAt) return false;
        if (callTime >= pledgedUntil[n.provider]) return false;
        return REGISTRY.hotKeyOf(n.provider) == n.key || callTime < _retiredFrom(n.provider, n.key);
    }

    function _retiredFrom(uint256 provider, address key) private view returns (uint256) {
        return REGISTRY.keyReplacedAt(provider, key) + NOTICE;
    }

    function _doublings(uint256 provider) private view returns (uint256) {
        Record memory record = _records[provider];
        return Math.saturatingSub(record.doublings, (block.timestamp - record.slashedAt) / WINDOW);
    }
}
