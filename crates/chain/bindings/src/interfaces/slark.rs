// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Slark nodes, their licenses, and their checks of providers.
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
    struct Sale {
        address asset;
        uint96 price;
        uint32 left;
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
        function report(uint256 slot, bytes32 seed, bytes memory results, bytes memory votes, shared.Quorum memory quorum) external;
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
    interface IMeasurements {
        error Measurements_BadLength();
        error Measurements_Reported(uint256 slot);
        error Measurements_SlotNotOver(uint256 slot, uint256 current);
        error Measurements_WrongSet(uint256 era, uint256 setEra);
        event Measured(uint256 indexed slot, bytes gpus, bytes responses);
        function report(uint256 slot, bytes memory gpus, bytes memory responses, shared.Quorum memory quorum) external;
        function reportDigest(uint256 slot, bytes memory gpus, bytes memory responses) external view returns (bytes32);
        function reportOf(uint256 slot) external view returns (bytes32 digest);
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
        function checkQuorum(bytes32 digest, shared.Quorum memory quorum) external view returns (uint256 signed, uint256 total);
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
}
