// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {LibBit} from "solady/utils/LibBit.sol";

import {IEscrow} from "../interfaces/IEscrow.sol";
import {IFizzRegistry} from "../interfaces/IFizzRegistry.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IMatchTaskManager} from "../interfaces/IMatchTaskManager.sol";
import {IMatchPolicy, IRandomness} from "../interfaces/IMatching.sol";
import {IOrderBook} from "../interfaces/IOrderBook.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {BidWord} from "../lib/BidWord.sol";
import {Bill} from "../lib/Bill.sol";
import {Bracket} from "../lib/Bracket.sol";
import {IdList} from "../lib/IdList.sol";
import {Order0, Order1, OrderWord} from "../lib/OrderWord.sol";
import {ProfileWord} from "../lib/ProfileWord.sol";
import {TermsWord} from "../lib/TermsWord.sol";
import {TokenWord} from "../lib/TokenWord.sol";
import {Bid, MAX_DURATION, OrderFlags, OrderState, Profile, Spec, Terms} from "../lib/Types.sol";
import {Eligibility} from "../matching/Eligibility.sol";
import {Score} from "../matching/Score.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";
import {SpecRules} from "./SpecRules.sol";

/// @title  OrderBook: orders, bids and their matching (SP-10 to SP-13)
/// @notice See IOrderBook. A provider's bid is stored in slot keccak256(abi.encode(order, provider)) mod 64. Only a bid
///         with a better static score replaces another provider's, and nobody can make their own bid worse. So neither
///         many poor bids nor a bid that is withdrawn at the last moment can keep a good one out.
///         Immutable code, wired by constructor.
contract OrderBook is IOrderBook, Eras {
    using BidWord for Bid;
    using IdList for IdList.List;
    using ProfileWord for Profile;

    uint256 private constant SLOTS = 64;
    uint8 private constant KNOWN_FLAGS = 63;
    /// A bid holds its machine for the bidding window, which a launch sets to about so many seconds.
    uint256 private constant HELD_SECONDS = 10;
    /// Each bid that counts for a forfeit has to be read. With this limit, bids that arrive between the estimate of a
    /// cancellation's gas and its block stay within the margin of a client.
    uint256 private constant MAX_COUNTED_BIDS = 8;

    struct Order {
        Order0 word0;
        Order1 word1;
        /// Hash of the spec; after a match by a quorum its match digest.
        bytes32 hash;
        /// Provider ids for the allow or deny list; written only if the order has one.
        uint256 providers;
    }

    IEscrow private immutable ESCROW;
    ILeaseBook private immutable LEASE_BOOK;
    IPaymentTokens private immutable PAYMENT_TOKENS;
    IProviderRegistry private immutable REGISTRY;
    IMatchPolicy private immutable POLICIES;
    IRandomness private immutable RANDOMNESS;
    address private immutable TASKS;
    IFizzRegistry private immutable FIZZ;

    mapping(uint256 order => Order) private _orders;
    /// Key: order << 6 | slot.
    mapping(uint256 key => Bid) private _bids;
    /// Cached weights of policy versions, which never change.
    mapping(uint256 policy => uint256) private _weights;
    /// @inheritdoc IOrderBook
    uint256 public orderCount;
    mapping(uint256 wallet => IdList.List) private _walletOrders;

    constructor(Wiring memory w) Eras(EraClock(w.clock)) {
        ESCROW = IEscrow(w.escrow);
        LEASE_BOOK = ILeaseBook(w.leaseBook);
        PAYMENT_TOKENS = IPaymentTokens(w.paymentTokens);
        REGISTRY = IProviderRegistry(w.registry);
        POLICIES = IMatchPolicy(w.policies);
        RANDOMNESS = IRandomness(w.randomness);
        TASKS = w.tasks;
        FIZZ = IFizzRegistry(w.fizz);
    }

    // ---------------------------------------------------------------- tenants

    /// @inheritdoc IOrderBook
    function createOrder(Terms calldata terms, Spec calldata spec) external returns (uint256 order) {
        return _createOrder(terms.wallet, terms, spec);
    }

    /// @inheritdoc IOrderBook
    function permitAndCreate(
        Terms calldata terms,
        Spec calldata spec,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 order) {
        address asset = ESCROW.assetOf(terms.token);
        // If somebody else has already used the permit, the allowance exists.
        try IERC20Permit(asset).permit(msg.sender, address(ESCROW), amount, deadline, v, r, s) {} catch {}
        return _createOrder(ESCROW.depositFrom(terms.wallet, terms.token, amount, msg.sender), terms, spec);
    }

    /// @inheritdoc IOrderBook
    function cancel(uint256 order) external {
        Order0 w0 = _requireOpen(order);
        if (block.number > w0.closeBlock()) revert OrderBook_BiddingClosed(order, w0.closeBlock());
        _orders[order].word0 = w0.withState(OrderState.Cancelled);
        emit OrderCancelled(order);
        Order1 w1 = _orders[order].word1;
        uint256 forfeit = _takeForfeit(order, w0, w1);
        ESCROW.releaseTo(w0.wallet(), w0.token(), _reserveOf(w0, w1) - forfeit, msg.sender);
    }

    // ---------------------------------------------------------------- providers

    /// @inheritdoc IOrderBook
    function placeBid(uint256 order, uint80 rate, uint32 fizz) external {
        _placeBid(order, _requireOpen(order), rate, fizz);
    }

    /// @inheritdoc IOrderBook
    function placeBidOn(uint256 order, Order0 word0, uint80 rate, uint32 fizz) external {
        _requireSameOrder(order, word0);
        _placeBid(order, word0, rate, fizz);
    }

    /// @inheritdoc IOrderBook
    function accept(uint256 order, Order0 word0, uint80 rate, uint32 fizz) external {
        _requireSameOrder(order, word0);
        if (!_isDirect(order, word0)) revert OrderBook_NotDirect(order);
        Order1 w1 = _orders[order].word1;
        Bid bid = _checkedBid(order, word0, w1, rate, fizz);
        // Otherwise the provider could take back its bid, by accepting at a higher rate.
        if (w1.occupancy() != 0) revert OrderBook_HasBid(order);
        // The guardian's pause disables all tokens.
        if (!TokenWord.isEnabled(PAYMENT_TOKENS.tokenWord(word0.token()))) {
            revert OrderBook_TokenDisabled(word0.token());
        }

        emit OrderMatched(order, bid.provider(), bid, 0, address(0));
        uint256 locked = _openLease(order, w1, bid);
        LEASE_BOOK.confirm(order);
        ESCROW.release(word0.wallet(), word0.token(), _reserveOf(word0, w1) - locked);
    }

    function _placeBid(uint256 order, Order0 w0, uint80 rate, uint32 fizz) private {
        Order1 w1 = _orders[order].word1;
        Bid bid = _checkedBid(order, w0, w1, rate, fizz);
        uint256 replaced = _storeBid(order, w0, w1, bid);
        emit BidPlaced(order, bid.provider(), bid, replaced);
    }

    // ---------------------------------------------------------------- anyone

    /// @inheritdoc IOrderBook
    function resolve(uint256 order) external returns (uint256 provider) {
        Order0 w0 = _requireOpen(order);
        Order1 w1 = _orders[order].word1;
        (bytes32 seed, bool gone) = _seed(order, w0, w1);
        if (gone || w1.occupancy() == 0) {
            _orders[order].word0 = w0.withState(OrderState.Void);
            emit OrderVoided(order, LibBit.popCount(w1.occupancy()));
            uint256 forfeit = _takeForfeit(order, w0, w1);
            ESCROW.release(w0.wallet(), w0.token(), _reserveOf(w0, w1) - forfeit);
            return 0;
        }
        (Bid bid,) = _bestBid(order, w0, w1, _weightsOf(w0.policy()), seed);
        _match(order, w0, w1, bid, seed);
        return bid.provider();
    }

    // ---------------------------------------------------------------- the quorum of operators

    /// @inheritdoc IOrderBook
    function award(uint256 order, Bid bid, bytes32 seed, bytes32 response) external {
        _onlyTaskManager();
        Order0 w0 = _requireOpen(order);
        if (!_isStored(order, bid)) revert OrderBook_NoSuchBid(order, bid);
        _orders[order].hash = keccak256(abi.encode(order, bid, seed, response));
        _match(order, w0, _orders[order].word1, bid, seed);
    }

    /// @inheritdoc IOrderBook
    function amend(uint256 order, Bid bid) external returns (bool stands) {
        _onlyTaskManager();
        // The task manager's code may be added later. Any other bid could have a rate above the order's highest.
        if (!_isStored(order, bid)) revert OrderBook_NoSuchBid(order, bid);
        Order storage o = _orders[order];
        // Each amendment begins a new window for the confirmation, so a second one could keep a lease pending for ever.
        if (o.hash == 0) revert OrderBook_NotOpen(order, o.word0.state());
        delete o.hash;
        emit OrderAmended(order, bid.provider(), bid);
        return LEASE_BOOK.reopen(order, o.word0, o.word1, bid);
    }

    /// @inheritdoc IOrderBook
    function neverRan(uint256 order, uint256 matchedAt) external {
        if (msg.sender != address(LEASE_BOOK)) revert OrderBook_NotLeaseBook(msg.sender);
        // Without the stage of the quorum the call would fail, and a guarded call may only fail with millions of gas.
        if (TASKS.code.length == 0) return;
        // An amended order has no match digest, and the value of its first match continues to count.
        if (_orders[order].hash != 0) IMatchTaskManager(TASKS).neverRan(order, matchedAt);
    }

    // ---------------------------------------------------------------- views

    /// @inheritdoc IOrderBook
    function wiring() external view returns (Wiring memory) {
        return Wiring(
            address(ESCROW),
            address(LEASE_BOOK),
            address(PAYMENT_TOKENS),
            address(REGISTRY),
            address(POLICIES),
            address(RANDOMNESS),
            TASKS,
            address(CLOCK),
            address(FIZZ)
        );
    }

    /// @inheritdoc IOrderBook
    function orderWords(uint256 order) external view returns (Order0 word0, Order1 word1, bytes32 hash) {
        Order storage o = _orders[order];
        return (o.word0.withUnused(0), o.word1, o.hash);
    }

    /// @inheritdoc IOrderBook
    function bidAt(uint256 order, uint256 slot) external view returns (Bid) {
        return slot < SLOTS ? _bids[(order << 6) | slot] : Bid.wrap(0);
    }

    /// @inheritdoc IOrderBook
    function bidsOf(uint256 order) external view returns (Bid[] memory bids) {
        uint256 left = _orders[order].word1.occupancy();
        bids = new Bid[](LibBit.popCount(left));
        for (uint256 i; left != 0; ++i) {
            bids[i] = _bids[(order << 6) | LibBit.ffs(left)];
            left &= left - 1;
        }
    }

    /// @inheritdoc IOrderBook
    function winnerOf(uint256 order) external view returns (Bid bid, uint256 score, bytes32 seed) {
        Order0 w0 = _requireOpen(order);
        Order1 w1 = _orders[order].word1;
        bool gone;
        (seed, gone) = _seed(order, w0, w1);
        if (!gone && w1.occupancy() != 0) {
            (bid, score) = _bestBid(order, w0, w1, POLICIES.weightsOf(w0.policy()), seed);
        }
    }

    /// @inheritdoc IOrderBook
    function bestOf(uint256 order, bytes32 seed) external view returns (Bid bid) {
        Order0 w0 = _orders[order].word0;
        (bid,) = _bestBid(order, w0, _orders[order].word1, POLICIES.weightsOf(w0.policy()), seed);
    }

    /// @inheritdoc IOrderBook
    function forfeitOf(uint256 order) external view returns (uint256 amount) {
        Order storage o = _orders[order];
        return _forfeitOf(order, o.word0, o.word1);
    }

    /// @inheritdoc IOrderBook
    function walletOrders(uint256 wallet, uint256 from) external view returns (uint256[] memory orders) {
        return _walletOrders[wallet].page(from);
    }

    // ---------------------------------------------------------------- internals

    function _createOrder(uint256 wallet, Terms calldata terms, Spec calldata spec) private returns (uint256 order) {
        _checkTerms(terms, spec.providers);
        (uint256 tokenWord, uint256 termsWord) = PAYMENT_TOKENS.quote(terms.token);
        if (!TokenWord.isEnabled(tokenWord)) revert OrderBook_TokenDisabled(terms.token);
        uint256 word = OrderWord.packTerms(wallet, terms) | _packSize(spec)
            | OrderWord.packMarket(
                block.number + TermsWord.bidBlocks(termsWord),
                TermsWord.policy(termsWord),
                _era(),
                TokenWord.decimals(tokenWord)
            );
        Order0 w0 = Order0.wrap(word).withUnused(0);
        Order1 w1 = _packPrices(terms.maxRate, tokenWord, termsWord);

        order = ++orderCount;
        Order storage o = _orders[order];
        o.word0 = Order0.wrap(word);
        o.word1 = w1;
        o.hash = keccak256(abi.encode(spec));
        if (spec.providers != 0) o.providers = spec.providers;
        _walletOrders[wallet].add(order);
        emit OrderCreated(order, wallet, w0, w1, spec);

        uint256 free = ESCROW.reserve(wallet, terms.token, _reserveOf(w0, w1), msg.sender);
        if (free < TokenWord.minDeposit(tokenWord)) {
            revert OrderBook_BelowMinimumDeposit(free, TokenWord.minDeposit(tokenWord));
        }
        (uint256 needed, uint256 held) = Bracket.depositCents(spec.resources, free, tokenWord, termsWord);
        if (held < needed) revert OrderBook_BeyondBracket(needed, held);
    }

    function _packSize(Spec calldata spec) private pure returns (uint256) {
        (uint256 units, uint256 unused, uint256 gpus) = SpecRules.check(spec);
        return Order0.unwrap(Order0.wrap(OrderWord.packSize(units, gpus)).withUnused(unused));
    }

    /// @dev Maximum rate and present fees. For SPON neither payer's nor receiver's fee is due (SP-24).
    function _packPrices(uint256 maxRate, uint256 tokenWord, uint256 termsWord) private pure returns (Order1) {
        uint256 fee = TermsWord.commission(termsWord);
        uint256 payerFee;
        if (!TokenWord.isSpon(tokenWord)) {
            fee += TermsWord.receiverFee(termsWord);
            payerFee = TermsWord.payerFee(termsWord);
        }
        return OrderWord.pack1(maxRate, fee, payerFee, TokenWord.matchFee(tokenWord));
    }

    function _checkTerms(Terms calldata terms, uint256 providers) private pure {
        if (terms.duration == 0 || terms.duration > MAX_DURATION) revert OrderBook_BadTerms("duration");
        if (terms.maxRate == 0) revert OrderBook_BadTerms("maxRate");
        uint8 flags = terms.flags;
        if (flags > KNOWN_FLAGS || flags & (OrderFlags.PROVIDER | OrderFlags.FIZZ) == 0) {
            revert OrderBook_BadTerms("flags");
        }
        if (terms.requirements >> 18 != 0 || terms.requirements >> 14 > 7) revert OrderBook_BadTerms("requirements");
        if (flags & OrderFlags.STRICT_REGION != 0 && terms.region >> 8 == 0) revert OrderBook_BadTerms("region");
        uint8 lists = flags & (OrderFlags.ALLOW_LIST | OrderFlags.DENY_LIST);
        // Rejects two lists, a list without ids, and ids without a list.
        if (lists == OrderFlags.ALLOW_LIST | OrderFlags.DENY_LIST || (lists != 0) != (providers & 0xffffffff != 0)) {
            revert OrderBook_BadTerms("providers");
        }
    }

    /// @dev Opens the winner's lease, pays the match fee and releases the rest of the reserve.
    function _match(uint256 order, Order0 w0, Order1 w1, Bid bid, bytes32 seed) private {
        emit OrderMatched(order, bid.provider(), bid, seed, msg.sender);
        uint256 locked = _openLease(order, w1, bid);
        uint256 matchFee = w1.matchFee();
        ESCROW.release(w0.wallet(), w0.token(), _reserveOf(w0, w1) - locked - matchFee);
        uint256 earned = matchFee - _takeForfeit(order, w0, w1);
        if (earned != 0) ESCROW.credit(uint160(msg.sender), w0.token(), earned, 0);
    }

    /// @dev Stores the order as matched, and creates its pending lease.
    function _openLease(uint256 order, Order1 w1, Bid bid) private returns (uint256 locked) {
        Order0 stored = _orders[order].word0;
        _orders[order].word0 = stored.withState(OrderState.Matched);
        return LEASE_BOOK.open(order, stored, w1, bid);
    }

    /// @dev Pays the forfeit to the foundation, since the keeper and the bidders could be the tenant's own accounts.
    function _takeForfeit(uint256 order, Order0 w0, Order1 w1) private returns (uint256 amount) {
        amount = _forfeitOf(order, w0, w1);
        if (amount == 0) return 0;
        emit OrderForfeited(order, amount);
        ESCROW.credit(ESCROW.foundation(), w0.token(), amount, 0);
    }

    /// @dev The forfeit is a part of the match fee, because that is the only part of a reserve that a tenant cannot
    ///      make small. The other half is left for the keeper, whatever the bidders ask.
    function _forfeitOf(uint256 order, Order0 w0, Order1 w1) private view returns (uint256) {
        uint256 rates;
        uint256 left = w1.occupancy();
        for (uint256 counted; left != 0 && counted < MAX_COUNTED_BIDS; ++counted) {
            rates += _bids[(order << 6) | LibBit.ffs(left)].rate();
            left &= left - 1;
        }
        return Math.min(Bill.grossOf(rates, HELD_SECONDS, w0.decimals()), w1.matchFee() / 2);
    }

    function _onlyTaskManager() private view {
        if (msg.sender != TASKS) revert OrderBook_NotTaskManager(msg.sender);
    }

    function _isStored(uint256 order, Bid bid) private view returns (bool) {
        uint256 provider = bid.provider();
        Bid stored = _bids[(order << 6) | _slotOf(order, provider)];
        return provider != 0 && Bid.unwrap(stored) == Bid.unwrap(bid);
    }

    function _requireOpen(uint256 order) private view returns (Order0 w0) {
        w0 = _orders[order].word0.withUnused(0);
        OrderState state = w0.state();
        if (state != OrderState.Open) revert OrderBook_NotOpen(order, state);
    }

    /// @dev The order is open, and has this first word.
    function _requireSameOrder(uint256 order, Order0 word0) private view {
        Order0 w0 = _requireOpen(order);
        if (Order0.unwrap(w0) != Order0.unwrap(word0)) revert OrderBook_OtherOrder(order, w0);
    }

    /// @dev An allow list has at least one id, and ends at the first zero.
    function _isDirect(uint256 order, Order0 w0) private view returns (bool) {
        return w0.flags() & OrderFlags.ALLOW_LIST != 0 && (_orders[order].providers >> 32) & 0xffffffff == 0;
    }

    /// @dev The caller's bid, if it is in time, eligible and not too high.
    function _checkedBid(uint256 order, Order0 w0, Order1 w1, uint80 rate, uint32 fizz) private view returns (Bid) {
        if (block.number > w0.closeBlock()) revert OrderBook_BiddingClosed(order, w0.closeBlock());
        Profile profile = _requireEligible(order, w0, fizz);
        if (rate == 0) revert OrderBook_BadTerms("rate: zero");
        if (rate > w1.maxRate()) revert OrderBook_RateTooHigh(rate, w1.maxRate());
        return BidWord.pack(profile, fizz, rate);
    }

    /// @return profile of the caller
    function _requireEligible(uint256 order, Order0 w0, uint256 fizz) private view returns (Profile profile) {
        profile = REGISTRY.profileOf(msg.sender);
        if (profile.id() == 0) revert OrderBook_NotProvider(msg.sender);
        bool lists = w0.flags() & (OrderFlags.ALLOW_LIST | OrderFlags.DENY_LIST) != 0;
        string memory why = Eligibility.whyNot(w0, lists ? _orders[order].providers : 0, profile, fizz);
        if (bytes(why).length != 0) revert OrderBook_Ineligible(order, profile.id(), why);
        if (fizz != 0) _requireActive(order, profile.id(), fizz);
    }

    /// @dev Checked with the bid and not at the match, so that no match can fail because of a light node.
    function _requireActive(uint256 order, uint256 provider, uint256 fizz) private view {
        string memory why = FIZZ.whyNot(provider, fizz);
        if (bytes(why).length != 0) revert OrderBook_Ineligible(order, provider, why);
    }

    /// @dev Stores a bid in its slot.
    /// @return replaced provider whose bid was there, or 0
    function _storeBid(uint256 order, Order0 w0, Order1 w1, Bid bid) private returns (uint256 replaced) {
        uint256 provider = bid.provider();
        uint256 slot = _slotOf(order, provider);
        uint256 key = (order << 6) | slot;
        if ((w1.occupancy() >> slot) & 1 == 0) {
            _orders[order].word1 = w1.withOccupied(slot);
        } else {
            Bid held = _bids[key];
            replaced = held.provider();
            // Else a provider could block a slot with a good bid and replace it by a worse one just before the close.
            bool keepsSlot = replaced == provider
                ? bid.rate() > held.rate() || _beats(w0, w1, held, bid)
                : !_beats(w0, w1, bid, held);
            if (keepsSlot) revert OrderBook_Outbid(order, provider, replaced);
        }
        _bids[key] = bid;
    }

    /// @dev Amount that an open order reserves: maximum bill and match fee.
    function _reserveOf(Order0 w0, Order1 w1) private pure returns (uint256) {
        return Bill.lockOf(w1.maxRate(), w0.duration(), w0.decimals(), w1.payerFee()) + w1.matchFee();
    }

    /// @dev `gone`: the seed has expired. An order without bids needs no seed.
    function _seed(uint256 order, Order0 w0, Order1 w1) private view returns (bytes32 seed, bool gone) {
        uint256 seedBlock = w0.closeBlock() + 1;
        if (block.number <= seedBlock) revert OrderBook_TooEarly(order, seedBlock + 1);
        if (w1.occupancy() == 0) return (0, false);
        try RANDOMNESS.seedOf(seedBlock) returns (bytes32 seed_) {
            return (seed_, false);
        } catch {
            // Void the order only if the seed has expired, not if gas ran out or the seed is not available yet.
            if (!RANDOMNESS.isGone(seedBlock)) revert OrderBook_TooEarly(order, seedBlock + 1);
            return (0, true);
        }
    }

    /// @dev The best stored bid. Depends only on storage and seed.
    function _bestBid(uint256 order, Order0 w0, Order1 w1, uint256 weights, bytes32 seed)
        private
        view
        returns (Bid best, uint256 bestScore)
    {
        uint256 maxRate = w1.maxRate();
        uint256 region = w0.region();
        uint256 bestTicket;
        uint256 left = w1.occupancy();
        unchecked {
            while (left != 0) {
                Bid bid = _bids[(order << 6) | LibBit.ffs(left)];
                left &= left - 1;
                uint256 ticket = Score.ticketOf(seed, bid.provider());
                uint256 score = Score.staticScore(weights, maxRate, region, bid) + Score.randomScore(weights, ticket);
                if (score > bestScore || (score == bestScore && ticket >= bestTicket)) {
                    (best, bestScore, bestTicket) = (bid, score, ticket);
                }
            }
        }
    }

    function _weightsOf(uint256 policy) private returns (uint256 weights) {
        weights = _weights[policy];
        if (weights == 0) {
            weights = POLICIES.weightsOf(policy);
            _weights[policy] = weights;
        }
    }

    function _beats(Order0 w0, Order1 w1, Bid bid, Bid held) private returns (bool) {
        uint256 weights = _weightsOf(w0.policy());
        return Score.staticScore(weights, w1.maxRate(), w0.region(), bid)
            > Score.staticScore(weights, w1.maxRate(), w0.region(), held);
    }

    function _slotOf(uint256 order, uint256 provider) private pure returns (uint256) {
        return uint256(keccak256(abi.encode(order, provider))) % SLOTS;
    }
}
