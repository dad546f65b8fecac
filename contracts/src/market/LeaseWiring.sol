// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IEscrow} from "../interfaces/IEscrow.sol";
import {IFizzShares} from "../interfaces/IFizzShares.sol";
import {ILeaseBook} from "../interfaces/ILeaseBook.sol";
import {IOrderBook} from "../interfaces/IOrderBook.sol";
import {IPaymentTokens, SPON_ID} from "../interfaces/IPaymentTokens.sol";
import {IProviderRegistry} from "../interfaces/IProviderRegistry.sol";
import {IStakingManager} from "../interfaces/IStakingManager.sol";
import {BP} from "../lib/Bill.sol";
import {Guarded} from "../lib/Guarded.sol";
import {Lease0, Lease1} from "../lib/LeaseWord.sol";
import {TermsWord} from "../lib/TermsWord.sol";
import {CloseReason} from "../lib/Types.sol";

/// @title  LeaseWiring: contracts that LeaseBook calls, and the notifications when a lease ends
/// @notice These notifications are guarded: a lease ends even when registry or staking fail.
abstract contract LeaseWiring is ILeaseBook {
    address internal immutable ORDER_BOOK;
    IEscrow internal immutable ESCROW;
    IPaymentTokens internal immutable PAYMENT_TOKENS;
    IProviderRegistry internal immutable REGISTRY;
    address internal immutable STAKING;
    address internal immutable ARBITER;
    address internal immutable FIZZ_SHARES;
    uint40 internal immutable HOLDBACK;
    uint40 internal immutable CONFIRM_WINDOW;
    uint40 internal immutable MAX_PAUSE;
    uint40 internal immutable FAULT_DELAY;
    /// Wei of the penalty for a lost lease by the terms and prices of the deployment.
    uint256 private immutable FIRST_PENALTY;

    constructor(Wiring memory w, uint40 faultDelay_) {
        FAULT_DELAY = faultDelay_;
        ORDER_BOOK = w.orderBook;
        ESCROW = IEscrow(w.escrow);
        PAYMENT_TOKENS = IPaymentTokens(w.paymentTokens);
        REGISTRY = IProviderRegistry(w.registry);
        STAKING = w.staking;
        ARBITER = w.arbiter;
        FIZZ_SHARES = w.fizzShares;
        HOLDBACK = w.holdback;
        CONFIRM_WINDOW = w.confirmWindow;
        MAX_PAUSE = w.maxPause;
        emit ConfirmWindowSet(w.confirmWindow);
        FIRST_PENALTY = PAYMENT_TOKENS.unitsFor(SPON_ID, TermsWord.missPenalty(PAYMENT_TOKENS.termsWord()));
    }

    /// @inheritdoc ILeaseBook
    function wiring() external view returns (Wiring memory) {
        return Wiring(
            ORDER_BOOK,
            address(ESCROW),
            address(PAYMENT_TOKENS),
            address(REGISTRY),
            STAKING,
            ARBITER,
            FIZZ_SHARES,
            HOLDBACK,
            CONFIRM_WINDOW,
            MAX_PAUSE
        );
    }

    /// @inheritdoc ILeaseBook
    function holdback() external view returns (uint256) {
        return HOLDBACK;
    }

    /// @inheritdoc ILeaseBook
    function confirmWindow() external view returns (uint256) {
        return CONFIRM_WINDOW;
    }

    /// @inheritdoc ILeaseBook
    function faultDelay() external view returns (uint256) {
        return FAULT_DELAY;
    }

    /// @dev An unknown light node has no share, and its gateway earns the whole net amount.
    function _fizzShare(uint256 provider, uint256 fizz) internal view returns (address payee, uint256 share) {
        (bool ok, uint256 a, uint256 b) =
            Guarded.tryView2(FIZZ_SHARES, Guarded.GAS, abi.encodeCall(IFizzShares.shareOf, (provider, fizz)));
        // Escrow would treat an address below 2^32 as a provider's id.
        // forge-lint: disable-next-line(unsafe-typecast)
        if (ok && a > type(uint32).max && a <= type(uint160).max && b <= BP) return (address(uint160(a)), b);
    }

    function _takeCapacity(Lease0 w0, Lease1 w1) internal {
        REGISTRY.take(w0.provider(), w0.size(w1), w0.gpus());
    }

    function _releaseCapacity(Lease0 w0, Lease1 w1) internal {
        bytes memory call = abi.encodeCall(IProviderRegistry.give, (w0.provider(), w0.size(w1), w0.gpus()));
        Guarded.tryCall(address(REGISTRY), Guarded.GAS, call);
    }

    function _bar(uint256 provider, uint256 lease) internal {
        Guarded.tryCall(address(REGISTRY), Guarded.GAS, abi.encodeCall(IProviderRegistry.bar, (provider, lease)));
    }

    /// @dev Tells OrderBook that a lease ended before it was confirmed, which restores the quorum's limit.
    function _reportNeverRan(uint256 lease, uint256 matchedAt) internal {
        Guarded.tryCall(ORDER_BOOK, Guarded.GAS, abi.encodeCall(IOrderBook.neverRan, (lease, matchedAt)));
    }

    /// @dev Slashes the penalty that was valid when the lease began. It is set in cents and taken in SPON, within
    ///      the slash limits.
    function _punish(uint256 provider, CloseReason reason, uint256 began) internal {
        uint256 penalty = PAYMENT_TOKENS.unitsFor(SPON_ID, PAYMENT_TOKENS.missPenaltyAt(began));
        if (penalty == 0) return;
        uint256 first = Math.min(penalty, FIRST_PENALTY);
        bytes memory call = abi.encodeCall(IArbiter.limitPenalty, (provider, first, penalty - first));
        (bool ok, uint256 allowed) = Guarded.tryCallFor(ARBITER, Guarded.GAS, call);
        call = abi.encodeCall(IStakingManager.slash, (provider, ok ? allowed : first, bytes32(uint256(reason))));
        Guarded.tryCall(STAKING, Guarded.GAS, call);
    }
}
