// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IArbiter, Seizure} from "../interfaces/IArbiter.sol";
import {FunctionCall, FunctionNode, FunctionVersion, IFunctionBook} from "../interfaces/IFunctionBook.sol";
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
    uint256 private constant RETIREMENT = 1 days;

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
    mapping(uint256 provider => mapping(address key => uint256)) private _retiredFrom;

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
        // Faults from before the latest slash do not count again, so one bug climbs one step.
        if (call.time <= _records[n.provider].slashedAt || call.time > block.timestamp || _isRetired(n)) {
            revert FunctionJudge_DoesNotCount();
        }

        uint256 doublings = _doublings(n.provider);
        _records[n.provider] = Record(block.timestamp.toUint40(), Math.min(doublings + 1, MAX_DOUBLINGS).toUint8());
        uint256 bp = FIRST_RATE << doublings;
        uint256 wanted = STAKING.slashableOf(n.provider) * bp / BP;
        bytes memory seize = abi.encodeCall(IStakingManager.seize, (n.provider, wanted, "false reveal", true));
        uint256 tokens = abi.decode(ARBITER.execute(address(STAKING), seize), (uint256));
        emit NodeSlashed(n.provider, version.id, callId, bp, tokens);
    }

    /// @inheritdoc IFunctionJudge
    function retire(uint256 provider, address key) external {
        if (REGISTRY.ownerOf(provider) != msg.sender) revert FunctionJudge_NotOwner(msg.sender);
        if (REGISTRY.hotKeyOf(provider) == key) revert FunctionJudge_KeyInUse(key);
        _retiredFrom[provider][key] = block.timestamp + RETIREMENT;
        emit KeyRetired(provider, key, block.timestamp + RETIREMENT);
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

    function _isRetired(FunctionNode memory n) private view returns (bool) {
        uint256 from = _retiredFrom[n.provider][n.key];
        return from != 0 && block.timestamp >= from && REGISTRY.hotKeyOf(n.provider) != n.key;
    }

    function _doublings(uint256 provider) private view returns (uint256) {
        Record memory record = _records[provider];
        return Math.saturatingSub(record.doublings, (block.timestamp - record.slashedAt) / WINDOW);
    }
}
