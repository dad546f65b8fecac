// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {FeeSplit, FeeTerms, ICallFees} from "../interfaces/ICallFees.sol";

/// @title  CallFees: the split of what nodes of functions earn (SS-8)
/// @notice See ICallFees. No function reverts for FunctionBook, so governance cannot stop a claim.
contract CallFees is ICallFees, AccessManaged {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;

    uint256 private constant MAX_MARGINS = 7500;

    /// By block: the key in `_terms`.
    Checkpoints.Trace208 private _versions;
    mapping(uint256 fromBlock => FeeTerms) private _terms;

    constructor(address authority) AccessManaged(authority) {}

    /// @inheritdoc ICallFees
    function setTerms(FeeTerms calldata terms) external restricted {
        FeeSplit calldata s = terms.split;
        if (
            s.stableMargin != uint256(s.stableNode) + s.stableReserve
                || s.sponMargin != uint256(s.sponNode) + s.sponBurn + s.sponSupport
                || uint256(s.stableMargin) + s.sponMargin > MAX_MARGINS
                || (terms.tokens != 0 && terms.reserve.code.length == 0)
        ) revert CallFees_BadTerms();
        uint256 from = block.number + 1;
        _versions.push(from.toUint48(), from.toUint208());
        _terms[from] = terms;
        emit FeeTermsSet(terms);
    }

    /// @inheritdoc ICallFees
    function termsAt(uint256 blockNumber) external view returns (FeeTerms memory) {
        return _termsAt(blockNumber);
    }

    /// @inheritdoc ICallFees
    function reserveAt(uint256 blockNumber, uint256 token) external view returns (address reserve, uint256 share) {
        FeeTerms storage t = _termsAt(blockNumber);
        if (t.tokens >> token & 1 == 0) return (address(0), 0);
        return (t.reserve, t.split.stableReserve + t.split.sponBurn + t.split.sponSupport);
    }

    function _termsAt(uint256 blockNumber) private view returns (FeeTerms storage) {
        return _terms[_versions.upperLookupRecent(blockNumber.toUint48())];
    }
}
