// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Match, Result, Share} from "../../src/interfaces/IMatchTaskManager.sol";
import {Quorum} from "../../src/interfaces/IOperatorSets.sol";
import {Lease0, Lease1} from "../../src/lib/LeaseWord.sol";
import {Bid, LeaseState} from "../../src/lib/Types.sol";
import {MatchMessage} from "../../src/matching/MatchMessage.sol";
import {Accuser} from "./Accuser.sol";

/// @title  WrongActions: dishonest operators form a quorum and sign wrong matches; some are challenged and punished
/// @notice They have so much weight that the unpunished ones are still a quorum. Honest operators never sign these
///         matches.
abstract contract WrongActions is Accuser {
    uint256 internal constant DISHONEST_STAKE = 100_000e18;

    struct Wrong {
        uint256 order;
        Bid bid;
        bytes32 seed;
        bytes32 digest;
        uint256 era;
        uint256 silent;
        bytes nonSigners;
        bool challenged;
    }

    Wrong[] private _wrongs;
    mapping(uint256 order => mapping(uint256 operator => bool)) private _wasPunished;

    /// @notice New orders, and a batch of the dishonest operators in which one order goes to a losing bid.
    function respondWrongly(uint256 count, uint256 pick) external {
        open(count, type(uint256).max);
        _mine(4);
        Match[] memory matches = _rightMatches(groups.length - 1);
        if (matches.length == 0) return;
        uint256 era = _eraOf(matches[0].order);
        uint256 silent = _silentMembers(0, era) | _honestMembers(era);
        if (!_isQuorum(silent, era)) return;
        uint256 index = pick % matches.length;
        uint256 order = matches[index].order;
        Bid[] memory bids = orders.bidsOf(order);
        Bid other = bids[(pick >> 8) % bids.length];
        if (Bid.unwrap(other) == Bid.unwrap(matches[index].bid)) return;
        matches[index].bid = other;
        bytes32 seed = _seed(order);
        bytes32 root = _setProofs(matches);
        bytes32 digest = tasks.rootDigest(_closeBlock(order), era, root);
        Quorum memory quorum = _quorum(era, digest, silent);
        vm.recordLogs();
        tasks.respondBatch(_closeBlock(order), root, quorum, matches);
        _countLeases();
        // The match is skipped when its value exceeds what the signers can lose.
        if (!_isOpen(order)) _wrongs.push(Wrong(order, other, seed, digest, era, silent, quorum.nonSigners, false));
    }

    function confirm(uint256 pick) external {
        if (_wrongs.length == 0) return;
        uint256 order = _wrongs[_recentWrong(pick)].order;
        (Lease0 w0, Lease1 w1) = leases.leaseWords(order);
        if (w1.state() != LeaseState.Pending || vm.getBlockTimestamp() > w1.end()) return;
        vm.prank(_hotKey(w0.provider()));
        leases.confirm(order);
    }

    /// @notice A pending lease goes to the best bid, or is closed if the tenant cannot pay for it. Overdue and other
    ///         leases do not change.
    function challenge(uint256 pick) external {
        if (_wrongs.length == 0) return;
        Wrong storage w = _wrongs[_recentWrong(pick)];
        if (w.challenged) return;
        w.challenged = true;
        (Lease0 w0, Lease1 w1) = leases.leaseWords(w.order);
        vm.recordLogs();
        tasks.challenge(w.order, w.bid, w.seed, _responseTo(w));
        _countLeases();
        (Lease0 to, Lease1 after_) = leases.leaseWords(w.order);
        if (w1.state() != LeaseState.Pending || vm.getBlockTimestamp() > w1.end()) {
            assertEq(Lease0.unwrap(to), Lease0.unwrap(w0), "X4");
            assertEq(Lease1.unwrap(after_), Lease1.unwrap(w1), "X4");
        } else if (after_.state() == LeaseState.Pending) {
            assertEq(to.provider(), Bid.unwrap(orders.bestOf(w.order, w.seed)) & 0xffffffff, "X4");
        }
    }

    function punish(uint256 pick, uint256 operator) external {
        if (_wrongs.length == 0) return;
        Wrong storage w = _wrongs[_recentWrong(pick)];
        operator = _dishonestOperator(operator);
        (, uint256 weight) = operators.weightAt(operator, w.era);
        bool signed = weight != 0 && w.silent >> operator & 1 == 0;
        if (!w.challenged || !signed || _wasPunished[w.order][operator]) return;
        _wasPunished[w.order][operator] = true;
        uint256 before = _staked(operator);
        vm.prank(reporter);
        tasks.punishSigners(w.order, w.digest, w.era, w.nonSigners, _listOf(operator));
        assertLe(_staked(operator), before - before / 2, "X5");
    }

    /// @notice The tenant notices a wrong match a day late, and the chain then halts for a day.
    function punishLate(uint256 pick, uint256 operator) external {
        if (_wrongs.length == 0) return;
        _mine(1);
        skip(2 days);
        this.challenge(pick);
        this.punish(pick, operator);
    }

    /// @notice A dishonest operator proves its own contradiction, also with the id of an order for which it signed a
    ///         wrong match.
    function contradict(uint256 pick, uint256 operator) external {
        if (_wrongs.length == 0 || pick % 4 != 0) return; // rare, since otherwise there is soon no quorum
        Wrong storage w = _wrongs[_recentWrong(pick)];
        operator = _dishonestOperator(operator);
        (, uint256 weight) = operators.weightAt(operator, w.era);
        if (weight == 0) return;
        Result memory result;
        result.orderHash = bytes32(w.order);
        Share[2] memory shares;
        for (uint256 i; i < 2; ++i) {
            shares[i] = _shareOfRoot(operator, MatchMessage.leafOf(result, i), w.era, 0);
        }
        bytes32[] memory none;
        // Succeeds once for each order.
        try tasks.proveEquivocation(shares[0], shares[1], result, [uint256(0), 1], none, none) {} catch {}
    }

    /// @notice Claims that an honest operator signed a wrong match, with any list of non-signers.
    function accuseOfSigning(uint256 pick, uint256 operator, uint256 silent, uint256 kind) external {
        if (_wrongs.length == 0) return;
        Wrong storage w = _wrongs[_recentWrong(pick)];
        bytes memory list = w.nonSigners;
        if (kind % 4 == 0) list = "";
        if (kind % 4 == 1) list = _nonSigners(w.era, _silentMembers(silent, w.era));
        if (kind % 4 == 2) list = _wrongs[_recentWrong(silent)].nonSigners;
        vm.prank(reporter);
        try tasks.punishSigners(w.order, w.digest, w.era, list, _listOf(_honestOperator(operator))) {
            revert("X2: who was silent was punished");
        } catch {}
    }

    // ---------------------------------------------------------------- internals

    function _dishonestOperator(uint256 pick) private view returns (uint256) {
        return pick % (OPERATORS - _honestCount()) + _honestCount() + 1;
    }

    function _honestMembers(uint256 era) private view returns (uint256 mask) {
        for (uint256 n = 1; n <= _honestCount(); ++n) {
            (, uint256 weight) = operators.weightAt(n, era);
            if (weight != 0) mask |= 1 << n;
        }
    }

    function _responseTo(Wrong storage w) private view returns (bytes32) {
        return keccak256(abi.encode(w.digest, w.era, keccak256(w.nonSigners)));
    }

    function _recentWrong(uint256 pick) private view returns (uint256) {
        uint256 count = _wrongs.length;
        return count - 1 - pick % (count < 3 ? count : 3);
    }

    function _listOf(uint256 operator) private pure returns (uint256[] memory one) {
        one = new uint256[](1);
        one[0] = operator;
    }
}
