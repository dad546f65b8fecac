// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IAppMining, MiningRound} from "../interfaces/IAppMining.sol";
import {ICommittees, MotionState} from "../interfaces/ICommittees.sol";
import {IFunctionBook} from "../interfaces/IFunctionBook.sol";
import {SPON} from "../token/SPON.sol";
import {Pool} from "./Pool.sol";

/// @title  AppMining: a committee shares a pool among functions (SS-15)
/// @notice See IAppMining.
contract AppMining is IAppMining, Pool {
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    uint256 private constant PERIOD = 30 days;
    /// A payment counts for up to a seventh longer, which is still less than a period.
    uint256 private constant LIMIT_WINDOW = 26 days;
    /// Votes for further functions count, but `roundOf` does not list them.
    uint256 private constant MAX_LISTED = 200;

    SPON private immutable TOKEN;
    ICommittees private immutable COMMITTEES;
    IFunctionBook private immutable BOOK;

    /// @inheritdoc IAppMining
    uint256 public nextAt;
    /// @inheritdoc IAppMining
    mapping(uint256 round => mapping(bytes32 id => uint256)) public votesFor;
    uint256 private _unpaid;
    mapping(uint256 round => MiningRound) private _rounds;
    mapping(uint256 round => mapping(bytes32 id => bool)) private _isPaid;

    constructor(address authority, SPON token, ICommittees committees, IFunctionBook book, uint96 limit_)
        AccessManaged(authority)
        Pool(token, limit_, LIMIT_WINDOW)
    {
        (TOKEN, COMMITTEES, BOOK) = (token, committees, book);
    }

    /// @inheritdoc IAppMining
    function open() external returns (uint256) {
        if (block.timestamp < nextAt) revert AppMining_TooEarly(nextAt);
        nextAt = block.timestamp + PERIOD;
        return COMMITTEES.open(true);
    }

    /// @inheritdoc IAppMining
    // slither-disable-next-line reentrancy-no-eth
    function vote(uint256 round, bytes32 id) external {
        if (BOOK.functionOf(id).owner == address(0)) revert AppMining_UnknownFunction(id);
        uint256 votes = COMMITTEES.voteFor(round, msg.sender);
        bytes32[] storage listed = _rounds[round].functions;
        if (votesFor[round][id] == 0 && listed.length < MAX_LISTED) listed.push(id);
        votesFor[round][id] += votes;
        emit MiningVoted(round, id, msg.sender, votes);
    }

    /// @inheritdoc IAppMining
    // slither-disable-next-line reentrancy-no-eth
    function close(uint256 round) external {
        (MotionState state, uint256 votes) = COMMITTEES.close(round);
        uint256 tokens = state == MotionState.Passed ? _spend(type(uint256).max) : 0;
        (_rounds[round].tokens, _rounds[round].votes) = (tokens.toUint96(), votes.toUint96());
        _unpaid += tokens;
        emit RoundClosed(round, tokens);
    }

    /// @inheritdoc IAppMining
    function pay(uint256 round, bytes32 id) external returns (uint256 tokens) {
        tokens = dueOf(round, id);
        if (tokens == 0) revert AppMining_NothingToPay(id);
        _isPaid[round][id] = true;
        _rounds[round].tokens -= tokens.toUint96();
        _rounds[round].votes -= votesFor[round][id].toUint96();
        _unpaid -= tokens;
        address owner = BOOK.functionOf(id).owner;
        emit AppPaid(round, id, owner, tokens);
        TOKEN.safeTransfer(owner, tokens);
    }

    /// @inheritdoc IAppMining
    function roundOf(uint256 round) external view returns (MiningRound memory) {
        return _rounds[round];
    }

    /// @inheritdoc IAppMining
    function dueOf(uint256 round, bytes32 id) public view returns (uint256) {
        MiningRound storage r = _rounds[round];
        return r.tokens == 0 || _isPaid[round][id] ? 0 : r.tokens * votesFor[round][id] / r.votes;
    }

    function _owed() internal view override returns (uint256) {
        return _unpaid;
    }
}
