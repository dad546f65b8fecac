// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Script} from "forge-std/Script.sol";
import {console} from "forge-std/console.sol";

import {Stages} from "../src/governance/Stages.sol";
import {Create3Factory} from "./Create3Factory.sol";

/// @title  Deployer: deploys contracts by name, each once
abstract contract Deployer is Script {
    /// The account that sends the transactions.
    address internal _deployer;
    /// The account from which all addresses derive: the deployer, or its `Stages`.
    address internal _origin;
    /// In a rehearsal nothing is sent: the contracts are created only in the simulation, and listed for an announcement.
    bool internal _isRehearsal;
    /// The market's SPON once that is known. It is the only contract that can be another market's.
    address internal _spon;
    Create3Factory private _factory;

    /// @dev During the broadcast, whose sender is the deployer.
    function _setUpDeployer(bool wantsStages) internal {
        require(
            CREATE2_FACTORY.code.length != 0,
            "this chain has no CREATE2 factory at 0x4e59b44847b379578588920cA78FbF26c0B4956C"
        );
        (, _deployer,) = vm.readCallers();
        bytes memory code = type(Create3Factory).creationCode;
        address factory = vm.computeCreate2Address(0, keccak256(code), CREATE2_FACTORY);
        if (factory.code.length == 0) new Create3Factory{salt: 0}();
        _factory = Create3Factory(factory);

        _origin = _deployer;
        if (wantsStages) {
            require(!_exists("AccessManager"), "this key has begun a market without stages: deploy with another key");
            _deployOnce("Stages", type(Stages).name, abi.encode(factory, _deployer));
        }
        if (_exists("Stages") && !_exists("AccessManager")) _origin = _addr("Stages");
    }

    function _isStaged() internal view returns (bool) {
        return _origin != _deployer;
    }

    /// @dev The contract's address, whether it is deployed or not.
    function _addr(string memory name) internal view returns (address) {
        if (_spon != address(0) && keccak256(bytes(name)) == keccak256("Spon")) return _spon;
        return _addressIn(_origin, name);
    }

    /// @dev The address of a contract in the market of any deployer.
    function _addressIn(address origin, string memory name) internal view returns (address) {
        return _factory.addressOf(origin, keccak256(bytes(name)));
    }

    function _exists(string memory name) internal view returns (bool) {
        return _addr(name).code.length != 0;
    }

    /// @param artifact name of the compiled contract. With `creationCode` the script would contain every contract, and
    ///        the compiler would assemble each a second time.
    function _deployOnce(string memory name, string memory artifact, bytes memory args) internal {
        if (_exists(name)) return;
        bytes memory creation = bytes.concat(vm.getCode(artifact), args);
        Create3Factory factory = _factory;
        if (_isRehearsal) {
            // `iono admin stage announce` reads these lines.
            console.log("part", name, vm.toString(keccak256(creation)), vm.toString(args));
            vm.prank(_origin);
        } else if (_isStaged()) {
            require(!_exists("Guardian"), string.concat("only governance can add ", name, " to this market"));
            // `Stages` has the same function.
            factory = Create3Factory(_origin);
        }
        // The factory's own error says neither which contract failed nor why.
        try factory.deploy(keccak256(bytes(name)), creation) {}
        catch {
            revert(string.concat("the constructor of ", name, " refuses its parameters"));
        }
    }
}
