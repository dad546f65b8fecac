// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Amendments, the council, the guardian, and the stages of a market.
alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct CouncilMotion {
        uint32 term;
        uint8 needed;
        uint8 approvals;
        uint8 state;
        uint40 until;
        string title;
        address[] targets;
        bytes[] calls;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Election {
        uint40 votingFrom;
        uint40 endsAt;
        bool isFinished;
        uint96 turnout;
        uint96 quorum;
        address[] nominees;
        address[] preElected;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct StageAnnouncement {
        string stage;
        uint40 from;
        uint32 installed;
        StagePart[] parts;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct StagePart {
        string name;
        bytes32 codeHash;
        bytes arguments;
    }
    #[sol(rpc)]
    interface IAmendments {
        error Amendments_BadCalls();
        error Amendments_NotTimelock(address caller);
        error Amendments_TooEarly(uint256 from);
        error Amendments_WrongStep(uint256 next);
        event AmendmentApproved(bytes32 indexed amendment, uint256 step);
        function approve(uint8 step, address[] memory targets, bytes[] memory calls) external;
        function nextOf(address[] memory targets, bytes[] memory calls) external view returns (uint8 step, uint256 from);
        function period() external view returns (uint256);
    }
    #[sol(rpc)]
    interface ICouncil {
        error Council_AlreadyApproved(address member);
        error Council_BadCalls();
        error Council_BadCandidate(address candidate);
        error Council_NotMember(address caller);
        error Council_NotNominator(address caller);
        error Council_TooEarly(uint256 from);
        error Council_TooManyNames();
        error Council_WrongPhase();
        error Council_WrongState(uint8 state);
        event CandidateVoted(uint256 indexed election, address indexed voter, address indexed candidate, uint256 tokens, bool isPreElection);
        event CouncilDissolved();
        event CouncilMotionChanged(uint256 indexed motion, uint8 state, uint256 approvals);
        event ElectionFinished(uint256 indexed election, address[] members);
        event ElectionOpened(uint256 indexed election);
        event Nominated(uint256 indexed election, address indexed nominator, address candidate);
        event NominatorSet(address indexed nominator, uint256 names);
        function approve(uint256 motion) external;
        function ballotOf(uint256 election, address voter) external view returns (uint96 locked, uint96 supported, uint96 voted);
        function cancel(uint256 motion) external;
        function dissolve() external;
        function electionCount() external view returns (uint256);
        function electionOf(uint256 election) external view returns (Election memory);
        function execute(uint256 motion) external;
        function finish() external;
        function members() external view returns (address[] memory);
        function motionCount() external view returns (uint256);
        function motionOf(uint256 motion) external view returns (CouncilMotion memory);
        function namesOf(address nominator) external view returns (uint8);
        function nextElectionAt() external view returns (uint256);
        function nominate(address candidate) external;
        function openElection() external returns (uint256 election);
        function propose(string memory title, address[] memory targets, bytes[] memory calls) external returns (uint256 motion);
        function seatMinimum(uint256 election) external view returns (uint256);
        function setNominator(address nominator, uint8 names) external;
        function tallyOf(uint256 election, address candidate) external view returns (uint96 support, uint96 votes);
        function vote(address candidate, uint96 tokens) external;
        function withdraw(uint256 election) external;
    }
    #[sol(rpc)]
    interface IEntryPause {
        function entryPausedBy() external view returns (address);
        function setEntryPaused(bool paused) external;
    }
    #[sol(rpc)]
    interface IGuardian {
        error Guardian_NotAllowed(address caller);
        error Guardian_SetByGovernance();
        error Guardian_WrongState(bool paused);
        event EntryPaused(address by);
        event EntryResumed(address by);
        event GuardianSet(address guardian);
        function guardian() external view returns (address);
        function isFrozenByGovernance(address judge) external view returns (bool);
        function isPausedByGovernance() external view returns (bool);
        function pause() external;
        function paused() external view returns (bool);
        function resume() external;
        function setFrozen(address judge, bool frozen) external;
        function setGuardian(address account) external;
    }
    #[sol(rpc)]
    interface IStages {
        error Stages_Launched();
        error Stages_NotLauncher(address caller);
        error Stages_NotPending(uint256 number);
        error Stages_OtherCode(string name);
        error Stages_TooEarly(uint256 number, uint256 from);
        event AnnouncementCancelled(uint256 indexed number);
        event PartInstalled(uint256 indexed number, string name, address deployed);
        event StageAnnounced(uint256 indexed number, string stage, uint256 from);
        function announce(string memory stage, StagePart[] memory parts) external returns (uint256 number);
        function announcement(uint256 number) external view returns (StageAnnouncement memory);
        function announcementCount() external view returns (uint256);
        function cancel(uint256 number) external;
        function deploy(bytes32 name, bytes memory initCode) external returns (address);
        function install(uint256 number, bytes memory initCode) external;
        function isDeployed(string memory name) external view returns (bool);
        function launcher() external view returns (address);
        function notice() external view returns (uint256);
    }
}
