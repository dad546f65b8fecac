// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {GovernorCountingSimple} from "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @title  ObjectionPeriod: time to vote against a proposal that began to pass late (SP-52)
/// @notice A proposal succeeds only if it was passing throughout the last `objectionPeriod` of its vote; the vote is
///         extended for that. The extension takes only votes against, so there is no second one. OpenZeppelin's
///         GovernorPreventLateQuorum does not suffice: it ignores a late majority once the quorum was reached.
abstract contract ObjectionPeriod is GovernorCountingSimple {
    event ProposalExtended(uint256 indexed proposalId, uint64 extendedDeadline);

    error NetworkGovernor_OnlyVotesAgainst(uint256 id);

    mapping(uint256 id => uint256) private _extendedDeadlines;

    /// @return seconds
    function objectionPeriod() public view virtual returns (uint256);

    function proposalDeadline(uint256 id) public view virtual override returns (uint256) {
        return Math.max(super.proposalDeadline(id), _extendedDeadlines[id]);
    }

    function _countVote(uint256 id, address account, uint8 support, uint256 weight, bytes memory params)
        internal
        virtual
        override
        returns (uint256 counted)
    {
        if (clock() > super.proposalDeadline(id) && support != uint8(VoteType.Against)) {
            revert NetworkGovernor_OnlyVotesAgainst(id);
        }
        bool wasPassing = _isPassing(id);
        counted = super._countVote(id, account, support, weight, params);
        uint256 deadline = clock() + objectionPeriod();
        if (!wasPassing && _isPassing(id) && deadline > proposalDeadline(id)) {
            _extendedDeadlines[id] = deadline;
            emit ProposalExtended(id, SafeCast.toUint64(deadline));
        }
    }

    function _isPassing(uint256 id) private view returns (bool) {
        return _quorumReached(id) && _voteSucceeded(id);
    }
}
