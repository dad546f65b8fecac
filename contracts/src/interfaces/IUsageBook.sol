// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

// The foundation's part of every voucher, in bp.
uint256 constant USAGE_FEE = 50;
// How long a payee can redeem after a notice, and how long a manager may be silent.
uint256 constant USAGE_NOTICE = 3 days;

/// @notice Who may reserve a fund's money besides its owner. A zero address means nobody.
struct FundSettings {
    address manager;
    address standby; // may replace a manager that fails
    uint96 dailyLimit; // what the manager may reserve in a day of UTC
}

/// @notice Money for billing by use: an escrow wallet that UsageBook owns. Amounts are in the token's smallest unit.
struct Fund {
    address owner; // zero if there is no such fund
    uint256 wallet;
    uint256 token;
    bytes32 salt;
    FundSettings settings;
    uint256 free;
    uint256 reserved; // what open channels may still pay
    uint256 reservedToday; // by managers
    uint256 channelCount;
    uint256 takeOverAt; // unix seconds from which the standby may replace the manager, unless the manager acts
}

/// @notice Names a channel. Its id is `keccak256(abi.encode(key))`, so a re-org cannot give it another fund or payee.
struct ChannelKey {
    bytes32 fund;
    uint160 payee; // as in Escrow: a provider's id, or an address
    uint96 salt;
}

/// @notice Money that is reserved for one payee.
struct Channel {
    ChannelKey key;
    address signer; // zero if there is no such channel
    uint256 limit;
    uint256 paid;
    uint256 traffic; // the part of `paid` that is for traffic
    uint256 poolShare; // bp of `traffic` that go to TrafficPool
    uint256 closesAt; // unix seconds at which its notice ends; 0 without one
    bool closed;
}

/// @notice All that a channel owes since it was opened. The signature is that of the channel's signer or the fund's
///         owner for the EIP-712 type `Voucher(bytes32 channel,uint256 total,uint256 traffic)`.
struct SignedVoucher {
    ChannelKey key;
    uint96 total;
    uint96 traffic;
    bytes signature;
}

/// @title  UsageBook: billing by use, with funds, channels and cumulative vouchers (SR-6, SB-8)
/// @notice Immutable code that holds no tokens. docs/concepts/usage.md is the manual.
///         Invariant per fund: its wallet's balance ≥ reserved = Σ (limit − paid) of its open channels.
interface IUsageBook {
    event FundCreated(bytes32 indexed fund, address indexed owner, uint256 wallet, uint256 token);
    event FundConfigured(bytes32 indexed fund, address indexed manager, address indexed standby, uint256 dailyLimit);
    event ChannelOpened(
        bytes32 indexed channel, bytes32 indexed fund, uint256 indexed payee, address signer, uint256 limit
    );
    event ChannelRaised(bytes32 indexed channel, uint256 limit);
    event Redeemed(bytes32 indexed channel, uint256 paid, uint256 traffic);
    event NoticeGiven(bytes32 indexed channel, uint256 indexed payee, uint256 closesAt);
    event ChannelClosed(bytes32 indexed channel, uint256 freed);
    event PoolShareSet(uint256 share);
    event Pinged(address indexed manager);
    event RentRequested(bytes32 indexed fund, address indexed manager, uint256 dueAt);

    error UsageBook_UnknownToken(uint256 token);
    error UsageBook_FundExists(bytes32 fund);
    error UsageBook_UnknownFund(bytes32 fund);
    error UsageBook_NotOwner(bytes32 fund, address caller);
    error UsageBook_NotManager(bytes32 fund, address caller);
    error UsageBook_NotStandby(bytes32 fund, address caller);
    error UsageBook_Insufficient(bytes32 fund, uint256 free, uint256 needed);
    error UsageBook_DailyLimit(bytes32 fund, uint256 left, uint256 needed);
    error UsageBook_BadChannel(string what);
    error UsageBook_ChannelExists(bytes32 channel);
    error UsageBook_UnknownChannel(bytes32 channel);
    /// The channel is closed or has its notice.
    error UsageBook_Closing(bytes32 channel);
    error UsageBook_NoNotice(bytes32 channel);
    error UsageBook_TooEarly(uint256 from);
    error UsageBook_BadSignature(bytes32 channel);
    error UsageBook_ShareTooHigh(uint256 share);

