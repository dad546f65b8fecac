// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {IFoundationDelegation} from "../interfaces/IFoundationDelegation.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {foundationOf} from "../lib/Foundation.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {ResourcesWord, SIXTIETHS} from "../lib/ResourcesWord.sol";
import {Profile, Resources} from "../lib/Types.sol";
import {SPON} from "../token/SPON.sol";

/// @title  FoundationDelegation: the foundation's delegations to new providers, and when it may reclaim them (SP-4)
/// @notice See IFoundationDelegation. Threshold and term cannot be changed; other values require a new contract. The
///         utilisation at the time of the reclaim decides. A provider that registers more capacity than it can lease
///         delays the reclaim until the end of the term at most.
contract FoundationDelegation is IFoundationDelegation {
    using ProfileWord for Profile;
    using ResourcesWord for Resources;
    using SafeERC20 for SPON;

    struct Commitment {
        uint256 until; // unix seconds
        uint256 sharePrice; // wei for PRICED_SHARES, at the delegation
        uint256 tenure; // of the foundation that delegated
        bool isHeld; // until all is reclaimed
    }

    /// Loss of the delegation that ends the term. It is more than a missed confirmation costs most providers, and less
    /// than failed challenges do.
    uint256 private constant MAX_LOSS_BP = 500;
    uint256 private constant PRICED_SHARES = 1e18;

    SPON private immutable TOKEN;
    IStakingManager private immutable STAKING;
    IProviderRegistry private immutable REGISTRY;
    IEscrow private immutable ESCROW;
    /// @inheritdoc IFoundationDelegation
    uint256 public immutable threshold;
    /// @inheritdoc IFoundationDelegation
    uint256 public immutable term;

    mapping(uint256 provider => Commitment) private _commitments;
    mapping(uint256 request => uint256) private _tenureOfRequest;

    /// @param threshold_ bp, more than 0 and at most 10,000
    constructor(
        SPON token,
        IStakingManager staking,
        IProviderRegistry registry,
        IEscrow escrow,
        uint256 threshold_,
        uint256 term_
    ) {
        if (address(escrow) == address(0) || threshold_ == 0 || threshold_ > BP) {
            revert FoundationDelegation_BadParameters();
        }
        (TOKEN, STAKING, REGISTRY) = (token, staking, registry);
        (ESCROW, threshold, term) = (escrow, threshold_, term_);
    }

    /// @inheritdoc IFoundationDelegation
    // slither-disable-next-line reentrancy-no-eth
    function delegate(uint256 provider, uint256 tokens, uint256 minShares) external returns (uint256 shares) {
        if (msg.sender != foundation()) revert FoundationDelegation_NotFoundation(msg.sender);
        _requireHolder(provider);
        uint256 until = block.timestamp + term;
        TOKEN.safeTransferFrom(msg.sender, address(this), tokens);
        TOKEN.forceApprove(address(STAKING), tokens);
        shares = STAKING.delegate(provider, tokens, minShares);
        _commitments[provider] =
            Commitment(until, STAKING.tokensFor(provider, PRICED_SHARES), ESCROW.foundationTenure(), true);
        emit FoundationDelegated(provider, tokens, shares, until);
    }

    /// @inheritdoc IFoundationDelegation
    // slither-disable-next-line reentrancy-no-eth
    function reclaim(uint256 provider, uint256 shares) external returns (uint256 request) {
        uint256 tenure = _requireHolder(provider);
        uint256 utilisation = utilisationOf(provider);
        uint256 until = committedUntil(provider);
        if (utilisation < threshold && block.timestamp < until) {
            revert FoundationDelegation_Committed(provider, utilisation, threshold, until);
        }
        request = STAKING.unstake(provider, shares);
        _tenureOfRequest[request] = tenure;
        if (STAKING.sharesOf(provider, address(this)) == 0) _commitments[provider].isHeld = false;
        emit FoundationReclaimed(provider, request, shares, utilisation);
    }

    /// @inheritdoc IFoundationDelegation
    function withdraw(uint256 request) external returns (uint256 tokens) {
        tokens = STAKING.withdraw(request);
        emit FoundationRepaid(request, tokens);
        TOKEN.safeTransfer(ESCROW.foundationIn(_tenureOfRequest[request]), tokens);
    }

    /// @inheritdoc IFoundationDelegation
    function forwardRewards() external returns (uint256 tokens) {
        tokens = TOKEN.balanceOf(address(this));
        TOKEN.safeTransfer(foundation(), tokens);
    }

    /// @inheritdoc IFoundationDelegation
    function foundation() public view returns (address) {
        return foundationOf(ESCROW);
    }

    /// @inheritdoc IFoundationDelegation
    function committedUntil(uint256 provider) public view returns (uint256) {
        Commitment memory c = _commitments[provider];
        bool hasLost = STAKING.tokensFor(provider, PRICED_SHARES) * BP <= c.sharePrice * (BP - MAX_LOSS_BP);
        return hasLost ? Math.min(c.until, block.timestamp) : c.until;
    }

    /// @inheritdoc IFoundationDelegation
    function utilisationOf(uint256 provider) public view returns (uint256) {
        Profile profile = REGISTRY.profile(provider);
        if (Profile.unwrap(profile) == 0) return 0;
        uint256 free = profile.freeUnits() * SIXTIETHS + profile.freeSixtieths();
        uint256 units = _leased(free, profile.totalUnits() * SIXTIETHS);
        uint256 gpus = _leased(profile.freeGpus(), REGISTRY.record(provider).capacity.gpus());
        return units > gpus ? units : gpus;
    }

    /// @dev If stake went to the foundation that governance names, governance could take more than the slash limit.
    /// @return tenure whose account owns the stake at this provider
    function _requireHolder(uint256 provider) private view returns (uint256 tenure) {
        Commitment storage commitment = _commitments[provider];
        tenure = commitment.isHeld ? commitment.tenure : ESCROW.foundationTenure();
        address holder = ESCROW.foundationIn(tenure);
        if (msg.sender == holder) return tenure;
        if (msg.sender == foundation()) revert FoundationDelegation_HeldByFormer(provider, holder);
        revert FoundationDelegation_NotFoundation(msg.sender);
    }

    /// @dev An overbooked provider has no free capacity and counts as fully leased.
    function _leased(uint256 free, uint256 total) private pure returns (uint256) {
        return total == 0 ? 0 : (total - free) * BP / total;
    }
}
