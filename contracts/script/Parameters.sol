// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {CommonBase} from "forge-std/Base.sol";
import {console} from "forge-std/console.sol";

import {NetworkGovernor} from "../src/governance/NetworkGovernor.sol";
import {IDrandRandomness} from "../src/interfaces/IDrandRandomness.sol";
import {ISubnetGovernor} from "../src/interfaces/ISubnetGovernor.sol";
import {TermsWord} from "../src/lib/TermsWord.sol";
import {EigenLayerSource} from "../src/operator/EigenLayerSource.sol";

/// @title  Parameters: settings of a deployment from the environment, with their defaults
/// @notice Times in seconds, fees in basis points, sums in cents of a dollar, prices in 1e-8 dollars.
abstract contract Parameters is CommonBase {
    struct Kept {
        bool isSet;
        uint256 value;
    }

    uint256 private constant ANVIL = 31_337;

    mapping(string name => Kept) private _kept;

    /// @notice Lets the value that a deployed contract has count instead of the environment's.
    function keep(string memory name, uint256 value) internal {
        _kept[name] = Kept(true, value);
    }

    /// @notice Whether to deploy a test dollar with a faucet, and SPON for the deployer.
    function isDevnet() internal view returns (bool) {
        return _flag("DEVNET", block.chainid == ANVIL);
    }

    /// @notice The deployer in the address book of the market whose SPON this one uses; zero for a new SPON.
    function predecessor() internal view returns (address) {
        return _account("PREDECESSOR", address(0));
    }

    /// @notice Refuses delays that contradict each other. A devnet's judges and payments need not wait.
    function checkDelays() internal view {
        NetworkGovernor.Settings memory v = voting();
        require(
            timelockDelay() + v.votingDelay + v.votingPeriod + v.objectionPeriod < unbonding(),
            "UNBONDING must exceed VOTING_DELAY + VOTING_PERIOD + OBJECTION_PERIOD + TIMELOCK_DELAY, "
            "or a provider can withdraw its stake before a vote slashes it"
        );
        require(
            (responseEras() + 1) * eraLength() + challengeWindow() < unbonding(),
            "UNBONDING must exceed (RESPONSE_ERAS + 1) * ERA_LENGTH + CHALLENGE_WINDOW, "
            "or an operator can withdraw its stake before a wrong match is challenged"
        );
        if (isDevnet()) return;
        require(
            judgeDelay() >= unbonding() + 3 days,
            "JUDGE_DELAY must exceed UNBONDING by three days, so that stakers can leave before"
        );
        require(
            holdback() > 2 * slotLength(),
            "HOLDBACK must exceed a twelfth of ERA_LENGTH, or leases are paid before downtime is reported"
        );
    }

    function addressBook() internal view returns (string memory) {
        string memory byChain = string.concat("target/deployments/", vm.toString(block.chainid), ".json");
        return vm.envOr("ADDRESS_BOOK", byChain);
    }

    /// @notice The stages with which a market begins. If none is named it gets all, and has no `Stages`.
    function launchedStages() internal view returns (string[] memory) {
        string memory list = vm.envOr("STAGES", string(""));
        return bytes(list).length == 0 ? new string[](0) : vm.split(list, ",");
    }

    /// @notice The stage whose contracts are listed for an announcement; empty for a deployment.
    function announcedStage() internal view returns (string memory) {
        return vm.envOr("ANNOUNCED_STAGE", string(""));
    }

    function admin(address deployer) internal view returns (address) {
        return _account("ADMIN", deployer);
    }

    /// @notice Account that earns the market's fees and delegates to new providers.
    function foundation(address deployer) internal view returns (address) {
        return _account("FOUNDATION", deployer);
    }

    /// @notice Token that most wallets will hold: its free balances need the least gas.
    function homeToken() internal view returns (uint256) {
        return _number("HOME_TOKEN", 1);
    }

    /// @notice Must be longer than a slot of challenges plus the next slot, in which their result is reported.
    function holdback() internal view returns (uint40) {
        return uint40(_number("HOLDBACK", isDevnet() ? 1 hours : Math.max(3 hours, 3 * slotLength())));
    }

    function confirmWindow() internal view returns (uint40) {
        return uint40(_number("CONFIRM_WINDOW", 60));
    }

    /// @notice The time of a block by which LeaseBook tells an outage, until it has measured its own. A devnet's time
    ///         can leap, so it has none.
    function blockMilliseconds() internal view returns (uint256) {
        return _number("BLOCK_MILLISECONDS", isDevnet() ? 0 : 12_000);
    }

    /// @notice Chainlink's uptime feed of a rollup's sequencer; zero for none.
    function sequencerFeed() internal view returns (address) {
        return _account("SEQUENCER_FEED", address(0));
    }

    /// @notice Time after a lease's start in which the provider cannot close it as the tenant's fault.
    function faultDelay() internal view returns (uint40) {
        return uint40(_number("FAULT_DELAY", isDevnet() ? 0 : 5 minutes));
    }

    /// @notice Seconds between the appointment of a judge and its first possible call; longer than the unbonding time.
    function judgeDelay() internal view returns (uint256) {
        return _number("JUDGE_DELAY", isDevnet() ? 0 : Math.max(14 days, 2 * unbonding()));
    }

    /// @notice Part of a provider's stake, in basis points, that judges can take in an unbonding time and three days.
    function slashLimit() internal view returns (uint256) {
        return _number("SLASH_LIMIT", 2000);
    }

    function maxPause() internal view returns (uint40) {
        return uint40(_number("MAX_PAUSE", 7 days));
    }

    /// @notice Paid seconds that a lease needs before it can be rated.
    function ratingSeconds() internal view returns (uint256) {
        return _number("RATING_SECONDS", 1 hours);
    }

    function ratingCents() internal view returns (uint256) {
        return _number("RATING_CENTS", isDevnet() ? 1 : 100);
    }

    function eraLength() internal view returns (uint256) {
        return _number("ERA_LENGTH", 1 days);
    }

    /// @notice Seconds of a slot of challenges, the 24th part of an era; leases are refunded for slots of downtime.
    function slotLength() internal view returns (uint256) {
        return Math.max(eraLength() / 24, 1);
    }

    function unbonding() internal view returns (uint256) {
        return _number("UNBONDING", 7 days);
    }

    /// @notice EigenLayer's DelegationManager, the source of operators' restaked shares; zero to count only SPON.
    function eigenLayer() internal view returns (address) {
        return _account("EIGENLAYER", address(0));
    }

    /// @notice Strategies that count, each with the payment token id of its underlying token.
    function eigenStrategies() internal view returns (EigenLayerSource.Strategy[] memory strategies) {
        address[] memory all = vm.envOr("EIGENLAYER_STRATEGIES", ",", new address[](0));
        uint256[] memory tokens = vm.envOr("EIGENLAYER_TOKENS", ",", new uint256[](0));
        require(all.length == tokens.length, "EIGENLAYER_TOKENS must name a token for each of EIGENLAYER_STRATEGIES");
        _show("EIGENLAYER_STRATEGIES", vm.envOr("EIGENLAYER_STRATEGIES", string("")));
        _show("EIGENLAYER_TOKENS", vm.envOr("EIGENLAYER_TOKENS", string("")));
        strategies = new EigenLayerSource.Strategy[](all.length);
        for (uint256 i; i < all.length; ++i) {
            strategies[i] = EigenLayerSource.Strategy(all[i], uint96(tokens[i]));
        }
    }

    /// @notice Whether seeds come from a drand network instead of block hashes.
    function isDrand() internal view returns (bool) {
        return _flag("DRAND", false);
    }

    /// @notice The drand network, by default quicknet, and the delay between a block and its round.
    function drand() internal view returns (IDrandRandomness.Network memory) {
        bytes memory quicknet = hex"000000000000000000000000000000000d1fec758c921cc22b0e17e63aaf4bcb5ed66304de9cf809bd274ca73bab4af5"
            hex"a6e9c76a4bc09e76eae8991ef5ece45a0000000000000000000000000000000003cf0f2896adee7eb8b5f01fcad39122"
            hex"12c437e0073e911fb90022d3e760183c8c4b450b6a0a6c3ac6a5776a2d10645100000000000000000000000000000000"
            hex"0e5db2b6bfbb01c867749cadffca88b36c24f3012ba09fc4d3022c5c37dce0f977d3adb5d183c7477c442b1f04515273"
            hex"0000000000000000000000000000000001a714f2edb74119a2f2b0d5a7c75ba902d163700a61bc224ededd8e63aef7be"
            hex"1aaf8e93d7a9718b047ccddb3eb5d68b";
        bytes memory key = vm.envOr("DRAND_KEY", quicknet);
        _show("DRAND_KEY", vm.toString(key));
        return IDrandRandomness.Network({
            key: key,
            genesis: uint40(_number("DRAND_GENESIS", 1_692_803_367)),
            period: uint40(_number("DRAND_PERIOD", 3)),
            delay: uint40(_number("DRAND_DELAY", 15))
        });
    }

    /// @notice Number of eras after its own in which an operator set may still match an order.
    function responseEras() internal view returns (uint32) {
        return uint32(_number("RESPONSE_ERAS", 2));
    }

    function operatorCapacity() internal view returns (uint32) {
        return uint32(_number("OPERATOR_CAPACITY", 100));
    }

    /// @notice Minimum weight of an operator in wei.
    function minOperatorWeight() internal view returns (uint128) {
        return uint128(_number("MIN_OPERATOR_WEIGHT", 1000e18));
    }

    /// @notice Period in which a quorum's matches are limited to what its signers can lose.
    function challengeWindow() internal view returns (uint40) {
        return uint40(_number("CHALLENGE_WINDOW", 1 days));
    }

    /// @notice Maximum number of Slark operators in a set.
    function slarkCapacity() internal view returns (uint32) {
        return uint32(_number("SLARK_CAPACITY", 100));
    }

    /// @notice Least number of Slark operators whose quorum counts.
    function slarkMinOperators() internal view returns (uint256) {
        return _number("SLARK_MIN_OPERATORS", isDevnet() ? 1 : Math.min(5, slarkCapacity()));
    }

    /// @notice Their least weight; a license has 10 to 20.
    function slarkMinWeight() internal view returns (uint256) {
        return _number("SLARK_MIN_WEIGHT", isDevnet() ? 10 : 500);
    }

    /// @notice Seconds after its sale in which a Slark license cannot be transferred.
    function slarkLock() internal view returns (uint256) {
        return _number("SLARK_LOCK", 365 days);
    }

    /// @notice Part of its stake, in basis points, that a provider loses in the third failed challenge in a row.
    function slashBp() internal view returns (uint16) {
        return uint16(_number("SLASH_BP", 1000));
    }

    /// @notice Chance, in basis points, that a provider is challenged again in the same era, for each slot.
    function repeatBp() internal view returns (uint16) {
        return uint16(_number("REPEAT_BP", 200));
    }

    /// @notice Whether providers of a new market need a registered speed. Without one they get easier puzzles.
    function requiresSpeed() internal view returns (bool) {
        return _flag("REQUIRE_SPEED", !isDevnet());
    }

    /// @notice Utilisation of a provider, in basis points, at which the foundation may reclaim its delegation.
    function foundationThreshold() internal view returns (uint256) {
        return _number("FOUNDATION_THRESHOLD", 5000);
    }

    /// @notice Seconds after which the foundation may reclaim it at any utilisation.
    function foundationTerm() internal view returns (uint256) {
        return _number("FOUNDATION_TERM", 180 days);
    }

    /// @notice Votes of subnets: three days to vote, a week to execute; 1% of the shares to propose, 30% as quorum.
    function subnetRules() internal view returns (ISubnetGovernor.Rules memory) {
        return ISubnetGovernor.Rules({
            votingPeriod: uint40(_number("SUBNET_VOTING", 3 days)),
            grace: uint40(_number("SUBNET_GRACE", 7 days)),
            threshold: uint16(_number("SUBNET_THRESHOLD", 100)),
            quorum: uint16(_number("SUBNET_QUORUM", 3000))
        });
    }

    /// @notice Wei that may be minted for each era: 60,480 SPON a week (ST-12).
    function emission() internal view returns (uint256) {
        return _number("EMISSION", 60_480e18 * eraLength() / 1 weeks);
    }

    /// @notice Votes of the network: a day to read, three to vote, one to object; 10,000 SPON to propose, 2% of all SPON
    ///         as quorum.
    function voting() internal view returns (NetworkGovernor.Settings memory) {
        return NetworkGovernor.Settings({
            votingDelay: uint32(_number("VOTING_DELAY", _votingDay())),
            votingPeriod: uint32(_number("VOTING_PERIOD", 3 * _votingDay())),
            quorumBp: uint16(_number("VOTING_QUORUM", 200)),
            proposalThreshold: uint96(_number("PROPOSAL_THRESHOLD", 10_000e18)),
            objectionPeriod: uint32(_number("OBJECTION_PERIOD", _votingDay())),
            grace: uint32(_number("VOTING_GRACE", 14 days))
        });
    }

    /// @notice Seconds from the queueing of a proposal to its execution.
    function timelockDelay() internal view returns (uint256) {
        return _number("TIMELOCK_DELAY", _votingDay());
    }

    /// @notice Account that may pause entry into the market.
    function guardian(address deployer) internal view returns (address) {
        return _account("GUARDIAN", admin(deployer));
    }

    /// @notice Uniswap V2's router, for the swap reserve, the split of call fees and limit orders; zero for none of them.
    function swapRouter() internal view returns (address) {
        return _account("SWAP_ROUTER", address(0));
    }

    /// @notice The dollar of that pool, and the one that STB wraps.
    function stablecoin() internal view returns (address) {
        return _account("STABLECOIN", address(0));
    }

    function hasStb() internal view returns (bool) {
        return _flag("STB", false);
    }

    function hasCommittees() internal view returns (bool) {
        return _flag("COMMITTEES", false);
    }

    /// @notice Wei that filing a case with a committee takes.
    function caseDeposit() internal view returns (uint256) {
        return _number("CASE_DEPOSIT", 100e18);
    }

    /// @notice Wei that a committee can pay out of its pool in 30 days.
    function poolLimit() internal view returns (uint256) {
        return _number("POOL_LIMIT", 100_000e18);
    }

    /// @notice Seconds for which a verdict on a complaint or a flag waits. What it takes is then held for longer.
    function verdictDelay() internal view returns (uint32) {
        return uint32(_number("VERDICT_DELAY", 1 days));
    }

    /// @notice Seconds for which a committee's payment and a motion of the council wait; longer than a vote of the network.
    function paymentDelay() internal view returns (uint32) {
        return uint32(_number("PAYMENT_DELAY", Math.min(Math.max(unbonding(), 7 days), 30 days)));
    }

    function hasAmendments() internal view returns (bool) {
        return _flag("AMENDMENTS", false);
    }

    /// @notice Seconds between two steps of an amendment.
    function amendmentPeriod() internal view returns (uint256) {
        return _number("AMENDMENT_PERIOD", 90 days);
    }

    function hasCouncil() internal view returns (bool) {
        return _flag("COUNCIL", false);
    }

    function sponPrice() internal view returns (uint256) {
        return _number("SPON_PRICE", 1e8);
    }

    /// @notice Wei that a devnet's deployer gets.
    function sponSupply() internal view returns (uint256) {
        return _number("SPON_SUPPLY", 100_000_000e18);
    }

    /// @notice The market's first terms (layout in IPaymentTokens).
    function terms() internal view returns (uint256) {
        return TermsWord.pack(
            TermsWord.Fields({
                commission: _number("COMMISSION", 2000),
                payerFee: _number("PAYER_FEE", 200),
                receiverFee: _number("RECEIVER_FEE", 200),
                tier1Rebate: _number("TIER1_REBATE", 2500),
                policy: 1,
                bidBlocks: _number("BID_BLOCKS", 2),
                bracket: _number("BRACKET", 1500),
                matchFee: _number("MATCH_FEE", 5),
                minDeposit: _number("MIN_DEPOSIT", 500),
                missPenalty: _number("MISS_PENALTY", 500)
            })
        );
    }

    /// @notice The first match policy (layout in IMatchPolicy): price, region, rating, availability, slashes, tier,
    ///         stake, random, and the stake cap in whole SPON.
    function weights() internal view returns (uint256) {
        uint256 standard = 3500 | (1500 << 16) | (1000 << 32) | (500 << 48) | (1000 << 64) | (1000 << 80) | (1000 << 96)
            | (500 << 112) | (100_000 << 128);
        return _number("WEIGHTS", standard);
    }

    /// @dev A day, or less with a short unbonding time: the default delays of a vote take six.
    function _votingDay() private view returns (uint256) {
        return Math.min(1 days, unbonding() / 7);
    }

    function _number(string memory name, uint256 standard) private view returns (uint256 value) {
        value = _kept[name].isSet ? _kept[name].value : vm.envOr(name, standard);
        _show(name, vm.toString(value));
    }

    function _flag(string memory name, bool standard) private view returns (bool value) {
        value = vm.envOr(name, standard);
        _show(name, vm.toString(value));
    }

    function _account(string memory name, address standard) private view returns (address value) {
        value = vm.envOr(name, standard);
        _show(name, vm.toString(value));
    }

    /// @dev From these lines `iono admin deploy` learns the values that a deployment uses, also the defaults.
    function _show(string memory name, string memory value) private view {
        if (vm.envOr("SHOW_PARAMETERS", false)) console.log("parameter", name, value);
    }
}
