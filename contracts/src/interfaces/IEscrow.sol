// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

// A payee below this number is a provider id, any other is an address.
uint256 constant PROVIDER_IDS = 1 << 32;

/// @title  Escrow: holds all tokens of the market, in numbered wallets and payees' ledgers (SP-17 to SP-19)
/// @notice Immutable code, in which governance can only name the account that earns the fees. Money inside is moved by
///         OrderBook and LeaseBook (constructor wiring), and by other contracts up to the amount that a wallet's owner
///         allowed. Tokens are paid out only for a wallet's owner or to a payee.
///         Invariant per token: balance ≥ Σ wallets + Σ reserved (orders) + Σ locked (leases) + Σ ledgers.
interface IEscrow {
    /// @notice Only `foundation`, which earns the fees, can change; `homeToken` is the cheapest to hold.
    struct Wiring {
        address orderBook;
        address leaseBook;
        address paymentTokens;
        address registry;
        address foundation;
        uint256 homeToken;
    }

    event WalletCreated(uint256 indexed wallet, address indexed owner);
    event WalletTransferred(uint256 indexed wallet, address indexed from, address indexed to);
    event Deposited(uint256 indexed wallet, uint256 indexed token, address from, uint256 amount);
    event Withdrawn(uint256 indexed wallet, uint256 indexed token, address to, uint256 amount);
    event PayoutSet(uint256 indexed provider, address payout);
    event CashedOut(uint256 indexed payee, uint256 indexed token, address to, uint256 amount);
    /// `book` may charge up to `amount` in total. Replaces the remaining part of an earlier allowance.
    event BookAllowed(uint256 indexed wallet, address indexed book, uint256 indexed token, uint256 amount);
    event Charged(
        uint256 indexed wallet, address indexed book, uint256 indexed payee, uint256 token, uint256 net, uint256 fee
    );
    event FeesCollected(uint256 indexed payee, uint256 indexed token, uint256 amount);
    event FoundationSet(address indexed former, address indexed account);

    error Escrow_NotOwner(uint256 wallet, address caller);
    error Escrow_NotBook(address caller);
    error Escrow_UnknownWallet(uint256 wallet);
    error Escrow_Insufficient(uint256 wallet, uint256 token, uint256 free, uint256 needed);
    /// The escrow received another amount than requested: fee-on-transfer and rebasing tokens are rejected.
    error Escrow_TransferMismatch(uint256 token, uint256 expected, uint256 received);
    error Escrow_TokenDisabled(uint256 token);
    error Escrow_NotProviderOwner(uint256 provider, address caller);
    error Escrow_ZeroAddress();
    error Escrow_NotAllowed(uint256 wallet, address book, uint256 allowed, uint256 needed);
    error Escrow_NothingToCashOut(uint256 payee, uint256 token);
    error Escrow_LedgerOverflow(uint256 amount);
    /// More of a token than the contract's fields can store.
    error Escrow_TooMuch(uint256 token, uint256 held);
    error Escrow_NotFoundation(address caller);
    /// The account is the escrow itself, or so low that it would count as a provider's id.
    error Escrow_BadFoundation(address account);

