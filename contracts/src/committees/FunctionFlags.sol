// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {EnumerableSet} from "@openzeppelin/contracts/utils/structs/EnumerableSet.sol";

import {Case, CaseKind, FunctionStanding, IFunctionFlags} from "../interfaces/ICases.sol";
import {FunctionVersion, IFunctionBook} from "../interfaces/IFunctionBook.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {Cases} from "./Cases.sol";
import {HeldDeposits} from "./HeldDeposits.sol";

/// @title  FunctionFlags: banned activities, and flags, bonds, source and ratings of functions (SS-10, SS-11)
/// @notice See IFunctionFlags. Bonds count as `held`.
contract FunctionFlags is IFunctionFlags, HeldDeposits {
    using EnumerableSet for EnumerableSet.Bytes32Set;

    /// Longer than a case, and than a vote of the network that lifts a wrong flag.
    uint40 private constant NOTICE = 14 days;
    uint256 private constant MAX_STARS = 5;

    IFunctionBook private immutable BOOK;
    IProviderRegistry private immutable REGISTRY;

    /// @inheritdoc IFunctionFlags
    mapping(bytes32 definition => bool) public isOpenSource;
    EnumerableSet.Bytes32Set private _banned;
    mapping(bytes32 id => FunctionStanding) private _standings;
    mapping(bytes32 id => mapping(uint256 provider => uint8)) private _stars;

    constructor(Wiring memory w, IFunctionBook book, IProviderRegistry registry) Cases(w) {
        (BOOK, REGISTRY) = (book, registry);
        _setBanned("ddos", true);
        _setBanned("phishing", true);
        _setBanned("man-in-the-middle", true);
    }

    /// @inheritdoc IFunctionFlags
    function report(bytes32 id, bytes32 activity, string calldata evidence) external returns (uint256) {
        if (BOOK.functionOf(id).owner == address(0)) revert Cases_UnknownSubject(id);
        if (activity != 0 && !_banned.contains(activity)) revert FunctionFlags_NotBanned(activity);
        return _file(activity == 0 ? CaseKind.Unflag : CaseKind.Flag, id, activity, 0, evidence);
    }

    /// @inheritdoc IFunctionFlags
    function claimSource(bytes32 version, string calldata evidence) external returns (uint256) {
        bytes32 definition = BOOK.versionOf(version).definition;
        if (definition == 0) revert Cases_UnknownSubject(version);
        return _file(CaseKind.Source, definition, version, 0, evidence);
    }

    /// @inheritdoc IFunctionFlags
    function proposeBan(bytes32 activity, bool banned, string calldata evidence) external returns (uint256) {
        if (activity == 0) revert Cases_UnknownSubject(activity);
        return _file(banned ? CaseKind.Ban : CaseKind.Unban, activity, 0, 0, evidence);
    }

    /// @inheritdoc IFunctionFlags
    function lift(bytes32 id) external restricted {
        _setFlag(id, 0);
        _overrule(id);
    }

    /// @inheritdoc IFunctionFlags
    function bond(bytes32 id, uint96 tokens) external {
        FunctionStanding storage s = _own(id);
        if (s.flag != 0) revert FunctionFlags_Flagged(s.flag);
        _setBond(id, s.bond + tokens, 0);
        _hold(tokens);
    }

    /// @inheritdoc IFunctionFlags
    function unbond(bytes32 id) external {
        FunctionStanding storage s = _own(id);
        if (s.unbondsAt == 0) _setBond(id, s.bond, _now() + NOTICE);
    }

    /// @inheritdoc IFunctionFlags
    function withdrawBond(bytes32 id) external {
        FunctionStanding memory s = _own(id);
        if (s.flag != 0) revert FunctionFlags_Flagged(s.flag);
        if (s.unbondsAt == 0 || block.timestamp < s.unbondsAt) revert FunctionFlags_TooEarly(s.unbondsAt);
        _setBond(id, 0, 0);
        _release(msg.sender, s.bond);
    }

    /// @inheritdoc IFunctionFlags
    function forfeit(bytes32 id) external {
        FunctionStanding memory s = _standings[id];
        uint256 from = s.flag == 0 ? 0 : s.flaggedAt + NOTICE;
        if (from == 0 || block.timestamp < from) revert FunctionFlags_TooEarly(from);
        _setBond(id, 0, 0);
        emit BondForfeited(id, s.bond);
        _release(INSURANCE, s.bond);
    }

    /// @inheritdoc IFunctionFlags
    function rate(bytes32 version, uint256 node, uint8 stars) external {
        FunctionVersion memory v = BOOK.versionOf(version);
        uint256 provider = node < v.nodes.length ? v.nodes[node].provider : 0;
        if (provider == 0 || (msg.sender != REGISTRY.ownerOf(provider) && msg.sender != REGISTRY.hotKeyOf(provider))) {
            revert FunctionFlags_NotNode(msg.sender);
        }
        if (stars == 0 || stars > MAX_STARS) revert FunctionFlags_BadStars(stars);
        (FunctionStanding storage s, uint8 earlier) = (_standings[v.id], _stars[v.id][provider]);
        if (earlier == 0) ++s.ratings;
        (s.stars, _stars[v.id][provider]) = (s.stars + stars - earlier, stars);
        emit FunctionRated(v.id, provider, stars);
    }

    /// @inheritdoc IFunctionFlags
    function standingOf(bytes32 id) external view returns (FunctionStanding memory) {
        return _standings[id];
    }

    /// @inheritdoc IFunctionFlags
    function bannedActivities() external view returns (bytes32[] memory) {
        return _banned.values();
    }

    function _uphold(Case storage c) internal override returns (uint256) {
        if (c.kind == CaseKind.Source) {
            isOpenSource[c.subject] = true;
            emit SourceAttested(c.subject);
        } else if (c.kind == CaseKind.Flag || c.kind == CaseKind.Unflag) {
            _setFlag(c.subject, c.detail);
        } else {
            _setBanned(c.subject, c.kind == CaseKind.Ban);
        }
        return 0;
    }

    function _setBanned(bytes32 activity, bool banned) private {
        if (banned ? _banned.add(activity) : _banned.remove(activity)) emit BanSet(activity, banned);
    }

    /// @dev A second flag does not put the forfeit off.
    function _setFlag(bytes32 id, bytes32 activity) private {
        FunctionStanding storage s = _standings[id];
        if (s.flag == 0) s.flaggedAt = _now();
        s.flag = activity;
        emit FlagSet(id, activity);
    }

    function _setBond(bytes32 id, uint96 tokens, uint40 unbondsAt) private {
        (_standings[id].bond, _standings[id].unbondsAt) = (tokens, unbondsAt);
        emit BondChanged(id, tokens, unbondsAt);
    }

    function _own(bytes32 id) private view returns (FunctionStanding storage) {
        if (msg.sender != BOOK.functionOf(id).owner) revert FunctionFlags_NotOwner(msg.sender);
        return _standings[id];
    }

    function _now() private view returns (uint40) {
        return uint40(block.timestamp);
    }
}
