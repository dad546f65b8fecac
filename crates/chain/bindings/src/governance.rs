//! The parts of OpenZeppelin's contracts of governance that the programs use.

alloy::sol! {
    #![sol(all_derives)]

    /// `NetworkGovernor`, with the error of its timelock.
    #[sol(rpc)]
    interface INetworkGovernor {
        event ProposalCreated(
            uint256 id, address proposer, address[] targets, uint256[] values, string[] signatures, bytes[] calldatas,
            uint256 voteStart, uint256 voteEnd, string description
        );
        event VoteCastWithParams(
            address indexed voter, uint256 id, uint8 support, uint256 weight, string reason, bytes params
        );

        error GovernorAlreadyCastVote(address voter);
        error GovernorInsufficientProposerVotes(address proposer, uint256 votes, uint256 threshold);
        error GovernorUnableToCancel(uint256 id, address account);
        error GovernorUnexpectedProposalState(uint256 id, uint8 current, bytes32 expected);
        error NetworkGovernor_NoVotes(address voter);
        error NetworkGovernor_OnlyVotesAgainst(uint256 id);
        error TimelockUnexpectedOperationState(bytes32 operation, bytes32 expected);

        function proposeWithParams(
            address[] targets, uint256[] values, bytes[] calldatas, string description, bytes params
        ) external returns (uint256);
        function castVoteWithReasonAndParams(uint256 id, uint8 support, string reason, bytes params)
            external returns (uint256);
        function queue(address[] targets, uint256[] values, bytes[] calldatas, bytes32 descriptionHash)
            external returns (uint256);
        function execute(address[] targets, uint256[] values, bytes[] calldatas, bytes32 descriptionHash)
            external payable returns (uint256);
        function cancel(address[] targets, uint256[] values, bytes[] calldatas, bytes32 descriptionHash)
            external returns (uint256);
        function state(uint256 id) external view returns (uint8);
        function proposalDeadline(uint256 id) external view returns (uint256);
        function proposalVotes(uint256 id) external view returns (uint256 no, uint256 yes, uint256 abstain);
        function proposalEta(uint256 id) external view returns (uint256);
        function quorum(uint256 timepoint) external view returns (uint256);
    }

    /// The roles of `TimelockController`.
    #[sol(rpc)]
    interface ITimelock {
        error AccessControlUnauthorizedAccount(address account, bytes32 role);

        function grantRole(bytes32 role, address account) external;
        function revokeRole(bytes32 role, address account) external;
        function hasRole(bytes32 role, address account) external view returns (bool);
    }

    /// Roles that may call the functions of governance.
    #[sol(rpc)]
    interface IAccessManager {
        event RoleGranted(uint64 indexed role, address indexed account, uint32 delay, uint48 since, bool newMember);

        error AccessManagerUnauthorizedAccount(address caller, uint64 role);

        function grantRole(uint64 role, address account, uint32 delay) external;
        function revokeRole(uint64 role, address account) external;
        function hasRole(uint64 role, address account) external view returns (bool isMember, uint32 delay);
    }
}
