// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";

import {PaymentTokens} from "../src/payment/PaymentTokens.sol";
import {DeployStages} from "./DeployStages.sol";

/// @title  AddressBook: writes the JSON file with the addresses of the contracts
abstract contract AddressBook is DeployStages {
    /// @param wasBegun whether an earlier run deployed something: then the start block of the present file is kept.
    ///        Without one it is 0, for which programs look up the true one.
    function _writeAddressBook(bool wasBegun) internal {
        string memory path = addressBook();
        uint256 startBlock = block.number + 1;
        if (wasBegun) startBlock = vm.exists(path) ? _earlierStart(path, block.number) : 0;
        string memory book = "book";
        vm.serializeUint(book, "chainId", block.chainid);
        vm.serializeUint(book, "startBlock", startBlock);
        vm.serializeAddress(book, "deployer", _origin);
        if (_isStaged()) _writeStages(book);
        string[58] memory names = [
            "AccessManager",
            "Spon",
            "PaymentTokens",
            "MatchPolicy",
            "EraClock",
            "ProviderRegistry",
            "StakingManager",
            "FoundationDelegation",
            "Escrow",
            "OrderBook",
            "LeaseBook",
            "Randomness",
            "Ratings",
            "LeaseAccess",
            "BlsVerifier",
            "OperatorRegistry",
            "OperatorStaking",
            "MatchTaskManager",
            "FizzRegistry",
            "SubnetGovernor",
            "Arbiter",
            "MarketLens",
            "SlarkLicense",
            "SlarkRegistry",
            "ChallengeManager",
            "ChallengeRules",
            "Measurements",
            "RewardRules",
            "StakeRewards",
            "LicenseRewards",
            "Penalties",
            "EraManager",
            "Timelock",
            "NetworkGovernor",
            "Guardian",
            "Faucet",
            "TrafficPool",
            "UsageBook",
            "NominalPrice",
            "FunctionBook",
            "FunctionJudge",
            "ClassRewards",
            "CallFees",
            "Stb",
            "SwapReserve",
            "LimitOrders",
            "Committees",
            "Complaints",
            "FunctionFlags",
            "InsuranceFund",
            "SupportFund",
            "AppMining",
            "Amendments",
            "Council",
            "DepositsLock",
            "EcosystemLock",
            "TeamLock",
            "InvestorsLock"
        ];
        for (uint256 i; i < names.length; ++i) {
            // Programs use a name in the address book to detect what the market supports.
            if (_addr(names[i]).code.length != 0) vm.serializeAddress(book, _lowerFirst(names[i]), _addr(names[i]));
        }
        string memory json = vm.serializeString(book, "tokens", _tokensJson());
        vm.createDir(_folderOf(path), true);
        vm.writeJson(json, path);
    }

    /// @dev Programs cannot read a book without these five keys, so it has their addresses before they have code.
    function _writeStages(string memory book) private {
        vm.serializeAddress(book, "launcher", _deployer);
        vm.serializeString(book, "missingStages", _missingStages());
        string[5] memory needed = ["Ratings", "BlsVerifier", "OperatorRegistry", "OperatorStaking", "MatchTaskManager"];
        for (uint256 i; i < needed.length; ++i) {
            vm.serializeAddress(book, _lowerFirst(needed[i]), _addr(needed[i]));
        }
    }

    /// @dev An address book of an earlier chain with the same id may have a start block that does not exist yet.
    function _earlierStart(string memory path, uint256 latest) private view returns (uint256) {
        uint256 old = vm.parseJsonUint(vm.readFile(path), ".startBlock");
        return old <= latest ? old : 0;
    }

    function _tokensJson() private returns (string memory json) {
        PaymentTokens tokens = PaymentTokens(_addr("PaymentTokens"));
        uint256 count = tokens.tokenCount();
        for (uint256 token; token < count; ++token) {
            address asset = tokens.assetOf(token);
            json = vm.serializeAddress("tokens", IERC20Metadata(asset).symbol(), asset);
        }
    }

    function _lowerFirst(string memory name) private pure returns (string memory) {
        bytes memory chars = bytes.concat(bytes(name)); // a copy
        chars[0] = bytes1(uint8(chars[0]) | 0x20);
        return string(chars);
    }

    function _folderOf(string memory path) private pure returns (string memory) {
        bytes memory chars = bytes(path);
        uint256 end = chars.length;
        while (end != 0 && chars[end - 1] != "/") --end;
        if (end == 0) return ".";
        bytes memory folder = new bytes(end);
        for (uint256 i; i < end; ++i) {
            folder[i] = chars[i];
        }
        return string(folder);
    }
}
