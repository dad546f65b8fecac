// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IEscrow} from "../interfaces/IEscrow.sol";
import {IFunctionBook} from "../interfaces/IFunctionBook.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IProviderAccount, IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {LeaseState, Profile} from "../lib/Types.sol";

/// @title  NodeChecks: reads the lease and the provider of one node for FunctionBook (SS-6)
/// @notice The book has no room for this code, and creates this contract. It stores nothing.
contract NodeChecks {
    using ProfileWord for Profile;

    IEscrow private immutable ESCROW;
    ILeaseBook private immutable LEASES;
    IProviderRegistry private immutable REGISTRY;
    IArbiter private immutable ARBITER;

    constructor(IEscrow escrow, ILeaseBook leases, IProviderRegistry registry) {
        ESCROW = escrow;
        LEASES = leases;
        REGISTRY = registry;
        ARBITER = IArbiter(leases.wiring().arbiter);
    }

    /// @notice Reverts unless the key's provider may join with this lease.
    /// @param tenant the function's owner
    /// @param joined the providers of the version's nodes; 0 for one that has not joined
    function eligibleProvider(
        address key,
        uint256 lease,
        address tenant,
        uint256 minStake,
        uint256 trustTier,
        uint256[] calldata joined
    ) external view returns (uint256 provider) {
        Profile profile = REGISTRY.profileOf(key);
        provider = profile.id();
        if (
            !_isActiveLease(lease, provider, tenant) || !_risks(profile, minStake) || profile.trustTier() > trustTier
                || _sharesOwner(provider, joined)
        ) revert IFunctionBook.FunctionBook_NotEligible(provider);
    }

    /// @param provider 0 for a node that has not joined
    /// @param graceSecs how long a lease counts after its end
    function isBacked(address key, uint256 lease, uint256 provider, uint256 graceSecs, uint256 minStake)
        external
        view
        returns (bool)
    {
        (, Lease1 word1) = LEASES.leaseWords(lease);
        uint256 leaseEnd = word1.isIn(LeaseState.Closed) ? word1.stoppedAt() : word1.end();
        if (provider == 0 || block.timestamp > leaseEnd + graceSecs) return false;
        if (minStake == 0) return true;
        // FunctionJudge soon stops slashing for a key that was replaced, so no stake stands behind such a key.
        Profile profile = REGISTRY.profileOf(key);
        return profile.id() == provider && _risks(profile, minStake);
    }

    /// @dev Whether judges can take as much from the provider now as from an untouched stake of `minStake`. The slash
    ///      limit counts fractions, so a provider could use it up while its stake is small, and then stake for free.
    /// @param minStake whole SPON
    function _risks(Profile profile, uint256 minStake) private view returns (bool) {
        if (minStake == 0) return true;
        (uint256 left, uint256 limit) = _limitLeftOf(profile.id());
        return profile.stake() >= minStake && profile.stake() * left >= minStake * limit;
    }

    /// @dev An earlier release may have begun this market, with an Arbiter that does not tell. All stake then counts.
    function _limitLeftOf(uint256 provider) private view returns (uint256, uint256) {
        if (address(ARBITER).code.length == 0) return (0, 0);
        try ARBITER.limitLeftOf(provider) returns (uint256 left, uint256 limit) {
            return (left, limit);
        } catch {
            return (0, 0);
        }
    }

    function _isActiveLease(uint256 lease, uint256 provider, address tenant) private view returns (bool) {
        (Lease0 word0, Lease1 word1) = LEASES.leaseWords(lease);
        return word1.isIn(LeaseState.Active) && word1.end() > block.timestamp && word0.provider() == provider
            && word0.fizz() == 0 && ESCROW.ownerOf(word0.wallet()) == tenant;
    }

    /// @dev Two nodes of one provider have the same owner too.
    function _sharesOwner(uint256 provider, uint256[] calldata others) private view returns (bool) {
        address owner = _ownerOf(provider);
        for (uint256 i; i < others.length; ++i) {
            if (others[i] != 0 && _ownerOf(others[i]) == owner) return true;
        }
        return false;
    }

    /// @dev The registry's `ownerOf` would read another slot, only to find that the provider exists.
    function _ownerOf(uint256 provider) private view returns (address) {
        return IProviderAccount(REGISTRY.accountOf(provider)).owner();
    }
}
