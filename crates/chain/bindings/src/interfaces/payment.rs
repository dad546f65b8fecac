// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Escrow accounts, payment tokens and their prices.
alloy::sol! {
    #![sol(all_derives)]
    #[derive(serde::Serialize, serde::Deserialize)]
    struct FeedReading {
        address aggregator;
        uint32 maxAge;
        uint80 answer;
        uint80 checkpoint;
        uint40 checkpointFrom;
        uint80 price;
    }
    #[sol(rpc)]
    interface IAggregatorV3 {
        function decimals() external view returns (uint8);
        function latestRoundData() external view returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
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
    interface IFaucet {
        error Faucet_Limit(uint256 amount, uint256 left);
        event Taken(address indexed account, address indexed token, uint256 amount);
        function leftFor(address account, address token) external view returns (uint256);
        function limitOf(address token) external view returns (uint256);
        function take(address token, uint256 amount) external;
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
}
