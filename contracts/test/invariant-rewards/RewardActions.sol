// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Hashes} from "@openzeppelin/contracts/utils/cryptography/Hashes.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {EraSummary, LicenseEra, ProviderEra} from "../../src/interfaces/IEraManager.sol";
import {AutoClaim} from "../../src/interfaces/IStakeRewards.sol";
import {EraBase} from "../rewards/EraBase.sol";

/// @title  RewardActions: what stakers, keepers and governance do, beside a model that pays each staker era by era
abstract contract RewardActions is EraBase {
    uint256 internal constant STAKERS = 4;

    /// The provider's owner first.
    address[STAKERS] internal stakers;
    /// Fewest shares that each has had in the present era.
    uint256[STAKERS] internal lowest;
    /// Wei that each can claim, but for rounding.
    uint256[STAKERS] internal owed;
    uint256 internal budgets;
    uint256 internal minted;
    uint256 internal rewarded;
    uint256 internal claimed;
    uint256[] internal requests;
    uint256 private _closedEra;

    function delegate(uint256 who, uint256 amount) external {
        _delegate(stakers[who % STAKERS], bound(amount, 0.01e18, 10_000e18));
    }

    function unstake(uint256 who, uint256 percent) public {
        who %= STAKERS;
        uint256 held = staking.sharesOf(1, stakers[who]);
        uint256 shares = held * Math.min(percent % 130, 100) / 100;
        if (shares == 0) return;
        vm.prank(stakers[who]);
        requests.push(staking.unstake(1, shares));
        lowest[who] = Math.min(lowest[who], held - shares);
    }

    function configure(uint256 who, uint256 seed) external {
        vm.prank(stakers[who % STAKERS]);
        rewards.setAutoClaim(1, AutoClaim(seed % 3));
        vm.prank(stakers[0]);
        rewards.setCommission(1, seed % 10_001);
    }

    function claim(uint256 who) public {
        who %= STAKERS;
        uint256[STAKERS] memory before;
        for (uint256 i; i < STAKERS; ++i) {
            before[i] = _claimable(stakers[i]);
        }
        uint256 price = staking.tokensFor(1, 1e18);
        assertEq(rewards.claim(1, stakers[who]), before[who]);
        (claimed, owed[who]) = (claimed + before[who], 0);
        for (uint256 i; i < STAKERS; ++i) {
            if (i != who) assertGe(_claimable(stakers[i]), before[i], "R5");
        }
        assertGe(staking.tokensFor(1, 1e18), price, "R5: stakes");
    }

    function punish(uint256 seed) external {
        uint256 bp = seed % 16 == 7 ? 10_000 : 1 + seed % 2000;
        uint256[3] memory before = _pools();
        // A lost lease has no limit.
        uint256 amount = staking.slashableOf(1) * bp / 10_000;
        vm.prank(address(leases));
        staking.slash(1, amount, "");
        uint256[3] memory left = _pools();
        for (uint256 i; i < 3; ++i) {
            assertApproxEqAbs(before[i] - left[i], before[i] * bp / 10_000, 3, "R4");
        }
        _scaleOwed(left[2], before[2]);
        if (left[0] == 0) delete lowest;
    }

    /// The quorum may sign any totals. Some eras are closed a day late or never, and some records never applied.
    function endEra(uint256 seed) external {
        seed = uint256(keccak256(abi.encode(seed, clock.current())));
        if (seed % 8 == 0) _nextEra();
        else _closeRandomEra(seed);
        for (uint256 i; i < STAKERS; ++i) {
            lowest[i] = staking.sharesOf(1, stakers[i]);
        }
    }

    function _closeRandomEra(uint256 seed) private {
        ProviderEra memory r = _perfect();
        (r.tier, r.capacity, r.stake) = (uint8(1 + seed % 7), uint24(seed >> 8), uint24(seed >> 32));
        (r.fees, r.outages) = (uint72(seed >> 56), uint8((seed >> 128) % 2));
        LicenseEra memory l = LicenseEra(1, keeper, 10_000, uint8(seed >> 136));
        (bytes32 left, bytes32 right) = (keccak256(abi.encode(r)), keccak256(abi.encode(l)));
        uint256 supply = spon.totalSupply() - _unpaid() - _unpaidTips();
        uint128[3] memory totals =
            [uint128((seed >> 144) % 5 * 2000e18), uint72(seed >> 152), uint128((seed >> 224) % 3 * 200)];
        _closeAfterHalt(_summary(Hashes.commutativeKeccak256(left, right), 2, totals), seed % 5 == 0 ? 1 days : 0);
        (minted, budgets) = (minted + spon.totalSupply() - supply, budgets + EMISSION);
        if (seed % 8 == 1) return;
        _apply(l, left);
        (uint256 reward, uint256 unclaimed) = (_unpaid(), _unclaimed());
        _apply(r, right);
        reward -= _unpaid();
        _scaleOwed(_unclaimed() - reward, unclaimed);
        _share(reward);
    }

    function _closeAfterHalt(EraSummary memory summary, uint256 haltSeconds) private {
        skip(haltSeconds);
        eras.close(summary, _signed(summary));
        _closedEra = summary.era;
    }

    function _share(uint256 reward) private {
        rewarded += reward;
        uint256 shares = lowest[0] + lowest[1] + lowest[2] + lowest[3];
        uint256 commission = shares == 0 ? reward : reward * rewards.commissionAt(1, _closedEra) / 10_000;
        owed[0] += commission;
        for (uint256 i; i < STAKERS && shares != 0; ++i) {
            owed[i] += Math.ceilDiv((reward - commission) * lowest[i], shares);
        }
    }

    function _scaleOwed(uint256 left, uint256 before) private {
        for (uint256 i; i < STAKERS && before != 0; ++i) {
            owed[i] = Math.ceilDiv(owed[i] * left, before);
        }
    }

    function _unpaidTips() internal view returns (uint256) {
        (,,, uint256 pending) = eras.latest();
        return pending * eras.tip();
    }

    /// @return pools active stake, thawing stake, unclaimed rewards
    function _pools() private view returns (uint256[3] memory pools) {
        (pools[0],, pools[1],) = staking.poolOf(1);
        pools[2] = _unclaimed();
    }
}
