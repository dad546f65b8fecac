// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {LibString} from "solady/utils/LibString.sol";

import {FizzRegistry} from "../src/fizz/FizzRegistry.sol";
import {SubnetGovernor} from "../src/fizz/SubnetGovernor.sol";
import {NetworkGovernor} from "../src/governance/NetworkGovernor.sol";
import {IEscrow} from "../src/interfaces/IEscrow.sol";
import {ILeaseBook} from "../src/interfaces/ILeaseBook.sol";
import {IMatchTaskManager} from "../src/interfaces/IMatchTaskManager.sol";
import {IOperatorRegistry} from "../src/interfaces/IOperatorRegistry.sol";
import {IOrderBook} from "../src/interfaces/IOrderBook.sol";
import {IStakingManager} from "../src/interfaces/IStakingManager.sol";
import {SpendingKeys} from "../src/keys/SpendingKeys.sol";
import {Arbiter} from "../src/market/Arbiter.sol";
import {LeaseAccess} from "../src/market/LeaseAccess.sol";
import {LeaseBook} from "../src/market/LeaseBook.sol";
import {MarketLens} from "../src/market/MarketLens.sol";
import {OrderBook} from "../src/market/OrderBook.sol";
import {Ratings} from "../src/market/Ratings.sol";
import {BlockHashRandomness} from "../src/matching/BlockHashRandomness.sol";
import {DrandRandomness} from "../src/matching/DrandRandomness.sol";
import {MatchPolicy} from "../src/matching/MatchPolicy.sol";
import {MatchTaskManager} from "../src/matching/MatchTaskManager.sol";
import {EigenLayerSource} from "../src/operator/EigenLayerSource.sol";
import {OperatorRegistry} from "../src/operator/OperatorRegistry.sol";
import {Escrow} from "../src/payment/Escrow.sol";
import {PaymentTokens} from "../src/payment/PaymentTokens.sol";
import {ProviderRegistry} from "../src/provider/ProviderRegistry.sol";
import {EraClock} from "../src/staking/EraClock.sol";
import {FoundationDelegation} from "../src/staking/FoundationDelegation.sol";
import {StakingManager} from "../src/staking/StakingManager.sol";
import {DevDollar} from "../src/token/DevDollar.sol";
import {SPON} from "../src/token/SPON.sol";
import {BlsVerifier} from "../src/verify/BlsVerifier.sol";
import {AddressBook} from "./AddressBook.sol";
import {DeployEconomy} from "./DeployEconomy.sol";
import {DeployEras} from "./DeployEras.sol";
import {DeployFunctions} from "./DeployFunctions.sol";
import {DeployPredecessor} from "./DeployPredecessor.sol";
import {DeploySlark} from "./DeploySlark.sol";
import {DeployUsage} from "./DeployUsage.sol";

