// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";

import {IEntryPause} from "../interfaces/IEntryPause.sol";
import {IEventBlocks} from "../interfaces/IEventBlocks.sol";
import {IMatchPolicy} from "../interfaces/IMatching.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {FeedReading, IPriceFeeds, NATIVE_TOKEN} from "../interfaces/IPriceFeeds.sol";
import {EventBlocks} from "../lib/EventBlocks.sol";
import {TokenWord} from "../lib/TokenWord.sol";
import {MarketTerms} from "./MarketTerms.sol";
import {PriceFeed} from "./PriceFeed.sol";

/// @title  PaymentTokens: payment tokens that governance enabled, and their prices (SP-18)
/// @notice Disabling a token blocks only deposits and orders; balances can still be withdrawn. Immutable code.
contract PaymentTokens is IPaymentTokens, IPriceFeeds, IEntryPause, IEventBlocks, MarketTerms, AccessManaged {
    uint256 private constant MAX_TOKENS = 48; // number of bits in a profile's token mask
    uint256 private constant MAX_PRICE_FACTOR = 2;
    uint256 private constant PRICE_PERIOD = 1 days;

    /// @notice Price at the start of the current period of price changes.
    struct Anchor {
        uint80 price;
        uint40 since;
    }

    mapping(uint256 token => uint256 word) private _words;
    mapping(uint256 token => address asset) private _assets;
    mapping(uint256 token => Anchor) private _anchors;
    /// Token id + 1; 0 for an unknown token.
    mapping(address asset => uint256) private _idOf;
    uint256 private _count;
    EventBlocks.Index private _eventBlocks;
    mapping(uint256 token => PriceFeed.Feed) private _feeds;
    /// @inheritdoc IEntryPause
    address public entryPausedBy;

    /// @param spon becomes token 0
    /// @param sponPrice 1e-8 dollars per whole SPON
    constructor(address authority, IMatchPolicy policies, address spon, uint256 sponPrice, uint256 terms)
        MarketTerms(policies)
        AccessManaged(authority)
    {
        _setTermsWord(terms);
        EventBlocks.add(_eventBlocks, 0);
        _listToken(spon, sponPrice, TokenWord.ENABLED | TokenWord.SPON);
    }

    /// @inheritdoc IPaymentTokens
    function enableToken(address asset, uint256 price) external restricted returns (uint256 token) {
        uint256 id = _idOf[asset];
        if (id == 0) return _listToken(asset, price, TokenWord.ENABLED);
        token = id - 1;
        uint256 word = _words[token];
        if (TokenWord.isEnabled(word)) revert PaymentTokens_AlreadyEnabled(asset);
        uint256 decimals = TokenWord.decimals(word);
        _checkPriceStep(token, word, price);
        _storeToken(token, (TokenWord.flags(word) & ~TokenWord.PAUSED) | TokenWord.ENABLED, decimals, price);
        // At most 18, checked in `_listToken`.
        // forge-lint: disable-next-line(unsafe-typecast)
        emit TokenEnabled(token, asset, uint8(decimals));
        emit PriceSet(token, price);
    }

    /// @inheritdoc IPaymentTokens
    function disableToken(uint256 token) external restricted {
        _words[token] = _requireKnown(token) & ~(TokenWord.ENABLED | TokenWord.PAUSED);
        emit TokenDisabled(token);
    }

    /// @inheritdoc IEntryPause
    function setEntryPaused(bool paused) external restricted {
        entryPausedBy = paused ? msg.sender : address(0);
        for (uint256 token; token < _count; ++token) {
            uint256 word = _words[token];
            if (word & (paused ? TokenWord.ENABLED : TokenWord.PAUSED) == 0) continue;
            _words[token] = word ^ (TokenWord.ENABLED | TokenWord.PAUSED);
            if (paused) emit TokenDisabled(token);
            else emit TokenEnabled(token, _assets[token], uint8(TokenWord.decimals(word)));
        }
    }

    /// @inheritdoc IPaymentTokens
    function setPrice(uint256 token, uint256 price) external restricted {
        uint256 word = _requireKnown(token);
        _checkPriceStep(token, word, price);
        _storeToken(token, TokenWord.flags(word), TokenWord.decimals(word), price);
        emit PriceSet(token, price);
    }

    /// @inheritdoc IPaymentTokens
    function setTerms(uint256 terms) external restricted {
        _setTermsWord(terms);
        EventBlocks.add(_eventBlocks, 0);
        // Updates the fees in each token's units, at most 48 slots. A disabled token is updated when it is enabled.
        for (uint256 token; token < _count; ++token) {
            uint256 word = _words[token];
            if (word & (TokenWord.ENABLED | TokenWord.PAUSED) != 0) {
                _storeToken(token, TokenWord.flags(word), TokenWord.decimals(word), TokenWord.price(word));
            }
        }
    }

    /// @inheritdoc IPriceFeeds
    function setFeed(uint256 token, address aggregator, uint32 maxAge) external restricted {
        uint256 votedPrice = token == NATIVE_TOKEN ? 0 : TokenWord.price(_requireKnown(token));
        PriceFeed.set(_feeds[token], aggregator, maxAge, votedPrice);
        emit FeedSet(token, aggregator, maxAge);
    }

    /// @inheritdoc IPriceFeeds
    function moveCheckpoint(uint256 token) external {
        uint256 price = PriceFeed.moveCheckpoint(_feeds[token]);
        emit FeedCheckpointMoved(token, price);
    }

    /// @inheritdoc IPriceFeeds
    function readFeed(uint256 token) external view returns (FeedReading memory) {
        return PriceFeed.read(_feeds[token]);
    }

    /// @inheritdoc IPaymentTokens
    function assetOf(uint256 token) external view returns (address) {
        return _assets[token];
    }

    /// @inheritdoc IPaymentTokens
    function tokenCount() external view returns (uint256) {
        return _count;
    }

    /// @inheritdoc IPaymentTokens
    function tokenWord(uint256 token) external view returns (uint256) {
        return _words[token];
    }

    /// @inheritdoc IPaymentTokens
    function termsWord() external view returns (uint256) {
        return _terms;
    }

    /// @inheritdoc IPaymentTokens
    function missPenaltyAt(uint256 time) external view returns (uint256 cents) {
        return _missPenaltyAt(time);
    }

    /// @inheritdoc IEventBlocks
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory) {
        return EventBlocks.page(_eventBlocks, subject, from);
    }

    /// @inheritdoc IPaymentTokens
    function quote(uint256 token) external view returns (uint256 tokenWord_, uint256 termsWord_) {
        return (_words[token], _terms);
    }

    /// @inheritdoc IPaymentTokens
    function unitsFor(uint256 token, uint256 cents) external view returns (uint256) {
        return TokenWord.fromCents(_requireKnown(token), cents);
    }

    function _listToken(address asset, uint256 price, uint256 flags) private returns (uint256 token) {
        token = _count;
        if (token == MAX_TOKENS) revert PaymentTokens_TooManyTokens();
        uint8 decimals = IERC20Metadata(asset).decimals();
        if (decimals > 18) revert PaymentTokens_TooManyDecimals(asset, decimals);
        _count = token + 1;
        _assets[token] = asset;
        _idOf[asset] = token + 1;
        _storeToken(token, flags, decimals, price);
        emit TokenEnabled(token, asset, decimals);
        emit PriceSet(token, price);
    }

    /// @dev Limits the change to a factor of two from the price at the start of the current period.
    function _checkPriceStep(uint256 token, uint256 word, uint256 price) private {
        Anchor memory anchor = _anchors[token];
        if (block.timestamp >= anchor.since + PRICE_PERIOD) {
            anchor = Anchor(uint80(TokenWord.price(word)), uint40(block.timestamp));
            _anchors[token] = anchor;
        }
        uint256 low = (uint256(anchor.price) + MAX_PRICE_FACTOR - 1) / MAX_PRICE_FACTOR;
        uint256 high = uint256(anchor.price) * MAX_PRICE_FACTOR;
        if (price < low || price > high) revert PaymentTokens_PriceStep(token, price, low, high);
    }

    /// @dev Reverts if the price is so low that a fee does not fit into its field.
    function _storeToken(uint256 token, uint256 flags, uint256 decimals, uint256 price) private {
        if (price == 0 || price > TokenWord.AMOUNT_MAX) revert MarketTerms_OutOfBounds("price", price);
        uint256 word = TokenWord.pack(flags, decimals, price, 0, 0);
        (uint256 matchFee, uint256 minDeposit) = _feesInUnits(word);
        _words[token] = TokenWord.pack(flags, decimals, price, matchFee, minDeposit);
    }

    function _requireKnown(uint256 token) private view returns (uint256) {
        if (token >= _count) revert PaymentTokens_Unknown(token);
        return _words[token];
    }
}
