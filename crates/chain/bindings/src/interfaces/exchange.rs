// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! The split of call fees, the reserve for swaps, and limit orders.
alloy::sol! {
    #![sol(all_derives)]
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
    struct LimitOrder {
        address maker;
        address sell;
        address buy;
        uint128 sellAmount;
        uint128 buyAmount;
        uint64 expiry;
        bytes32 salt;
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
}
