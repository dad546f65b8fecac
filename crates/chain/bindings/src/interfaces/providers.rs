// Made from contracts/src/interfaces by `make bindings`; do not edit.

//! Providers, their light nodes and their subnets.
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
    struct Rules {
        uint40 votingPeriod;
        uint40 grace;
        uint16 threshold;
        uint16 quorum;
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
        event ProviderProposed(uint256 indexed proposal, address indexed owner, shared.ProviderRecord record);
        event ProviderRegistered(uint256 indexed provider, address indexed owner, address indexed account, uint256 proposal);
        event ProviderSuspended(uint256 indexed provider, bool suspended);
        event ProviderVerified(uint256 indexed provider, uint256 marks);
        event RecordChanged(uint256 indexed provider, shared.ProviderRecord record);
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
        function propose(shared.ProviderRecord memory record) external returns (uint256 proposal, uint256 provider);
        function providerCount() external view returns (uint256);
        function record(uint256 provider) external view returns (shared.ProviderRecord memory);
        function reject(uint256 proposal) external;
        function rotatePin(uint256 provider, bytes32 next) external;
        function setAutoApproval(bool on) external;
        function setDraining(uint256 provider, bool draining) external;
        function setRating(uint256 provider, uint256 rating) external;
        function setRecord(uint256 provider, shared.ProviderRecord memory record) external;
        function setStake(uint256 id, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes) external;
        function setSuspended(uint256 provider, bool suspended) external;
        function setTrustTier(uint256 provider, uint256 tier) external;
        function setVerified(uint256 provider, uint256 marks) external;
        function take(uint256 provider, uint256 units, uint256 gpus) external;
        function versionOf(uint256 provider) external view returns (uint32);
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
}
