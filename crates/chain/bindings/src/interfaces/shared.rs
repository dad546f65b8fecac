// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! The structs that several subjects use.
alloy::sol! {
    #![sol(all_derives)]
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
    struct Spec {
        uint256 resources;
        bytes32 manifestHash;
        uint256 providers;
        bytes groups;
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
}
