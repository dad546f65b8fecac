// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {SIXTIETHS} from "../lib/ResourcesWord.sol";
import {Profile, ProfileFlags} from "../lib/Types.sol";

/// @title  LeasedCapacity: free and leased capacity in a provider's profile, in sixtieths of a unit and in GPUs (SP-2)
abstract contract LeasedCapacity {
    using ProfileWord for Profile;

    /// Leased capacity beyond the provider's total.
    struct Excess {
        uint256 sixtieths;
        uint256 gpus;
    }

    uint256 private constant MAX_AVAILABILITY = 255;

    mapping(uint256 provider => Excess) private _excess; // only while ProfileFlags.OVERBOOKED

    /// @param size as in `IProviderRegistry.take`
    function _take(uint256 provider, Profile p, uint256 size, uint256 gpus) internal returns (Profile) {
        (uint256 sixtieths, uint256 free, uint256 freeGpus) = (_sixtiethsOf(size), _freeOf(p), p.freeGpus());
        if (sixtieths <= free && gpus <= freeGpus) return _withFree(p, free - sixtieths, freeGpus - gpus);
        Excess storage excess = _excess[provider];
        if (sixtieths > free) excess.sixtieths += sixtieths - free;
        if (gpus > freeGpus) excess.gpus += gpus - freeGpus;
        p = _withFlag(p, ProfileFlags.OVERBOOKED, true);
        return _withFree(p, Math.saturatingSub(free, sixtieths), Math.saturatingSub(freeGpus, gpus));
    }

    function _give(uint256 provider, Profile p, uint256 size, uint256 gpus) internal returns (Profile) {
        uint256 sixtieths = _sixtiethsOf(size);
        if (_hasFlag(p, ProfileFlags.OVERBOOKED)) {
            Excess memory excess = _excess[provider];
            uint256 repaid = Math.min(sixtieths, excess.sixtieths);
            excess.sixtieths -= repaid;
            sixtieths -= repaid;
            repaid = Math.min(gpus, excess.gpus);
            excess.gpus -= repaid;
            gpus -= repaid;
            _excess[provider] = excess;
            p = _withFlag(p, ProfileFlags.OVERBOOKED, excess.sixtieths != 0 || excess.gpus != 0);
        }
        // No number has more than 32 bits.
        unchecked {
            return _withFree(p, Math.min(_freeOf(p) + sixtieths, p.totalUnits() * SIXTIETHS), p.freeGpus() + gpus);
        }
    }

    /// @dev Changes the total capacity while leases continue. An overbooked provider may keep or increase its capacity.
    function _withCapacity(uint256 provider, Profile p, uint256 totalUnits, uint256 oldGpus, uint256 totalGpus)
        internal
        returns (Profile)
    {
        Excess memory excess = _hasFlag(p, ProfileFlags.OVERBOOKED) ? _excess[provider] : Excess(0, 0);
        uint256 leased = p.totalUnits() * SIXTIETHS - _freeOf(p) + excess.sixtieths;
        uint256 gpus = oldGpus - p.freeGpus() + excess.gpus;
        uint256 total = totalUnits * SIXTIETHS;
        if (total < leased && totalUnits < p.totalUnits()) {
            revert IProviderRegistry.ProviderRegistry_BadRecord("capacity: leased");
        }
        if (totalGpus < gpus && totalGpus < oldGpus) {
            revert IProviderRegistry.ProviderRegistry_BadRecord("capacity: gpus leased");
        }

        Excess memory left = Excess(Math.saturatingSub(leased, total), Math.saturatingSub(gpus, totalGpus));
        if (left.sixtieths != excess.sixtieths || left.gpus != excess.gpus) _excess[provider] = left;
        p = _withFlag(p.withTotalUnits(totalUnits), ProfileFlags.OVERBOOKED, left.sixtieths != 0 || left.gpus != 0);
        return _withFree(p, Math.saturatingSub(total, leased), Math.saturatingSub(totalGpus, gpus));
    }

    function _hasFlag(Profile p, uint256 flag) internal pure returns (bool) {
        return p.flags() & flag != 0;
    }

    function _withFlag(Profile p, uint256 flag, bool on) internal pure returns (Profile) {
        return p.withFlags(on ? p.flags() | flag : p.flags() & ~flag);
    }

    function _withFree(Profile p, uint256 sixtieths, uint256 gpus) private pure returns (Profile) {
        unchecked {
            p = p.withAvailability(MAX_AVAILABILITY * sixtieths / (p.totalUnits() * SIXTIETHS));
        }
        return p.withFreeUnits(sixtieths / SIXTIETHS).withFreeSixtieths(sixtieths % SIXTIETHS).withFreeGpus(gpus);
    }

    function _freeOf(Profile p) private pure returns (uint256) {
        unchecked {
            return p.freeUnits() * SIXTIETHS + p.freeSixtieths();
        }
    }

    /// @dev A lease has at least one unit, and needs at least a sixtieth of the last.
    function _sixtiethsOf(uint256 size) private pure returns (uint256) {
        unchecked {
            return (size & type(uint128).max) * SIXTIETHS - (size >> 128);
        }
    }
}
