// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Blockhash} from "@openzeppelin/contracts/utils/Blockhash.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";

import {IMatchTaskManager, Match, Result, Share} from "../interfaces/IMatchTaskManager.sol";
import {IRandomness} from "../interfaces/IMatching.sol";
import {IOperatorRegistry} from "../interfaces/IOperatorRegistry.sol";
import {NON_SIGNER_BYTES} from "../interfaces/IOperatorSets.sol";
import {Lease1} from "../lib/LeaseWord.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {Bid, LeaseState} from "../lib/Types.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Bls} from "../verify/Bls.sol";
import {MatchLimit} from "./MatchLimit.sol";
import {MatchMessage} from "./MatchMessage.sol";
import {MatchPenalties} from "./MatchPenalties.sol";

/// @title  MatchFaults: proofs of wrong results and of their signers (SP-15)
/// @notice Faults are computed from the stored bids, without a judge: an order's best bid depends only on storage and
///         seed.
abstract contract MatchFaults is MatchPenalties, MatchLimit, EIP712 {
    IRandomness internal immutable RANDOMNESS;
    /// A signer's own stake is at least its weight divided by this: 1, or 2 with a restaking source.
    uint256 private immutable STAKE_DIVISOR;

    constructor(Wiring memory w)
        MatchPenalties(w)
        MatchLimit(w.challengeWindow)
        EIP712("Ionosphere MatchTaskManager", "1")
    {
        RANDOMNESS = IRandomness(w.randomness);
        IOperatorRegistry.Wiring memory o = OPERATORS.wiring();
        STAKE_DIVISOR = o.restaking == address(0) ? 1 : 2;
        // An operator's stake must not unbond before its matches can no longer be challenged.
        uint256 exposed = (o.responseEras + 1) * EraClock(o.clock).LENGTH() + w.challengeWindow;
        uint256 unbonding = STAKING.unbondingTime();
        if (unbonding <= exposed) revert MatchTasks_BadUnbondingTime(unbonding, exposed);
    }

    // ---------------------------------------------------------------- a wrong match

    /// @inheritdoc IMatchTaskManager
    function challenge(uint256 order, Bid bid, bytes32 seed, bytes32 response) external {
        (,, bytes32 digest) = ORDERS.orderWords(order);
        if (digest != keccak256(abi.encode(order, bid, seed, response))) revert MatchTasks_NotTheMatch(order);
        if (_wrong[order].response != 0) revert MatchTasks_NoCase(order);
        Bid best = _requireWrong(order, bid, seed);
        _wrong[order].response = response;
        bool amended;
        uint256 owed;
        (, Lease1 w1) = LEASES.leaseWords(order);
        if (w1.isIn(LeaseState.Pending)) {
            // An overdue lease must expire: otherwise the new provider would have missed the confirmation.
            if (block.timestamp <= w1.end()) amended = ORDERS.amend(order, best);
        } else {
            owed = _lossOf(order, bid, best);
            _wrong[order].owed = owed;
        }
        emit MatchProvenWrong(order, bid, best, amended, owed);
    }

    /// @inheritdoc IMatchTaskManager
    function punishSigners(
        uint256 order,
        bytes32 digest,
        uint256 setEra,
        bytes calldata nonSigners,
        uint256[] calldata operators
    ) external {
        bytes32 response = _wrong[order].response;
        if (response == 0 || response != _responseOf(digest, setEra, nonSigners)) revert MatchTasks_NotTheMatch(order);
        bytes32[] memory silent = _keyHashesOf(nonSigners);
        uint256 punished;
        for (uint256 i; i < operators.length; ++i) {
            _requireMember(operators[i], setEra);
            bytes32 keyHash = OPERATORS.keyHashOf(operators[i]);
            for (uint256 j; j < silent.length; ++j) {
                if (silent[j] == keyHash) revert MatchTasks_NotSigned("a non-signer");
            }
            // Skip signers that were punished before, so that the others can still be punished.
            if (_punished[operators[i]][bytes32(order)]) continue;
            _punish(operators[i], bytes32(order), order);
            ++punished;
        }
        if (punished == 0) revert MatchTasks_NoCase(order);
    }

    // ---------------------------------------------------------------- a wrong share

    /// @inheritdoc IMatchTaskManager
    function proveLie(Share calldata share, Match calldata m) external {
        _requireSigned(share);
        (Order0 w0, Order1 w1,) = ORDERS.orderWords(m.order);
        if (w0.closeBlock() != share.closeBlock || w0.setEra() != share.setEra) {
            revert MatchTasks_NotTheMatch(m.order);
        }
        Result memory result;
        (result.closeHash, result.seed) = _closeHashAndSeed(share.closeBlock);
        result.orderHash = MatchMessage.orderHash(m.order, w0, w1);
        (result.policy, result.setEra) = (w0.policy(), share.setEra);
        _requireLeaf(m.proof, share.root, MatchMessage.leafOf(result, Bid.unwrap(m.bid)));
        _requireChallenged(m.order, m.bid, _requireWrong(m.order, m.bid, result.seed));
        _punish(share.operator, bytes32(m.order), m.order);
    }

    /// @inheritdoc IMatchTaskManager
    function proveEquivocation(
        Share calldata a,
        Share calldata b,
        Result calldata result,
        uint256[2] calldata bids,
        bytes32[] calldata proofA,
        bytes32[] calldata proofB
    ) external {
        if (a.operator != b.operator) revert MatchTasks_NotSigned("one operator");
        if (bids[0] == bids[1]) revert MatchTasks_NotSigned("two bids");
        _requireSigned(a);
        _requireSigned(b);
        _requireLeaf(proofA, a.root, MatchMessage.leafOf(result, bids[0]));
        _requireLeaf(proofB, b.root, MatchMessage.leafOf(result, bids[1]));
        // Hashed, since the reporter chooses `orderHash` and could use the id of an order with another fault.
        _punish(a.operator, keccak256(abi.encode(result.orderHash)), 0);
    }

    // ---------------------------------------------------------------- views

    /// @inheritdoc IMatchTaskManager
    function rootDigest(uint256 closeBlock, uint256 setEra, bytes32 root) public view returns (bytes32) {
        return _hashTypedDataV4(MatchMessage.rootHash(closeBlock, setEra, root));
    }

    /// @inheritdoc IMatchTaskManager
    function spentInWindow() external view returns (uint256) {
        return _spentInWindow();
    }

    /// @inheritdoc IMatchTaskManager
    function wiring() external view returns (Wiring memory) {
        return Wiring({
            orders: address(ORDERS),
            leases: address(LEASES),
            operators: address(OPERATORS),
            staking: address(STAKING),
            escrow: address(ESCROW),
            paymentTokens: address(PAYMENT_TOKENS),
            randomness: address(RANDOMNESS),
            // forge-lint: disable-next-line(unsafe-typecast)
            challengeWindow: uint40(CHALLENGE_WINDOW)
        });
    }

    // ---------------------------------------------------------------- for the manager

    /// @dev Hash and seed for orders with this closing block, which must be among the last 8,191 blocks. The
    ///      chain's history sets that limit (EIP-2935), so it is no duration: with blocks of 200 ms it is 27 minutes.
    ///      Of the proofs, only `proveLie` is bound by it. A lie that has become a match has its seed in the order's
    ///      digest, so `challenge` and `punishSigners` need no block hash.
    function _closeHashAndSeed(uint256 closeBlock) internal view returns (bytes32 closeHash, bytes32 seed) {
        closeHash = Blockhash.blockHash(closeBlock);
        if (closeHash == 0) revert MatchTasks_BlockGone(closeBlock);
        seed = RANDOMNESS.seedOf(closeBlock + 1);
    }

    function _responseOf(bytes32 digest, uint256 setEra, bytes calldata nonSigners) internal pure returns (bytes32) {
        return keccak256(abi.encode(digest, setEra, keccak256(nonSigners)));
    }

    function _keyHashesOf(bytes calldata nonSigners) internal pure returns (bytes32[] memory hashes) {
        hashes = new bytes32[](nonSigners.length / NON_SIGNER_BYTES);
        for (uint256 i; i < hashes.length; ++i) {
            uint256 from = i * NON_SIGNER_BYTES;
            hashes[i] = keccak256(nonSigners[from + 4:from + NON_SIGNER_BYTES]);
        }
    }

    /// @return minimum loss, in wei of SPON, of signers with this weight when their match is proven wrong
    function _slashable(uint256 signed) internal view returns (uint256) {
        return signed / STAKE_DIVISOR / SLASH_DIVISOR;
    }

    // ---------------------------------------------------------------- internals

    function _requireWrong(uint256 order, Bid bid, bytes32 seed) private view returns (Bid best) {
        best = ORDERS.bestOf(order, seed);
        if (Bid.unwrap(best) == Bid.unwrap(bid)) revert MatchTasks_NoCase(order);
    }

    function _requireMember(uint256 operator, uint256 setEra) private view {
        (, uint256 weight) = OPERATORS.weightAt(operator, setEra);
        if (weight == 0) revert MatchTasks_NotMember(operator, setEra);
    }

    /// @dev Checks that a member of the set signed the root.
    function _requireSigned(Share calldata share) private view {
        _requireMember(share.operator, share.setEra);
        bytes32 digest = rootDigest(share.closeBlock, share.setEra, share.root);
        bytes memory key = OPERATORS.keyOf(share.operator);
        if (!Bls.verify(key, bytes.concat(digest), share.signature)) revert MatchTasks_NotSigned("root");
    }

    function _requireLeaf(bytes32[] calldata proof, bytes32 root, bytes32 leaf) private pure {
        if (!MerkleProof.verifyCalldata(proof, root, leaf)) revert MatchTasks_NotSigned("leaf");
    }
}
