// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Billing by use, and prizes for traffic.
alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct BoardEntry {
        uint64 provider;
        uint192 traffic;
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
    struct PriceInputs {
        uint96 supply;
        uint96 newSupply;
        uint96 demand;
        uint96 newDemand;
        uint64 competitorPrice;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct SignedVoucher {
        ChannelKey key;
        uint96 total;
        uint96 traffic;
        bytes signature;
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
