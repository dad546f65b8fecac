// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CloseReason, LeaseState, OrderState} from "../lib/Types.sol";
import {ProviderRecord} from "./IProviderRegistry.sol";

/// @notice An order with its packed words decoded; units as in contracts/src/lib/Types.sol.
struct OrderView {
    uint256 order;
    OrderState state;
    uint256 wallet;
    uint256 token;
    uint256 maxRate;
    uint256 duration;
    uint256 closeBlock;
    uint256 region;
    uint256 requirements;
    uint256 flags;
    uint256 units;
    uint256 gpus;
    uint256 fee;
    uint256 payerFee;
    uint256 matchFee;
    uint256 bids;
}

/// @notice A stored bid, with the provider's profile at the time of the bid.
struct BidView {
    uint256 provider;
    uint256 fizz;
    uint256 rate;
    uint256 trustTier;
    uint256 rating;
    uint256 slashes;
    uint256 stake;
    uint256 region;
}

struct LeaseView {
    uint256 lease;
    LeaseState state;
    CloseReason reason;
    uint256 wallet;
    uint256 token;
    uint256 provider;
    uint256 fizz;
    uint256 rate;
    uint256 start; // 0 while pending
    uint256 end;
    uint256 settledTo;
    uint256 stoppedAt;
    uint256 locked; // token units
    uint256 version;
}

struct ProviderView {
    uint256 provider;
    address owner;
    address account;
    address payout;
    ProviderRecord record;
    uint256 trustTier;
    uint256 rating;
    uint256 marks; // slashes that still count
    uint256 flags;
    uint256 freeUnits;
    uint256 totalUnits;
    uint256 freeGpus;
    uint256 ownStake; // wei
    uint256 countedStake; // wei
    uint256 owed; // wei that the owner must stake before a bar is lifted
}

/// @notice One page of a search through ascending ids. It ends after 10,000 ids, after 512 matches, or when the call
///         has little gas left.
struct Found {
    uint256[] ids; // the matches
    uint256 next; // the first id that was not searched: `from` of the next page
    bool more; // whether that id exists
}

/// @title  MarketLens: decodes the market's packed words into structs, for indexers and clients
/// @notice Read only. A page has `count` entries starting with id `from`; the last page may have fewer.
interface IMarketLens {
    function orders(uint256 from, uint256 count) external view returns (OrderView[] memory);
    function bids(uint256 order) external view returns (BidView[] memory);
    function leases(uint256 from, uint256 count) external view returns (LeaseView[] memory);
    function providers(uint256 from, uint256 count) external view returns (ProviderView[] memory);

    /// @notice The escrow wallets that an account owns.
    function walletsOf(address owner, uint256 from) external view returns (Found memory);
    /// @notice The orders of these wallets. A lease has the number of its order.
    /// @param wallets ascending
    function ordersOf(uint256[] calldata wallets, uint256 from) external view returns (Found memory);
    /// @notice The pools up to `last` in which an account has or had shares.
    /// @param staking StakingManager or OperatorStaking
    function poolsOf(address staking, address staker, uint256 from, uint256 last) external view returns (Found memory);
    /// @notice An account's unbonding requests, also those that were withdrawn.
    function requestsOf(address staking, address staker, uint256 from) external view returns (Found memory);
}
