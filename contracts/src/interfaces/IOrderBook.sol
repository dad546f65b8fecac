// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Order0, Order1} from "../lib/OrderWord.sol";
import {Bid, OrderState, Spec, Terms} from "../lib/Types.sol";

/// @title  OrderBook: orders, bids and their matching (SP-10 to SP-14)
/// @notice An order created in block n accepts bids until its closing block n + bidBlocks. Its seed is that of the next
///         block. `resolve` works from closing block + 2 on, until the seed's block hash expires (8,191 blocks later);
///         then the order is void and refunded. The winner depends only on storage and seed, not on the caller.
///         An order whose allow list names one provider is direct: that provider can `accept` it instead of bidding.
///         An order that has drawn a bid pays a forfeit however it ends; see `forfeitOf`.
interface IOrderBook {
    /// @notice Cannot be changed after deployment.
    struct Wiring {
        address escrow;
        address leaseBook;
        address paymentTokens;
        address registry;
        address policies;
        address randomness;
        address tasks; // MatchTaskManager
        address clock; // EraClock
        address fizz; // FizzRegistry
    }

    /// `word0` and `word1` as stored (contracts/src/lib/Types.sol).
    event OrderCreated(uint256 indexed order, uint256 indexed wallet, Order0 word0, Order1 word1, Spec spec);
    /// `replaced` is the id of the provider whose bid was in the slot before, or 0.
    event BidPlaced(uint256 indexed order, uint256 indexed provider, Bid bid, uint256 replaced);
    /// `seed` and `keeper` are zero for a direct order that its provider accepted.
    event OrderMatched(uint256 indexed order, uint256 indexed provider, Bid bid, bytes32 seed, address keeper);
    /// The match was proven wrong before the lease was confirmed. `bid` is the right one.
    event OrderAmended(uint256 indexed order, uint256 indexed provider, Bid bid);
    event OrderCancelled(uint256 indexed order);
    /// `bids` is 0 when there was no bid; otherwise the seed had expired.
    event OrderVoided(uint256 indexed order, uint256 bids);
    /// `amount`, in the token's smallest unit, went to the foundation's ledger.
    event OrderForfeited(uint256 indexed order, uint256 amount);

    error OrderBook_NotOpen(uint256 order, OrderState state);
    error OrderBook_BiddingClosed(uint256 order, uint256 closeBlock);
    error OrderBook_TooEarly(uint256 order, uint256 readyBlock);
    error OrderBook_BadTerms(string what);
    error OrderBook_TokenDisabled(uint256 token);
    error OrderBook_BelowMinimumDeposit(uint256 free, uint256 minimum);
    /// Required deposit for the resources, and value in the wallet, both in cents (SP-25).
    error OrderBook_BeyondBracket(uint256 neededCents, uint256 heldCents);
    error OrderBook_NotProvider(address caller);
    error OrderBook_Ineligible(uint256 order, uint256 provider, string why);
    error OrderBook_NotTaskManager(address caller);
    error OrderBook_NoSuchBid(uint256 order, Bid bid);
    error OrderBook_NotLeaseBook(address caller);
    /// After a re-org the number belongs to another order than the bidder saw.
    error OrderBook_OtherOrder(uint256 order, Order0 word0);
    error OrderBook_RateTooHigh(uint256 rate, uint256 maxRate);
    /// The slot holds an equal or better bid of another provider, or the provider's own bid, which is cheaper or scores
    /// better.
    error OrderBook_Outbid(uint256 order, uint256 provider, uint256 holder);
    /// The order has no allow list of exactly one provider.
    error OrderBook_NotDirect(uint256 order);
    /// The provider has bid for this direct order, so it is matched like any other.
    error OrderBook_HasBid(uint256 order);

    /// @notice Reserves maxRate × duration, the payer's fee and the match fee. The caller must own the wallet.
    function createOrder(Terms calldata terms, Spec calldata spec) external returns (uint256 order);
    /// @notice Deposits `amount` with a permit and creates the order in one transaction. A failed permit is ignored.
    ///         `terms.wallet` 0 opens a new wallet.
    function permitAndCreate(
        Terms calldata terms,
        Spec calldata spec,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 order);
    /// @notice Provider's hot key only. `fizz` is 0 for the provider's own machines, else an active light node of its
    ///         subnet. A later bid replaces the provider's earlier one, unless it is more expensive or scores lower.
    function placeBid(uint256 order, uint80 rate, uint32 fizz) external;
    /// @notice `placeBid` that reverts if the order's first word differs: after a re-org its number may have been
    ///         reused.
    function placeBidOn(uint256 order, Order0 word0, uint80 rate, uint32 fizz) external;
    /// @notice Hot key of the provider that a direct order names, instead of `placeBidOn` and on the same conditions:
    ///         opens the lease and confirms it. No keeper is needed, so the match fee returns to the wallet. Reverts
    ///         once the order has a bid, and while its token is disabled.
    function accept(uint256 order, Order0 word0, uint80 rate, uint32 fizz) external;
    /// @notice Selects the best stored bid with the seed and creates the lease. Voids the order when there is no bid or
    ///         the seed has expired. The match fee, less the forfeit, is paid to the caller.
    function resolve(uint256 order) external returns (uint256 provider);
    /// @notice Wallet's owner only, while bids are accepted. Returns the reserve, less the forfeit.
    function cancel(uint256 order) external;

    /// @notice MatchTaskManager only: matches the order with the stored bid that a quorum signed. The stored match
    ///         digest, which contains `response`, allows a later challenge. The match fee, less the forfeit, is
    ///         credited to the caller.
    function award(uint256 order, Bid bid, bytes32 seed, bytes32 response) external;
    /// @notice MatchTaskManager only: replaces a bid that was proven wrong, while the lease is pending.
    /// @return stands false when the tenant's wallet cannot pay for it: the lease is then closed and refunded
    function amend(uint256 order, Bid bid) external returns (bool stands);

    /// @notice LeaseBook only: the lease ended before it was confirmed, so a quorum's limit no longer includes its
    ///         value.
    /// @param matchedAt unix seconds
    function neverRan(uint256 order, uint256 matchedAt) external;

    function wiring() external view returns (Wiring memory);
    function orderWords(uint256 order) external view returns (Order0 word0, Order1 word1, bytes32 hash);
    function bidAt(uint256 order, uint256 slot) external view returns (Bid);
    /// @notice All stored bids, by slot.
    function bidsOf(uint256 order) external view returns (Bid[] memory);
    /// @notice Result that `resolve` would have now; provider 0 when there is no bid. Reverts like `resolve`.
    function winnerOf(uint256 order) external view returns (Bid bid, uint256 score, bytes32 seed);
    /// @notice The best of an order's stored bids with this seed, in any state of the order; 0 without bids.
    function bestOf(uint256 order, bytes32 seed) external view returns (Bid bid);
    /// @notice What an order pays for holding its bidders' machines: ten seconds at the rate of each of its first eight
    ///         stored bids, and at most half of its match fee. It is taken out of that fee when the order is matched,
    ///         cancelled or void. Older markets lack this function and `accept`, and take no forfeit.
    /// @return amount in the token's smallest unit, in any state of the order
    function forfeitOf(uint256 order) external view returns (uint256 amount);
    /// @param from position of the first order to return, from 0
    /// @return orders of a wallet, ascending; at most 512, and fewer at the end of the list
    function walletOrders(uint256 wallet, uint256 from) external view returns (uint256[] memory orders);
    function orderCount() external view returns (uint256);
}
