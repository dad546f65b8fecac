// Made from contracts/src/interfaces by `make bindings`; do not edit.

alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct BidView {
        uint256 provider;
        uint256 fizz;
        uint256 rate;
        uint256 trustTier;
        uint256 rating;
        uint256 slashes;
        uint256 stake;
        uint256 region;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct BoardEntry {
        uint64 provider;
        uint192 traffic;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct BudgetKey {
        bytes32 id;
        address payer;
        address caller;
        uint8 kind;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct CallBudget {
        uint128 balance;
        uint128 reserved;
        uint128 priceLimit;
        uint64 closesAt;
        uint32 epoch;
        bytes32 reservedFor;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct CallReport {
        uint8 status;
        uint128 bill;
        uint16 revealed;
        uint16 paid;
        bytes32 transcript;
        bytes output;
    }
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
    struct Channel {
        ChannelKey key;
        address signer;
        uint256 limit;
        uint256 paid;
        uint256 traffic;
        uint256 poolShare;
        uint256 closesAt;
        bool closed;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ChannelKey {
        bytes32 fund;
        uint160 payee;
        uint96 salt;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ClassPots {
        uint128[4] tokens;
        uint32[4] members;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ClassStanding {
        uint32 era;
        uint8 classes;
        uint112 vpnCredit;
        uint112 rentCredit;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Committee {
        bytes32 name;
        uint256 tokens;
        bool isActive;
    }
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
    struct EmissionStep {
        uint32 fromEra;
        uint96 perEra;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct EraRules {
        uint64 hourlyGwei;
        uint32 stakePerUnit;
        uint32 reporterCap;
        uint16 reporterBp;
        uint16 maxPenaltyBp;
        uint16 bonusBp;
        uint16 complianceBp;
        uint16[4] split;
        uint16[4] streaks;
        uint16[7] uptime;
        uint16[7] completion;
        uint16[7] responseMs;
        uint16[7] rating;
        uint16[7] trust;
        uint16[3] compute;
        uint16[3] disk;
        uint16[10] gpu;
        uint16[4] connectivity;
        uint16[6] accuracy;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct EraSummary {
        uint32 era;
        uint64 lastSlot;
        uint32 records;
        bytes32 root;
        uint128[3] totals;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FeeSplit {
        uint16 stableMargin;
        uint16 stableNode;
        uint16 stableReserve;
        uint16 sponMargin;
        uint16 sponNode;
        uint16 sponBurn;
        uint16 sponSupport;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FeeTerms {
        address reserve;
        uint48 tokens;
        FeeSplit split;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FeedReading {
        address aggregator;
        uint32 maxAge;
        uint80 answer;
        uint80 checkpoint;
        uint40 checkpointFrom;
        uint80 price;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Fizz {
        address owner;
        uint32 provider;
        uint16 minShare;
        uint8 state;
        address payout;
        bytes32 pin;
        bytes32 nextPin;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FizzOffer {
        uint256 capacity;
        uint64 core;
        uint64 gibMemory;
        uint64 gibStorage;
        uint64 gpu;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Found {
        uint256[] ids;
        uint256 next;
        bool more;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FunctionCall {
        bytes32 version;
        address payer;
        address caller;
        uint8 kind;
        uint64 time;
        uint32 epoch;
        bytes32 nonce;
        bytes32 input;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FunctionInfo {
        address owner;
        bytes32 name;
        uint16 token;
        uint32 delay;
        uint64 createdAt;
        uint64 createdIn;
        uint128 earned;
        bytes32 current;
        bytes32 next;
        bytes32 latest;
        bytes32 log;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FunctionNode {
        uint64 lease;
        uint32 provider;
        address key;
        uint128 earned;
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
    struct FunctionTerms {
        uint96 maxBill;
        uint96 validationShare;
        uint32 ownerFee;
        uint16 timeout;
        uint8 validators;
        bool allowedOnly;
        uint96 gasCap;
        uint96 gasRate;
        uint32 callbackGas;
        uint24 minStake;
        uint8 trustTier;
        address receiver;
        uint96 joinFee;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FunctionVersion {
        bytes32 id;
        uint32 number;
        bytes32 previous;
        bytes32 definition;
        uint64 publishedIn;
        uint64 startsAt;
        uint64 endsAt;
        uint128 maxPrice;
        FunctionTerms terms;
        FunctionNode[] nodes;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Fund {
        address owner;
        uint256 wallet;
        uint256 token;
        bytes32 salt;
        FundSettings settings;
        uint256 free;
        uint256 reserved;
        uint256 reservedToday;
        uint256 channelCount;
        uint256 takeOverAt;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FundSettings {
        address manager;
        address standby;
        uint96 dailyLimit;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct GasQuote {
        bool isMetered;
        uint256 price;
        uint256 reserve;
        uint256 keyFee;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Harm {
        uint64 lease;
        uint32 secs;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct KeyInfo {
        address owner;
        address signer;
        bytes32 name;
        uint48 wallet;
        uint16 token;
        KeyLimits limits;
        uint256 used;
        uint256 free;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct KeyLimits {
        uint128 dailyLimit;
        uint80 maxRate;
        uint40 expiresAt;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct LeaseView {
        uint256 lease;
        uint8 state;
        uint8 reason;
        uint256 wallet;
        uint256 token;
        uint256 provider;
        uint256 fizz;
        uint256 rate;
        uint256 start;
        uint256 end;
        uint256 settledTo;
        uint256 stoppedAt;
        uint256 locked;
        uint256 version;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct LicenseEra {
        uint32 license;
        address owner;
        uint16 accuracy;
        uint64 work;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct LimitOrder {
        address maker;
        address sell;
        address buy;
        uint128 sellAmount;
        uint128 buyAmount;
        uint64 expiry;
        bytes32 salt;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Match {
        uint256 order;
        uint256 bid;
        bytes32[] proof;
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
    struct Network {
        bytes key;
        uint40 genesis;
        uint40 period;
        uint40 delay;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct NodeSignatures {
        uint16 signers;
        bytes signatures;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct OrderView {
        uint256 order;
        uint8 state;
        uint256 wallet;
        uint256 token;
        uint256 maxRate;
        uint256 duration;
        uint256 closeBlock;
        uint256 region;
        uint256 requirements;
        uint256 flags;
        uint256 units;
        uint256 gpus;
        uint256 fee;
        uint256 payerFee;
        uint256 matchFee;
        uint256 bids;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Power {
        uint32 committee;
        uint32 delay;
        uint32 grant;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct PriceInputs {
        uint96 supply;
        uint96 newSupply;
        uint96 demand;
        uint96 newDemand;
        uint64 competitorPrice;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ProviderEra {
        uint32 provider;
        uint8 tier;
        uint16 attributes;
        uint32 capacity;
        uint32 stake;
        uint8 rewardedHours;
        uint16 uptime;
        uint16 completion;
        uint16 responseMs;
        uint16 rating;
        uint128 fees;
        uint8 outages;
        uint8 deployedDownHours;
        uint128 lostFees;
        uint128 seized;
        Harm[] harms;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ProviderRecord {
        address hotKey;
        uint16 region;
        uint24 attributes;
        uint48 tokens;
        bool offersOwn;
        bool offersFizz;
        uint256 capacity;
        bytes32 pin;
        string endpoint;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ProviderView {
        uint256 provider;
        address owner;
        address account;
        address payout;
        ProviderRecord record;
        uint256 trustTier;
        uint256 rating;
        uint256 marks;
        uint256 flags;
        uint256 freeUnits;
        uint256 totalUnits;
        uint256 freeGpus;
        uint256 ownStake;
        uint256 countedStake;
        uint256 owed;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Quorum {
        uint32 era;
        uint32 point;
        bytes key;
        bytes signature;
        bytes nonSigners;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Quote {
        uint256 lease;
        uint16 version;
        uint80 oldRate;
        bytes32 specHash;
        uint80 rate;
        uint40 expiry;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Renewal {
        uint32 period;
        uint40 until;
        uint128 budget;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct RenewalInfo {
        Renewal renewal;
        uint8 state;
        uint256 dueAt;
        uint256 secs;
        uint256 amount;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct RequestHistory {
        address staker;
        uint256 provider;
        uint256 era;
        uint256 endedBefore;
        uint256 shares;
        uint256 scale;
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
    struct Rules {
        uint40 votingPeriod;
        uint40 grace;
        uint16 threshold;
        uint16 quorum;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Sale {
        address asset;
        uint96 price;
        uint32 left;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Seizure {
        uint256 provider;
        address judge;
        uint256 tokens;
        uint256 payout;
        uint256 releaseAt;
        bool givenBack;
        uint256 previous;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Share {
        uint32 operator;
        uint32 setEra;
        uint40 closeBlock;
        bytes32 root;
        bytes signature;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct ShareCheckpoint {
        uint256 era;
        uint256 nonce;
        uint256 shares;
        uint256 unstaked;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SignedReveal {
        bytes32 commitment;
        bytes32 appSalt;
        bytes32 nodeSalt;
        bytes32 answer;
        bytes32 list;
        bytes signature;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SignedVoucher {
        ChannelKey key;
        uint96 total;
        uint96 traffic;
        bytes signature;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Spec {
        uint256 resources;
        bytes32 manifestHash;
        uint256 providers;
        bytes groups;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SplitStep {
        uint32 fromEra;
        uint16[4] split;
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
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SubnetProposal {
        uint32 provider;
        uint32 snapshot;
        uint40 closes;
        uint8 action;
        bool executed;
        SubnetTerms terms;
        address member;
        uint112 total;
        uint112 yes;
        uint112 no;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SubnetTerms {
        uint16 share;
        uint88 minDelegation;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct Terms {
        uint48 wallet;
        uint16 token;
        uint32 duration;
        uint80 maxRate;
        uint16 region;
        uint24 requirements;
        uint8 flags;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct TierProgress {
        uint32 era;
        uint8 tier;
        uint16 above;
        uint16 below;
    }
    #[sol(rpc)]
    interface IAggregatorV3 {
        function decimals() external view returns (uint8);
        function latestRoundData() external view returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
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
    interface IArbiter {
        error Arbiter_BadCall(bytes4 selector);
        error Arbiter_BadLimit(uint256 bp);
        error Arbiter_BadTarget(address target);
        error Arbiter_NoRefund(uint256 seizure);
        error Arbiter_NotJudge(address caller, uint256 from);
        error Arbiter_NotLeaseBook(address caller);
        error Arbiter_NothingSeized(uint256 seizure);
        error Arbiter_StillHeld(uint256 seizure, uint256 until);
        event JudgeAppointed(address indexed judge, uint256 from);
        event JudgeDismissed(address indexed judge);
        event JudgeFrozen(address indexed judge, bool frozen);
        event Seized(uint256 indexed seizure, uint256 indexed provider, address judge, uint256 tokens, uint256 releaseAt);
        event SeizureReleased(uint256 indexed seizure);
        event SeizuresGivenBack(uint256 first, uint256 last);
        event SlashLimitSet(uint256 bp, uint256 from);
        event StakeRefunded(uint256 indexed seizure, address indexed staker, uint256 tokens);
        function appoint(address judge) external;
        function claimRefund(uint256 seizure, address staker, uint256[] memory requests) external returns (uint256 tokens);
        function delay() external view returns (uint256);
        function dismiss(address judge) external;
        function execute(address target, bytes memory call) external returns (bytes memory result);
        function frozenBy(address judge) external view returns (address);
        function giveBack(uint256 first, uint256 last) external;
        function isFrozen(address judge) external view returns (bool);
        function judgeFrom(address judge) external view returns (uint256);
        function latestSeizureOf(uint256 provider) external view returns (uint256);
        function limitLeftOf(uint256 provider) external view returns (uint256 left, uint256 limit);
        function limitPenalty(uint256 provider, uint256 tokens, uint256 excess) external returns (uint256 allowed);
        function release(uint256 seizure, address payee, uint256 wanted) external returns (uint256 paid);
        function seizureCount() external view returns (uint256);
        function seizureOf(uint256 seizure) external view returns (Seizure memory);
        function setFrozen(address judge, bool frozen) external;
        function setSlashLimit(uint256 bp) external;
        function slashLimit() external view returns (uint256 bp, uint256 nextBp, uint256 from);
        function slashableNow(uint256 provider) external view returns (uint256);
        function window() external view returns (uint256);
    }
    #[sol(rpc)]
    interface IBlsVerifier {
        error Bls_BadLength(string what);
        error Bls_Infinity(string what);
        function hashToG1(bytes memory message, bytes memory domain) external view returns (bytes memory point);
        function verify(bytes memory publicKey, bytes memory message, bytes memory signature) external view returns (bool);
        function verifyPossession(bytes memory publicKey, bytes32 digest, bytes memory proof) external view returns (bool);
    }
    #[sol(rpc)]
    interface ICallFees {
        error CallFees_BadTerms();
        event FeeTermsSet(FeeTerms terms);
        function reserveAt(uint256 blockNumber, uint256 token) external view returns (address reserve, uint256 share);
        function setTerms(FeeTerms memory terms) external;
        function termsAt(uint256 blockNumber) external view returns (FeeTerms memory);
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
    interface IChallengeManager {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address clock;
            address operators;
            address arbiter;
            address leases;
            address registry;
            address staking;
            address randomness;
            uint16 slashBp;
            uint16 repeatBp;
        }
        error ChallengeManager_BadResults(string what);
        error ChallengeManager_BadWiring(string what);
        error ChallengeManager_NothingToContinue(uint256 slot);
        error ChallengeManager_Reported(uint256 slot);
        error ChallengeManager_SlotNotOver(uint256 slot, uint256 current);
        error ChallengeManager_WrongSet(uint256 era, uint256 setEra);
        event ProviderPunished(uint256 indexed provider, uint256 indexed slot, uint256 failures, uint256 slashed);
        event ReportContinued(uint256 indexed slot);
        event ReportIncomplete(uint256 indexed slot, uint256 applied);
        event RulesVersion(uint256 version);
        event SlotReported(uint256 indexed slot, uint256 setEra, bytes32 seed, uint256 signed, bytes results, bytes votes);
        function continueReport(uint256 slot, bytes memory results) external;
        function currentSlot() external view returns (uint256);
        function isIncomplete(uint256 slot) external view returns (bool);
        function report(uint256 slot, bytes32 seed, bytes memory results, bytes memory votes, Quorum memory quorum) external;
        function reportDigest(uint256 slot, bytes32 seed, bytes memory results, bytes memory votes) external view returns (bytes32);
        function reportOf(uint256 slot) external view returns (bytes32 digest);
        function slotLength() external view returns (uint256);
        function standingOf(uint256 provider) external view returns (uint256 failures, uint256 silent, bool suspended, bool verified);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface IChallengeRules {
        error ChallengeRules_AlreadyRequired(uint256 fromEra);
        error ChallengeRules_BadSignature();
        error ChallengeRules_BadSpeed(uint256 speed, uint256 least, uint256 most);
        error ChallengeRules_NotMember(uint256 operator);
        error ChallengeRules_NotProvider(uint256 provider, address caller);
        error ChallengeRules_OlderVersion(uint256 version, uint256 present);
        error ChallengeRules_PastEra(uint256 era, uint256 current);
        error ChallengeRules_TooManyRequests(uint256 operator, uint256 limit);
        event ChallengeRequested(uint256 indexed provider, uint256 indexed operator);
        event RulesScheduled(uint256 indexed fromEra, uint256 version, uint256 era);
        event SpeedRegistered(uint256 indexed provider, uint256 era, uint256 speed);
        event SpeedRequired(uint256 indexed fromEra);
        function registerSpeed(uint256 provider, uint32 speed) external;
        function requestChallenge(uint256 operator, uint256 provider, bytes memory signature) external;
        function requestDigest(uint256 operator, uint256 provider) external view returns (bytes32);
        function requireSpeed(uint32 fromEra) external;
        function schedule(uint32 version, uint32 fromEra) external;
        function speedOf(uint256 provider) external view returns (uint32 speed);
        function speedRequiredFrom() external view returns (uint32 era);
        function version() external view returns (uint256 present, uint256 next, uint256 fromEra);
    }
    #[sol(rpc)]
    interface IClassRewards {
        error ClassRewards_NotEligible(uint256 provider, uint256 era);
        error ClassRewards_NotFunded();
        error ClassRewards_NotItsExit(address exit, uint256 provider);
        error ClassRewards_Reserved(uint256 free);
        event BudgetSet(uint256 perEra);
        event ClassesEntered(uint256 indexed provider, uint256 indexed era, uint256 classes);
        event ClassesPaid(uint256 indexed provider, uint256 indexed era, uint256[4] tokens);
        event ExitNamed(address indexed exit, uint256 indexed provider);
        event FeesCounted(uint256 indexed provider, uint256 vpnCredit, uint256 rentCredit);
        function claim(uint256 provider) external;
        function countFees(uint256 provider, address exit, uint256 token) external;
        function enter(uint256 provider) external;
        function multicall(bytes[] memory calls) external returns (bytes[] memory results);
        function nameProvider(uint256 provider) external;
        function perEra() external view returns (uint96);
        function potsOf(uint256 era) external view returns (ClassPots memory);
        function providerOf(address exit) external view returns (uint256);
        function reserved() external view returns (uint256);
        function setBudget(uint96 perEra) external;
        function standingOf(uint256 provider) external view returns (ClassStanding memory);
        function withdraw(address to, uint256 tokens) external;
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
    interface IEntryPause {
        function entryPausedBy() external view returns (address);
        function setEntryPaused(bool paused) external;
    }
    #[sol(rpc)]
    interface IEraManager {
        error EraManager_BadProof(uint256 era);
        error EraManager_Closed(uint256 era, uint256 latest);
        error EraManager_EraNotOver(uint256 era, uint256 current);
        error EraManager_NotPenalties(address caller);
        error EraManager_RecordsPending(uint256 era, uint256 records, uint256 until);
        error EraManager_TooLate(uint256 era, uint256 current);
        error EraManager_WrongSet(uint256 era, uint256 setEra);
        event EraClosed(uint256 indexed era, EraSummary summary, uint128[3] funds, uint256 foundation, uint256 minted, uint256 burnt);
        event KeeperPaid(address indexed keeper, uint256 indexed era, uint256 tokens);
        event LicenseEraApplied(uint256 indexed license, uint256 indexed era, address indexed owner, uint256 accuracy, uint256 reward, uint256 tier);
        event ProviderEraApplied(uint256 indexed provider, uint256 indexed era, ProviderEra record, uint256 liveness, uint256 bonus, uint256 penalty, uint256 tier);
        function addReporterShare(uint256 tokens) external;
        function applyLicenses(LicenseEra[] memory records, bytes32[][] memory proofs) external;
        function applyProviders(ProviderEra[] memory records, bytes32[][] memory proofs) external;
        function carried(uint256 class) external view returns (uint128);
        function close(EraSummary memory summary, Quorum memory quorum) external;
        function exemptsUnrated() external pure returns (bool);
        function latest() external view returns (EraSummary memory summary, uint128[3] memory funds, uint128[3] memory left, uint256 pending);
        function licenseProgress(uint256 license) external view returns (TierProgress memory);
        function providerProgress(uint256 provider) external view returns (TierProgress memory);
        function reporterShares() external view returns (uint256);
        function summaryDigest(EraSummary memory summary) external view returns (bytes32);
        function tip() external view returns (uint256);
    }
    #[sol(rpc)]
    interface IEscrow {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address orderBook;
            address leaseBook;
            address paymentTokens;
            address registry;
            address foundation;
            uint256 homeToken;
        }
        error Escrow_BadFoundation(address account);
        error Escrow_Insufficient(uint256 wallet, uint256 token, uint256 free, uint256 needed);
        error Escrow_LedgerOverflow(uint256 amount);
        error Escrow_NotAllowed(uint256 wallet, address book, uint256 allowed, uint256 needed);
        error Escrow_NotBook(address caller);
        error Escrow_NotFoundation(address caller);
        error Escrow_NotOwner(uint256 wallet, address caller);
        error Escrow_NotProviderOwner(uint256 provider, address caller);
        error Escrow_NothingToCashOut(uint256 payee, uint256 token);
        error Escrow_TokenDisabled(uint256 token);
        error Escrow_TooMuch(uint256 token, uint256 held);
        error Escrow_TransferMismatch(uint256 token, uint256 expected, uint256 received);
        error Escrow_UnknownWallet(uint256 wallet);
        error Escrow_ZeroAddress();
        event BookAllowed(uint256 indexed wallet, address indexed book, uint256 indexed token, uint256 amount);
        event CashedOut(uint256 indexed payee, uint256 indexed token, address to, uint256 amount);
        event Charged(uint256 indexed wallet, address indexed book, uint256 indexed payee, uint256 token, uint256 net, uint256 fee);
        event Deposited(uint256 indexed wallet, uint256 indexed token, address from, uint256 amount);
        event FeesCollected(uint256 indexed payee, uint256 indexed token, uint256 amount);
        event FoundationSet(address indexed former, address indexed account);
        event PayoutSet(uint256 indexed provider, address payout);
        event WalletCreated(uint256 indexed wallet, address indexed owner);
        event WalletTransferred(uint256 indexed wallet, address indexed from, address indexed to);
        event Withdrawn(uint256 indexed wallet, uint256 indexed token, address to, uint256 amount);
        function allowBook(uint256 wallet, address book, uint256 token, uint256 amount) external;
        function allowanceOf(uint256 wallet, address book, uint256 token) external view returns (uint256 amount);
        function assetOf(uint256 token) external view returns (address asset);
        function balanceOf(uint256 wallet, uint256 token) external view returns (uint256 amount);
        function cashOut(uint256 payee, uint256 token) external returns (uint256 amount);
        function charge(uint256 wallet, uint256 token, uint256 payee, uint256 net, uint256 fee) external;
        function collectFees(uint256[] memory payees, uint256 token) external returns (uint256 amount);
        function createWallet(address owner) external returns (uint256 wallet);
        function credit(uint256 payee, uint256 token, uint256 net, uint256 fee) external;
        function deposit(uint256 wallet, uint256 token, uint256 amount) external;
        function depositFrom(uint256 wallet, uint256 token, uint256 amount, address from) external returns (uint256 id);
        function depositTo(address owner, uint256 wallet, uint256 token, uint256 amount) external returns (uint256 id);
        function foundation() external view returns (uint256 payee);
        function foundationIn(uint256 tenure) external view returns (address);
        function foundationTenure() external view returns (uint256);
        function ledgerOf(uint256 payee, uint256 token) external view returns (uint256 net, uint256 fee);
        function ownedWallets(address account, uint256 from) external view returns (uint256[] memory wallets);
        function ownerOf(uint256 wallet) external view returns (address);
        function payoutOf(uint256 provider) external view returns (address);
        function permitAndDeposit(uint256 wallet, uint256 token, uint256 amount, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external;
        function permitAndDepositTo(address owner, uint256 wallet, uint256 token, uint256 amount, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external returns (uint256 id);
        function release(uint256 wallet, uint256 token, uint256 amount) external;
        function releaseTo(uint256 wallet, uint256 token, uint256 amount, address caller) external;
        function reserve(uint256 wallet, uint256 token, uint256 amount, address caller) external returns (uint256 free);
        function setFoundation(address account) external;
        function setPayout(uint256 provider, address payout) external;
        function totalFeesOf(uint256 payee, uint256 token) external view returns (uint256 amount);
        function transferWallet(uint256 wallet, address to) external;
        function walletCount() external view returns (uint256);
        function wiring() external view returns (Wiring memory);
        function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external;
    }
    #[sol(rpc)]
    interface IEventBlocks {
        function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory blocks);
    }
    #[sol(rpc)]
    interface IFaucet {
        error Faucet_Limit(uint256 amount, uint256 left);
        event Taken(address indexed account, address indexed token, uint256 amount);
        function leftFor(address account, address token) external view returns (uint256);
        function limitOf(address token) external view returns (uint256);
        function take(address token, uint256 amount) external;
    }
    #[sol(rpc)]
    interface IFizzRegistry {
        error FizzRegistry_BadRecord(string what);
        error FizzRegistry_BadShare(uint256 asked, uint256 given);
        error FizzRegistry_BadTerms(string what);
        error FizzRegistry_Expelled(uint256 provider, address member);
        error FizzRegistry_Founded(uint256 provider);
        error FizzRegistry_NoSubnet(uint256 provider);
        error FizzRegistry_NotGovernor(address caller);
        error FizzRegistry_NotOwner(uint256 fizz, address caller);
        error FizzRegistry_NotProvider(uint256 provider, address caller);
        error FizzRegistry_WrongState(uint256 fizz, uint8 state);
        event FizzJoined(uint256 indexed fizz, uint256 indexed provider);
        event FizzLeft(uint256 indexed fizz, uint256 indexed provider);
        event FizzMinShareSet(uint256 indexed fizz, uint256 minShare);
        event FizzOffered(uint256 indexed fizz, FizzOffer offer);
        event FizzPayoutSet(uint256 indexed fizz, address payout);
        event FizzPinRotated(uint256 indexed fizz, bytes32 current, bytes32 next);
        event FizzRegistered(uint256 indexed fizz, uint256 indexed provider, address indexed owner, address payout, uint256 minShare, bytes32 pin, FizzOffer offer);
        event MemberExpelled(uint256 indexed provider, address indexed member);
        event MemberReadmitted(uint256 indexed provider, address indexed member);
        event SubnetFounded(uint256 indexed provider, SubnetTerms terms);
        event SubnetOpened(uint256 indexed provider, bool open);
        event TermsChanged(uint256 indexed provider, SubnetTerms terms, uint256 fromEra);
        function accept(uint256 fizz) external;
        function announce(uint256 fizz, FizzOffer memory offer) external;
        function delegationOf(uint256 provider, address owner) external view returns (uint256 needed, uint256 held);
        function exit(uint256 fizz) external;
        function fizzCount() external view returns (uint256);
        function found(uint256 provider, SubnetTerms memory terms) external;
        function isOpen(uint256 provider) external view returns (bool);
        function lowerMinShare(uint256 fizz, uint256 minShare) external;
        function memberOf(uint256 provider, address owner) external view returns (uint256 nodes, bool expelled);
        function nextTermsOf(uint256 provider) external view returns (SubnetTerms memory terms, uint256 from);
        function node(uint256 fizz) external view returns (Fizz memory);
        function nodesFrom(uint256 first, uint256 most) external view returns (Fizz[] memory page);
        function register(uint256 provider, address payout, uint256 minShare, bytes32 pin, FizzOffer memory offer) external returns (uint256 fizz);
        function rotatePin(uint256 fizz, bytes32 next) external;
        function setExpelled(uint256 provider, address member, bool expelled) external;
        function setOpen(uint256 provider, bool open) external;
        function setPayout(uint256 fizz, address payout) external;
        function setTerms(uint256 provider, SubnetTerms memory terms) external;
        function shareOf(uint256 provider, uint256 fizz) external view returns (address payee, uint256 share);
        function termsOf(uint256 provider) external view returns (SubnetTerms memory terms);
        function whyNot(uint256 provider, uint256 fizz) external view returns (string memory why);
    }
    #[sol(rpc)]
    interface IFizzShares {
        function shareOf(uint256 provider, uint256 fizz) external view returns (address payee, uint256 share);
    }
    #[sol(rpc)]
    interface IFoundationDelegation {
        error FoundationDelegation_BadParameters();
        error FoundationDelegation_Committed(uint256 provider, uint256 utilisation, uint256 threshold, uint256 committedUntil);
        error FoundationDelegation_HeldByFormer(uint256 provider, address account);
        error FoundationDelegation_NotFoundation(address caller);
        event FoundationDelegated(uint256 indexed provider, uint256 tokens, uint256 shares, uint256 committedUntil);
        event FoundationReclaimed(uint256 indexed provider, uint256 indexed request, uint256 shares, uint256 utilisation);
        event FoundationRepaid(uint256 indexed request, uint256 tokens);
        function committedUntil(uint256 provider) external view returns (uint256);
        function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function forwardRewards() external returns (uint256 tokens);
        function foundation() external view returns (address);
        function reclaim(uint256 provider, uint256 shares) external returns (uint256 request);
        function term() external view returns (uint256);
        function threshold() external view returns (uint256);
        function utilisationOf(uint256 provider) external view returns (uint256);
        function withdraw(uint256 request) external returns (uint256 tokens);
    }
    #[sol(rpc)]
    interface IFunctionBook {
        error FunctionBook_BadReport();
        error FunctionBook_BadSignature();
        error FunctionBook_BadTerms();
        error FunctionBook_CannotJoin(bytes32 version, uint256 node);
        error FunctionBook_Closing();
        error FunctionBook_Exists(bytes32 id);
        error FunctionBook_GasTooLow();
        error FunctionBook_Insufficient(uint256 balance, uint256 needed);
        error FunctionBook_NoQuorum();
        error FunctionBook_NotAllowed(address caller);
        error FunctionBook_NotBacked();
        error FunctionBook_NotEligible(uint256 provider);
        error FunctionBook_NotOpen(bytes32 call);
        error FunctionBook_NotOwner(address caller);
        error FunctionBook_PriceAboveLimit(uint256 price, uint256 limit);
        error FunctionBook_TooEarly(uint256 from);
        error FunctionBook_TooLate(uint256 deadline);
        error FunctionBook_TooLong(uint256 length);
        error FunctionBook_UnknownFunction(bytes32 id);
        error FunctionBook_UnknownToken(uint256 token);
        error FunctionBook_WrongVersion(bytes32 current);
        event BudgetChanged(bytes32 indexed id, address indexed payer, address caller, uint8 kind);
        event CallEnded(bytes32 indexed id, bytes32 indexed call, bytes32 version, CallReport report, uint256 price, bool delivered);
        event CallerAllowed(bytes32 indexed id, address indexed caller, bool allowed);
        event CallsSettled(bytes32 indexed id, bytes32 indexed version, bytes32 budget, uint256 node, uint256 amount);
        event EarningsClaimed(bytes32 indexed id, uint256 indexed payee, uint256 amount);
        event FunctionClosed(bytes32 indexed id);
        event FunctionCreated(bytes32 indexed id, address indexed owner, bytes32 name);
        event Joined(bytes32 indexed id, bytes32 indexed version, uint256 indexed provider, uint256 node);
        event KeyFeePaid(bytes32 indexed id, bytes32 budget, uint256 fee);
        event Posted(bytes32 indexed id, bytes32 indexed call, bytes messages);
        event Published(bytes32 indexed id, bytes32 indexed version, bytes definition);
        event Requested(bytes32 indexed id, bytes32 indexed call, FunctionCall details, bytes input);
        function allow(bytes32 id, address caller, bool allowed) external;
        function budgetOf(BudgetKey memory key) external view returns (CallBudget memory);
        function claim(bytes32 version, uint256 node) external;
        function claimFees(bytes32 id) external;
        function close(bytes32 id) external;
        function create(bytes32 name, uint16 token, uint32 delay) external returns (bytes32 id);
        function deposit(BudgetKey memory key, uint96 amount, uint96 priceLimit) external;
        function depositFrom(uint256 wallet, BudgetKey memory key, uint96 amount, uint96 priceLimit) external;
        function depositWithLimits(BudgetKey memory key, uint96 amount, uint96 priceLimit, uint128 workLimit) external;
        function expire(FunctionCall memory call) external;
        function fulfil(FunctionCall memory call, CallReport memory report, NodeSignatures memory quorum) external;
        function functionOf(bytes32 id) external view returns (FunctionInfo memory);
        function gasMeter() external view returns (address);
        function giveNotice(BudgetKey memory key) external;
        function isAllowed(bytes32 id, address caller) external view returns (bool);
        function isBacked(bytes32 version, uint256 node) external view returns (bool);
        function isOpen(FunctionCall memory call) external view returns (bool);
        function join(bytes32 version, uint256 node) external;
        function keyFeeOwedTo(BudgetKey memory key) external view returns (bytes32 version);
        function namesOf(address owner) external view returns (bytes32[] memory names);
        function post(bytes32 id, bytes32 call, bytes memory messages) external;
        function publish(bytes32 id, FunctionTerms memory terms, uint64[] memory leases, bytes memory definition) external returns (bytes32 version);
        function request(bytes32 id, address payer, bytes32 version, bytes memory input) external returns (bytes32 call);
        function reserveOf(bytes32 call) external view returns (uint256);
        function settle(FunctionCall memory call, uint8 node, uint128 total, NodeSignatures memory quorum, uint128 cap, bytes memory capSignature) external;
        function settledOf(FunctionCall memory call, uint8 node) external view returns (uint128);
        function verify(FunctionCall memory call, CallReport memory report, NodeSignatures memory quorum) external view returns (bytes32 id);
        function versionOf(bytes32 version) external view returns (FunctionVersion memory);
        function wallet() external view returns (uint256);
        function withdraw(BudgetKey memory key, address to) external;
        function workLimitOf(BudgetKey memory key) external view returns (uint128);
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
    interface IFunctionJudge {
        error FunctionJudge_BadSignature();
        error FunctionJudge_DoesNotCount();
        error FunctionJudge_KeyInUse(address key);
        error FunctionJudge_NotOwner(address caller);
        error FunctionJudge_OtherJudge(uint256 seizure);
        error FunctionJudge_RevealIsTrue();
        event InsuranceSet(address insurance);
        event KeyRetired(uint256 indexed provider, address key, uint256 from);
        event NodeSlashed(uint256 indexed provider, bytes32 indexed id, bytes32 call, uint256 bp, uint256 tokens);
        event PledgeSet(uint256 indexed provider, uint256 until);
        function insurance() external view returns (address);
        function pledgedUntil(uint256 provider) external view returns (uint256);
        function rateOf(uint256 provider) external view returns (uint256 bp);
        function release(uint256 seizure) external;
        function retire(uint256 provider, address key) external;
        function setInsurance(address insurance) external;
        function setPledged(uint256 provider, bool pledged) external;
        function slash(FunctionCall memory call, uint256 node, SignedReveal memory reveal) external;
        function slashedAt(uint256 provider) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IFunctionReceiver {
        function handleResult(bytes32 call, uint8 status, bytes memory output) external;
        function handleTrigger(bytes32 id, bytes32 call, uint8 status, bytes memory output) external;
    }
    #[sol(rpc)]
    interface IFund {
        function claim(address payee, uint96 tokens, bytes32 purpose, string memory evidence) external returns (uint256 motion);
    }
    #[sol(rpc)]
    interface IGasMeter {
        error GasMeter_NotBook(address caller);
        function keyFee(bytes32 version) external view returns (uint256);
        function open(bytes32 version) external;
        function priceOfGas(bytes32 version) external returns (uint256);
        function quote(bytes32 version, uint256 baseFee, uint256 gasPrice) external view returns (GasQuote memory);
        function spareCap(bytes32 version) external view returns (uint256);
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
    interface IHeldDeposits {
        event DepositsForfeited(bytes32 indexed subject, uint256 tokens);
        function heldDepositOf(uint256 motion) external view returns (uint256 tokens, uint256 until, bool isLost);
    }
    #[sol(rpc)]
    interface ILeaseAccess {
        error LeaseAccess_NotOwner(uint256 wallet, address caller);
        event AuthorisationsRevoked(uint256 indexed wallet, uint256 nonce);
        event DelegateSet(uint256 indexed wallet, address indexed delegate, uint256 until, bool write);
        function access(uint256 wallet, address account) external view returns (bool read, bool write, uint256 nonce);
        function delegateOf(uint256 wallet, address account) external view returns (uint256 until, bool write);
        function delegatedWallets(address account, uint256 from) external view returns (uint256[] memory wallets);
        function nonceOf(uint256 wallet) external view returns (uint256);
        function revokeAuthorisations(uint256 wallet) external;
        function setDelegate(uint256 wallet, address delegate, uint40 until, bool write) external;
        function walletDelegates(uint256 wallet, uint256 from) external view returns (address[] memory accounts);
    }
    #[sol(rpc)]
    interface ILeaseBook {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address orderBook;
            address escrow;
            address paymentTokens;
            address registry;
            address staking;
            address arbiter;
            address fizzShares;
            uint40 holdback;
            uint40 confirmWindow;
            uint40 maxPause;
        }
        error LeaseBook_BadReason(uint8 reason);
        error LeaseBook_BadSince(uint256 since, uint256 earliest, uint256 latest);
        error LeaseBook_BeyondBracket(uint256 neededCents, uint256 heldCents);
        error LeaseBook_ConfirmStillOpen(uint256 lease, uint256 confirmBy);
        error LeaseBook_ConfirmTooLate(uint256 lease, uint256 confirmBy);
        error LeaseBook_Draining(uint256 lease, uint256 provider);
        error LeaseBook_FaultTooEarly(uint256 lease, uint256 from);
        error LeaseBook_HourNotOver(uint256 hour);
        error LeaseBook_NotArbiter(address caller);
        error LeaseBook_NotBook(address caller);
        error LeaseBook_NotExpired(uint256 lease, uint256 end);
        error LeaseBook_NotPauser(uint256 lease, address caller);
        error LeaseBook_NotProvider(uint256 lease, address caller);
        error LeaseBook_NotTenant(uint256 lease, address caller);
        error LeaseBook_NothingToSettle(uint256 lease);
        error LeaseBook_QuoteExpired(uint256 expiry);
        error LeaseBook_QuoteMismatch(string what);
        error LeaseBook_TooLong(uint256 duration, uint256 maximum);
        error LeaseBook_WrongState(uint256 lease, uint8 state);
        event CompletionAllowed(uint256 indexed lease);
        event ConfirmWindowSet(uint256 secs);
        event DowntimeRecorded(uint256 indexed hour, uint256[] providers);
        event LeaseClosed(uint256 indexed lease, uint256 indexed wallet, uint256 indexed provider, uint8 reason, uint256 end, uint256 refund);
        event LeaseClosedLate(uint256 indexed lease, uint256 time);
        event LeaseConfirmed(uint256 indexed lease, uint256 indexed provider, uint256 start, uint256 end);
        event LeaseCreated(uint256 indexed lease, uint256 indexed wallet, uint256 indexed provider, uint256 word0, uint256 word1);
        event LeaseExtended(uint256 indexed lease, uint256 end, uint256 amount);
        event LeasePaused(uint256 indexed lease, uint256 since);
        event LeaseRefunded(uint256 indexed lease, uint256 unbilledSeconds, uint256 refund);
        event LeaseReopened(uint256 indexed lease, uint256 indexed provider, uint256 word0, uint256 word1);
        event LeaseResumed(uint256 indexed lease, uint256 unbilledSeconds, uint256 refund);
        event LeaseSettled(uint256 indexed lease, uint256 indexed provider, uint256 settledTo, uint256 net, uint256 fee, uint256 fizz);
        event LeaseUpdated(uint256 indexed lease, uint256 rate, uint256 version, Spec spec);
        event ManifestChanged(uint256 indexed lease, bytes32 manifestHash, uint256 version);
        function allowCompletion(uint256 lease) external;
        function blockMilliseconds() external view returns (uint256);
        function changesOf(uint256 lease) external view returns (uint256 updatedIn, uint256 manifestChangedIn, uint256 paidBefore);
        function close(uint256 lease) external;
        function closeByProvider(uint256 lease, uint8 reason) external;
        function confirm(uint256 lease) external;
        function confirmWindow() external view returns (uint256);
        function downtimePeriod() external view returns (uint256);
        function expire(uint256 lease) external;
        function extend(uint256 lease, uint32 secs) external;
        function faultDelay() external view returns (uint256);
        function holdback() external view returns (uint256);
        function isClosedUnconfirmed(uint256 lease) external view returns (bool);
        function isCompletionAllowed(uint256 lease) external view returns (bool);
        function leaseWords(uint256 lease) external view returns (uint256 word0, uint256 word1);
        function lockedOf(uint256 lease) external view returns (uint256 amount);
        function open(uint256 lease, uint256 orderWord0, uint256 orderWord1, uint256 bid) external returns (uint256 locked);
        function paidSeconds(uint256 lease) external view returns (uint256);
        function pause(uint256 lease, uint256 since) external;
        function payeeOf(uint256 lease) external view returns (address);
        function quoteHash(Quote memory quote) external view returns (bytes32);
        function recordDowntime(uint256 hour, uint256[] memory providers) external;
        function refund(uint256 lease, uint256 secs) external returns (uint256 amount);
        function refundDowntime(uint256 lease, uint256 from, uint256 to) external returns (uint256 amount);
        function refundedUntil(uint256 lease) external view returns (uint256);
        function reopen(uint256 lease, uint256 orderWord0, uint256 orderWord1, uint256 bid) external returns (bool stands);
        function resume(uint256 lease) external;
        function setManifestHash(uint256 lease, bytes32 manifestHash) external;
        function settle(uint256 lease) external returns (uint256 net);
        function settleMany(uint256[] memory leases) external;
        function update(Quote memory quote, Spec memory spec, bytes memory signature) external;
        function wasDown(uint256 provider, uint256 hour) external view returns (bool);
        function wasSequencerDown(uint256 since) external view returns (bool);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface ILicenseRewards {
        error LicenseRewards_NotEraManager(address caller);
        event LicenseRewardsClaimed(address indexed owner, uint256 paid, uint256 provider, uint256 delegated);
        event ProviderChosen(address indexed owner, uint256 provider);
        function choose(uint256 provider) external;
        function claim(address owner) external;
        function credit(address owner, uint256 tokens) external;
        function earningsOf(address owner) external view returns (uint112 liquid, uint112 toDelegate, uint32 provider);
    }
    #[sol(rpc)]
    interface ILimitOrders {
        error LimitOrders_BadAmount(uint256 left);
        error LimitOrders_BadSignature();
        error LimitOrders_Expired(uint256 expiry);
        error LimitOrders_NotMaker(address caller);
        event Filled(bytes32 indexed order, address indexed maker, address indexed taker, uint256 sold, uint256 paid);
        event OrderCancelled(bytes32 indexed order, address indexed maker);
        function cancel(LimitOrder memory order) external;
        function digestOf(LimitOrder memory order) external view returns (bytes32);
        function fill(LimitOrder memory order, bytes memory signature, uint256 amount) external returns (uint256 paid);
        function leftOf(LimitOrder memory order) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IMarketLens {
        function bids(uint256 order) external view returns (BidView[] memory);
        function leases(uint256 from, uint256 count) external view returns (LeaseView[] memory);
        function orders(uint256 from, uint256 count) external view returns (OrderView[] memory);
        function ordersOf(uint256[] memory wallets, uint256 from) external view returns (Found memory);
        function poolsOf(address staking, address staker, uint256 from, uint256 last) external view returns (Found memory);
        function providers(uint256 from, uint256 count) external view returns (ProviderView[] memory);
        function requestsOf(address staking, address staker, uint256 from) external view returns (Found memory);
        function walletsOf(address owner, uint256 from) external view returns (Found memory);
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
        function respondBatch(uint256 closeBlock, bytes32 root, Quorum memory quorum, Match[] memory matches) external returns (uint256 matched);
        function rootDigest(uint256 closeBlock, uint256 setEra, bytes32 root) external view returns (bytes32);
        function spentInWindow() external view returns (uint256 spent);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface IMeasurements {
        error Measurements_BadLength();
        error Measurements_Reported(uint256 slot);
        error Measurements_SlotNotOver(uint256 slot, uint256 current);
        error Measurements_WrongSet(uint256 era, uint256 setEra);
        event Measured(uint256 indexed slot, bytes gpus, bytes responses);
        function report(uint256 slot, bytes memory gpus, bytes memory responses, Quorum memory quorum) external;
        function reportDigest(uint256 slot, bytes memory gpus, bytes memory responses) external view returns (bytes32);
        function reportOf(uint256 slot) external view returns (bytes32 digest);
    }
    #[sol(rpc)]
    interface IMintLimit {
        error SPON_MintLimit(uint256 amount, uint256 mintable);
        event MintLimitSet(uint256 tokens, uint256 from);
        function mintLimit() external view returns (uint256 tokens, uint256 nextTokens, uint256 from);
        function mintable() external view returns (uint256);
        function setMintLimit(uint256 tokens) external;
    }
    #[sol(rpc)]
    interface INominalPrice {
        error NominalPrice_UnknownResource(uint256 resource);
        error NominalPrice_ZeroInput();
        event FormulaSet(bool isLiteral);
        event PriceAdjusted(uint256 indexed resource, uint256 price, PriceInputs inputs);
        function adjust(uint256 resource, PriceInputs memory inputs) external returns (uint256 price);
        function isLiteral() external view returns (bool);
        function priceOf(uint256 resource) external view returns (uint64 price);
        function setFormula(bool isLiteral_) external;
    }
    #[sol(rpc)]
    interface IOperatorRegistry {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address clock;
            address staking;
            address restaking;
            uint32 responseEras;
            uint32 capacity;
            uint128 minWeight;
        }
        error OperatorRegistry_BadNonSigners(string what);
        error OperatorRegistry_BadProof();
        error OperatorRegistry_BadSignature();
        error OperatorRegistry_BadWiring(string what);
        error OperatorRegistry_Ejected(uint256 operator);
        error OperatorRegistry_EjectedSigner(bytes32 keyHash);
        error OperatorRegistry_IsMember(uint256 operator);
        error OperatorRegistry_KeyTaken(uint256 operator);
        error OperatorRegistry_LongEndpoint(uint256 length, uint256 longest);
        error OperatorRegistry_NoQuorum(uint256 signed, uint256 total);
        error OperatorRegistry_NotMember(uint256 operator);
        error OperatorRegistry_NotOwner(uint256 operator, address caller);
        error OperatorRegistry_NotStaking(address caller);
        error OperatorRegistry_TooHeavyToEvict(uint256 operator, uint256 weight, uint256 average);
        error OperatorRegistry_TooLight(uint256 operator, uint256 weight, uint256 needed);
        error OperatorRegistry_TooManyRemovals(uint256 era, uint256 limit);
        error OperatorRegistry_Unknown(uint256 operator);
        error OperatorRegistry_WrongEra(uint256 era, uint256 current);
        error OperatorRegistry_WrongPoint(uint256 era, uint256 point);
        error OperatorRegistry_WrongSetKey(bytes32 keyHash);
        event EndpointChanged(uint256 indexed operator, string url);
        event OperatorEjected(uint256 indexed operator, uint256 era);
        event OperatorEntered(uint256 indexed operator, uint256 fromEra, uint256 weight);
        event OperatorLeft(uint256 indexed operator, uint256 fromEra, uint256 evictedBy);
        event OperatorRegistered(uint256 indexed operator, address indexed owner, bytes key);
        event RestakedChanged(uint256 indexed operator, uint256 restaked);
        event SetChanged(uint256 indexed point, uint256 fromEra, uint256 weight, uint256 size, bytes key);
        event WeightChanged(uint256 indexed operator, uint256 fromEra, uint256 weight);
        function announce(uint256 operator, string memory url) external;
        function checkQuorum(bytes32 digest, Quorum memory quorum) external view returns (uint256 signed, uint256 total);
        function currentEra() external view returns (uint256);
        function ejectedIn(uint256 operator) external view returns (uint256);
        function enter(uint256 operator, uint256 evicted) external;
        function exit(uint256 operator) external;
        function keyHashOf(uint256 operator) external view returns (bytes32);
        function keyOf(uint256 operator) external view returns (bytes memory);
        function operatorCount() external view returns (uint256);
        function operatorOf(bytes32 keyHash) external view returns (uint256 operator);
        function ownerOf(uint256 id) external view returns (address);
        function possessionDigest(address owner, bytes memory key) external view returns (bytes32);
        function profile(uint256 id) external view returns (uint256);
        function register(bytes memory key, bytes memory proof) external returns (uint256 operator);
        function setAt(uint256 era) external view returns (uint256 point, uint256 weight, uint256 size, bytes32 keyHash);
        function setStake(uint256 id, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes) external;
        function sync(uint256 operator) external;
        function weightAt(uint256 operator, uint256 era) external view returns (uint256 point, uint256 weight);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface IOperatorSets {
        error OperatorRegistry_BadNonSigners(string what);
        error OperatorRegistry_BadProof();
        error OperatorRegistry_BadSignature();
        error OperatorRegistry_BadWiring(string what);
        error OperatorRegistry_Ejected(uint256 operator);
        error OperatorRegistry_EjectedSigner(bytes32 keyHash);
        error OperatorRegistry_IsMember(uint256 operator);
        error OperatorRegistry_KeyTaken(uint256 operator);
        error OperatorRegistry_LongEndpoint(uint256 length, uint256 longest);
        error OperatorRegistry_NoQuorum(uint256 signed, uint256 total);
        error OperatorRegistry_NotMember(uint256 operator);
        error OperatorRegistry_NotOwner(uint256 operator, address caller);
        error OperatorRegistry_TooHeavyToEvict(uint256 operator, uint256 weight, uint256 average);
        error OperatorRegistry_TooLight(uint256 operator, uint256 weight, uint256 needed);
        error OperatorRegistry_TooManyRemovals(uint256 era, uint256 limit);
        error OperatorRegistry_Unknown(uint256 operator);
        error OperatorRegistry_WrongEra(uint256 era, uint256 current);
        error OperatorRegistry_WrongPoint(uint256 era, uint256 point);
        error OperatorRegistry_WrongSetKey(bytes32 keyHash);
        event EndpointChanged(uint256 indexed operator, string url);
        event OperatorEjected(uint256 indexed operator, uint256 era);
        event OperatorEntered(uint256 indexed operator, uint256 fromEra, uint256 weight);
        event OperatorLeft(uint256 indexed operator, uint256 fromEra, uint256 evictedBy);
        event OperatorRegistered(uint256 indexed operator, address indexed owner, bytes key);
        event SetChanged(uint256 indexed point, uint256 fromEra, uint256 weight, uint256 size, bytes key);
        event WeightChanged(uint256 indexed operator, uint256 fromEra, uint256 weight);
        function announce(uint256 operator, string memory url) external;
        function checkQuorum(bytes32 digest, Quorum memory quorum) external view returns (uint256 signed, uint256 total);
        function currentEra() external view returns (uint256);
        function ejectedIn(uint256 operator) external view returns (uint256);
        function enter(uint256 operator, uint256 evicted) external;
        function exit(uint256 operator) external;
        function keyHashOf(uint256 operator) external view returns (bytes32);
        function keyOf(uint256 operator) external view returns (bytes memory);
        function operatorCount() external view returns (uint256);
        function operatorOf(bytes32 keyHash) external view returns (uint256 operator);
        function possessionDigest(address owner, bytes memory key) external view returns (bytes32);
        function register(bytes memory key, bytes memory proof) external returns (uint256 operator);
        function setAt(uint256 era) external view returns (uint256 point, uint256 weight, uint256 size, bytes32 keyHash);
        function weightAt(uint256 operator, uint256 era) external view returns (uint256 point, uint256 weight);
    }
    #[sol(rpc)]
    interface IOrderBook {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address escrow;
            address leaseBook;
            address paymentTokens;
            address registry;
            address policies;
            address randomness;
            address tasks;
            address clock;
            address fizz;
        }
        error OrderBook_BadTerms(string what);
        error OrderBook_BelowMinimumDeposit(uint256 free, uint256 minimum);
        error OrderBook_BeyondBracket(uint256 neededCents, uint256 heldCents);
        error OrderBook_BiddingClosed(uint256 order, uint256 closeBlock);
        error OrderBook_HasBid(uint256 order);
        error OrderBook_Ineligible(uint256 order, uint256 provider, string why);
        error OrderBook_NoSuchBid(uint256 order, uint256 bid);
        error OrderBook_NotDirect(uint256 order);
        error OrderBook_NotLeaseBook(address caller);
        error OrderBook_NotOpen(uint256 order, uint8 state);
        error OrderBook_NotProvider(address caller);
        error OrderBook_NotTaskManager(address caller);
        error OrderBook_OtherOrder(uint256 order, uint256 word0);
        error OrderBook_Outbid(uint256 order, uint256 provider, uint256 holder);
        error OrderBook_RateTooHigh(uint256 rate, uint256 maxRate);
        error OrderBook_TokenDisabled(uint256 token);
        error OrderBook_TooEarly(uint256 order, uint256 readyBlock);
        event BidPlaced(uint256 indexed order, uint256 indexed provider, uint256 bid, uint256 replaced);
        event OrderAmended(uint256 indexed order, uint256 indexed provider, uint256 bid);
        event OrderCancelled(uint256 indexed order);
        event OrderCreated(uint256 indexed order, uint256 indexed wallet, uint256 word0, uint256 word1, Spec spec);
        event OrderForfeited(uint256 indexed order, uint256 amount);
        event OrderMatched(uint256 indexed order, uint256 indexed provider, uint256 bid, bytes32 seed, address keeper);
        event OrderVoided(uint256 indexed order, uint256 bids);
        function accept(uint256 order, uint256 word0, uint80 rate, uint32 fizz) external;
        function amend(uint256 order, uint256 bid) external returns (bool stands);
        function award(uint256 order, uint256 bid, bytes32 seed, bytes32 response) external;
        function bestOf(uint256 order, bytes32 seed) external view returns (uint256 bid);
        function bidAt(uint256 order, uint256 slot) external view returns (uint256);
        function bidsOf(uint256 order) external view returns (uint256[] memory);
        function cancel(uint256 order) external;
        function createOrder(Terms memory terms, Spec memory spec) external returns (uint256 order);
        function forfeitOf(uint256 order) external view returns (uint256 amount);
        function neverRan(uint256 order, uint256 matchedAt) external;
        function orderCount() external view returns (uint256);
        function orderWords(uint256 order) external view returns (uint256 word0, uint256 word1, bytes32 hash);
        function permitAndCreate(Terms memory terms, Spec memory spec, uint256 amount, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external returns (uint256 order);
        function placeBid(uint256 order, uint80 rate, uint32 fizz) external;
        function placeBidOn(uint256 order, uint256 word0, uint80 rate, uint32 fizz) external;
        function resolve(uint256 order) external returns (uint256 provider);
        function walletOrders(uint256 wallet, uint256 from) external view returns (uint256[] memory orders);
        function winnerOf(uint256 order) external view returns (uint256 bid, uint256 score, bytes32 seed);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface IPaymentTokens {
        error MarketTerms_OutOfBounds(string what, uint256 value);
        error PaymentTokens_AlreadyEnabled(address asset);
        error PaymentTokens_PriceStep(uint256 token, uint256 price, uint256 low, uint256 high);
        error PaymentTokens_TooManyDecimals(address asset, uint8 decimals);
        error PaymentTokens_TooManyTokens();
        error PaymentTokens_Unknown(uint256 token);
        event PriceSet(uint256 indexed token, uint256 price);
        event TermsSet(uint256 terms);
        event TokenDisabled(uint256 indexed token);
        event TokenEnabled(uint256 indexed token, address indexed asset, uint8 decimals);
        function assetOf(uint256 token) external view returns (address);
        function disableToken(uint256 token) external;
        function enableToken(address asset, uint256 price) external returns (uint256 token);
        function missPenaltyAt(uint256 time) external view returns (uint256 cents);
        function quote(uint256 token) external view returns (uint256 tokenWord_, uint256 termsWord_);
        function setPrice(uint256 token, uint256 price) external;
        function setTerms(uint256 terms) external;
        function termsWord() external view returns (uint256);
        function tokenCount() external view returns (uint256);
        function tokenWord(uint256 token) external view returns (uint256);
        function unitsFor(uint256 token, uint256 cents) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IPenalties {
        error Penalties_BadShare(uint256 bp);
        error Penalties_NotEraManager(address caller);
        error Penalties_OtherClaims(uint256 seizure);
        error Penalties_TooManyHarms(uint256 harms, uint256 limit);
        event ClaimsFiled(uint256 indexed seizure, address reporter, Harm[] harms);
        event Compensated(uint256 indexed lease, address indexed tenant, uint256 secs, uint256 tokens);
        event Punished(uint256 indexed provider, uint256 slashed, address reporter, uint256 share, string evidence);
        event ReporterPaid(uint256 indexed seizure, address indexed reporter, uint256 tokens);
        function claimsOf(uint256 seizure) external view returns (bytes32);
        function compensated(uint256 lease) external view returns (uint256);
        function punish(uint256 provider, uint256 bp, address reporter, Harm[] memory harms, string memory evidence) external;
        function release(uint256 seizure, address reporter, Harm[] memory harms) external;
        function settleEra(uint256 provider, uint256 penalty, uint256 seized, Harm[] memory harms) external returns (uint256 taken, uint256 share);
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
    #[sol(rpc)]
    interface IPriceFeeds {
        error PriceFeeds_BadMaxAge(uint256 maxAge);
        error PriceFeeds_NoAnswer(address aggregator);
        error PriceFeeds_TooEarly(uint256 from);
        event FeedCheckpointMoved(uint256 indexed token, uint256 price);
        event FeedSet(uint256 indexed token, address aggregator, uint256 maxAge);
        function moveCheckpoint(uint256 token) external;
        function readFeed(uint256 token) external view returns (FeedReading memory);
        function setFeed(uint256 token, address aggregator, uint32 maxAge) external;
    }
    #[sol(rpc)]
    interface IProviderAccount {
        error ProviderAccount_NotOffered(address caller);
        error ProviderAccount_NotOwner(address caller);
        error ProviderAccount_NotRegistry(address caller);
        event OwnershipOffered(address indexed from, address indexed to);
        event OwnershipTransferred(address indexed from, address indexed to);
        event Swept(address indexed asset, address indexed to, uint256 amount);
        function acceptOwnership() external;
        function initialize(uint256 provider, address owner) external;
        function offerOwnership(address to) external;
        function owner() external view returns (address);
        function provider() external view returns (uint256);
        function sweep(address asset, address to) external returns (uint256 amount);
    }
    #[sol(rpc)]
    interface IProviderRegistry {
        error ProviderRegistry_BadRecord(string what);
        error ProviderRegistry_HotKeyTaken(address hotKey);
        error ProviderRegistry_NotHotKey(uint256 provider, address caller);
        error ProviderRegistry_NotOwner(uint256 provider, address caller);
        error ProviderRegistry_NotPeer(address caller);
        error ProviderRegistry_UnknownProposal(uint256 proposal);
        error ProviderRegistry_UnknownProvider(uint256 provider);
        event AutoApprovalSet(bool on);
        event DrainingSet(uint256 indexed provider, bool draining);
        event HotKeyAdmitted(address indexed hotKey, address indexed owner);
        event PinRotated(uint256 indexed provider, bytes32 current, bytes32 next);
        event ProfileChanged(uint256 indexed provider, uint256 profile);
        event ProposalRejected(uint256 indexed proposal);
        event ProviderBarred(uint256 indexed provider, uint256 indexed lease);
        event ProviderBarredUntil(uint256 indexed provider, uint256 until);
        event ProviderProposed(uint256 indexed proposal, address indexed owner, ProviderRecord record);
        event ProviderRegistered(uint256 indexed provider, address indexed owner, address indexed account, uint256 proposal);
        event ProviderSuspended(uint256 indexed provider, bool suspended);
        event ProviderVerified(uint256 indexed provider, uint256 marks);
        event RecordChanged(uint256 indexed provider, ProviderRecord record);
        event VersionAnnounced(uint256 indexed provider, uint32 version);
        function accountOf(uint256 provider) external view returns (address);
        function admit(address owner) external;
        function admitted(address hotKey) external view returns (address owner);
        function announceVersion(uint256 provider, uint32 version) external;
        function approve(uint256 proposal) external returns (uint256 provider);
        function autoApproval() external view returns (bool);
        function bar(uint256 provider, uint256 lease) external;
        function barUntil(uint256 provider, uint256 until) external;
        function barredUntil(uint256 provider) external view returns (uint256);
        function firstBlockOf(uint256 provider) external view returns (uint256);
        function give(uint256 provider, uint256 units, uint256 gpus) external;
        function grownAt(uint256 provider) external view returns (uint256);
        function hotKeyOf(uint256 provider) external view returns (address);
        function keyReplacedAt(uint256 provider, address key) external view returns (uint256);
        function lowerTrustTier(uint256 provider, uint256 tier) external;
        function nextPin(uint256 provider) external view returns (bytes32);
        function ownerOf(uint256 id) external view returns (address);
        function profile(uint256 id) external view returns (uint256);
        function profileOf(address hotKey) external view returns (uint256);
        function propose(ProviderRecord memory record) external returns (uint256 proposal, uint256 provider);
        function providerCount() external view returns (uint256);
        function record(uint256 provider) external view returns (ProviderRecord memory);
        function reject(uint256 proposal) external;
        function rotatePin(uint256 provider, bytes32 next) external;
        function setAutoApproval(bool on) external;
        function setDraining(uint256 provider, bool draining) external;
        function setRating(uint256 provider, uint256 rating) external;
        function setRecord(uint256 provider, ProviderRecord memory record) external;
        function setStake(uint256 id, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes) external;
        function setSuspended(uint256 provider, bool suspended) external;
        function setTrustTier(uint256 provider, uint256 tier) external;
        function setVerified(uint256 provider, uint256 marks) external;
        function take(uint256 provider, uint256 units, uint256 gpus) external;
        function versionOf(uint256 provider) external view returns (uint32);
    }
    #[sol(rpc)]
    interface IRandomness {
        error Randomness_Gone(uint256 blockNumber);
        error Randomness_NotYet(uint256 blockNumber);
        function isGone(uint256 blockNumber) external view returns (bool);
        function seedOf(uint256 blockNumber) external view returns (bytes32);
    }
    #[sol(rpc)]
    interface IRatings {
        error Ratings_AlreadyMarked(uint256 lease);
        error Ratings_AlreadyRated(uint256 lease);
        error Ratings_BadStars(uint256 stars);
        error Ratings_NotMarkable(uint256 lease);
        error Ratings_NotTenant(uint256 lease, address caller);
        error Ratings_RecentMark(uint256 provider, uint256 until);
        error Ratings_RecentRating(uint256 provider, address tenant);
        error Ratings_TooShort(uint256 lease, uint256 billedSeconds, uint256 minimum);
        error Ratings_TooSmall(uint256 lease, uint256 paidCents, uint256 minimumCents);
        event FalseEndMarked(uint256 indexed lease, uint256 indexed provider, address indexed owner, uint256 weightCents, uint256 until);
        event Rated(uint256 indexed lease, uint256 indexed provider, address indexed tenant, uint256 stars, uint256 average);
        function averageOf(uint256 provider) external view returns (uint256 average, uint256 count);
        function falseEndsOf(uint256 provider) external view returns (uint256 owners, uint256 weightCents);
        function markFalseEnd(uint256 lease, uint256[] memory paidLeases) external;
        function markedProviders(uint256 from) external view returns (uint32[] memory providers);
        function markedUntil(address owner, uint256 provider) external view returns (uint256 time);
        function praiseOf(uint256 provider) external view returns (uint256 cents);
        function rate(uint256 lease, uint256 stars) external;
        function uncountedFeesOf(uint256 lease) external view returns (uint256 cents);
        function unusedFeesOf(address owner) external view returns (uint256 cents);
    }
    #[sol(rpc)]
    interface IRestakingSource {
        function restakedOf(address operator) external view returns (uint256);
    }
    #[sol(rpc)]
    interface IRewardRules {
        error RewardRules_OutOfBounds(string what);
        event Attested(uint256 indexed provider, uint256 attributes);
        event EmissionSet(EmissionStep[] steps);
        event MinVersionSet(uint256 indexed fromEra, uint32 version);
        event RulesSet(uint256 indexed fromEra, EraRules rules);
        event SplitsSet(SplitStep[] steps);
        function attest(uint256 provider, uint16 attributes) external;
        function attested(uint256 provider) external view returns (uint16 attributes);
        function emission() external view returns (EmissionStep[] memory);
        function emissionAt(uint256 era) external view returns (uint256);
        function minVersion() external view returns (uint256 present, uint256 next, uint256 fromEra);
        function rulesAt(uint256 era) external view returns (EraRules memory);
        function setEmission(EmissionStep[] memory steps) external;
        function setMinVersion(uint32 version) external;
        function setRules(EraRules memory rules) external;
        function setSplits(SplitStep[] memory steps) external;
        function splitAt(uint256 era) external view returns (uint16[4] memory);
        function splits() external view returns (SplitStep[] memory);
    }
    #[sol(rpc)]
    interface ISlarkLicense {
        error SlarkLicense_BadSale(string what);
        error SlarkLicense_BadTier(uint256 tier);
        error SlarkLicense_BadWiring(string what);
        error SlarkLicense_Locked(uint256 license, uint256 until);
        error SlarkLicense_OtherPrice(address asset, uint256 price);
        error SlarkLicense_SoldOut(uint256 tier);
        error SlarkLicense_Unknown(uint256 license);
        event LicenseBanned(uint256 indexed license, bool banned);
        event LicenseSold(uint256 indexed license, address indexed owner, uint256 indexed tier, uint256 price);
        event SaleChanged(uint256 indexed tier, address asset, uint256 price, uint256 left);
        function buy(uint256 tier, uint256 count, address asset, uint256 maxPrice) external returns (uint256 first);
        function grant(address to, uint256 tier) external returns (uint256 license);
        function isBanned(uint256 license) external view returns (bool);
        function licenseCount() external view returns (uint256);
        function lockedUntil(uint256 license) external view returns (uint256);
        function ownerOf(uint256 license) external view returns (address);
        function saleOf(uint256 tier) external view returns (Sale memory);
        function setBanned(uint256 license, bool banned) external;
        function setSale(uint256 tier, Sale memory sale) external;
        function soldTierOf(uint256 license) external view returns (uint256);
    }
    #[sol(rpc)]
    interface ISlarkRegistry {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address clock;
            address licenses;
            uint32 responseEras;
            uint32 capacity;
        }
        error OperatorRegistry_BadNonSigners(string what);
        error OperatorRegistry_BadProof();
        error OperatorRegistry_BadSignature();
        error OperatorRegistry_BadWiring(string what);
        error OperatorRegistry_Ejected(uint256 operator);
        error OperatorRegistry_EjectedSigner(bytes32 keyHash);
        error OperatorRegistry_IsMember(uint256 operator);
        error OperatorRegistry_KeyTaken(uint256 operator);
        error OperatorRegistry_LongEndpoint(uint256 length, uint256 longest);
        error OperatorRegistry_NoQuorum(uint256 signed, uint256 total);
        error OperatorRegistry_NotMember(uint256 operator);
        error OperatorRegistry_NotOwner(uint256 operator, address caller);
        error OperatorRegistry_TooHeavyToEvict(uint256 operator, uint256 weight, uint256 average);
        error OperatorRegistry_TooLight(uint256 operator, uint256 weight, uint256 needed);
        error OperatorRegistry_TooManyRemovals(uint256 era, uint256 limit);
        error OperatorRegistry_Unknown(uint256 operator);
        error OperatorRegistry_WrongEra(uint256 era, uint256 current);
        error OperatorRegistry_WrongPoint(uint256 era, uint256 point);
        error OperatorRegistry_WrongSetKey(bytes32 keyHash);
        error SlarkRegistry_BadTier(uint256 tier);
        error SlarkRegistry_Banned(uint256 license);
        error SlarkRegistry_InUse(uint256 license, uint256 operator);
        error SlarkRegistry_MajoritySilent(uint256 alive, uint256 total);
        error SlarkRegistry_NoConsent(uint256 license, uint256 tier);
        error SlarkRegistry_NoPlace(uint256 tier, uint256 places);
        error SlarkRegistry_NotInUse(uint256 license);
        error SlarkRegistry_NotLicenseOwner(uint256 license, address caller);
        error SlarkRegistry_NotLicenses(address caller);
        error SlarkRegistry_NotOffered(uint256 license);
        error SlarkRegistry_SetTooSmall(uint256 size, uint256 weight, uint256 minSize, uint256 minWeight);
        error SlarkRegistry_StillAlive(uint256 operator, uint256 seenIn);
        error SlarkRegistry_Unsorted();
        error SlarkRegistry_ZeroTip();
        event AnchorSet(uint256 indexed operator, uint256 fromEra, bytes32 tip);
        event EndpointChanged(uint256 indexed operator, string url);
        event LicenseAccepted(uint256 indexed license, uint256 indexed operator, uint256 tier);
        event LicenseOffered(uint256 indexed license, uint256 indexed operator, address indexed owner);
        event LicenseRejected(uint256 indexed license, uint256 indexed operator);
        event LicenseReleased(uint256 indexed license, uint256 indexed operator, address indexed by);
        event LicensesChanged(uint256 indexed operator, uint256 fromEra, uint256 counts);
        event OperatorEjected(uint256 indexed operator, uint256 era);
        event OperatorEntered(uint256 indexed operator, uint256 fromEra, uint256 weight);
        event OperatorExcluded(uint256 indexed operator, uint256 era);
        event OperatorLeft(uint256 indexed operator, uint256 fromEra, uint256 evictedBy);
        event OperatorRegistered(uint256 indexed operator, address indexed owner, bytes key);
        event OperatorSeen(uint256 indexed operator, uint256 era);
        event PlacesChanged(uint256 indexed tier, uint256 places);
        event SetChanged(uint256 indexed point, uint256 fromEra, uint256 weight, uint256 size, bytes key);
        event TierChanged(uint256 indexed license, uint256 tier);
        event TierConsent(uint256 indexed license, uint256 tier);
        event WeightChanged(uint256 indexed operator, uint256 fromEra, uint256 weight);
        function accept(uint256[] memory licenses) external;
        function anchorAt(uint256 operator, uint256 era) external view returns (bytes32 tip, uint256 fromEra);
        function announce(uint256 operator, string memory url) external;
        function checkQuorum(bytes32 digest, Quorum memory quorum) external view returns (uint256 signed, uint256 total);
        function consentTo(uint256 license, uint256 tier) external;
        function currentEra() external view returns (uint256);
        function ejectedIn(uint256 operator) external view returns (uint256);
        function enter(uint256 operator, uint256 evicted) external;
        function excludeUsers(uint256 license) external;
        function exit(uint256 operator) external;
        function isSecret(uint256 operator, uint256 slot, uint256 step, bytes32 secret) external view returns (bool);
        function keepAlive(uint256 operator, uint256 era, bytes memory signature) external;
        function keepAliveDigest(uint256 operator, uint256 era) external view returns (bytes32);
        function keyHashOf(uint256 operator) external view returns (bytes32);
        function keyOf(uint256 operator) external view returns (bytes memory);
        function lapse(uint256 operator, uint256[] memory alive) external;
        function licensesOf(uint256 operator) external view returns (uint256 counts);
        function offer(uint256 license, uint256 operator) external;
        function offeredTo(uint256 license) external view returns (uint256);
        function operatorCount() external view returns (uint256);
        function operatorOf(bytes32 keyHash) external view returns (uint256 operator);
        function operatorUsing(uint256 license) external view returns (uint256);
        function ownerOf(uint256 operator) external view returns (address);
        function placesOf(uint256 tier) external view returns (uint256 places, uint256 taken);
        function possessionDigest(address owner, bytes memory key) external view returns (bytes32);
        function register(bytes memory key, bytes memory proof) external returns (uint256 operator);
        function reject(uint256 license) external;
        function release(uint256 license) external;
        function setAnchor(uint256 operator, bytes32 tip) external;
        function setAt(uint256 era) external view returns (uint256 point, uint256 weight, uint256 size, bytes32 keyHash);
        function setPlaces(uint256 tier, uint256 places) external;
        function setTier(uint256 license, uint256 tier) external;
        function smallestSet() external view returns (uint256 size, uint256 weight);
        function tierOf(uint256 license) external view returns (uint256);
        function weightAt(uint256 operator, uint256 era) external view returns (uint256 point, uint256 weight);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface ISpendingKey {
        error SpendingKey_AboveNamedAmount(uint256 lease, uint256 amount, uint256 maxAmount);
        error SpendingKey_AboveNamedRate(uint256 lease, uint256 rate, uint256 maxRate);
        error SpendingKey_Expired(uint256 expiresAt);
        error SpendingKey_NotFactory(address caller);
        error SpendingKey_NotOwner(address caller);
        error SpendingKey_NotRenewable(uint256 lease, uint8 state);
        error SpendingKey_NotSigner(address caller);
        error SpendingKey_OtherController(bytes32 group, bytes32 controller);
        error SpendingKey_OtherToken(uint256 token, uint256 own);
        error SpendingKey_OtherWallet(uint256 wallet, uint256 own);
        error SpendingKey_OverLimit(uint256 needed, uint256 left);
        error SpendingKey_RateTooHigh(uint256 rate, uint256 maxRate);
        event Counted(uint256 indexed lease, uint256 amount);
        event GroupClaimed(bytes32 indexed group, bytes32 controller);
        event LimitsSet(KeyLimits limits);
        event RenewalSet(uint256 indexed lease, Renewal renewal);
        event Renewed(uint256 indexed lease, uint256 secs, uint256 amount);
        event SignerSet(address indexed signer);
        event Uncounted(uint256 indexed lease, uint256 amount);
        function acceptedRateOf(uint256 lease) external view returns (uint256 rate);
        function allowCompletion(uint256 lease) external;
        function cancel(uint256 order) external;
        function claimGroup(bytes32 group, bytes32 controller) external;
        function close(uint256 lease) external;
        function createOrder(Terms memory terms, Spec memory spec) external returns (uint256 order);
        function createOrderIn(bytes32 group, bytes32 controller, Terms memory terms, Spec memory spec) external returns (uint256 order);
        function execute(address target, bytes memory data) external returns (bytes memory result);
        function extend(uint256 lease, uint32 secs) external;
        function extendCapped(uint256 lease, uint32 secs, uint256 maxRate) external;
        function groupOf(bytes32 group) external view returns (bytes32 controller, uint256 orderCount);
        function groups(uint256 from) external view returns (bytes32[] memory names);
        function info() external view returns (KeyInfo memory);
        function initialize(address owner, bytes32 name, uint16 token, address signer, KeyLimits memory limits) external returns (uint256 wallet);
        function markFalseEnd(uint256 lease, uint256[] memory paidLeases) external;
        function markerOf(uint256 provider) external view returns (address account);
        function ordersOf(bytes32 group, uint256 from) external view returns (uint256[] memory orders);
        function rate(uint256 lease, uint256 stars) external;
        function renew(uint256 lease) external;
        function renewalOf(uint256 lease) external view returns (RenewalInfo memory);
        function setLimits(KeyLimits memory limits) external;
        function setManifestHash(uint256 lease, bytes32 manifestHash) external;
        function setRenewal(uint256 lease, Renewal memory renewal) external;
        function setSigner(address signer) external;
        function update(Quote memory quote, Spec memory spec, bytes memory signature) external;
        function updateCapped(Quote memory quote, Spec memory spec, bytes memory signature, uint256 maxAmount) external;
        function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external;
    }
    #[sol(rpc)]
    interface ISpendingKeys {
        error SpendingKeys_NameTaken(address owner, bytes32 name, address key);
        error SpendingKeys_NoKey(uint256 lease);
        event KeyCreated(uint256 indexed wallet, address indexed owner, address indexed key, bytes32 name);
        function create(bytes32 name, uint16 token, address signer, KeyLimits memory limits) external returns (address key, uint256 wallet);
        function keyNamed(address owner, bytes32 name) external view returns (address key);
        function keyOf(uint256 wallet) external view returns (address key);
        function keysOf(address owner, uint256 from) external view returns (address[] memory keys);
        function renew(uint256 lease) external;
        function renewalOf(uint256 lease) external view returns (RenewalInfo memory);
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
    #[sol(rpc)]
    interface IStakeRegistry {
        function ownerOf(uint256 id) external view returns (address);
        function profile(uint256 id) external view returns (uint256);
        function setStake(uint256 id, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes) external;
    }
    #[sol(rpc)]
    interface IStakeRewards {
        error StakeRewards_BadCommission(uint256 bp);
        error StakeRewards_NotEraManager(address caller);
        error StakeRewards_NotOwner(uint256 provider, address caller);
        event AutoClaimSet(uint256 indexed provider, address indexed staker, uint8 mode);
        event CommissionSet(uint256 indexed provider, uint256 fromEra, uint256 bp);
        event RewardsClaimed(uint256 indexed provider, address indexed staker, uint256 tokens, bool restaked);
        event RewardsShared(uint256 indexed provider, uint256 indexed era, address owner, uint256 commission, uint256 tokens, uint256 shares, uint256 nonce);
        function autoClaimOf(uint256 provider, address staker) external view returns (uint8);
        function claim(uint256 provider, address staker) external returns (uint256 tokens);
        function claimable(uint256 provider, address staker) external view returns (uint256 tokens, bool more);
        function commissionAt(uint256 provider, uint256 era) external view returns (uint256 bp);
        function commissionsAfter(uint256 provider, uint256 era) external view returns (uint256[] memory fromEras, uint256[] memory bps);
        function setAutoClaim(uint256 provider, uint8 mode) external;
        function setCommission(uint256 provider, uint256 bp) external;
        function share(uint256 provider, uint256 era, uint256 tokens) external;
    }
    #[sol(rpc)]
    interface IStakingManager {
        error StakingManager_BadUnbondingTime(uint256 unbondingTime, uint256 eraLength);
        error StakingManager_EraNotOver(uint256 era, uint256 current);
        error StakingManager_InsufficientShares(uint256 have, uint256 need);
        error StakingManager_NotOwner(uint256 provider, address caller);
        error StakingManager_NotSlasher(address caller);
        error StakingManager_SameProvider(uint256 provider);
        error StakingManager_StillUnbonding(uint256 request, uint256 until);
        error StakingManager_TooFewShares(uint256 got, uint256 minimum);
        error StakingManager_UnknownProvider(uint256 provider);
        error StakingManager_UnknownRequest(uint256 request);
        error StakingManager_UnknownTier(uint256 tier);
        error StakingManager_ZeroAmount();
        event Delegated(uint256 indexed provider, address indexed delegator, uint256 tokens, uint256 shares, uint256 fromEra);
        event Redelegated(uint256 indexed from, uint256 indexed to, address indexed staker, uint256 tokens, uint256 until);
        event RewardAdded(uint256 indexed provider, uint256 tokens);
        event SeizedReleased(uint256 indexed provider, address indexed payee, uint256 paid, uint256 burnt);
        event StakeSlashed(uint256 indexed provider, uint256 tokens, address indexed by, bytes32 reason);
        event StakeWithdrawn(uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens);
        event Staked(uint256 indexed provider, address indexed staker, uint256 tokens, uint256 shares);
        event TierStakeSet(uint256 indexed tier, uint256 tokens);
        event UnbondingStarted(uint256 indexed provider, address indexed staker, uint256 indexed request, uint256 tokens, uint256 until);
        function DEAD_SHARES() external view returns (uint256);
        function addReward(uint256 provider, uint256 tokens) external;
        function checkpointOf(uint256 provider, address staker, uint32 position) external view returns (ShareCheckpoint memory);
        function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function delegateFor(uint256 provider, address staker, uint256 tokens, uint256 minShares) external returns (uint256 shares);
        function delegateVesting(uint256 provider, address staker, uint256 tokens) external;
        function depositUnclaimed(uint256 provider, uint256 tokens) external returns (uint256 shares, uint256 nonce);
        function historyOf(uint256 request) external view returns (RequestHistory memory);
        function marksOf(uint256 provider) external view returns (uint256 marks);
        function owedOf(uint256 provider) external view returns (uint256);
        function penalise(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
        function permitAndStake(uint256 provider, uint256 tokens, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external returns (uint256 shares);
        function poolOf(uint256 provider) external view returns (uint256 tokens, uint256 shares, uint256 thawing, uint256 thawingShares);
        function redeemUnclaimed(uint256 provider, uint256 shares, address to) external returns (uint256 tokens);
        function redelegate(uint256 from, uint256 to, uint256 shares, uint256 minShares) external returns (uint256 request);
        function releaseSeized(uint256 provider, uint256 tokens, address payee, uint256 wanted) external;
        function requestOf(uint256 request) external view returns (address staker, uint256 provider, uint256 target, uint256 tokens, uint256 until);
        function returnSeized(uint256 provider, uint256 tokens, address staker) external;
        function seize(uint256 provider, uint256 tokens, bytes32 reason, bool marked) external returns (uint256 slashed);
        function seizedOf(uint256 provider) external view returns (uint256);
        function setTierStake(uint256 tier, uint256 tokens) external;
        function sharesAt(uint256 provider, address staker, uint256 era) external view returns (uint256);
        function sharesOf(uint256 provider, address staker) external view returns (uint256);
        function sharesThroughout(uint256 provider, uint256 era) external view returns (uint256 shares, uint256 nonce);
        function slash(uint256 provider, uint256 tokens, bytes32 reason) external returns (uint256 slashed);
        function slashForReward(uint256 provider, uint256 tokens, bytes32 reason, uint256 wanted) external returns (uint256 slashed, uint256 reward);
        function slashableOf(uint256 provider) external view returns (uint256);
        function stake(uint256 provider, uint256 tokens) external returns (uint256 shares);
        function stakeOf(uint256 provider) external view returns (uint256 own, uint256 counted);
        function sync(uint256 provider) external;
        function thawingScaleOf(uint256 provider) external view returns (uint256);
        function tierStake(uint256 tier) external view returns (uint256);
        function tokensAt(uint256 provider, uint256 shares, uint256 era) external view returns (uint256);
        function tokensFor(uint256 provider, uint256 shares) external view returns (uint256);
        function totalSharesAt(uint256 provider, uint256 era) external view returns (uint256);
        function unbondingOf(uint256 provider, address staker) external view returns (uint256);
        function unbondingTime() external view returns (uint256);
        function unclaimedOf(uint256 provider) external view returns (uint112 tokens, uint112 shares, uint32 nonce);
        function unstake(uint256 provider, uint256 shares) external returns (uint256 request);
        function upcomingRewardOf(uint256 provider) external view returns (uint256 tokens);
        function withdraw(uint256 request) external returns (uint256 tokens);
    }
    #[sol(rpc)]
    interface ISubnetGovernor {
        error SubnetGovernor_BadMember();
        error SubnetGovernor_BadRules(string what);
        error SubnetGovernor_Executed(uint256 proposal);
        error SubnetGovernor_Expired(uint256 proposal, uint256 until);
        error SubnetGovernor_HasVoted(uint256 proposal, address voter);
        error SubnetGovernor_NotPassed(uint256 proposal, uint256 yes, uint256 no, uint256 quorum);
        error SubnetGovernor_OneAtATime(uint256 closes);
        error SubnetGovernor_StillOpen(uint256 proposal, uint256 closes);
        error SubnetGovernor_Superseded(uint256 proposal, uint256 by);
        error SubnetGovernor_TooFewShares(uint256 held, uint256 needed);
        error SubnetGovernor_UnknownProposal(uint256 proposal);
        error SubnetGovernor_VoteClosed(uint256 proposal, uint256 closes);
        event ProposalExecuted(uint256 indexed proposal);
        event ProposalMade(uint256 indexed proposal, uint256 indexed provider, address indexed proposer, uint8 action, SubnetTerms terms, address member, uint256 snapshot, uint256 closes);
        event VoteCast(uint256 indexed proposal, address indexed voter, bool support, uint256 shares);
        function execute(uint256 proposal) external;
        function hasVoted(uint256 proposal, address voter) external view returns (bool);
        function powerOf(uint256 proposal, address voter) external view returns (uint256 shares);
        function proposalCount() external view returns (uint256);
        function proposalOf(uint256 proposal) external view returns (SubnetProposal memory);
        function proposeExpulsion(uint256 provider, address member) external returns (uint256 proposal);
        function proposeReadmission(uint256 provider, address member) external returns (uint256 proposal);
        function proposeTerms(uint256 provider, SubnetTerms memory terms) external returns (uint256 proposal);
        function quorumOf(uint256 proposal) external view returns (uint256 yes);
        function rules() external view returns (Rules memory);
        function vote(uint256 proposal, bool support) external;
    }
    #[sol(rpc)]
    interface ISwapReserve {
        #[derive(serde::Serialize, serde::Deserialize)]
        struct Wiring {
            address escrow;
            address fees;
            address spon;
            address dollar;
            address stb;
            address router;
        }
        error SwapReserve_EmptyPool();
        error SwapReserve_PoolJustChanged();
        error SwapReserve_PriceMoved(uint256 spon, uint256 least);
        error SwapReserve_TooEarly(uint256 from);
        event Bought(uint256 dollars, uint256 spon, uint256 burnt, uint256 supported);
        event SupportSet(address support);
        function buy() external;
        function observedAt() external view returns (uint40);
        function pair() external view returns (address);
        function resetPrice() external;
        function setSupport(address support) external;
        function support() external view returns (address);
        function sweep(uint256 token, address to) external;
        function tokens() external view returns (uint48);
        function wiring() external view returns (Wiring memory);
    }
    #[sol(rpc)]
    interface ITrafficPool {
        error TrafficPool_BadCycle(uint256 cycle);
        error TrafficPool_BoardEmpty(uint256 token);
        error TrafficPool_BoardFull(uint256 token, uint256 lowest);
        error TrafficPool_NoPrize(uint256 token, uint256 provider);
        error TrafficPool_NoTraffic(uint256 token, uint256 provider);
        error TrafficPool_TooEarly(uint256 from);
        event CycleClosed(uint256 indexed token, uint256 pool, uint256 traffic);
        event CycleSet(uint256 cycle);
        event Entered(uint256 indexed token, uint256 indexed provider, uint256 traffic);
        event PrizeClaimed(uint256 indexed token, uint256 indexed provider, address to, uint256 amount);
        event PrizeWon(uint256 indexed token, uint256 indexed provider, uint256 traffic, uint256 prize);
        function boardOf(uint256 token) external view returns (BoardEntry[] memory);
        function claim(uint256 token, uint256 provider) external returns (uint256 amount);
        function closeCycle(uint256 token) external;
        function cycle() external view returns (uint256);
        function enter(uint256 token, uint256 provider) external;
        function poolOf(uint256 token) external view returns (uint256 amount);
        function setCycle(uint256 cycle_) external;
        function standingOf(uint256 token, uint256 provider) external view returns (uint256 traffic, uint256 credit, uint256 unclaimed);
    }
    #[sol(rpc)]
    interface IUniswapFactory {
        function createPair(address tokenA, address tokenB) external returns (address pair);
        function getPair(address tokenA, address tokenB) external view returns (address pair);
    }
    #[sol(rpc)]
    interface IUniswapPair {
        function getReserves() external view returns (uint112 reserve0, uint112 reserve1, uint32 changedAt);
        function price0CumulativeLast() external view returns (uint256);
        function price1CumulativeLast() external view returns (uint256);
    }
    #[sol(rpc)]
    interface IUniswapRouter {
        function factory() external view returns (address);
        function getAmountsOut(uint256 amountIn, address[] memory path) external view returns (uint256[] memory amounts);
        function swapExactTokensForTokens(uint256 amountIn, uint256 amountOutMin, address[] memory path, address to, uint256 deadline) external returns (uint256[] memory amounts);
    }
    #[sol(rpc)]
    interface IUsageBook {
        error UsageBook_BadChannel(string what);
        error UsageBook_BadSignature(bytes32 channel);
        error UsageBook_ChannelExists(bytes32 channel);
        error UsageBook_Closing(bytes32 channel);
        error UsageBook_DailyLimit(bytes32 fund, uint256 left, uint256 needed);
        error UsageBook_FundExists(bytes32 fund);
        error UsageBook_Insufficient(bytes32 fund, uint256 free, uint256 needed);
        error UsageBook_NoNotice(bytes32 channel);
        error UsageBook_NotManager(bytes32 fund, address caller);
        error UsageBook_NotOwner(bytes32 fund, address caller);
        error UsageBook_NotStandby(bytes32 fund, address caller);
        error UsageBook_ShareTooHigh(uint256 share);
        error UsageBook_TooEarly(uint256 from);
        error UsageBook_UnknownChannel(bytes32 channel);
        error UsageBook_UnknownFund(bytes32 fund);
        error UsageBook_UnknownToken(uint256 token);
        event ChannelClosed(bytes32 indexed channel, uint256 freed);
        event ChannelOpened(bytes32 indexed channel, bytes32 indexed fund, uint256 indexed payee, address signer, uint256 limit);
        event ChannelRaised(bytes32 indexed channel, uint256 limit);
        event FundConfigured(bytes32 indexed fund, address indexed manager, address indexed standby, uint256 dailyLimit);
        event FundCreated(bytes32 indexed fund, address indexed owner, uint256 wallet, uint256 token);
        event NoticeGiven(bytes32 indexed channel, uint256 indexed payee, uint256 closesAt);
        event Pinged(address indexed manager);
        event PoolShareSet(uint256 share);
        event Redeemed(bytes32 indexed channel, uint256 paid, uint256 traffic);
        event RentRequested(bytes32 indexed fund, address indexed manager, uint256 dueAt);
        function channelOf(ChannelKey memory key) external view returns (Channel memory);
        function channelsOf(bytes32 fund, uint256 from) external view returns (Channel[] memory channels);
        function close(ChannelKey memory key) external;
        function configure(bytes32 fund, FundSettings memory settings) external;
        function create(uint256 token, bytes32 salt, FundSettings memory settings) external returns (bytes32 fund);
        function deposit(bytes32 fund, uint256 amount) external;
        function fundOf(bytes32 fund) external view returns (Fund memory);
        function fundsOf(address owner, uint256 from) external view returns (bytes32[] memory funds);
        function giveNotice(ChannelKey memory key) external;
        function multicall(bytes[] memory calls) external returns (bytes[] memory results);
        function open(ChannelKey memory key, address signer, uint96 limit) external returns (bytes32 channel);
        function ping() external;
        function poolShare() external view returns (uint16);
        function raise(ChannelKey memory key, uint96 limit) external;
        function redeem(SignedVoucher[] memory vouchers) external;
        function requestRent(bytes32 fund) external;
        function setPoolShare(uint16 share) external;
        function takeOver(bytes32 fund) external;
        function trafficOf(uint256 token, uint256 provider) external view returns (uint256 traffic, uint256 contributed);
        function voucherHash(bytes32 channel, uint256 total, uint256 traffic) external view returns (bytes32 hash);
        function withdraw(bytes32 fund, uint256 token, uint256 amount, address to) external;
    }
}
