// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Burnable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Burnable.sol";
import {ERC20Capped} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Capped.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {ERC20Votes} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Votes.sol";
import {Nonces} from "@openzeppelin/contracts/utils/Nonces.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {Time} from "@openzeppelin/contracts/utils/types/Time.sol";

import {IMintLimit} from "../interfaces/IMintLimit.sol";
import {Limit, RateLimit, Usage} from "../lib/RateLimit.sol";

/// @title  SPON: the network's token for stakes, penalties, rewards and votes
/// @notice ERC-20 with EIP-2612 permit and ERC-5805 votes. Only the access manager's minter role can mint, up to the
///         cap and within the mint limit; burnt tokens can be minted again. Votes are counted by time, since block
///         numbers differ between chains.
contract SPON is IMintLimit, ERC20Capped, ERC20Burnable, ERC20Permit, ERC20Votes, AccessManaged {
    using RateLimit for Limit;

    /// @notice Maximum supply in wei.
    uint256 public constant CAP = 1_000_000_000e18;
    uint256 private constant WEI_PER_PART = CAP / RateLimit.WHOLE;
    uint256 private constant MINT_WINDOW = 30 days;

    Limit private _mintLimit;
    Usage private _minted;

    constructor(address authority)
        ERC20("Spheron", "SPON")
        ERC20Capped(CAP)
        ERC20Permit("Spheron")
        AccessManaged(authority)
    {
        // A hundred million.
        // forge-lint: disable-next-line(unsafe-typecast)
        _mintLimit.later = uint32(RateLimit.WHOLE);
    }

    /// @notice Creates `amount` wei for `to`; reverts above the cap or the mint limit.
    function mint(address to, uint256 amount) external restricted {
        // The first supply, which is minted without a limit, does not count against a later one.
        if (_mintLimit.present() != RateLimit.WHOLE) {
            if (amount > mintable()) revert SPON_MintLimit(amount, mintable());
            _minted = _minted.add(Math.ceilDiv(amount, WEI_PER_PART), MINT_WINDOW);
        }
        _mint(to, amount);
    }

    /// @inheritdoc IMintLimit
    function setMintLimit(uint256 tokens) external restricted {
        uint256 parts = Math.ceilDiv(Math.min(tokens, CAP), WEI_PER_PART);
        emit MintLimitSet(parts * WEI_PER_PART, _mintLimit.set(parts, MINT_WINDOW));
    }

    /// @inheritdoc IMintLimit
    function mintLimit() external view returns (uint256 tokens, uint256 nextTokens, uint256 from) {
        return (_mintLimit.present() * WEI_PER_PART, _mintLimit.later * WEI_PER_PART, _mintLimit.from);
    }

    /// @inheritdoc IMintLimit
    function mintable() public view returns (uint256) {
        return Math.min(CAP - totalSupply(), _minted.left(_mintLimit.present(), MINT_WINDOW) * WEI_PER_PART);
    }

    /// @notice ERC-6372: voting power is looked up by unix time.
    function clock() public view override returns (uint48) {
        return Time.timestamp();
    }

    // Name required by ERC-6372.
    // solhint-disable-next-line func-name-mixedcase
    function CLOCK_MODE() public pure override returns (string memory) {
        return "mode=timestamp";
    }

    function nonces(address owner) public view override(ERC20Permit, Nonces) returns (uint256) {
        return super.nonces(owner);
    }

    function _update(address from, address to, uint256 value) internal override(ERC20, ERC20Capped, ERC20Votes) {
        super._update(from, to, value);
    }
}
