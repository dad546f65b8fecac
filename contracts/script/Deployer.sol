// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Script} from "forge-std/Script.sol";

import {Create3Factory} from "./Create3Factory.sol";

/// @title  Deployer: deploys contracts by name, each once
abstract contract Deployer is Script {
    address internal _deployer;
    Create3Factory private _factory;

    /// @dev During the broadcast, whose sender is the deployer.
    function _setUpDeployer() internal {
        require(
            CREATE2_FACTORY.code.length != 0,
            "this chain has no CREATE2 factory at 0x4e59b44847b379578588920cA78FbF26c0B4956C"
        );
        (, _deployer,) = vm.readCallers();
        bytes memory code = type(Create3Factory).creationCode;
        address factory = vm.computeCreate2Address(0, keccak256(code), CREATE2_FACTORY);
        if (factory.code.length == 0) new Create3Factory{salt: 0}();
        _factory = Create3Factory(factory);
    }

    /// @dev The contract's address, whether it is deployed or not.
    function _addr(string memory name) internal view returns (address) {
        return _factory.addressOf(_deployer, keccak256(bytes(name)));
    }

    /// @param artifact name of the compiled contract. With `creationCode` the script would contain every contract, and
    ///        the compiler would assemble each a second time.
    function _deployOnce(string memory name, string memory artifact, bytes memory args) internal {
        if (_addr(name).code.length != 0) return;
        bytes memory creation = bytes.concat(vm.getCode(artifact), args);
        // The factory's own error says neither which contract failed nor why.
        try _factory.deploy(keccak256(bytes(name)), creation) {}
        catch {
            revert(string.concat("the constructor of ", name, " refuses its parameters"));
        }
    }
}
