// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Sets of operators, and the verification of their signatures.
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
    #[sol(rpc)]
    interface IBlsVerifier {
        error Bls_BadLength(string what);
        error Bls_Infinity(string what);
        function hashToG1(bytes memory message, bytes memory domain) external view returns (bytes memory point);
        function verify(bytes memory publicKey, bytes memory message, bytes memory signature) external view returns (bool);
        function verifyPossession(bytes memory publicKey, bytes32 digest, bytes memory proof) external view returns (bool);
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
        function checkQuorum(bytes32 digest, shared.Quorum memory quorum) external view returns (uint256 signed, uint256 total);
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
        function checkQuorum(bytes32 digest, shared.Quorum memory quorum) external view returns (uint256 signed, uint256 total);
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
    interface IRestakingSource {
        function restakedOf(address operator) external view returns (uint256);
    }
}
