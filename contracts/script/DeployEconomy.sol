// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {AppMining} from "../src/committees/AppMining.sol";
import {Committees} from "../src/committees/Committees.sol";
import {Complaints} from "../src/committees/Complaints.sol";
import {FunctionFlags} from "../src/committees/FunctionFlags.sol";
import {Fund} from "../src/committees/Fund.sol";
import {LimitOrders} from "../src/exchange/LimitOrders.sol";
import {SwapReserve} from "../src/exchange/SwapReserve.sol";
import {Amendments} from "../src/governance/Amendments.sol";
import {Council} from "../src/governance/Council.sol";
import {IArbiter} from "../src/interfaces/IArbiter.sol";
import {FeeSplit, FeeTerms, ICallFees} from "../src/interfaces/ICallFees.sol";
import {IFunctionJudge} from "../src/interfaces/IFunctionJudge.sol";
import {ISwapReserve} from "../src/interfaces/ISwapReserve.sol";
import {STB} from "../src/token/STB.sol";
import {DeployLaunch} from "./DeployLaunch.sol";

/// @title  DeployEconomy: the optional parts: exchange, committees, amendments and council
/// @notice A later run can add each. Its last contract marks it as done, so that a repetition undoes nothing. Where the
///         deployer has given its role away, governance connects it to the market.
abstract contract DeployEconomy is DeployLaunch {
    function _deployEconomy() internal {
        if (_addr("FunctionJudge").code.length == 0) return;
        if (hasCommittees()) _deployCommittees();
        if (hasStb()) _deployStb();
        if (swapRouter() != address(0)) _deployExchange();
        if (hasAmendments()) {
            _deployOnce("Amendments", type(Amendments).name, abi.encode(_addr("Timelock"), amendmentPeriod()));
        }
        if (hasCouncil()) _deployCouncil();
    }

    function _deployCommittees() private {
        if (_addr("AppMining").code.length != 0) return;
        (address authority, address spon) = (_addr("AccessManager"), _addr("Spon"));
        Committees.Founding[] memory first = new Committees.Founding[](5);
        first[0] = Committees.Founding("support", _addr("SupportFund"), paymentDelay());
        first[1] = Committees.Founding("flags", _addr("FunctionFlags"), verdictDelay());
        first[2] = Committees.Founding("insurance", _addr("InsuranceFund"), paymentDelay());
        first[3] = Committees.Founding("complaints", _addr("Complaints"), verdictDelay());
        first[4] = Committees.Founding("app-mining", _addr("AppMining"), paymentDelay());
        _deployOnce(
            "Committees",
            type(Committees).name,
            abi.encode(authority, spon, _addr("Guardian"), first, _addr("AppMining"))
        );
        bytes memory cases = abi.encode(authority, spon, _addr("Committees"), _addr("InsuranceFund"), caseDeposit());
        bytes memory market = abi.encode(_addr("FunctionBook"), _addr("ProviderRegistry"));
        bytes memory stakes = abi.encode(_addr("Arbiter"), _addr("StakingManager"));
        _deployOnce("SupportFund", type(Fund).name, bytes.concat(cases, abi.encode(poolLimit())));
        _deployOnce("FunctionFlags", type(FunctionFlags).name, bytes.concat(cases, market));
        _deployOnce("InsuranceFund", type(Fund).name, bytes.concat(cases, abi.encode(poolLimit())));
        _deployOnce("Complaints", type(Complaints).name, bytes.concat(cases, market, stakes));
        if (_governs()) {
            IArbiter(_addr("Arbiter")).appoint(_addr("Complaints"));
            IFunctionJudge(_addr("FunctionJudge")).setInsurance(_addr("InsuranceFund"));
            if (_addr("SwapReserve").code.length != 0) {
                ISwapReserve(_addr("SwapReserve")).setSupport(_addr("SupportFund"));
            }
        }
        _deployOnce(
            "AppMining",
            type(AppMining).name,
            abi.encode(authority, spon, _addr("Committees"), _addr("FunctionBook"), poolLimit())
        );
    }

    /// @dev A token that governance has disabled keeps its number, and is not enabled again.
    function _deployStb() private {
        _deployOnce("Stb", type(STB).name, abi.encode(_stablecoin()));
        if (_governs()) _enable(_addr("Stb"), 1e8);
    }

    function _deployExchange() private {
        if (_addr("LimitOrders").code.length != 0) return;
        require(swapRouter().code.length != 0, "SWAP_ROUTER has no code on this chain");
        ISwapReserve.Wiring memory wiring = ISwapReserve.Wiring({
            escrow: _addr("Escrow"),
            fees: _addr("CallFees"),
            spon: _addr("Spon"),
            dollar: _stablecoin(),
            stb: _ifDeployed("Stb"),
            router: swapRouter()
        });
        _deployOnce(
            "SwapReserve",
            type(SwapReserve).name,
            abi.encode(_addr("AccessManager"), wiring, _ifDeployed("SupportFund"))
        );
        if (_governs()) {
            _enable(wiring.dollar, 1e8);
            uint48 tokens = ISwapReserve(_addr("SwapReserve")).tokens();
            FeeSplit memory split = FeeSplit(1000, 500, 500, 4000, 2000, 1000, 1000);
            ICallFees(_addr("CallFees")).setTerms(FeeTerms(_addr("SwapReserve"), tokens, split));
        }
        _deployOnce("LimitOrders", type(LimitOrders).name, "");
    }

    function _deployCouncil() private {
        string[6] memory names =
            ["PaymentTokens", "MatchPolicy", "RewardRules", "CallFees", "NominalPrice", "TrafficPool"];
        address[] memory general = new address[](names.length);
        for (uint256 i; i < names.length; ++i) {
            general[i] = _addr(names[i]);
        }
        bytes memory args = abi.encode(
            _addr("AccessManager"), _addr("Spon"), voting().quorumBp, _addr("Timelock"), _councilDelay(), general
        );
        _deployOnce("Council", type(Council).name, args);
    }

    /// @dev Half as long again as the longest vote, so that a vote which begins late can still cancel a motion.
    function _councilDelay() private view returns (uint256) {
        uint256 longestVote =
            uint256(voting().votingDelay) + voting().votingPeriod + voting().objectionPeriod + timelockDelay();
        return Math.max(paymentDelay(), longestVote * 3 / 2);
    }

    /// @dev By default the market's own test dollar.
    function _stablecoin() private view returns (address asset) {
        asset = stablecoin();
        if (asset == address(0)) asset = _ifDeployed(isDevnet() ? "DevDollar" : "TestDollar");
        require(asset.code.length != 0, "STB and SWAP_ROUTER need a STABLECOIN of this chain");
    }

    function _ifDeployed(string memory name) private view returns (address) {
        return _addr(name).code.length == 0 ? address(0) : _addr(name);
    }
}
