// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Functions with their nodes, budgets and calls.
alloy::sol! {
    #![sol(all_derives)]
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
    struct GasQuote {
        bool isMetered;
        uint256 price;
        uint256 reserve;
        uint256 keyFee;
    }
    #[derive(serde::Serialize, serde::Deserialize)]
    struct NodeSignatures {
        uint16 signers;
        bytes signatures;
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
    interface IGasMeter {
        error GasMeter_NotBook(address caller);
        function keyFee(bytes32 version) external view returns (uint256);
        function open(bytes32 version) external;
        function priceOfGas(bytes32 version) external returns (uint256);
        function quote(bytes32 version, uint256 baseFee, uint256 gasPrice) external view returns (GasQuote memory);
        function spareCap(bytes32 version) external view returns (uint256);
    }
}
