// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {TermsWord} from "../../src/lib/TermsWord.sol";
import {EigenLayerSource} from "../../src/operator/EigenLayerSource.sol";
import {PaymentTokens} from "../../src/payment/PaymentTokens.sol";
import {DevDollar} from "../../src/token/DevDollar.sol";
import {Built} from "../Built.sol";
import {EigenLayerBase, IEigenDelegation} from "./EigenLayerBase.sol";

/// @title  EigenLayerSourceTest: runs against EigenLayer's core contracts, with deposits and delegations
contract EigenLayerSourceTest is EigenLayerBase {
    PaymentTokens private tokens;
    DevDollar private dollar;
    DevDollar private other;
    address private dollarStrategy;
    address private otherStrategy;
    EigenLayerSource private source;

    function setUp() public override {
        super.setUp();
        IEigenDelegation.OperatorDetails memory details;
        vm.prank(_ownerOf(1));
        delegation.registerAsOperator(details, "");
    }

    /// @dev A source with a strategy for the dollar and one for a token that the market does not accept.
    function _makeSource() internal override returns (address) {
        _deployEigenLayer();
        bytes memory args = abi.encode(
            manager, Built.make("MatchPolicy", abi.encode(manager, 10_000 | (100_000 << 128))), spon, 2e8, _terms()
        );
        tokens = PaymentTokens(Built.make("PaymentTokens", args));
        dollar = new DevDollar();
        other = new DevDollar();
        tokens.enableToken(address(dollar), 1e8);
        dollarStrategy = _strategyOf(dollar);
        otherStrategy = _strategyOf(other);
        EigenLayerSource.Strategy[] memory list = new EigenLayerSource.Strategy[](2);
        list[0] = EigenLayerSource.Strategy(dollarStrategy, 1);
        list[1] = EigenLayerSource.Strategy(otherStrategy, 2);
        source = EigenLayerSource(Built.make("EigenLayerSource", abi.encode(delegation, tokens, list)));
        return address(source);
    }

    function test_SharesAreWorthSponAtTheMarketsPrice() public {
        assertEq(source.restakedOf(_ownerOf(1)), 0);
        _restake(dollar, dollarStrategy, 500e6);
        // 500 dollars at a price of two dollars.
        assertApproxEqAbs(source.restakedOf(_ownerOf(1)), 250e18, 0.005e18);
        assertEq(source.restakedOf(_ownerOf(2)), 0);
    }

    function test_ItCountsAtMostAsMuchAsStakeAndGoesWithTheStaker() public {
        _join(1);
        _restake(dollar, dollarStrategy, 500e6);
        operators.sync(1);
        assertApproxEqAbs(_nextWeight(), STAKE + 250e18, 0.005e18);
        _restake(dollar, dollarStrategy, 100_000e6);
        operators.sync(1);
        assertEq(_nextWeight(), 2 * STAKE);
        // Stake that is being withdrawn from EigenLayer does not count.
        vm.prank(STAKER);
        delegation.undelegate(STAKER);
        operators.sync(1);
        assertEq(_nextWeight(), STAKE);
    }

    /// The same applies to a part that is queued for withdrawal.
    function test_WhatIsQueuedForWithdrawalCountsNoMore() public {
        _restake(dollar, dollarStrategy, 500e6);
        IEigenDelegation.QueuedWithdrawalParams[] memory queued = new IEigenDelegation.QueuedWithdrawalParams[](1);
        (queued[0].strategies, queued[0].shares) = (new address[](1), new uint256[](1));
        (queued[0].strategies[0], queued[0].shares[0], queued[0].withdrawer) = (dollarStrategy, 200e6, STAKER);
        vm.prank(STAKER);
        delegation.queueWithdrawals(queued);
        assertApproxEqAbs(source.restakedOf(_ownerOf(1)), 150e18, 0.005e18);
    }

    function test_AStrategyOfAnotherTokenCountsForNothing() public {
        _restake(other, otherStrategy, 500e6);
        assertEq(source.restakedOf(_ownerOf(1)), 0, "no such token");
        assertEq(_sourceOf(otherStrategy, 1).restakedOf(_ownerOf(1)), 0, "not the token's asset");
        tokens.enableToken(address(other), 1e8);
        assertGt(source.restakedOf(_ownerOf(1)), 0);
        tokens.disableToken(2);
        assertEq(source.restakedOf(_ownerOf(1)), 0, "disabled");
    }

    /// One strategy fails in different ways: `sync` still works, and the other strategy still counts.
    function test_AStrategyThatFailsCountsForNothing() public {
        tokens.enableToken(address(other), 1e8);
        _join(1);
        _restake(dollar, dollarStrategy, 500e6);
        _restake(other, otherStrategy, 100e6);
        operators.sync(1);
        assertApproxEqAbs(_nextWeight(), STAKE + 300e18, 0.01e18);
        bytes[5] memory codes = [
            bytes(""), // no contract
            hex"5f5ffd", // reverts
            hex"fe", // uses up all gas
            hex"5b5f56", // endless loop
            hex"601f5ff3" // returns 31 bytes
        ];
        for (uint256 i; i < codes.length; ++i) {
            vm.etch(otherStrategy, codes[i]);
            operators.sync(1);
            assertApproxEqAbs(_nextWeight(), STAKE + 250e18, 0.005e18);
        }
    }

    /// Invalid addresses and impossible amounts count as 0.
    function test_AStrategyThatAnswersNonsenseCountsForNothing() public {
        _restake(dollar, dollarStrategy, 500e6);
        bytes memory question = abi.encodeWithSignature("sharesToUnderlyingView(uint256)");
        vm.mockCall(dollarStrategy, question, abi.encode(type(uint256).max));
        assertEq(source.restakedOf(_ownerOf(1)), 0);
        vm.mockCall(dollarStrategy, question, abi.encode(500e6));
        assertEq(source.restakedOf(_ownerOf(1)), 250e18);
        question = abi.encodeWithSignature("underlyingToken()");
        vm.mockCall(dollarStrategy, question, abi.encode(uint256(uint160(address(dollar))) | 1 << 160));
        assertEq(source.restakedOf(_ownerOf(1)), 0);
    }

    /// A source that cannot be read any more must not count forever.
    function test_ASourceThatFailsCountsForNothing() public {
        _join(1);
        _restake(dollar, dollarStrategy, 500e6);
        bytes[2] memory codes = [bytes(hex"5f5ffd"), hex"5b5f56"];
        bytes memory whole = address(delegation).code;
        for (uint256 i; i < codes.length; ++i) {
            operators.sync(1);
            assertApproxEqAbs(_nextWeight(), STAKE + 250e18, 0.005e18);
            vm.etch(address(delegation), codes[i]);
            operators.sync(1);
            assertEq(_nextWeight(), STAKE);
            vm.etch(address(delegation), whole);
        }
    }

    /// Nobody can reduce an operator's weight by calling `sync` with too little gas for the source.
    function test_sync_RevertIf_TheSourceWouldHaveTooLittleGas() public {
        _join(1);
        _restake(dollar, dollarStrategy, 500e6);
        uint256 succeeded;
        for (uint256 gas = 20_000; gas < 400_000; gas += 3000) {
            uint256 state = vm.snapshotState();
            try operators.sync{gas: gas}(1) {
                assertApproxEqAbs(_nextWeight(), STAKE + 250e18, 0.005e18);
                ++succeeded;
            } catch {}
            vm.revertToState(state);
        }
        assertGt(succeeded, 0);
    }

    /// Even if the maximum number of strategies use up their gas, enough remains for the result.
    function test_ManyHostileStrategiesStayWithinTheRegistrysGas() public {
        EigenLayerSource.Strategy[] memory list = new EigenLayerSource.Strategy[](16);
        _restake(dollar, dollarStrategy, 100e6);
        list[0] = EigenLayerSource.Strategy(dollarStrategy, 1);
        for (uint256 i = 1; i < 16; ++i) {
            list[i] = EigenLayerSource.Strategy(_strategyOf(dollar), 1);
            _restake(dollar, list[i].strategy, 100e6);
        }
        bytes memory args = abi.encode(delegation, tokens, list);
        EigenLayerSource many = EigenLayerSource(Built.make("EigenLayerSource", args));
        assertApproxEqAbs(many.restakedOf(_ownerOf(1)), 16 * 50e18, 0.1e18);
        // Returns its underlying token, but uses up its gas in the other function.
        bytes memory hostile = abi.encodePacked(
            hex"5f3560e01c63", bytes4(keccak256("underlyingToken()")), hex"14600f57fe5b73", dollar, hex"5f5260205ff3"
        );
        for (uint256 i = 1; i < 16; ++i) {
            vm.etch(list[i].strategy, hostile);
        }
        uint256 before = gasleft();
        assertApproxEqAbs(many.restakedOf{gas: 5_000_000}(_ownerOf(1)), 50e18, 0.005e18);
        assertGt(before - gasleft(), 15 * 100_000, "none was hostile");
    }

    function test_RevertIf_NoStrategyOrTooMany() public {
        for (uint256 count = 0; count <= 17; count += 17) {
            EigenLayerSource.Strategy[] memory some = new EigenLayerSource.Strategy[](count);
            vm.expectRevert(abi.encodeWithSelector(EigenLayerSource.EigenLayerSource_BadStrategies.selector, count, 16));
            new EigenLayerSource(address(delegation), address(tokens), some);
        }
    }

    function test_Strategies() public view {
        assertEq(source.strategies().length, 2);
        assertEq(source.strategies()[0].strategy, dollarStrategy);
        assertEq(source.strategies()[1].token, 2);
    }

    // ---------------------------------------------------------------- helpers

    function _sourceOf(address strategy, uint96 token) private returns (EigenLayerSource) {
        EigenLayerSource.Strategy[] memory list = new EigenLayerSource.Strategy[](1);
        list[0] = EigenLayerSource.Strategy(strategy, token);
        return EigenLayerSource(Built.make("EigenLayerSource", abi.encode(delegation, tokens, list)));
    }

    function _nextWeight() private view returns (uint256 weight) {
        (, weight) = operators.weightAt(1, operators.currentEra() + 1);
    }

    function _terms() private pure returns (uint256) {
        return TermsWord.pack(
            TermsWord.Fields({
                commission: 2000,
                payerFee: 200,
                receiverFee: 200,
                tier1Rebate: 2500,
                policy: 1,
                bidBlocks: 2,
                bracket: 1500,
                matchFee: 5,
                minDeposit: 500,
                missPenalty: 500
            })
        );
    }
}
