// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! The score of bids, the seeds of blocks, and matches by a quorum.
use super::shared;
alloy::sol! {
    #![sol(all_derives)]
    // The macro needs these fields to compute selectors. The Rust types are those of the module `shared`.
    #[cfg(false)]
    library shared {
        struct Quorum {
            uint32 era;
            uint32 point;
            bytes key;
            bytes signature;
            bytes nonSigners;
        }
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Match {
        uint256 order;
        uint256 bid;
        bytes32[] proof;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Network {
        bytes key;
        uint40 genesis;
        uint40 period;
        uint40 delay;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Result {
        bytes32 orderHash;
        bytes32 closeHash;
        bytes32 seed;
        uint256 policy;
        uint256 setEra;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Share {
        uint32 operator;
        uint32 setEra;
        uint40 closeBlock;
        bytes32 root;
        bytes signature;
    }
    #[sol(rpc)]
    interface IDrandRandomness {
        error Drand_BadHeader();
        error Drand_BadNetwork();
        error Drand_BadRound(uint256 round);
        error Drand_SeedKnown(uint256 blockNumber);
        error Randomness_Gone(uint256 blockNumber);
        error Randomness_NotYet(uint256 blockNumber);
        event RoundVerified(uint256 indexed round, bytes signature);
        event SeedStored(uint256 indexed blockNumber, uint256 indexed round, bytes32 seed);
        function isGone(uint256 blockNumber) external view returns (bool);
        function network() external view returns (Network memory);
        function roundOf(uint256 timestamp) external view returns (uint256 round);
        function seedOf(uint256 blockNumber) external view returns (bytes32);
        function submit(bytes memory header, bytes memory signature) external returns (bytes32 seed);
    }
    #[sol(rpc)]
    interface IMatchPolicy {
        error MatchPolicy_BadWeights(string what);
        error MatchPolicy_Unknown(uint256 version);
        event VersionAdded(uint256 indexed version, uint256 weights);
        function addVersion(uint256 weights) external returns (uint256 version);
        function latest() external view returns (uint256);
        function weightsOf(uint256 version) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IMatchTaskManager {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address orders;
            address leases;
            address operators;
            address staking;
            address escrow;
            address paymentTokens;
            address randomness;
            uint40 challengeWindow;
        }
        error MatchTasks_AlreadyPunished(uint256 operator, bytes32 matter);
        error MatchTasks_BadUnbondingTime(uint256 unbondingTime, uint256 exposed);
        error MatchTasks_BadWindow();
        error MatchTasks_BlockGone(uint256 blockNumber);
        error MatchTasks_ChallengeFirst(uint256 order);
        error MatchTasks_NoCase(uint256 order);
        error MatchTasks_NotMember(uint256 operator, uint256 era);
        error MatchTasks_NotOrderBook(address caller);
        error MatchTasks_NotSigned(string what);
        error MatchTasks_NotTheMatch(uint256 order);
        error MatchTasks_NothingToClaim(uint256 operator, uint256 era, uint256 token);
        event BatchResponded(bytes32 indexed response, uint256 closeBlock, uint256 setEra, bytes32 root, uint256 matched, uint256 signed, bytes32[] silent);
        event MatchProvenWrong(uint256 indexed order, uint256 wrong, uint256 right, bool amended, uint256 owed);
        event MatchSkipped(uint256 indexed order, uint8 reason);
        event OperatorPunished(uint256 indexed operator, bytes32 indexed matter, uint256 slashed, uint256 toTenant, address reporter);
        event RewardClaimed(uint256 indexed operator, uint256 indexed era, uint256 indexed token, uint256 amount);
        function challenge(uint256 order, uint256 bid, bytes32 seed, bytes32 response) external;
        function claim(uint256 operator, uint256 era, uint256 token) external returns (uint256 amount);
        function neverRan(uint256 order, uint256 matchedAt) external;
        function performanceOf(uint256 operator, uint256 era, uint256 token) external view returns (uint256 matched, uint256 missed, uint256 unclaimed);
        function proveEquivocation(Share memory a, Share memory b, Result memory result, uint256[2] memory bids, bytes32[] memory proofA, bytes32[] memory proofB) external;
        function proveLie(Share memory share, Match memory result) external;
        function punishSigners(uint256 order, bytes32 digest, uint256 setEra, bytes memory nonSigners, uint256[] memory operators) external;
        function respondBatch(uint256 closeBlock, bytes32 root, shared.Quorum memory quorum, Match[] memory matches) external returns (uint256 matched);
        function rootDigest(uint256 closeBlock, uint256 setEra, bytes32 root) external view returns (bytes32);
        function spentInWindow() external view returns (uint256 spent);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface IRandomness {
        error Randomness_Gone(uint256 blockNumber);
        error Randomness_NotYet(uint256 blockNumber);
        function isGone(uint256 blockNumber) external view returns (bool);
        function seedOf(uint256 blockNumber) external view returns (bytes32);
    }
}
