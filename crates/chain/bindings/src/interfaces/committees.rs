// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Committees, and the cases on which they vote.
alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Case {
        address filer;
        uint96 deposit;
        uint8 kind;
        uint96 amount;
        uint96 result;
        uint96 fee;
        uint96 votes;
        bytes32 subject;
        bytes32 detail;
        string evidence;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Committee {
        bytes32 name;
        uint256 tokens;
        bool isActive;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FunctionStanding {
        bytes32 flag;
        uint40 flaggedAt;
        uint40 unbondsAt;
        uint96 bond;
        uint32 ratings;
        uint32 stars;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct MiningRound {
        uint96 tokens;
        uint96 votes;
        bytes32[] functions;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Motion {
        address power;
        uint32 committee;
        uint32 grant;
        bool isBallot;
        bool isClosed;
        uint8 state;
        uint40 endsAt;
        uint40 readyAt;
        uint96 total;
        uint96 yes;
        uint96 no;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Power {
        uint32 committee;
        uint32 delay;
        uint32 grant;
    }
    #[sol(rpc)]
    interface IAppMining {
        error AppMining_NothingToPay(bytes32 id);
        error AppMining_TooEarly(uint256 from);
        error AppMining_UnknownFunction(bytes32 id);
        event AppPaid(uint256 indexed round, bytes32 indexed id, address owner, uint256 tokens);
        event MiningVoted(uint256 indexed round, bytes32 indexed id, address indexed voter, uint256 votes);
        event RoundClosed(uint256 indexed round, uint256 tokens);
        function close(uint256 round) external;
        function dueOf(uint256 round, bytes32 id) external view returns (uint256);
        function nextAt() external view returns (uint256);
        function open() external returns (uint256 round);
        function pay(uint256 round, bytes32 id) external returns (uint256 tokens);
        function roundOf(uint256 round) external view returns (MiningRound memory);
        function vote(uint256 round, bytes32 id) external;
        function votesFor(uint256 round, bytes32 id) external view returns (uint256);
    }
    #[sol(rpc)]
    interface ICases {
        error Cases_BadEvidence();
        error Cases_NothingToCollect(address voter);
        error Cases_UnknownSubject(bytes32 subject);
        event CaseClosed(uint256 indexed motion, uint8 state, uint256 result);
        event CaseFiled(uint256 indexed motion, address indexed filer, bytes32 indexed subject, uint8 kind);
        event DepositSet(uint256 tokens);
        event FeeCollected(uint256 indexed motion, address indexed voter, uint256 tokens);
        function caseOf(uint256 motion) external view returns (Case memory);
        function close(uint256 motion) external;
        function collect(uint256 motion, address voter) external returns (uint256 tokens);
        function deposit() external view returns (uint96);
        function feeOf(uint256 motion, address voter) external view returns (uint256);
        function held() external view returns (uint256);
        function setDeposit(uint96 tokens) external;
    }
    #[sol(rpc)]
    interface ICommittees {
        error Committees_BadDelay(uint256 delay);
        error Committees_Closed(uint256 motion);
        error Committees_Inactive(uint256 committee);
        error Committees_Locked(uint256 until);
        error Committees_NoVotes(address voter);
        error Committees_NotGuardian(address caller);
        error Committees_NotPower(address caller);
        error Committees_TooMuch(uint256 delegated);
        error Committees_Undecided(uint256 motion);
        error Committees_Unknown(uint256 committee);
        error Committees_VoteEnded(uint256 motion);
        event CommitteeFounded(uint256 indexed committee, bytes32 name);
        event DelegationChanged(uint256 indexed committee, address indexed account, uint256 tokens);
        event MotionCancelled(uint256 indexed motion);
        event MotionClosed(uint256 indexed motion, uint8 state);
        event MotionOpened(uint256 indexed motion, address indexed power, uint256 indexed committee);
        event MotionVoted(uint256 indexed motion, address indexed voter, bool support, uint256 votes);
        event PowerSet(address indexed power, uint256 indexed committee, uint256 delay);
        function cancel(uint256 motion) external;
        function close(uint256 motion) external returns (uint8 state, uint256 votes);
        function committeeCount() external view returns (uint256);
        function committeeOf(uint256 committee) external view returns (Committee memory);
        function delegate(uint256 committee, uint256 tokens) external;
        function delegationOf(uint256 committee, address account) external view returns (uint256 tokens, uint256 lockedUntil);
        function found(bytes32 name) external returns (uint256 committee);
        function motionCount() external view returns (uint256);
        function motionOf(uint256 motion) external view returns (Motion memory);
        function open(bool isBallot) external returns (uint256 motion);
        function powerOf(address power) external view returns (Power memory);
        function setPower(address power, uint32 committee, uint32 delay) external;
        function vote(uint256 motion, bool support) external;
        function voteFor(uint256 motion, address voter) external returns (uint256 votes);
        function votesOf(uint256 motion, address voter) external view returns (uint256);
        function withdraw(uint256 committee, uint256 tokens) external;
    }
    #[sol(rpc)]
    interface IComplaints {
        error Complaints_NotSlashable();
        event MarksErased(uint256 indexed provider);
        function complain(uint256 provider, bytes32 version, bytes memory definition, uint16 bp, string memory evidence) external returns (uint256 motion);
        function eraseMarks(uint256 provider) external;
        function markLife() external view returns (uint256);
        function marksOf(uint256 provider) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IFunctionFlags {
        error FunctionFlags_BadStars(uint256 stars);
        error FunctionFlags_Flagged(bytes32 activity);
        error FunctionFlags_NotBanned(bytes32 activity);
        error FunctionFlags_NotNode(address caller);
        error FunctionFlags_NotOwner(address caller);
        error FunctionFlags_TooEarly(uint256 from);
        event BanSet(bytes32 indexed activity, bool banned);
        event BondChanged(bytes32 indexed id, uint256 bond, uint256 unbondsAt);
        event BondForfeited(bytes32 indexed id, uint256 tokens);
        event FlagSet(bytes32 indexed id, bytes32 activity);
        event FunctionRated(bytes32 indexed id, uint256 indexed provider, uint256 stars);
        event SourceAttested(bytes32 indexed definition);
        function bannedActivities() external view returns (bytes32[] memory);
        function bond(bytes32 id, uint96 tokens) external;
        function claimSource(bytes32 version, string memory evidence) external returns (uint256 motion);
        function forfeit(bytes32 id) external;
        function isOpenSource(bytes32 definition) external view returns (bool);
        function lift(bytes32 id) external;
        function proposeBan(bytes32 activity, bool banned, string memory evidence) external returns (uint256 motion);
        function rate(bytes32 version, uint256 node, uint8 stars) external;
        function report(bytes32 id, bytes32 activity, string memory evidence) external returns (uint256 motion);
        function standingOf(bytes32 id) external view returns (FunctionStanding memory);
        function unbond(bytes32 id) external;
        function withdrawBond(bytes32 id) external;
    }
    #[sol(rpc)]
    interface IFund {
        function claim(address payee, uint96 tokens, bytes32 purpose, string memory evidence) external returns (uint256 motion);
    }
    #[sol(rpc)]
    interface IHeldDeposits {
        event DepositsForfeited(bytes32 indexed subject, uint256 tokens);
        function heldDepositOf(uint256 motion) external view returns (uint256 tokens, uint256 until, bool isLost);
    }
    #[sol(rpc)]
    interface IPool {
        error Pool_TooMuch(uint256 free);
        event LimitSet(uint256 tokens);
        function available() external view returns (uint256);
        function free() external view returns (uint256);
        function limit() external view returns (uint96);
        function setLimit(uint96 tokens) external;
        function withdraw(address to, uint256 tokens) external;
    }
}
