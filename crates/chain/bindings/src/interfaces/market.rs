// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Orders, leases, ratings and their arbiter.
use super::shared;
alloy::sol! {
    #![sol(all_derives)]
    // The macro needs these fields to compute selectors. The Rust types are those of the module `shared`.
    #[cfg(false)]
    library shared {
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
        struct Quote {
            uint256 lease;
            uint16 version;
            uint80 oldRate;
            bytes32 specHash;
            uint80 rate;
            uint40 expiry;
        }
        struct Spec {
            uint256 resources;
            bytes32 manifestHash;
            uint256 providers;
            bytes groups;
        }
        struct Terms {
            uint48 wallet;
            uint16 token;
            uint32 duration;
            uint80 maxRate;
            uint16 region;
            uint24 requirements;
            uint8 flags;
        }
    }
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
    struct Found {
        uint256[] ids;
        uint256 next;
        bool more;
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
    struct ProviderView {
        uint256 provider;
        address owner;
        address account;
        address payout;
        shared.ProviderRecord record;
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
    struct Seizure {
        uint256 provider;
        address judge;
        uint256 tokens;
        uint256 payout;
        uint256 releaseAt;
        bool givenBack;
        uint256 previous;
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
    interface IEventBlocks {
        function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory blocks);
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
        event LeaseUpdated(uint256 indexed lease, uint256 rate, uint256 version, shared.Spec spec);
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
        function quoteHash(shared.Quote memory quote) external view returns (bytes32);
        function recordDowntime(uint256 hour, uint256[] memory providers) external;
        function refund(uint256 lease, uint256 secs) external returns (uint256 amount);
        function refundDowntime(uint256 lease, uint256 from, uint256 to) external returns (uint256 amount);
        function refundedUntil(uint256 lease) external view returns (uint256);
        function reopen(uint256 lease, uint256 orderWord0, uint256 orderWord1, uint256 bid) external returns (bool stands);
        function resume(uint256 lease) external;
        function setManifestHash(uint256 lease, bytes32 manifestHash) external;
        function settle(uint256 lease) external returns (uint256 net);
        function settleMany(uint256[] memory leases) external;
        function update(shared.Quote memory quote, shared.Spec memory spec, bytes memory signature) external;
        function wasDown(uint256 provider, uint256 hour) external view returns (bool);
        function wasSequencerDown(uint256 since) external view returns (bool);
        function wiring() external view returns (Wiring memory);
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
        event OrderCreated(uint256 indexed order, uint256 indexed wallet, uint256 word0, uint256 word1, shared.Spec spec);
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
        function createOrder(shared.Terms memory terms, shared.Spec memory spec) external returns (uint256 order);
        function forfeitOf(uint256 order) external view returns (uint256 amount);
        function neverRan(uint256 order, uint256 matchedAt) external;
        function orderCount() external view returns (uint256);
        function orderWords(uint256 order) external view returns (uint256 word0, uint256 word1, bytes32 hash);
        function permitAndCreate(shared.Terms memory terms, shared.Spec memory spec, uint256 amount, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external returns (uint256 order);
        function placeBid(uint256 order, uint80 rate, uint32 fizz) external;
        function placeBidOn(uint256 order, uint256 word0, uint80 rate, uint32 fizz) external;
        function resolve(uint256 order) external returns (uint256 provider);
        function walletOrders(uint256 wallet, uint256 from) external view returns (uint256[] memory orders);
        function winnerOf(uint256 order) external view returns (uint256 bid, uint256 score, bytes32 seed);
        function wiring() external view returns (Wiring memory);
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
}
