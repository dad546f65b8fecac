// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Result} from "../interfaces/IMatchTaskManager.sol";
import {Order0, Order1} from "../lib/OrderWord.sol";
import {OrderState} from "../lib/Types.sol";

/// @title  MatchMessage: leaves and root that operators sign (see IMatchTaskManager); same as `crates/market/quorum`
library MatchMessage {
    bytes32 private constant ROOT_TYPEHASH = keccak256("MatchRoot(uint256 closeBlock,uint256 setEra,bytes32 root)");
    bytes32 private constant MATCH_TYPEHASH =
        keccak256("Match(bytes32 order,bytes32 closeHash,bytes32 seed,uint256 bid,uint256 policy,uint256 setEra)");

    /// @notice Identifies an order by its words while it was open. The block hash in the leaf covers everything else.
    function orderHash(uint256 order, Order0 word0, Order1 word1) internal pure returns (bytes32) {
        return keccak256(abi.encode(order, word0.withState(OrderState.Open), word1));
    }

    function leafOf(Result memory r, uint256 bid) internal pure returns (bytes32) {
        return keccak256(abi.encode(MATCH_TYPEHASH, r.orderHash, r.closeHash, r.seed, bid, r.policy, r.setEra));
    }

    /// @return struct hash, to be combined with the EIP-712 domain
    function rootHash(uint256 closeBlock, uint256 setEra, bytes32 root) internal pure returns (bytes32) {
        return keccak256(abi.encode(ROOT_TYPEHASH, closeBlock, setEra, root));
    }
}
