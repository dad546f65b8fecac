// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {EmissionStep, IRewardRules, SplitStep} from "../src/interfaces/IRewardRules.sol";
import {ISlarkLicense} from "../src/interfaces/ISlarkLicense.sol";
import {PaymentTokens} from "../src/payment/PaymentTokens.sol";
import {EraClock} from "../src/staking/EraClock.sol";
import {Faucet} from "../src/token/Faucet.sol";
import {FirstBalances} from "../src/token/FirstBalances.sol";
import {SPON} from "../src/token/SPON.sol";
import {TestDollar} from "../src/token/TestDollar.sol";
import {VestingLock} from "../src/token/VestingLock.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeployLaunch: what a new market begins with: balances, a faucet, payment tokens, licenses, locks and emission
/// @notice `iono admin deploy` passes them from the plan as LAUNCH, the ABI encoding of a `Launch`. Each step can be
///         repeated.
abstract contract DeployLaunch is DeployRoles {
    /// `crates/clients/launch` has the same.
    struct Launch {
        address[] accounts;
        uint256[] balances; // wei
        address[] tokens;
        uint256[] prices; // 1e-8 dollars
        uint256[2] faucetLimits; // of SPON and the test dollar
        uint256 faucetAccounts; // in a day; 0 without a faucet
        uint256 testDollars; // supply
        uint256[] tiers;
        ISlarkLicense.Sale[] sales;
        Lock[] locks; // whose SPON are among the balances
        EmissionStep[] emission; // eras count from the next one, which is 0
        SplitStep[] splits;
    }

    struct Lock {
        string name;
        address beneficiary;
        uint64 cliff; // seconds
        uint64 duration;
    }

    /// @dev Before the last contract of a new market, so that a later run undoes nothing that governance has decided.
    function _launch() internal {
        if (_addr("Guardian").code.length != 0) return;
        bytes memory encoded = vm.envOr("LAUNCH", bytes(""));
        if (encoded.length != 0) _follow(abi.decode(encoded, (Launch)));
        // An interrupted launch may have had another plan. The deployer's key can put any code at these addresses.
        if (_has(MINTER, _addr("FirstBalances"))) _manager().revokeRole(MINTER, _addr("FirstBalances"));
        require(
            _addr("Faucet").code.length != 0 || SPON(_addr("Spon")).balanceOf(_addr("Faucet")) == 0,
            "the first balances have filled a faucet, so the plan needs its [faucet]"
        );
    }

    /// @dev After the contracts of rewards, and before the last one. An era may end before the transactions are mined; the
    ///      next run then counts anew.
    function _scheduleEmission() internal {
        bytes memory encoded = vm.envOr("LAUNCH", bytes(""));
        if (_addr("Guardian").code.length != 0 || encoded.length == 0) return;
        (Launch memory launch, IRewardRules rules) = (abi.decode(encoded, (Launch)), IRewardRules(_addr("RewardRules")));
        if (launch.emission.length == 0 || !_launches("slark")) return;
        require(address(rules).code.length != 0, "[supply] needs an ERA_LENGTH that 24 divides");
        if (rules.emission().length != 1) return;
        uint32 first = uint32(EraClock(_addr("EraClock")).current() + 1);
        for (uint256 i; i < launch.splits.length; ++i) {
            launch.splits[i].fromEra += first;
        }
        for (uint256 i; i < launch.emission.length; ++i) {
            launch.emission[i].fromEra += first;
        }
        rules.setSplits(launch.splits);
        rules.setEmission(launch.emission);
    }

    function _follow(Launch memory launch) private {
        // Before the balances, so that no SPON lie at an address without code.
        for (uint256 i; i < launch.locks.length; ++i) {
            Lock memory lock = launch.locks[i];
            _deployOnce(lock.name, type(VestingLock).name, abi.encode(lock.beneficiary, lock.cliff, lock.duration));
            require(
                VestingLock(payable(_addr(lock.name))).owner() == lock.beneficiary
                    || _addr("FirstBalances").code.length != 0,
                "an earlier run has made a lock for another account; nothing is minted yet, so deploy with another key"
            );
        }
        _mintFirstBalances(launch);
        _deployFaucet(launch);
        for (uint256 i; i < launch.tokens.length; ++i) {
            _enable(launch.tokens[i], launch.prices[i]);
        }
        if (!_launches("slark")) return;
        ISlarkLicense licenses = ISlarkLicense(_addr("SlarkLicense"));
        for (uint256 i; i < launch.tiers.length; ++i) {
            require(address(licenses).code.length != 0, "licenses need an ERA_LENGTH that 24 divides");
            if (licenses.saleOf(launch.tiers[i]).price == 0) licenses.setSale(launch.tiers[i], launch.sales[i]);
        }
    }

    function _mintFirstBalances(Launch memory launch) private {
        address minter = _addr("FirstBalances");
        if (launch.accounts.length == 0 || minter.code.length != 0) return;
        _allow(MINTER, "Spon", SPON.mint.selector);
        _manager().grantRole(MINTER, minter, 0);
        bytes memory args = abi.encode(_addr("Spon"), MINTER, launch.accounts, launch.balances);
        _deployOnce("FirstBalances", type(FirstBalances).name, args);
    }

    /// @dev Its SPON are one of the first balances.
    function _deployFaucet(Launch memory launch) private {
        if (launch.faucetAccounts == 0) return;
        (address[] memory tokens, uint256[] memory limits) = (new address[](2), new uint256[](2));
        (tokens[0], tokens[1]) = (_addr("Spon"), _addr("TestDollar"));
        (limits[0], limits[1]) = (launch.faucetLimits[0], launch.faucetLimits[1]);
        _deployOnce("Faucet", type(Faucet).name, abi.encode(tokens, limits, launch.faucetAccounts));
        if (launch.testDollars == 0) return;
        _deployOnce("TestDollar", type(TestDollar).name, abi.encode(_addr("Faucet"), launch.testDollars));
        _enable(_addr("TestDollar"), 1e8);
    }

    function _enable(address asset, uint256 price) internal {
        PaymentTokens tokens = PaymentTokens(_addr("PaymentTokens"));
        for (uint256 token; token < tokens.tokenCount(); ++token) {
            if (tokens.assetOf(token) == asset) return;
        }
        tokens.enableToken(asset, price);
    }
}
