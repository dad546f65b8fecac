// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ITrafficPool} from "../interfaces/ITrafficPool.sol";
import {IUsageBook} from "../interfaces/IUsageBook.sol";

/// @title  TrafficPool: returns a share of traffic payments to the providers with the most traffic (SR-6, SB-4, SB-8)
/// @notice See ITrafficPool. UsageBook credits the pool's ledger in Escrow, and counts each provider's traffic.
contract TrafficPool is ITrafficPool, AccessManaged, ReentrancyGuardTransient {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    uint256 private constant BOARD = 100;
    uint256 private constant MIN_CYCLE = 1 minutes;
    uint256 private constant MAX_CYCLE = 30 days;

    /// @dev Sums since the beginning, like those of `IUsageBook.trafficOf`.
    struct Standing {
        uint128 rewardedTraffic;
        uint128 won;
        uint128 claimed;
    }

    struct Pool {
        uint216 unclaimed;
        uint40 closedAt;
        BoardEntry[] board;
    }

    IEscrow private immutable ESCROW;
    IUsageBook private immutable BOOK;

    /// @inheritdoc ITrafficPool
    uint256 public cycle = 10 minutes;
    mapping(uint256 token => Pool) private _pools;
    mapping(uint256 token => mapping(uint256 provider => Standing)) private _standings;

    constructor(address authority, IEscrow escrow, IUsageBook book) AccessManaged(authority) {
        (ESCROW, BOOK) = (escrow, book);
    }

    /// @inheritdoc ITrafficPool
    function setCycle(uint256 cycle_) external restricted {
        if (cycle_ < MIN_CYCLE || cycle_ > MAX_CYCLE) revert TrafficPool_BadCycle(cycle_);
        cycle = cycle_;
        emit CycleSet(cycle_);
    }

    /// @inheritdoc ITrafficPool
    function enter(uint256 token, uint256 provider) external {
        (uint256 traffic, uint256 credit,) = standingOf(token, provider);
        if (traffic == 0 || credit == 0) revert TrafficPool_NoTraffic(token, provider);
        BoardEntry[] storage board = _pools[token].board;
        BoardEntry memory entry = BoardEntry(provider.toUint64(), traffic.toUint192());
        emit Entered(token, provider, traffic);
        uint256 lowest;
        for (uint256 i; i < board.length; ++i) {
            if (board[i].provider == provider) {
                board[i] = entry;
                return;
            }
            if (board[i].traffic < board[lowest].traffic) lowest = i;
        }
        if (board.length < BOARD) board.push(entry);
        else if (board[lowest].traffic < traffic) board[lowest] = entry;
        else revert TrafficPool_BoardFull(token, board[lowest].traffic);
    }

    /// @inheritdoc ITrafficPool
    function closeCycle(uint256 token) external nonReentrant {
        Pool storage pool = _pools[token];
        if (block.timestamp < pool.closedAt + cycle) revert TrafficPool_TooEarly(pool.closedAt + cycle);
        BoardEntry[] memory board = pool.board;
        if (board.length == 0) revert TrafficPool_BoardEmpty(token);
        uint256 amount = poolOf(token);
        uint256 total;
        for (uint256 i; i < board.length; ++i) {
            (uint256 traffic,,) = standingOf(token, board[i].provider);
            total += traffic;
        }
        uint256 awarded;
        for (uint256 i; i < board.length; ++i) {
            awarded += _award(token, board[i].provider, amount, total);
        }
        (pool.unclaimed, pool.closedAt) = (pool.unclaimed + awarded.toUint216(), block.timestamp.toUint40());
        delete pool.board;
        emit CycleClosed(token, amount, total);
    }

    /// @inheritdoc ITrafficPool
    function claim(uint256 token, uint256 provider) external nonReentrant returns (uint256 amount) {
        Standing storage standing = _standings[token][provider];
        amount = standing.won - standing.claimed;
        if (amount == 0) revert TrafficPool_NoPrize(token, provider);
        standing.claimed = standing.won;
        _pools[token].unclaimed -= amount.toUint216();
        address to = ESCROW.payoutOf(provider);
        emit PrizeClaimed(token, provider, to, amount);
        if (_ledger(token) != 0) ESCROW.cashOut(uint160(address(this)), token);
        IERC20(ESCROW.assetOf(token)).safeTransfer(to, amount);
    }

    /// @inheritdoc ITrafficPool
    function boardOf(uint256 token) external view returns (BoardEntry[] memory) {
        return _pools[token].board;
    }

    /// @inheritdoc ITrafficPool
    function poolOf(uint256 token) public view returns (uint256 amount) {
        return _ledger(token) + IERC20(ESCROW.assetOf(token)).balanceOf(address(this)) - _pools[token].unclaimed;
    }

    /// @inheritdoc ITrafficPool
    function standingOf(uint256 token, uint256 provider)
        public
        view
        returns (uint256 traffic, uint256 credit, uint256 unclaimed)
    {
        (uint256 paid, uint256 contributed) = BOOK.trafficOf(token, provider);
        Standing storage standing = _standings[token][provider];
        return (paid - standing.rewardedTraffic, contributed - standing.won, standing.won - standing.claimed);
    }

    /// @dev A prize is below the credit if the board's channels have different shares. The traffic is then reset in
    ///      proportion, so that the provider can win the rest later.
    function _award(uint256 token, uint256 provider, uint256 amount, uint256 total) private returns (uint256 prize) {
        (uint256 traffic, uint256 credit,) = standingOf(token, provider);
        prize = Math.min(Math.mulDiv(amount, traffic, total), credit);
        Standing storage standing = _standings[token][provider];
        standing.rewardedTraffic += Math.mulDiv(traffic, prize, credit).toUint128();
        standing.won += prize.toUint128();
        emit PrizeWon(token, provider, traffic, prize);
    }

    function _ledger(uint256 token) private view returns (uint256 net) {
        (net,) = ESCROW.ledgerOf(uint160(address(this)), token);
    }
}
