// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {BACKING_PERIOD, IFunctionBook} from "../interfaces/IFunctionBook.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IProviderAccount, IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {LeaseState, Profile} from "../lib/Types.sol";
import {Versions} from "./Versions.sol";

/// @title  Nodes: what FunctionBook asks of a node's lease and provider, when it joins and while it serves (SS-6)
abstract contract Nodes is Versions {
    using ProfileWord for Profile;

    ILeaseBook private immutable LEASES;
    IProviderRegistry private immutable REGISTRY;

    constructor(ILeaseBook leases, IProviderRegistry registry) {
        LEASES = leases;
        REGISTRY = registry;
    }

    /// @inheritdoc IFunctionBook
    function isBacked(bytes32 version, uint256 node) external view returns (bool) {
        VersionRecord storage v = _versions[version];
        return _isBacked(v.nodes[node], v.terms.timeout, v.terms.minStake);
    }

    /// @dev Reading a node's lease and stake costs more gas than its signature, so the result holds for a period.
    function _renewBacking(VersionRecord storage v) internal {
        if (block.timestamp < v.backedUntil) return;
        // Calls that were open at a lease's end go on, so that the owner cannot void their pay by closing it.
        _requireBacking(v, v.terms.timeout, v.terms.minStake);
        v.backedUntil = _now() + BACKING_PERIOD;
    }

    /// @dev Counts all nodes, and not the signers of a report. Nodes deliver the first signatures that they get, so
    ///      otherwise one quick node could spoil every report by unstaking.
    /// @param graceSecs how long a lease counts after its end
    function _requireBacking(VersionRecord storage v, uint256 graceSecs, uint256 minStake) internal view {
        uint256 size = v.size;
        uint256 backed;
        // There are at most 16 nodes.
        unchecked {
            for (uint256 i; i < size; ++i) {
                if (_isBacked(v.nodes[i], graceSecs, minStake)) ++backed;
                if (backed * 3 > size * 2) return;
            }
        }
        revert FunctionBook_NotBacked();
    }

    /// @dev The caller's provider, if it may join the version with this lease.
    function _eligibleProvider(VersionRecord storage v, uint256 lease) internal view returns (uint256 provider) {
        Profile profile = _profileOf(msg.sender);
        provider = profile.id();
        (Lease0 word0, Lease1 word1) = _leaseWords(lease);
        if (
            !word1.isIn(LeaseState.Active) || word1.end() <= block.timestamp || word0.provider() != provider
                || word0.fizz() != 0 || ESCROW.ownerOf(word0.wallet()) != _functions[v.id].owner
                || profile.stake() < v.terms.minStake || profile.trustTier() > v.terms.trustTier
        ) revert FunctionBook_NotEligible(provider);
        // Two nodes of one provider have the same owner too.
        address owner = _ownerOf(provider);
        for (uint256 i; i < v.size; ++i) {
            uint256 other = v.nodes[i].provider;
            if (other != 0 && _ownerOf(other) == owner) revert FunctionBook_NotEligible(provider);
        }
    }

    function _isBacked(NodeRecord storage n, uint256 graceSecs, uint256 minStake) private view returns (bool) {
        (, Lease1 word1) = _leaseWords(n.lease);
        uint256 leaseEnd = word1.isIn(LeaseState.Closed) ? word1.stoppedAt() : word1.end();
        if (n.provider == 0 || block.timestamp > leaseEnd + graceSecs) return false;
        // FunctionJudge soon stops slashing for a key that was replaced, so no stake stands behind such a key.
        Profile profile = _profileOf(n.key);
        uint256 stake = profile.id() == n.provider ? profile.stake() : 0;
        return stake >= minStake;
    }

    /// @dev Each place that calls another contract takes over a hundred bytes of code, so these calls are shared.
    function _profileOf(address key) private view returns (Profile) {
        return REGISTRY.profileOf(key);
    }

    function _leaseWords(uint256 lease) private view returns (Lease0 word0, Lease1 word1) {
        (word0, word1) = LEASES.leaseWords(lease);
    }

    /// @dev The registry's `ownerOf` would read another slot, only to find that the provider exists.
    function _ownerOf(uint256 provider) private view returns (address) {
        return IProviderAccount(REGISTRY.accountOf(provider)).owner();
    }
}
