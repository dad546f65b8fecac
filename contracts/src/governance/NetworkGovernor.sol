// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";
import {Governor} from "@openzeppelin/contracts/governance/Governor.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {GovernorTimelockControl} from "@openzeppelin/contracts/governance/extensions/GovernorTimelockControl.sol";
import {Strings} from "@openzeppelin/contracts/utils/Strings.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {EraClock} from "../staking/EraClock.sol";
import {SPON} from "../token/SPON.sol";
import {ObjectionPeriod} from "./ObjectionPeriod.sol";

/// @title  NetworkGovernor: OpenZeppelin's Governor, in which SPON that is staked with providers votes (SP-52)
/// @notice Stakes have no total per account, so a voter names its pools: `params` is abi.encode(uint256[]) of ascending
///         provider ids. Shares count that it held when the snapshot's era began and still holds, at their present
///         value without the rewards that were added since. A vote is not longer than the unbonding time, so no token
///         votes twice. Proposals expire, and an administrator can cancel them: one that passed while votes decided
///         nothing cannot take over later. Other settings require a new governor, which a vote makes the timelock's
///         proposer.
contract NetworkGovernor is IEventBlocks, ObjectionPeriod, GovernorTimelockControl {
    struct Settings {
        uint32 votingDelay; // seconds
        uint32 votingPeriod; // seconds
        uint16 quorumBp; // of SPON's supply; votes for a proposal and abstentions count
        uint96 proposalThreshold; // wei
        uint32 objectionPeriod; // seconds
        uint32 grace; // seconds in which a proposal that passed can be queued, and one that is ready can be executed
    }

    error NetworkGovernor_BadSettings();
    error NetworkGovernor_UnsortedPools();
    /// Refused, so that an account that named no pools can vote again.
    error NetworkGovernor_NoVotes(address voter);

    uint64 private constant ADMIN_ROLE = 0;

    SPON private immutable TOKEN;
    IStakingManager private immutable STAKING;
    uint256 private immutable GENESIS;
    uint256 private immutable ERA_LENGTH;

    Settings private _settings;
    EventBlocks.Index private _eventBlocks;

    constructor(SPON token, IStakingManager staking, EraClock eras, TimelockController timelock_, Settings memory s)
        Governor("Ionosphere")
        GovernorTimelockControl(timelock_)
    {
        bool isTooLong = uint256(s.votingPeriod) + s.objectionPeriod > staking.unbondingTime();
        if (s.votingPeriod == 0 || isTooLong || s.grace == 0 || s.quorumBp == 0 || s.quorumBp > BP) {
            revert NetworkGovernor_BadSettings();
        }
        (TOKEN, STAKING, GENESIS, ERA_LENGTH) = (token, staking, eras.GENESIS(), eras.LENGTH());
        _settings = s;
    }

    /// @notice `propose` for an account that has the threshold in the pools of `params`.
    function proposeWithParams(
        address[] memory targets,
        uint256[] memory values,
        bytes[] memory calldatas,
        string memory description,
        bytes memory params
    ) external returns (uint256) {
        if (!_isValidDescriptionForProposer(msg.sender, description)) {
            revert GovernorRestrictedProposer(msg.sender);
        }
        uint256 votes = _getVotes(msg.sender, clock(), params);
        if (votes < proposalThreshold()) {
            revert GovernorInsufficientProposerVotes(msg.sender, votes, proposalThreshold());
        }
        return _propose(targets, values, calldatas, description, msg.sender);
    }

    function clock() public view override returns (uint48) {
        return SafeCast.toUint48(block.timestamp);
    }

    // Name required by ERC-6372.
    function CLOCK_MODE() public pure override returns (string memory) {
        return "mode=timestamp";
    }

    function votingDelay() public view override returns (uint256) {
        return _settings.votingDelay;
    }

    function votingPeriod() public view override returns (uint256) {
        return _settings.votingPeriod;
    }

    function objectionPeriod() public view override returns (uint256) {
        return _settings.objectionPeriod;
    }

    function proposalThreshold() public view override returns (uint256) {
        return _settings.proposalThreshold;
    }

    function quorum(uint256 timepoint) public view override returns (uint256) {
        return TOKEN.getPastTotalSupply(timepoint) * _settings.quorumBp / BP;
    }

    function state(uint256 id) public view override(Governor, GovernorTimelockControl) returns (ProposalState current) {
        current = super.state(id);
        if (current != ProposalState.Succeeded && current != ProposalState.Queued) return current;
        uint256 since = current == ProposalState.Queued ? proposalEta(id) : proposalDeadline(id);
        if (clock() > since + _settings.grace) return ProposalState.Expired;
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    function _propose(
        address[] memory targets,
        uint256[] memory values,
        bytes[] memory calldatas,
        string memory description,
        address proposer
    ) internal override returns (uint256) {
        EventBlocks.add(_eventBlocks, 0);
        uint256 id = getProposalId(targets, values, calldatas, keccak256(bytes(description)));
        description = _ownDescription(id, description, proposer);
        return super._propose(targets, values, calldatas, description, proposer);
    }

    /// @dev An id does not depend on the proposer, so another account can send a copy first and then cancel it. In that
    ///      case the description gets OpenZeppelin's suffix, and so an id that only this proposer can use.
    function _ownDescription(uint256 id, string memory description, address proposer)
        private
        view
        returns (string memory)
    {
        address earlier = proposalProposer(id);
        if (earlier == address(0) || earlier == proposer) return description;
        return string.concat(description, "#proposer=", Strings.toHexString(proposer));
    }

    function _validateCancel(uint256 id, address caller) internal view override returns (bool) {
        // SPON's authority is another market's before this one succeeds it, and after it has a successor.
        address authority = IAccessManaged(address(STAKING)).authority();
        (bool isAdmin,) = IAccessManager(authority).hasRole(ADMIN_ROLE, caller);
        return isAdmin || super._validateCancel(id, caller);
    }

    function _getVotes(address account, uint256 timepoint, bytes memory params)
        internal
        view
        override
        returns (uint256 votes)
    {
        if (params.length == 0) return 0;
        uint256[] memory pools = abi.decode(params, (uint256[]));
        uint256 eraBefore = (timepoint - GENESIS) / ERA_LENGTH;
        for (uint256 i; i < pools.length; ++i) {
            uint256 pool = pools[i];
            if (i != 0 && pool <= pools[i - 1]) revert NetworkGovernor_UnsortedPools();
            uint256 shares = Math.min(STAKING.sharesAt(pool, account, eraBefore), STAKING.sharesOf(pool, account));
            votes += STAKING.tokensAt(pool, shares, eraBefore);
        }
    }

    function _countVote(uint256 id, address account, uint8 support, uint256 weight, bytes memory params)
        internal
        override(Governor, ObjectionPeriod)
        returns (uint256)
    {
        if (weight == 0) revert NetworkGovernor_NoVotes(account);
        return super._countVote(id, account, support, weight, params);
    }

    // ---------------------------------------------------------------- overrides that Solidity requires

    function proposalDeadline(uint256 id) public view override(Governor, ObjectionPeriod) returns (uint256) {
        return super.proposalDeadline(id);
    }

    function proposalNeedsQueuing(uint256 id) public view override(Governor, GovernorTimelockControl) returns (bool) {
        return super.proposalNeedsQueuing(id);
    }

    function _queueOperations(
        uint256 id,
        address[] memory to,
        uint256[] memory values,
        bytes[] memory data,
        bytes32 hash
    ) internal override(Governor, GovernorTimelockControl) returns (uint48) {
        return super._queueOperations(id, to, values, data, hash);
    }

    function _executeOperations(
        uint256 id,
        address[] memory to,
        uint256[] memory values,
        bytes[] memory data,
        bytes32 hash
    ) internal override(Governor, GovernorTimelockControl) {
        super._executeOperations(id, to, values, data, hash);
    }

    function _cancel(address[] memory to, uint256[] memory values, bytes[] memory data, bytes32 hash)
        internal
        override(Governor, GovernorTimelockControl)
        returns (uint256)
    {
        return super._cancel(to, values, data, hash);
    }

    function _executor() internal view override(Governor, GovernorTimelockControl) returns (address) {
        return super._executor();
    }
}
