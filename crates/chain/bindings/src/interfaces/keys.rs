// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Spending keys, and the renewals of their leases.
use super::shared;
alloy::sol! {
    #![sol(all_derives)]
    // The macro needs these fields to compute selectors. The Rust types are those of the module `shared`.
    #[cfg(false)]
    library shared {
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
        function createOrder(shared.Terms memory terms, shared.Spec memory spec) external returns (uint256 order);
        function createOrderIn(bytes32 group, bytes32 controller, shared.Terms memory terms, shared.Spec memory spec) external returns (uint256 order);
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
        function update(shared.Quote memory quote, shared.Spec memory spec, bytes memory signature) external;
        function updateCapped(shared.Quote memory quote, shared.Spec memory spec, bytes memory signature, uint256 maxAmount) external;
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
}
