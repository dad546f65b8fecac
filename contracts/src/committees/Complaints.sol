// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {LibString} from "solady/utils/LibString.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {Case, CaseKind, IComplaints} from "../interfaces/ICases.sol";
import {FunctionVersion, IFunctionBook} from "../interfaces/IFunctionBook.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {Cases} from "./Cases.sol";
import {HeldDeposits} from "./HeldDeposits.sol";
import {RecentSum} from "./RecentSum.sol";

/// @title  Complaints about providers (SS-14)
/// @notice See IComplaints.
contract Complaints is IComplaints, HeldDeposits {
    using RecentSum for RecentSum.Sum;

    uint256 private constant MARK_LIFE = 180 days;
    uint256 private constant MAX_SLASH_BP = 2000;

    IFunctionBook private immutable BOOK;
    IProviderRegistry private immutable REGISTRY;
    IArbiter private immutable ARBITER;
    IStakingManager private immutable STAKING;

    mapping(uint256 provider => RecentSum.Sum) private _marks;

    constructor(
        Wiring memory w,
        IFunctionBook book,
        IProviderRegistry registry,
        IArbiter arbiter,
        IStakingManager staking
    ) Cases(w) {
        (BOOK, REGISTRY, ARBITER, STAKING) = (book, registry, arbiter, staking);
    }

    /// @inheritdoc IComplaints
    function complain(uint256 provider, bytes32 version, bytes calldata definition, uint16 bp, string calldata evidence)
        external
        returns (uint256)
    {
        if (provider == 0 || provider > REGISTRY.providerCount()) revert Cases_UnknownSubject(bytes32(provider));
        if (bp > MAX_SLASH_BP || (bp != 0 && !_canBeReplayed(provider, version, definition))) {
            revert Complaints_NotSlashable();
        }
        return _file(CaseKind.Complaint, bytes32(provider), version, bp, evidence);
    }

    /// @inheritdoc IComplaints
    function eraseMarks(uint256 provider) external restricted {
        _marks[provider].clear();
        emit MarksErased(provider);
        _overrule(bytes32(provider));
    }

    /// @inheritdoc IComplaints
    function marksOf(uint256 provider) external view returns (uint256) {
        return _marks[provider].youngerThan(MARK_LIFE);
    }

    /// @inheritdoc IComplaints
    function markLife() external pure returns (uint256) {
        return MARK_LIFE;
    }

    /// @dev A judge that is frozen or dismissed leaves only the mark.
    function _uphold(Case storage c) internal override returns (uint256) {
        uint256 provider = uint256(c.subject);
        _marks[provider].add(1);
        uint256 from = ARBITER.judgeFrom(address(this));
        if (c.amount == 0 || from == 0 || block.timestamp < from) return 0;
        uint256 wanted = STAKING.slashableOf(provider) * c.amount / BP;
        bytes memory seize = abi.encodeCall(IStakingManager.seize, (provider, wanted, "complaint", true));
        return abi.decode(ARBITER.execute(address(STAKING), seize), (uint256));
    }

    /// @dev Nodes join only definitions in JSON without unknown or repeated keys, and a text in JSON has no bare quote.
    ///      So these parts cannot be anything else.
    function _canBeReplayed(uint256 provider, bytes32 version, bytes calldata definition)
        private
        view
        returns (bool isNode)
    {
        FunctionVersion memory v = BOOK.versionOf(version);
        for (uint256 i; i < v.nodes.length; ++i) {
            if (v.nodes[i].provider == provider) isNode = true;
        }
        string memory text = string(definition);
        return isNode && v.startsAt != 0 && keccak256(definition) == v.definition
            && LibString.contains(text, '"code":{"wasm":') && LibString.contains(text, '"hosts":[],"secrets":[]');
    }
}