    /// @notice Governance only.
    /// @param share bp of traffic payments that go to TrafficPool in channels that are opened later, at most 9,950
    function setPoolShare(uint16 share) external;

    /// @notice Creates an empty fund of the caller, with the id `keccak256(abi.encode(caller, token, salt))`.
    function create(uint256 token, bytes32 salt, FundSettings calldata settings) external returns (bytes32 fund);
    /// @notice Owner only. Open channels keep their signers.
    function configure(bytes32 fund, FundSettings calldata settings) external;
    /// @notice Moves the caller's tokens into a fund. Unlike a wallet's number, a fund's id survives a re-org.
    function deposit(bytes32 fund, uint256 amount) external;
    /// @notice Owner only: pays out what is not reserved. `token` differs from the fund's only if somebody has
    ///         deposited another one into its wallet.
    function withdraw(bytes32 fund, uint256 token, uint256 amount, address to) external;

    /// @notice Owner, or manager within the daily limit: reserves `limit`, and copies the pool's present share if the
    ///         payee is a provider. A key can be used once.
    function open(ChannelKey calldata key, address signer, uint96 limit) external returns (bytes32 channel);
    /// @notice As `open`, for a higher limit. A lower or equal one changes nothing, so a repetition is safe.
    function raise(ChannelKey calldata key, uint96 limit) external;
    /// @notice Pays what each voucher adds, up to its channel's limit, to the payee's ledger in Escrow. Anyone may
    ///         call. Skips vouchers that add nothing and those of closed channels.
    function redeem(SignedVoucher[] calldata vouchers) external;
    /// @notice Owner or manager. Vouchers are paid until the channel is closed. A second notice changes nothing.
    function giveNotice(ChannelKey calldata key) external;
    /// @notice Frees what the channel has not paid. The payee (a provider's owner or hot key) may call at any time,
    ///         owner and manager when the notice has ended. Does nothing if the channel is closed.
    function close(ChannelKey calldata key) external;

    /// @notice Shows that the caller is alive, for all funds that it manages.
    function ping() external;
    /// @notice Standby only, at most once in USAGE_NOTICE: asks the manager to show that it pays. Any voucher that the
    ///         fund pays to a provider is the answer.
    function requestRent(bytes32 fund) external;
    /// @notice Standby only: becomes the manager, after USAGE_NOTICE without a ping or an answer to `requestRent`.
    function takeOver(bytes32 fund) external;

    /// @notice Makes several of these calls, all or none.
    function multicall(bytes[] calldata calls) external returns (bytes[] memory results);

    function poolShare() external view returns (uint16);
    function fundOf(bytes32 fund) external view returns (Fund memory);
    /// @return funds at most 100, in the order of creation, beginning with number `from`
    function fundsOf(address owner, uint256 from) external view returns (bytes32[] memory funds);
    function channelOf(ChannelKey calldata key) external view returns (Channel memory);
    /// @return channels at most 100, closed ones too, in the order of opening, beginning with number `from`
    function channelsOf(bytes32 fund, uint256 from) external view returns (Channel[] memory channels);
    /// @return traffic all payments for traffic that were redeemed for the provider
    /// @return contributed the part of them that went to TrafficPool
    function trafficOf(uint256 token, uint256 provider) external view returns (uint256 traffic, uint256 contributed);
    /// @return hash that a voucher's signature is for
    function voucherHash(bytes32 channel, uint256 total, uint256 traffic) external view returns (bytes32 hash);
}
