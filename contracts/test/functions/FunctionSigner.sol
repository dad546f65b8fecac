// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Test} from "forge-std/Test.sol";

import {CallReport, FunctionCall, IFunctionBook, NodeSignatures} from "../../src/interfaces/IFunctionBook.sol";
import {SignedReveal} from "../../src/interfaces/IFunctionJudge.sol";

/// @title  FunctionSigner: signs as nodes and callers do, by the types that the interfaces state
/// @notice Node n has the hot key of provider n + 1. Nothing here calls the book, so a prank or an expected revert holds.
abstract contract FunctionSigner is Test {
    uint256 internal constant CALLER_KEY = 0xca11;

    IFunctionBook internal book;
    /// The function.
    bytes32 internal id;

    function _nodeKey(uint256 node) internal pure returns (uint256) {
        return uint256(keccak256(abi.encodePacked("hot ", vm.toString(node + 1))));
    }

    function _node(uint256 node) internal pure returns (address) {
        return vm.addr(_nodeKey(node));
    }

    function _idOf(FunctionCall memory call) internal pure returns (bytes32) {
        return keccak256(abi.encode(call));
    }

    function _signReport(FunctionCall memory call, CallReport memory r, uint16 signers)
        internal
        view
        returns (NodeSignatures memory)
    {
        bytes32 kind = keccak256(
            "Report(bytes32 call,uint8 status,bytes32 output,uint128 bill,uint16 revealed,uint16 paid,bytes32 transcript)"
        );
        bytes memory head = abi.encode(kind, _idOf(call), r.status, keccak256(r.output));
        return _quorum(keccak256(bytes.concat(head, abi.encode(r.bill, r.revealed, r.paid, r.transcript))), signers);
    }

    function _signTotal(FunctionCall memory call, uint8 node, uint128 total, uint16 signers)
        internal
        view
        returns (NodeSignatures memory)
    {
        bytes32 kind = keccak256("Total(bytes32 version,bytes32 budget,uint32 epoch,uint8 node,uint128 total)");
        bytes32 budget = keccak256(abi.encode(id, call.payer, call.caller, call.kind));
        return _quorum(keccak256(abi.encode(kind, call.version, budget, call.epoch, node, total)), signers);
    }

    function _signCap(FunctionCall memory call, uint128 cap) internal view returns (bytes memory) {
        return _sign(CALLER_KEY, keccak256(abi.encode(keccak256("Spend(bytes32 call,uint128 cap)"), _idOf(call), cap)));
    }

    function _signReveal(FunctionCall memory call, uint256 node, SignedReveal memory r) internal view {
        bytes32 kind = keccak256(
            "Reveal(bytes32 call,bytes32 commitment,bytes32 appSalt,bytes32 nodeSalt,bytes32 answer,bytes32 list)"
        );
        bytes memory fields = abi.encode(r.commitment, r.appSalt, r.nodeSalt, r.answer, r.list);
        r.signature = _sign(_nodeKey(node), keccak256(bytes.concat(kind, _idOf(call), fields)));
    }

    function _quorum(bytes32 structHash, uint16 signers) private view returns (NodeSignatures memory quorum) {
        quorum.signers = signers;
        for (uint256 i; signers >> i != 0; ++i) {
            if (signers >> i & 1 == 0) continue;
            quorum.signatures = bytes.concat(quorum.signatures, _sign(_nodeKey(i), structHash));
        }
    }

    function _sign(uint256 key, bytes32 structHash) private view returns (bytes memory) {
        bytes32 kind = keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
        bytes32 domain =
            keccak256(abi.encode(kind, keccak256("Ionosphere FunctionBook"), keccak256("1"), block.chainid, book));
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(key, keccak256(abi.encodePacked(hex"1901", domain, structHash)));
        return abi.encodePacked(r, s, v);
    }
}
