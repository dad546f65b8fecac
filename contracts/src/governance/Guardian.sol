// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";

import {IGuardian} from "../interfaces/IGuardian.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {TokenWord} from "../lib/TokenWord.sol";

/// @title  Guardian: pauses entry into the market in an emergency, without a vote (SP-52)
/// @notice See IGuardian. This contract has the role for tokens and auto-approval; the guardian's account has none.
contract Guardian is IGuardian, AccessManaged {
    IPaymentTokens private immutable TOKENS;
    IProviderRegistry private immutable REGISTRY;

    /// @inheritdoc IGuardian
    address public guardian;
    /// @inheritdoc IGuardian
    bool public paused;
    bool private _hadAutoApproval;
    /// Mask of the tokens that the pause disabled.
    uint256 private _disabled;

    constructor(address authority, IPaymentTokens tokens, IProviderRegistry registry, address account)
        AccessManaged(authority)
    {
        (TOKENS, REGISTRY, guardian) = (tokens, registry, account);
        emit GuardianSet(account);
    }

    /// @inheritdoc IGuardian
    function setGuardian(address account) external restricted {
        guardian = account;
        emit GuardianSet(account);
    }

    /// @inheritdoc IGuardian
    function pause() external {
        _switchTo(true);
        emit EntryPaused(msg.sender);
        _hadAutoApproval = REGISTRY.autoApproval();
        REGISTRY.setAutoApproval(false);
        uint256 disabled;
        for (uint256 token; token < TOKENS.tokenCount(); ++token) {
            if (!TokenWord.isEnabled(TOKENS.tokenWord(token))) continue;
            disabled |= 1 << token;
            TOKENS.disableToken(token);
        }
        _disabled = disabled;
    }

    /// @inheritdoc IGuardian
    function resume() external {
        _switchTo(false);
        emit EntryResumed(msg.sender);
        if (_hadAutoApproval) REGISTRY.setAutoApproval(true);
        for (uint256 token; _disabled >> token != 0; ++token) {
            uint256 word = TOKENS.tokenWord(token);
            if ((_disabled >> token) & 1 == 0 || TokenWord.isEnabled(word)) continue;
            TOKENS.enableToken(TOKENS.assetOf(token), TokenWord.price(word));
        }
    }

    function _switchTo(bool on) private {
        (bool governs,) = AccessManager(authority()).canCall(msg.sender, address(this), msg.sig);
        if (msg.sender != guardian && !governs) revert Guardian_NotAllowed(msg.sender);
        if (paused == on) revert Guardian_WrongState(paused);
        paused = on;
    }
}