    /// @notice Opens a wallet for `owner`; ids start at 1.
    function createWallet(address owner) external returns (uint256 wallet);
    /// @notice Anyone may deposit into any wallet. Reverts when the token is disabled or charges a transfer fee.
    function deposit(uint256 wallet, uint256 token, uint256 amount) external;
    /// @notice `deposit` with an EIP-2612 permit. A failed permit is ignored, since it may have been front-run.
    function permitAndDeposit(
        uint256 wallet,
        uint256 token,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external;
    /// @notice `deposit` that reverts unless `owner` owns the wallet: after a re-org its number may belong to another
    ///         wallet. `wallet` 0 opens a new one.
    function depositTo(address owner, uint256 wallet, uint256 token, uint256 amount) external returns (uint256 id);
    /// @notice `depositTo` with a permit, as in `permitAndDeposit`.
    function permitAndDepositTo(
        address owner,
        uint256 wallet,
        uint256 token,
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 id);
    /// @notice Owner only. Pays out of the free balance, also in tokens that are no longer enabled.
    function withdraw(uint256 wallet, uint256 token, uint256 amount, address to) external;
    /// @notice Owner only: transfers the wallet with its funds, orders and leases to another account (SP-17).
    function transferWallet(uint256 wallet, address to) external;

    /// @notice Owner only: allows a contract that bills by use to charge up to `amount` of the free balance. The
    ///         allowance is valid only while the caller owns the wallet.
    function allowBook(uint256 wallet, address book, uint256 token, uint256 amount) external;
    /// @notice For contracts that the wallet's owner allowed. Adds `net` to the payee's ledger and `fee` to the
    ///         foundation's part.
    function charge(uint256 wallet, uint256 token, uint256 payee, uint256 net, uint256 fee) external;

    /// @notice OrderBook and LeaseBook only: takes `amount` from the free balance. `caller` must own the wallet.
    /// @return free balance before the reservation, for the check of the deposit bracket
    function reserve(uint256 wallet, uint256 token, uint256 amount, address caller) external returns (uint256 free);
    /// @notice OrderBook and LeaseBook only: returns `amount` to the free balance.
    function release(uint256 wallet, uint256 token, uint256 amount) external;
    /// @notice `release` on behalf of `caller`, who must own the wallet.
    function releaseTo(uint256 wallet, uint256 token, uint256 amount, address caller) external;
    /// @notice OrderBook and LeaseBook only. Adds `net` to the payee's ledger and `fee` to the foundation's part.
    function credit(uint256 payee, uint256 token, uint256 net, uint256 fee) external;
    /// @notice OrderBook only: transfers `amount` from `from`, who approved it. `wallet` 0 opens a wallet for `from`.
    function depositFrom(uint256 wallet, uint256 token, uint256 amount, address from) external returns (uint256 id);

    /// @notice Pays out a payee's whole ledger; anyone may call. A payee below 2^32 is a provider id and is paid to its
    ///         payout address (by default its ProviderAccount). Any other payee is an address and is paid directly.
    function cashOut(uint256 payee, uint256 token) external returns (uint256 amount);
    /// @notice Moves the fees in the payees' slots to the foundation's ledger; anyone may call.
    function collectFees(uint256[] calldata payees, uint256 token) external returns (uint256 amount);
    /// @notice Provider's owner only. When the provider changes owner, payments go to its ProviderAccount until the new
    ///         owner sets a payout address.
    function setPayout(uint256 provider, address payout) external;
    /// @notice The foundation or governance only: replaces the foundation's account for fees, licenses, the emission
    ///         and new delegations. If the foundation itself calls, its ledgers and its stake go to that account too.
    function setFoundation(address account) external;

    function ownerOf(uint256 wallet) external view returns (address);
    /// @return amount that the contract may still charge
    function allowanceOf(uint256 wallet, address book, uint256 token) external view returns (uint256 amount);
    /// @param from position of the first wallet to return, from 0
    /// @return wallets that were ever created for or transferred to the account, perhaps several times; `ownerOf` says
    ///         whether it still has them. At most 512, and fewer at the end of the list
    function ownedWallets(address account, uint256 from) external view returns (uint256[] memory wallets);
    function walletCount() external view returns (uint256);
    /// @return amount free balance in the token's smallest unit
    function balanceOf(uint256 wallet, uint256 token) external view returns (uint256 amount);
    function ledgerOf(uint256 payee, uint256 token) external view returns (uint256 net, uint256 fee);
    /// @return amount of all fees that the payee's income has ever carried, collected or not
    function totalFeesOf(uint256 payee, uint256 token) external view returns (uint256 amount);
    function payoutOf(uint256 provider) external view returns (address);
    /// @notice The token's contract: from the first deposit on Escrow's own copy, before that the one in PaymentTokens.
    function assetOf(uint256 token) external view returns (address asset);
    function wiring() external view returns (Wiring memory);
    /// @notice Payee id of the account that receives the collected fees.
    function foundation() external view returns (uint256 payee);
    /// @notice Number of the present tenure, from 0. A replacement by governance begins a new one, while the
    ///         foundation's own hand-over continues it.
    function foundationTenure() external view returns (uint256);
    /// @notice The last account of a tenure, which owns the stake that was delegated in it.
    function foundationIn(uint256 tenure) external view returns (address);
}
