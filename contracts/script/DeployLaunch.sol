// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {ISlarkLicense} from "../src/interfaces/ISlarkLicense.sol";
import {PaymentTokens} from "../src/payment/PaymentTokens.sol";
import {Faucet} from "../src/token/Faucet.sol";
import {FirstBalances} from "../src/token/FirstBalances.sol";
import {SPON} from "../src/token/SPON.sol";
import {TestDollar} from "../src/token/TestDollar.sol";
import {DeployRoles} from "./DeployRoles.sol";

/// @title  DeployLaunch: what a new market begins with: balances, a faucet, payment tokens and the sale of licenses
/// @notice `iono admin deploy` passes them from the plan as LAUNCH, the ABI encoding of a `Launch`. Each step can be
///         repeated.
abstract contract DeployLaunch is DeployRoles {
    /// `crates/launch` has the same.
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

    function _follow(Launch memory launch) private {
        _mintFirstBalances(launch);
        _deployFaucet(launch);
        for (uint256 i; i < launch.tokens.length; ++i) {
            _enable(launch.tokens[i], launch.prices[i]);
        }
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

    function _enable(address asset, uint256 price) private {
        PaymentTokens tokens = PaymentTokens(_addr("PaymentTokens"));
        for (uint256 token; token < tokens.tokenCount(); ++token) {
            if (tokens.assetOf(token) == asset) return;
        }
        tokens.enableToken(asset, price);
    }
}
