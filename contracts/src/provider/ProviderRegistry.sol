// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IEntryPause} from "../interfaces/IEntryPause.sol";
import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IProviderAccount, IProviderRegistry, ProviderRecord} from "../interfaces/IProviderRegistry.sol";
import {IStakeRegistry} from "../interfaces/IStakeRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {ResourcesWord} from "../lib/ResourcesWord.sol";
import {Profile, ProfileFlags, Resources} from "../lib/Types.sol";
import {LeasedCapacity} from "./LeasedCapacity.sol";
import {ProviderAccount} from "./ProviderAccount.sol";
import {RecordRules} from "./RecordRules.sol";
import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {LibClone} from "solady/utils/LibClone.sol";

/// @title  ProviderRegistry: registration, records and profiles of providers
/// @notice The profile word is stored under the provider's hot key, so that a bid reads one slot. Peers find it through
///         the record's first slot, which has the hot key. The constructor fixes these peers.
contract ProviderRegistry is IProviderRegistry, IEntryPause, IEventBlocks, LeasedCapacity, AccessManaged {
    using ProfileWord for Profile;
    using ResourcesWord for Resources;

    struct Proposal {
        address owner;
        ProviderRecord record;
    }

    uint256 private constant NEWCOMER_TIER = 7; // SP-6
    /// Attribute bits from here on are measured properties; the owner sets those below.
    uint256 private constant VERIFIED_SHIFT = 14;

    address private immutable LEASE_BOOK;
    address private immutable STAKING_MANAGER;
    address private immutable RATINGS;
    address private immutable ACCOUNT_IMPLEMENTATION;

    /// @inheritdoc IProviderRegistry
    bool public autoApproval = true;
    uint32 private _providerCount;
    uint64 private _proposalCount;
    /// A pause has switched auto-approval off.
    bool private _approvalPaused;

    mapping(uint256 proposal => Proposal) private _proposals;
    mapping(uint256 provider => ProviderRecord) private _records;
    mapping(address hotKey => Profile) private _profiles;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => bytes32) public nextPin;
    /// @inheritdoc IProviderRegistry
    mapping(address hotKey => address owner) public admitted;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => uint256) public grownAt;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => uint256) public barredUntil;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => uint32) public versionOf;
    EventBlocks.Index private _eventBlocks;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => uint256) public firstBlockOf;
    /// @inheritdoc IProviderRegistry
    mapping(uint256 provider => mapping(address key => uint256)) public keyReplacedAt;
    /// @inheritdoc IEntryPause
    address public entryPausedBy;

    modifier onlyPeer(address peer) {
        if (msg.sender != peer) revert ProviderRegistry_NotPeer(msg.sender);
        _;
    }

    modifier onlyOwner(uint256 provider) {
        if (msg.sender != ownerOf(provider)) revert ProviderRegistry_NotOwner(provider, msg.sender);
        _;
    }

    modifier onlyOwnerOrHotKey(uint256 provider) {
        if (msg.sender != _records[provider].hotKey && msg.sender != ownerOf(provider)) {
            revert ProviderRegistry_NotHotKey(provider, msg.sender);
        }
        _;
    }

    constructor(address authority, address leaseBook, address stakingManager, address ratings)
        AccessManaged(authority)
    {
        (LEASE_BOOK, STAKING_MANAGER, RATINGS) = (leaseBook, stakingManager, ratings);
        ACCOUNT_IMPLEMENTATION = address(new ProviderAccount());
    }

    // ---- Proposals -------------------------------------------------------------------------------------------------

    /// @inheritdoc IProviderRegistry
    function propose(ProviderRecord calldata record_) external returns (uint256 proposal, uint256 provider) {
        RecordRules.check(record_);
        proposal = ++_proposalCount;
        emit ProviderProposed(proposal, msg.sender, record_);
        if (autoApproval) {
            provider = _register(proposal, msg.sender, record_);
        } else {
            _requireKeyAvailable(record_.hotKey, msg.sender);
            Proposal storage pending = _proposals[proposal];
            pending.owner = msg.sender;
            pending.record = record_;
            EventBlocks.add(_eventBlocks, proposal);
        }
    }

    /// @inheritdoc IProviderRegistry
    function approve(uint256 proposal) external restricted returns (uint256 provider) {
        Proposal memory pending = _takeProposal(proposal);
        return _register(proposal, pending.owner, pending.record);
    }

    /// @inheritdoc IProviderRegistry
    function reject(uint256 proposal) external restricted {
        _takeProposal(proposal);
        emit ProposalRejected(proposal);
    }

    /// @inheritdoc IProviderRegistry
    function setAutoApproval(bool on) external restricted {
        (autoApproval, _approvalPaused) = (on, false);
        emit AutoApprovalSet(on);
    }

    /// @inheritdoc IEntryPause
    function setEntryPaused(bool paused) external restricted {
        entryPausedBy = paused ? msg.sender : address(0);
        if (!(paused ? autoApproval : _approvalPaused)) return;
        (autoApproval, _approvalPaused) = (!paused, paused);
        emit AutoApprovalSet(!paused);
    }

    /// @inheritdoc IProviderRegistry
    function setTrustTier(uint256 provider, uint256 tier) external restricted {
        _setTrustTier(provider, tier, 1);
    }

    /// @inheritdoc IProviderRegistry
    function lowerTrustTier(uint256 provider, uint256 tier) external onlyOwner(provider) {
        (, Profile p) = _load(provider);
        _setTrustTier(provider, tier, p.trustTier() + 1);
    }

    /// @inheritdoc IProviderRegistry
    function setSuspended(uint256 provider, bool suspended) external restricted {
        (address key, Profile p) = _load(provider);
        _store(key, _withFlag(p, ProfileFlags.SUSPENDED, suspended));
        emit ProviderSuspended(provider, suspended);
    }

    /// @inheritdoc IProviderRegistry
    function setVerified(uint256 provider, uint256 marks) external restricted {
        if (marks >> 10 != 0) revert ProviderRegistry_BadRecord("marks");
        (address key, Profile p) = _load(provider);
        if (marks != 0) p = _withFlag(p, ProfileFlags.GROWN, false);
        _store(key, _withMarks(p, marks));
        emit ProviderVerified(provider, marks);
    }

    /// @inheritdoc IProviderRegistry
    function barUntil(uint256 provider, uint256 until) external restricted {
        (address key, Profile p) = _load(provider);
        barredUntil[provider] = until;
        _store(key, _withFlag(p, ProfileFlags.BARRED, until > block.timestamp));
        emit ProviderBarredUntil(provider, until);
    }

    // ---- Owner and hot key -----------------------------------------------------------------------------------------

    /// @inheritdoc IProviderRegistry
    function setRecord(uint256 provider, ProviderRecord calldata record_) external onlyOwner(provider) {
        RecordRules.check(record_);
        ProviderRecord storage old = _records[provider];
        address oldKey = old.hotKey;
        Profile p = _withRecord(_profiles[oldKey], record_);
        p = _withCapacity(provider, p, record_.capacity.units(), old.capacity.gpus(), record_.capacity.gpus());
        if (record_.capacity.exceeds(old.capacity)) {
            p = _withMarks(_withFlag(p, ProfileFlags.GROWN, true), 0);
            grownAt[provider] = block.timestamp;
        }
        if (record_.pin != old.pin) {
            nextPin[provider] = 0;
            emit PinRotated(provider, record_.pin, 0);
        }
        if (record_.hotKey != oldKey) {
            _requireKeyAvailable(record_.hotKey, msg.sender);
            _removeKey(provider, oldKey);
        }
        _records[provider] = record_;
        emit RecordChanged(provider, record_);
        _store(record_.hotKey, p);
    }

    /// @inheritdoc IProviderRegistry
    function rotatePin(uint256 provider, bytes32 next) external onlyOwnerOrHotKey(provider) {
        bytes32 current = nextPin[provider];
        if (current == 0) current = _records[provider].pin;
        else _records[provider].pin = current;
        nextPin[provider] = next;
        emit PinRotated(provider, current, next);
    }

    /// @inheritdoc IProviderRegistry
    function setDraining(uint256 provider, bool draining) external onlyOwnerOrHotKey(provider) {
        (address key, Profile p) = _load(provider);
        _store(key, _withFlag(p, ProfileFlags.DRAINING, draining));
        emit DrainingSet(provider, draining);
    }

    /// @inheritdoc IProviderRegistry
    function announceVersion(uint256 provider, uint32 version) external onlyOwnerOrHotKey(provider) {
        versionOf[provider] = version;
        emit VersionAnnounced(provider, version);
    }

    /// @inheritdoc IProviderRegistry
    function admit(address owner) external {
        admitted[msg.sender] = owner;
        emit HotKeyAdmitted(msg.sender, owner);
        Profile p = _profiles[msg.sender];
        uint256 provider = p.id();
        if (provider == 0 || ownerOf(provider) == owner) return;
        // An address without a known private key, which nobody can have predicted.
        bytes32 hash = keccak256(abi.encode(msg.sender, provider, blockhash(block.number - 1)));
        address placeholder = address(uint160(uint256(hash)));
        _requireKeyAvailable(placeholder, address(0));
        _removeKey(provider, msg.sender);
        _records[provider].hotKey = placeholder;
        emit RecordChanged(provider, _records[provider]);
        _store(placeholder, p);
    }

    // ---- Peers -----------------------------------------------------------------------------------------------------

    /// @inheritdoc IProviderRegistry
    function take(uint256 provider, uint256 units, uint256 gpus) external onlyPeer(LEASE_BOOK) {
        (address key, Profile p) = _load(provider);
        _store(key, _take(provider, p, units, gpus));
    }

    /// @inheritdoc IProviderRegistry
    function give(uint256 provider, uint256 units, uint256 gpus) external onlyPeer(LEASE_BOOK) {
        (address key, Profile p) = _load(provider);
        _store(key, _give(provider, p, units, gpus));
    }

    /// @inheritdoc IProviderRegistry
    function bar(uint256 provider, uint256 lease) external onlyPeer(LEASE_BOOK) {
        (address key, Profile p) = _load(provider);
        _store(key, _withFlag(p, ProfileFlags.BARRED, true));
        emit ProviderBarred(provider, lease);
    }

    /// @inheritdoc IStakeRegistry
    function setStake(uint256 provider, uint256 stake, bool sufficient, bool toppedUp, uint256 slashes)
        external
        onlyPeer(STAKING_MANAGER)
    {
        (address key, Profile old) = _load(provider);
        Profile p = old.withStake(Math.min(stake / 1e18, type(uint24).max));
        p = p.withSlashes(Math.min(slashes, type(uint8).max));
        if (!sufficient) (p, sufficient) = _withLowerTier(p, stake);
        p = _withFlag(p, ProfileFlags.STAKED, sufficient);
        if (toppedUp && _hasFlag(p, ProfileFlags.BARRED) && block.timestamp >= barredUntil[provider]) {
            p = _withFlag(p, ProfileFlags.BARRED, false);
        }
        if (Profile.unwrap(p) != Profile.unwrap(old)) _store(key, p);
    }

    /// @inheritdoc IProviderRegistry
    function setRating(uint256 provider, uint256 rating) external onlyPeer(RATINGS) {
        (address key, Profile p) = _load(provider);
        _store(key, p.withRating(rating));
    }

    // ---- Views -----------------------------------------------------------------------------------------------------

    /// @inheritdoc IProviderRegistry
    function profileOf(address hotKey) external view returns (Profile) {
        return _profiles[hotKey];
    }

    /// @inheritdoc IStakeRegistry
    function profile(uint256 provider) external view returns (Profile) {
        return _profiles[_records[provider].hotKey];
    }

    /// @inheritdoc IProviderRegistry
    function record(uint256 provider) external view returns (ProviderRecord memory) {
        return _records[provider];
    }

    /// @inheritdoc IProviderRegistry
    function hotKeyOf(uint256 provider) external view returns (address) {
        return _records[provider].hotKey;
    }

    /// @inheritdoc IStakeRegistry
    function ownerOf(uint256 provider) public view returns (address) {
        if (_records[provider].hotKey == address(0)) revert ProviderRegistry_UnknownProvider(provider);
        return IProviderAccount(accountOf(provider)).owner();
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @inheritdoc IProviderRegistry
    function providerCount() external view returns (uint256) {
        return _providerCount;
    }

    /// @inheritdoc IProviderRegistry
    function accountOf(uint256 provider) public view returns (address) {
        return LibClone.predictDeterministicAddress(ACCOUNT_IMPLEMENTATION, bytes32(provider), address(this));
    }

    // ---- Internals -------------------------------------------------------------------------------------------------

    function _setTrustTier(uint256 provider, uint256 tier, uint256 best) private {
        if (tier < best || tier > NEWCOMER_TIER) revert ProviderRegistry_BadRecord("trust tier");
        (address key, Profile p) = _load(provider);
        _store(key, p.withTrustTier(tier));
        IStakingManager(STAKING_MANAGER).sync(provider);
    }

    /// @dev Moves a provider to the best tier below its present one that the stake is enough for, if there is one.
    function _withLowerTier(Profile p, uint256 stake) private view returns (Profile, bool sufficient) {
        for (uint256 tier = p.trustTier() + 1; tier <= NEWCOMER_TIER; ++tier) {
            if (stake >= IStakingManager(STAKING_MANAGER).tierStake(tier)) return (p.withTrustTier(tier), true);
        }
        return (p, false);
    }

    function _takeProposal(uint256 proposal) private returns (Proposal memory pending) {
        pending = _proposals[proposal];
        if (pending.owner == address(0)) revert ProviderRegistry_UnknownProposal(proposal);
        delete _proposals[proposal];
    }

    // slither-disable-next-line reentrancy-no-eth
    function _register(uint256 proposal, address owner, ProviderRecord memory record_)
        private
        returns (uint256 provider)
    {
        _requireKeyAvailable(record_.hotKey, owner);
        provider = ++_providerCount;
        uint40[] storage waitingSince = _eventBlocks.blocks[proposal];
        firstBlockOf[provider] = waitingSince.length == 0 ? block.number : waitingSince[0];
        _records[provider] = record_;
        Profile p = _withRecord(Profile.wrap(0).withId(provider).withTrustTier(NEWCOMER_TIER), record_);
        p = _withCapacity(provider, p, record_.capacity.units(), 0, record_.capacity.gpus());

        address account = LibClone.cloneDeterministic(ACCOUNT_IMPLEMENTATION, bytes32(provider));
        IProviderAccount(account).initialize(provider, owner);
        emit ProviderRegistered(provider, owner, account, proposal);
        _store(record_.hotKey, _withFlag(p, ProfileFlags.ACTIVE, true));
    }

    /// @dev Copies the record into the profile, except for the capacity.
    function _withRecord(Profile p, ProviderRecord memory record_) private pure returns (Profile) {
        uint256 attributes = record_.attributes | (p.attributes() >> VERIFIED_SHIFT << VERIFIED_SHIFT);
        p = p.withRegion(record_.region).withAttributes(attributes).withTokens(record_.tokens);
        p = _withFlag(p, ProfileFlags.PROVIDER, record_.offersOwn);
        return _withFlag(p, ProfileFlags.FIZZ, record_.offersFizz);
    }

    function _withMarks(Profile p, uint256 marks) private pure returns (Profile) {
        return p.withAttributes((p.attributes() & ((1 << VERIFIED_SHIFT) - 1)) | (marks << VERIFIED_SHIFT));
    }

    function _load(uint256 provider) private view returns (address key, Profile p) {
        key = _records[provider].hotKey;
        if (key == address(0)) revert ProviderRegistry_UnknownProvider(provider);
        p = _profiles[key];
    }

    function _store(address key, Profile p) private {
        _profiles[key] = p;
        emit ProfileChanged(p.id(), p);
    }

    function _removeKey(uint256 provider, address key) private {
        _profiles[key] = Profile.wrap(0);
        keyReplacedAt[provider][key] = block.timestamp;
    }

    function _requireKeyAvailable(address hotKey, address owner) private view {
        address admittedOwner = admitted[hotKey];
        if (Profile.unwrap(_profiles[hotKey]) != 0 || (admittedOwner != address(0) && admittedOwner != owner)) {
            revert ProviderRegistry_HotKeyTaken(hotKey);
        }
    }
}