/// @title  Deploy: deploys the market or its first stages, and skips contracts that exist already
/// @notice forge script contracts/script/Deploy.s.sol --rpc-url URL --private-key KEY --broadcast
///         Addresses are the same on every chain for one deployer key (CREATE3 through the usual CREATE2 factory) and
///         do not depend on code or parameters. Parameters come from the environment (Parameters.sol). Writes the
///         address book to ADDRESS_BOOK, by default target/deployments/<chain id>.json.
contract Deploy is
    DeploySlark,
    DeployEconomy,
    DeployEras,
    DeployUsage,
    DeployFunctions,
    DeployPredecessor,
    AddressBook
{
    using LibString for string;

    function run() external {
        vm.startBroadcast();
        _setUpDeployer(launchedStages().length != 0);
        _chooseSpon();
        bool wasBegun = _exists("AccessManager");
        if (bytes(announcedStage()).length == 0) _deployMarket();
        else _rehearse(announcedStage());
        _printRoles();
        _writeAddressBook(wasBegun);
    }

    function _deployMarket() private {
        // A market of the first release has no Guardian either, but gets no further contracts.
        if (!_exists("Guardian") && _canSeize()) {
            _requireSameRelease();
            _keepDeployedDelays();
            checkDelays();
            _checkStages();
        }
        _deployLeases();
        _setUpDevnet();
        string[6] memory stages = _laterStages();
        for (uint256 i; i < stages.length; ++i) {
            if (_launches(stages[i])) _deployStage(stages[i]);
        }
        if (_canSeize()) {
            _launch();
            _scheduleEmission();
            _reservePowers();
            _keepPredecessorMinting();
            _deployGovernance();
            if (!_isStaged()) _deployEconomy();
        }
        _transferRoles();
        vm.stopBroadcast();
    }

    /// @dev The constructors run on the chain's state, so that wrong parameters show before the notice and not after it.
    function _rehearse(string memory stage) private {
        vm.stopBroadcast();
        require(_isStaged() && _exists("Guardian"), "only a market that is launched in stages takes announcements");
        _isRehearsal = true;
        _keepDeployedDelays();
        checkDelays();
        _deployStage(stage);
    }

    function _deployStage(string memory stage) private {
        if (stage.eq("subnets")) return _deploySubnets();
        if (stage.eq("quorum")) return _deployQuorum(_addr("AccessManager"));
        if (stage.eq("usage")) return _deployUsage();
        if (stage.eq("keys")) return _deployKeys();
        if (!_canSeize()) return;
        if (stage.eq("functions")) return _deployFunctions();
        if (stage.eq("optional")) return _deployEconomy();
        require(stage.eq("slark"), string.concat("there is no stage ", stage));
        _deploySlark(_addr("AccessManager"));
        _deployRewards();
        _deployClassRewards();
    }

    /// @dev The addresses of missing stages get their powers with the launch, since they can get code only after a
    ///      notice that is as long as a new judge's. So an announcement is all that governance has to decide.
    function _reservePowers() private {
        if (!_isStaged() || _exists("Guardian")) return;
        if (!_launches("slark")) {
            _appoint("ChallengeManager");
            _empowerRewards();
        }
        if (!_launches("functions")) _appoint("FunctionJudge");
    }

    /// @dev Guardian and others call functions that the contracts of earlier releases lack, and would fail only when
    ///      they are needed. The call also succeeds if PaymentTokens is still to be deployed.
    function _requireSameRelease() private view {
        (bool isSame,) = _addr("PaymentTokens").staticcall(abi.encodeCall(PaymentTokens.readFeed, (0)));
        require(isSame, "an earlier release has begun this launch: finish it with that one, or deploy with another key");
    }

    /// @dev The plan may have changed since an interrupted run, whose contracts keep their delays.
    function _keepDeployedDelays() private {
        if (_exists("EraClock")) keep("ERA_LENGTH", EraClock(_addr("EraClock")).LENGTH());
        if (_exists("StakingManager")) keep("UNBONDING", IStakingManager(_addr("StakingManager")).unbondingTime());
        if (_exists("LeaseBook")) keep("HOLDBACK", ILeaseBook(_addr("LeaseBook")).holdback());
        if (_exists("Arbiter")) keep("JUDGE_DELAY", Arbiter(_addr("Arbiter")).delay());
        if (_exists("OperatorRegistry")) {
            keep("RESPONSE_ERAS", IOperatorRegistry(_addr("OperatorRegistry")).wiring().responseEras);
        }
        if (_exists("MatchTaskManager")) {
            keep("CHALLENGE_WINDOW", IMatchTaskManager(_addr("MatchTaskManager")).wiring().challengeWindow);
        }
        if (_exists("Timelock")) keep("TIMELOCK_DELAY", TimelockController(payable(_addr("Timelock"))).getMinDelay());
        if (_exists("NetworkGovernor")) {
            NetworkGovernor governor = NetworkGovernor(payable(_addr("NetworkGovernor")));
            keep("VOTING_DELAY", governor.votingDelay());
            keep("VOTING_PERIOD", governor.votingPeriod());
            keep("OBJECTION_PERIOD", governor.objectionPeriod());
        }
    }

    /// @dev Contracts whose constructors call others are deployed after them. The rest only need addresses.
    function _deployLeases() private {
        address authority = _addr("AccessManager");
        _deployTokens(authority);
        _deployProviders(authority);
        _deployBooks();
        _deployOnce("LeaseAccess", type(LeaseAccess).name, abi.encode(_addr("Escrow")));
        // A LeaseBook with another arbiter is from a release that lacks functions which Arbiter and MarketLens call.
        if (ILeaseBook(_addr("LeaseBook")).wiring().arbiter == _addr("Arbiter")) {
            _deployArbiter(authority);
            _deployLens();
        }
    }

    /// @dev Spending keys need no role and work with the books of every release, so they can be added to a running market.
    function _deployKeys() private {
        _deployOnce(
            "Ratings",
            type(Ratings).name,
            abi.encode(
                _addr("Escrow"),
                _addr("LeaseBook"),
                _addr("PaymentTokens"),
                _addr("ProviderRegistry"),
                ratingSeconds(),
                ratingCents()
            )
        );
        bytes memory wiring =
            abi.encode(_addr("Escrow"), _addr("OrderBook"), _addr("LeaseBook"), _addr("LeaseAccess"), _addr("Ratings"));
        _deployOnce("SpendingKeys", type(SpendingKeys).name, wiring);
    }

    /// @dev A StakingManager of an earlier release lacks what challenges and rewards need. One that is still to be
    ///      deployed has it.
    function _canSeize() private view returns (bool ok) {
        (ok,) = _addr("StakingManager").staticcall(abi.encodeCall(IStakingManager.seizedOf, (0)));
    }

    /// @dev Governance, SPON, and the market's tokens and terms.
    function _deployTokens(address authority) private {
        _deployOnce("AccessManager", type(AccessManager).name, abi.encode(_deployer));
        _deployOnce("Spon", type(SPON).name, abi.encode(authority));
        _deployOnce("MatchPolicy", type(MatchPolicy).name, abi.encode(authority, weights()));
        _deployOnce(
            "PaymentTokens",
            type(PaymentTokens).name,
            abi.encode(authority, _addr("MatchPolicy"), _addr("Spon"), sponPrice(), terms())
        );
    }

    /// @dev Providers' registry and stakes.
    function _deployProviders(address authority) private {
        // Eras begin with a slot, whose number is the unix time divided by its length.
        uint256 genesis = block.timestamp - block.timestamp % slotLength();
        _deployOnce("EraClock", type(EraClock).name, abi.encode(genesis, eraLength()));
        _deployOnce(
            "ProviderRegistry",
            type(ProviderRegistry).name,
            abi.encode(authority, _addr("LeaseBook"), _addr("StakingManager"), _addr("Ratings"))
        );
        address[4] memory slashers = [_addr("LeaseBook"), _addr("Arbiter"), address(0), address(0)];
        _deployOnce(
            "StakingManager",
            type(StakingManager).name,
            abi.encode(authority, _addr("Spon"), _addr("ProviderRegistry"), _addr("EraClock"), unbonding(), slashers)
        );
        _deployOnce(
            "FoundationDelegation",
            type(FoundationDelegation).name,
            abi.encode(
                _addr("Spon"),
                _addr("StakingManager"),
                _addr("ProviderRegistry"),
                _addr("Escrow"),
                foundationThreshold(),
                foundationTerm()
            )
        );
    }

    /// @dev Escrow and the two books that move its money.
    function _deployBooks() private {
        _deployOnce(
            "Escrow",
            type(Escrow).name,
            abi.encode(
                IEscrow.Wiring({
                    orderBook: _addr("OrderBook"),
                    leaseBook: _addr("LeaseBook"),
                    paymentTokens: _addr("PaymentTokens"),
                    registry: _addr("ProviderRegistry"),
                    foundation: foundation(_deployer),
                    homeToken: homeToken()
                })
            )
        );
        if (isDrand()) _deployOnce("Randomness", type(DrandRandomness).name, abi.encode(drand()));
        else _deployOnce("Randomness", type(BlockHashRandomness).name, "");
        _deployOnce("LeaseBook", type(LeaseBook).name, _leaseArguments());
        _deployOnce("OrderBook", type(OrderBook).name, abi.encode(_orderWiring()));
    }

    /// @dev The Arbiter and its role. Governance keeps the same rights. The contract is deployed last, so that an
    ///      interrupted deployment sets up the role when it is repeated.
    function _deployArbiter(address authority) private {
        if (_addr("Arbiter").code.length != 0) return;
        _createRole(VERIFIER, _addr("Arbiter"));
        _allow(VERIFIER, "ProviderRegistry", ProviderRegistry.setSuspended.selector);
        _allow(VERIFIER, "ProviderRegistry", ProviderRegistry.setVerified.selector);
        _allow(VERIFIER, "ProviderRegistry", ProviderRegistry.barUntil.selector);
        bytes memory targets = abi.encode(_addr("LeaseBook"), _addr("StakingManager"), _addr("ProviderRegistry"));
        bytes memory rules = abi.encode(judgeDelay(), _addr("EraClock"), slashLimit());
        _deployOnce("Arbiter", type(Arbiter).name, bytes.concat(abi.encode(authority), targets, rules));
    }

    function _deployLens() private {
        _deployOnce(
            "MarketLens",
            type(MarketLens).name,
            abi.encode(
                _addr("OrderBook"),
                _addr("LeaseBook"),
                _addr("ProviderRegistry"),
                _addr("StakingManager"),
                _addr("Escrow")
            )
        );
    }

    /// @dev Registry of light nodes, and governance of the subnets.
    function _deploySubnets() private {
        _deployOnce(
            "FizzRegistry",
            type(FizzRegistry).name,
            abi.encode(_addr("ProviderRegistry"), _addr("StakingManager"), _addr("EraClock"), _addr("SubnetGovernor"))
        );
        _deployOnce(
            "SubnetGovernor",
            type(SubnetGovernor).name,
            abi.encode(
                _addr("FizzRegistry"),
                _addr("StakingManager"),
                _addr("EraClock"),
                _addr("FoundationDelegation"),
                subnetRules()
            )
        );
    }

    /// @dev Matching by a quorum: operators, their stakes and the task manager.
    function _deployQuorum(address authority) private {
        _deployOnce("BlsVerifier", type(BlsVerifier).name, "");
        _deployOnce(
            "OperatorRegistry",
            type(OperatorRegistry).name,
            abi.encode(
                IOperatorRegistry.Wiring({
                    clock: _addr("EraClock"),
                    staking: _addr("OperatorStaking"),
                    restaking: _deployRestaking(),
                    responseEras: responseEras(),
                    capacity: operatorCapacity(),
                    minWeight: minOperatorWeight()
                })
            )
        );
        address[4] memory slashers = [_addr("MatchTaskManager"), address(0), address(0), address(0)];
        _deployOnce(
            "OperatorStaking",
            type(StakingManager).name,
            abi.encode(authority, _addr("Spon"), _addr("OperatorRegistry"), _addr("EraClock"), unbonding(), slashers)
        );
        _deployOnce(
            "MatchTaskManager",
            type(MatchTaskManager).name,
            abi.encode(
                IMatchTaskManager.Wiring({
                    orders: _addr("OrderBook"),
                    leases: _addr("LeaseBook"),
                    operators: _addr("OperatorRegistry"),
                    staking: _addr("OperatorStaking"),
                    escrow: _addr("Escrow"),
                    paymentTokens: _addr("PaymentTokens"),
                    randomness: _addr("Randomness"),
                    challengeWindow: challengeWindow()
                })
            )
        );
    }

    /// @dev Source of restaked value in EigenLayer, if configured.
    function _deployRestaking() private returns (address) {
        if (eigenLayer() == address(0)) return address(0);
        _deployOnce(
            "RestakingSource",
            type(EigenLayerSource).name,
            abi.encode(eigenLayer(), _addr("PaymentTokens"), eigenStrategies())
        );
        return _addr("RestakingSource");
    }

    function _leaseArguments() private view returns (bytes memory) {
        return abi.encode(_leaseWiring(), faultDelay(), slotLength(), blockMilliseconds(), sequencerFeed());
    }

    function _leaseWiring() private view returns (ILeaseBook.Wiring memory) {
        return ILeaseBook.Wiring({
            orderBook: _addr("OrderBook"),
            escrow: _addr("Escrow"),
            paymentTokens: _addr("PaymentTokens"),
            registry: _addr("ProviderRegistry"),
            staking: _addr("StakingManager"),
            arbiter: _addr("Arbiter"),
            fizzShares: _addr("FizzRegistry"),
            holdback: holdback(),
            confirmWindow: confirmWindow(),
            maxPause: maxPause()
        });
    }

    function _orderWiring() private view returns (IOrderBook.Wiring memory) {
        return IOrderBook.Wiring({
            escrow: _addr("Escrow"),
            leaseBook: _addr("LeaseBook"),
            paymentTokens: _addr("PaymentTokens"),
            registry: _addr("ProviderRegistry"),
            policies: _addr("MatchPolicy"),
            randomness: _addr("Randomness"),
            tasks: _addr("MatchTaskManager"),
            clock: _addr("EraClock"),
            fizz: _addr("FizzRegistry")
        });
    }

    /// @dev Adds a test dollar as token 1, and SPON for the deployer.
    function _setUpDevnet() private {
        if (!isDevnet()) return;
        _deployOnce("DevDollar", type(DevDollar).name, "");
        PaymentTokens tokens = PaymentTokens(_addr("PaymentTokens"));
        if (tokens.tokenCount() == 1) tokens.enableToken(_addr("DevDollar"), 1e8);
        SPON spon = SPON(_addr("Spon"));
        if (spon.totalSupply() == 0) spon.mint(_deployer, sponSupply());
    }
}
