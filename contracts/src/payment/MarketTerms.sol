// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {IMatchPolicy} from "../interfaces/IMatching.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {BP} from "../lib/Bill.sol";
import {TermsWord} from "../lib/TermsWord.sol";
import {TokenWord} from "../lib/TokenWord.sol";

/// @title  MarketTerms: fees, bid window, bracket and penalties for new orders, within fixed limits (SP-24, SP-25)
/// @notice The limits are constants, so that no vote can take a tenant's reserve or stop the market.
abstract contract MarketTerms {
    using Checkpoints for Checkpoints.Trace208;

    uint256 internal constant MAX_COMMISSION = 5000; // bp
    uint256 internal constant MAX_SIDE_FEE = 1000; // bp
    /// Bidding is counted in blocks, since an order has to name the block of its seed before anybody knows the hash.
    /// With blocks of 200 ms this limit is 13 seconds, three times what providers need.
    uint256 internal constant MAX_BID_BLOCKS = 64;
    uint256 internal constant MAX_MATCH_FEE = 10_000; // cents; enough for the gas of a match on expensive chains
    uint256 internal constant MAX_CENTS = 1_000_000; // 10,000 dollars

    /// @notice Policies; terms can only use a version that exists here.
    IMatchPolicy public immutable policies;

    uint256 internal _terms;
    /// History by time: a lease keeps the penalty that was valid when it began.
    Checkpoints.Trace208 private _missPenalties;

    constructor(IMatchPolicy policies_) {
        policies = policies_;
    }

    function _setTermsWord(uint256 terms) internal {
        _requireAtMost("commission", TermsWord.commission(terms), MAX_COMMISSION);
        _requireAtMost("payerFee", TermsWord.payerFee(terms), MAX_SIDE_FEE);
        _requireAtMost("receiverFee", TermsWord.receiverFee(terms), MAX_SIDE_FEE);
        _requireAtMost("tier1Rebate", TermsWord.tier1Rebate(terms), BP);
        _requireAtMost("bidBlocks", TermsWord.bidBlocks(terms), MAX_BID_BLOCKS);
        if (TermsWord.bidBlocks(terms) == 0) revert IPaymentTokens.MarketTerms_OutOfBounds("bidBlocks", 0);
        _requireAtMost("bracket", TermsWord.bracket(terms), MAX_CENTS);
        _requireAtMost("matchFee", TermsWord.matchFee(terms), MAX_MATCH_FEE);
        _requireAtMost("minDeposit", TermsWord.minDeposit(terms), MAX_CENTS);
        _requireAtMost("missPenalty", TermsWord.missPenalty(terms), MAX_CENTS);
        if (terms >> 216 != 0) revert IPaymentTokens.MarketTerms_OutOfBounds("spare", terms >> 216);
        policies.weightsOf(TermsWord.policy(terms)); // reverts if the version does not exist
        _terms = terms;
        // Limited above.
        // forge-lint: disable-next-line(unsafe-typecast)
        _missPenalties.push(uint48(block.timestamp), uint208(TermsWord.missPenalty(terms)));
        emit IPaymentTokens.TermsSet(terms);
    }

    /// @dev The last of several changes in a second is valid. A lease that began in that second has the terms before.
    function _missPenaltyAt(uint256 time) internal view returns (uint256 cents) {
        return time == 0 ? 0 : _missPenalties.upperLookupRecent(SafeCast.toUint48(time - 1));
    }

    /// @return matchFee token units
    /// @return minDeposit token units
    function _feesInUnits(uint256 tokenWord_) internal view returns (uint256 matchFee, uint256 minDeposit) {
        matchFee = TokenWord.fromCents(tokenWord_, TermsWord.matchFee(_terms));
        minDeposit = TokenWord.fromCents(tokenWord_, TermsWord.minDeposit(_terms));
        _requireAtMost("matchFee", matchFee, TokenWord.AMOUNT_MAX);
        _requireAtMost("minDeposit", minDeposit, TokenWord.AMOUNT_MAX);
    }

    function _requireAtMost(string memory what, uint256 value, uint256 limit) private pure {
        if (value > limit) revert IPaymentTokens.MarketTerms_OutOfBounds(what, value);
    }
}
