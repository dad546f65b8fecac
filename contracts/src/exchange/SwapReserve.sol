// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {FeeSplit, ICallFees} from "../interfaces/ICallFees.sol";
import {IEscrow} from "../interfaces/IEscrow.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {ISwapReserve} from "../interfaces/ISwapReserve.sol";
import {IUniswapFactory, IUniswapPair, IUniswapRouter} from "../interfaces/IUniswap.sol";
import {BP} from "../lib/Bill.sol";
import {SPON} from "../token/SPON.sol";
import {STB} from "../token/STB.sol";

/// @title  SwapReserve: buys SPON with its share of call fees, and burns it (SS-9)
/// @notice See ISwapReserve.
contract SwapReserve is ISwapReserve, AccessManaged {
    using SafeERC20 for IERC20;

    uint256 private constant INTERVAL = 1 hours;
    uint256 private constant SPENT_BP = 25;
    uint256 private constant TOLERANCE_BP = 200;
    uint256 private constant DAILY_RISE_BP = 500;
    uint256 private constant Q112 = 1 << 112;

    /// @inheritdoc ISwapReserve
    address public immutable pair;

    Wiring private _wiring;
    /// @inheritdoc ISwapReserve
    address public support;
    /// @inheritdoc ISwapReserve
    uint40 public observedAt;
    /// @dev The pool's dollars at that time, and its cumulative price of a dollar.
    uint256 private _depth;
    uint256 private _cumulative;
    /// @dev SPON for a dollar, with 112 fractional bits; 0 until the next observation.
    uint256 private _reference;

    constructor(address authority, Wiring memory w, address support_) AccessManaged(authority) {
        IUniswapFactory factory = IUniswapFactory(IUniswapRouter(w.router).factory());
        address known = factory.getPair(w.dollar, w.spon);
        pair = known != address(0) ? known : factory.createPair(w.dollar, w.spon);
        (_wiring, support) = (w, support_);
    }

    /// @inheritdoc ISwapReserve
    // slither-disable-next-line reentrancy-no-eth
    function buy() external {
        uint256 elapsed = block.timestamp - observedAt;
        if (elapsed < INTERVAL) revert SwapReserve_TooEarly(observedAt + INTERVAL);
        (uint256 depth, uint256 spot, uint256 cumulative) = _observe();
        uint256 most = Math.min(depth, _depth) * SPENT_BP / BP;
        _reference = _reference == 0 ? spot : _nextReference(cumulative, elapsed);
        // forge-lint: disable-next-line(unsafe-typecast)
        (observedAt, _depth, _cumulative) = (uint40(block.timestamp), depth, cumulative);

        _collect();
        uint256 dollars = Math.min(IERC20(_wiring.dollar).balanceOf(address(this)), most);
        uint256 spon = dollars == 0 ? 0 : _swap(dollars, _reference, elapsed >= 2 * INTERVAL);
        (uint256 burnt, uint256 supported) = _burn();
        emit Bought(spon == 0 ? 0 : dollars, spon, burnt, supported);
    }

    /// @inheritdoc ISwapReserve
    function setSupport(address support_) external restricted {
        support = support_;
        emit SupportSet(support_);
    }

    /// @inheritdoc ISwapReserve
    function resetPrice() external restricted {
        _reference = 0;
    }

    /// @inheritdoc ISwapReserve
    function sweep(uint256 token, address to) external restricted {
        _cashOut(token);
        IERC20 asset = IERC20(IEscrow(_wiring.escrow).assetOf(token));
        asset.safeTransfer(to, asset.balanceOf(address(this)));
    }

    /// @inheritdoc ISwapReserve
    function wiring() external view returns (Wiring memory) {
        return _wiring;
    }

    /// @inheritdoc ISwapReserve
    function tokens() public view returns (uint48 mask) {
        IPaymentTokens list = IPaymentTokens(IEscrow(_wiring.escrow).wiring().paymentTokens);
        for (uint256 token = list.tokenCount(); token != 0; --token) {
            address asset = list.assetOf(token - 1);
            mask = mask << 1 | (asset == _wiring.spon || asset == _wiring.dollar || asset == _wiring.stb ? 1 : 0);
        }
    }

    /// @dev What the pool had at the end of an earlier block cannot be a flash loan.
    function _observe() private view returns (uint256 dollars, uint256 spot, uint256 cumulative) {
        IUniswapPair pool = IUniswapPair(pair);
        (uint256 spon, uint256 other, uint32 changedAt) = pool.getReserves();
        bool isDollarFirst = _wiring.dollar < _wiring.spon;
        (dollars, spon) = isDollarFirst ? (spon, other) : (other, spon);
        if (dollars == 0) revert SwapReserve_EmptyPool();
        cumulative = isDollarFirst ? pool.price0CumulativeLast() : pool.price1CumulativeLast();
        // The pool's time wraps around too.
        unchecked {
            // forge-lint: disable-next-line(unsafe-typecast)
            uint32 unchanged = uint32(block.timestamp) - changedAt;
            if (unchanged == 0) revert SwapReserve_PoolJustChanged();
            spot = spon * Q112 / dollars;
            // It rounds as the pool does.
            // forge-lint: disable-next-line(divide-before-multiply)
            cumulative += spot * unchanged;
        }
    }

    /// @dev The time-weighted price. SPON gets dearer only slowly, so that holding its price up for hours does not pay.
    function _nextReference(uint256 cumulative, uint256 elapsed) private view returns (uint256) {
        uint256 slow = Math.mulDiv(_reference, BP * 1 days, BP * 1 days + DAILY_RISE_BP * elapsed);
        // The pool's sum wraps around.
        unchecked {
            return Math.max((cumulative - _cumulative) / elapsed, slow);
        }
    }

    function _collect() private {
        uint256 mask = tokens();
        for (uint256 token; mask >> token != 0; ++token) {
            if (mask >> token & 1 == 1) _cashOut(token);
        }
        STB stb = STB(_wiring.stb);
        uint256 wrapped = address(stb) == address(0) ? 0 : stb.balanceOf(address(this));
        // The dollar's issuer may have frozen STB alone, and anybody can send STB here.
        if (wrapped != 0) try stb.withdrawTo(address(this), wrapped) {} catch {}
    }

    function _cashOut(uint256 token) private {
        (IEscrow escrow, uint256 payee) = (IEscrow(_wiring.escrow), uint160(address(this)));
        (uint256 net,) = escrow.ledgerOf(payee, token);
        if (net != 0) escrow.cashOut(payee, token);
    }

    /// @param maySkip whether a price that has moved is noted anew
    function _swap(uint256 dollars, uint256 price, bool maySkip) private returns (uint256) {
        (IUniswapRouter router, address[] memory path) = (IUniswapRouter(_wiring.router), new address[](2));
        (path[0], path[1]) = (_wiring.dollar, _wiring.spon);
        uint256 least = Math.max(Math.mulDiv(dollars, price, Q112) * (BP - TOLERANCE_BP) / BP, 1);
        uint256 offered = router.getAmountsOut(dollars, path)[1];
        if (offered < least) {
            if (maySkip) return 0;
            revert SwapReserve_PriceMoved(offered, least);
        }
        IERC20(path[0]).forceApprove(address(router), dollars);
        return router.swapExactTokensForTokens(dollars, least, path, address(this), block.timestamp)[1];
    }

    function _burn() private returns (uint256 burnt, uint256 supported) {
        FeeSplit memory s = ICallFees(_wiring.fees).termsAt(block.number).split;
        burnt = SPON(_wiring.spon).balanceOf(address(this));
        if (support != address(0) && s.sponSupport != 0) {
            supported = burnt * s.sponSupport / (s.stableReserve + s.sponBurn + s.sponSupport);
            burnt -= supported;
            IERC20(_wiring.spon).safeTransfer(support, supported);
        }
        SPON(_wiring.spon).burn(burnt);
    }
}
