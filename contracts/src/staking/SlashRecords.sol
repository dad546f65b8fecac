// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {SPON} from "../token/SPON.sol";
import {StakingBase} from "./StakingBase.sol";

/// @title  SlashRecords: who may slash, how long a slash counts in the profile, and seized tokens (SP-51)
abstract contract SlashRecords is StakingBase {
    using SafeCast for uint256;
    using SafeERC20 for SPON;

    struct SlashRecord {
        uint112 seized; // wei
        /// Era from which the next expiry of a slash is counted: that of the last slash or of the last expiry.
        uint32 markedIn;
        bool exists;
        uint32 seizures;
    }

    uint256 private constant ERAS_PER_MARK = 30;

    address private immutable SLASHER_0;
    address private immutable SLASHER_1;
    address private immutable SLASHER_2;
    address private immutable SLASHER_3;

    mapping(uint256 provider => SlashRecord) private _slashes;

    constructor(address[4] memory slashers) {
        (SLASHER_0, SLASHER_1, SLASHER_2, SLASHER_3) = (slashers[0], slashers[1], slashers[2], slashers[3]);
    }

    /// @inheritdoc IStakingManager
    function releaseSeized(uint256 provider, uint256 tokens, address payee, uint256 wanted) external {
        tokens = _takeSeized(provider, tokens);
        uint256 paid = Math.min(wanted, tokens / 2);
        emit SeizedReleased(provider, payee, paid, tokens - paid);
        TOKEN.burn(tokens - paid);
        TOKEN.safeTransfer(payee, paid);
    }

    /// @inheritdoc IStakingManager
    function returnSeized(uint256 provider, uint256 tokens, address staker) external {
        TOKEN.safeTransfer(staker, _takeSeized(provider, tokens));
    }

    /// @inheritdoc IStakingManager
    function seizedOf(uint256 provider) external view returns (uint256) {
        return _slashes[provider].seized;
    }

    /// @dev The first staker pays for the new slot, and not the sender of a slash.
    function _createSlashRecord(uint256 provider) internal {
        _slashes[provider].exists = true;
    }

    function _addSeized(uint256 provider, uint256 tokens) internal {
        SlashRecord storage r = _slashes[provider];
        (r.seized, r.seizures) = (r.seized + tokens.toUint112(), r.seizures + 1);
    }

    function _seizureCount(uint256 provider) internal view returns (uint32) {
        return _slashes[provider].seizures;
    }

    /// @param marksBefore number of slashes in the registry
    /// @return marks number that still counts, plus `added`
    function _updateMarks(uint256 provider, uint256 marksBefore, uint256 added) internal returns (uint256 marks) {
        (uint256 left, uint256 from) = _remainingMarks(provider, marksBefore);
        _slashes[provider].markedIn = (added == 0 ? from : _era()).toUint32();
        return left + added;
    }

    /// @param marks number of slashes in the registry
    /// @return left number that still counts in this era
    /// @return from era from which the next expiry is counted
    function _remainingMarks(uint256 provider, uint256 marks) internal view returns (uint256 left, uint256 from) {
        from = _slashes[provider].markedIn;
        uint256 ended = (_era() - from) / ERAS_PER_MARK;
        return (marks > ended ? marks - ended : 0, from + ended * ERAS_PER_MARK);
    }

    function _onlySlasher() internal view {
        address caller = msg.sender;
        bool isListed = caller == SLASHER_0 || caller == SLASHER_1 || caller == SLASHER_2 || caller == SLASHER_3;
        if (!isListed || caller == address(0)) revert StakingManager_NotSlasher(caller);
    }

    function _takeSeized(uint256 provider, uint256 wanted) private returns (uint256 tokens) {
        _onlySlasher();
        tokens = Math.min(wanted, _slashes[provider].seized);
        _slashes[provider].seized -= tokens.toUint112();
    }
}
