// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ERC721} from "@openzeppelin/contracts/token/ERC721/ERC721.sol";
import {Base64} from "@openzeppelin/contracts/utils/Base64.sol";
import {Strings} from "@openzeppelin/contracts/utils/Strings.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {ISlarkLicense} from "../interfaces/ISlarkLicense.sol";
import {ISlarkRegistry} from "../interfaces/ISlarkRegistry.sol";
import {foundationOf} from "../lib/Foundation.sol";
import {TierCounts} from "../lib/TierCounts.sol";

/// @title  SlarkLicense: licenses to run a Slark node, as ERC-721 tokens (SP-48)
/// @notice See ISlarkLicense. Immutable code, wired by constructor.
contract SlarkLicense is ISlarkLicense, ERC721, AccessManaged {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    struct License {
        uint8 tier; // with which it was sold; 0 when it does not exist
        bool banned;
        uint40 lockedUntil; // unix seconds
    }

    uint256 private constant MAX_LOCK_TIME = 3650 days;

    IEscrow private immutable ESCROW;
    /// @notice Seconds after its sale in which a license cannot be transferred.
    uint256 public immutable LOCK_TIME;
    /// @notice Where operators use licenses.
    ISlarkRegistry public immutable REGISTRY;

    mapping(uint256 tier => Sale) private _sales;
    mapping(uint256 license => License) private _licenses;
    /// @inheritdoc ISlarkLicense
    uint256 public licenseCount;

    /// @param lockTime seconds, at most ten years
    constructor(address authority, address escrow, uint256 lockTime, ISlarkRegistry registry)
        ERC721("Ionosphere Slark License", "SLARK")
        AccessManaged(authority)
    {
        if (escrow == address(0)) revert SlarkLicense_BadWiring("escrow");
        if (lockTime > MAX_LOCK_TIME) revert SlarkLicense_BadWiring("lockTime");
        if (address(registry) == address(0)) revert SlarkLicense_BadWiring("registry");
        (ESCROW, LOCK_TIME, REGISTRY) = (IEscrow(escrow), lockTime, registry);
    }

    // ---------------------------------------------------------------- governance

    /// @inheritdoc ISlarkLicense
    function setSale(uint256 tier, Sale calldata sale) external restricted {
        _requireTier(tier);
        if (sale.left != 0) {
            if (sale.asset.code.length == 0) revert SlarkLicense_BadSale("asset");
            if (sale.price == 0) revert SlarkLicense_BadSale("price");
        }
        _sales[tier] = sale;
        emit SaleChanged(tier, sale.asset, sale.price, sale.left);
    }

    /// @inheritdoc ISlarkLicense
    function grant(address to, uint256 tier) external restricted returns (uint256 license) {
        _requireTier(tier);
        return _issue(to, tier, 0);
    }

    /// @inheritdoc ISlarkLicense
    function setBanned(uint256 license, bool banned) external restricted {
        _known(license).banned = banned;
        emit LicenseBanned(license, banned);
        if (!banned) return;
        _endUse(license);
        REGISTRY.excludeUsers(license);
    }

    // ---------------------------------------------------------------- sale

    /// @inheritdoc ISlarkLicense
    function buy(uint256 tier, uint256 count, address asset, uint256 maxPrice) external returns (uint256 first) {
        _requireTier(tier);
        if (count == 0) revert SlarkLicense_BadSale("count");
        Sale memory sale = _sales[tier];
        if (count > sale.left) revert SlarkLicense_SoldOut(tier);
        if (asset != sale.asset || sale.price > maxPrice) revert SlarkLicense_OtherPrice(sale.asset, sale.price);
        _sales[tier].left = (sale.left - count).toUint32();
        first = licenseCount + 1;
        for (uint256 i; i < count; ++i) {
            _issue(msg.sender, tier, sale.price);
        }
        IERC20(asset).safeTransferFrom(msg.sender, FOUNDATION(), sale.price * count);
    }

    // ---------------------------------------------------------------- views

    /// @notice Receives the prices.
    // forge-lint: disable-next-line(mixed-case-function)
    function FOUNDATION() public view returns (address) {
        return foundationOf(ESCROW);
    }

    /// @inheritdoc ISlarkLicense
    function ownerOf(uint256 license) public view override(ISlarkLicense, ERC721) returns (address) {
        return super.ownerOf(license);
    }

    /// @inheritdoc ISlarkLicense
    function saleOf(uint256 tier) external view returns (Sale memory) {
        return _sales[tier];
    }

    /// @inheritdoc ISlarkLicense
    function soldTierOf(uint256 license) external view returns (uint256) {
        return _known(license).tier;
    }

    /// @inheritdoc ISlarkLicense
    function lockedUntil(uint256 license) external view returns (uint256) {
        return _known(license).lockedUntil;
    }

    /// @inheritdoc ISlarkLicense
    function isBanned(uint256 license) external view returns (bool) {
        return _known(license).banned;
    }

    /// @notice Name and tier as JSON in a data URI.
    function tokenURI(uint256 license) public view override returns (string memory) {
        string memory json = string.concat(
            '{"name":"Slark license ',
            Strings.toString(license),
            '","description":"Allows to run a Slark node, which challenges the providers of Ionosphere.",',
            '"attributes":[{"trait_type":"Sold tier","value":',
            Strings.toString(_known(license).tier),
            "}]}"
        );
        return string.concat("data:application/json;base64,", Base64.encode(bytes(json)));
    }

    // ---------------------------------------------------------------- internals

    function _issue(address to, uint256 tier, uint256 price) private returns (uint256 license) {
        license = ++licenseCount;
        _licenses[license] =
            License({tier: tier.toUint8(), banned: false, lockedUntil: (block.timestamp + LOCK_TIME).toUint40()});
        _mint(to, license);
        emit LicenseSold(license, to, tier, price);
    }

    /// @dev Called for every change of the owner.
    function _update(address to, uint256 license, address auth) internal override returns (address from) {
        from = super._update(to, license, auth);
        if (from == address(0)) return from; // a new license
        uint256 until = _licenses[license].lockedUntil;
        if (block.timestamp < until) revert SlarkLicense_Locked(license, until);
        if (to != from) _endUse(license);
    }

    function _endUse(uint256 license) private {
        if (REGISTRY.operatorUsing(license) != 0) REGISTRY.release(license);
    }

    function _known(uint256 license) private view returns (License storage l) {
        l = _licenses[license];
        if (l.tier == 0) revert SlarkLicense_Unknown(license);
    }

    function _requireTier(uint256 tier) private pure {
        if (!TierCounts.isTier(tier)) revert SlarkLicense_BadTier(tier);
    }
}
