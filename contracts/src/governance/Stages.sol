// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IArbiter} from "../interfaces/IArbiter.sol";
import {IStages} from "../interfaces/IStages.sol";

/// @dev contracts/script/Create3Factory.sol, which gives each caller addresses of its own.
interface AddressFactory {
    function deploy(bytes32 name, bytes calldata initCode) external returns (address);
    function addressOf(address deployer, bytes32 name) external view returns (address);
}

/// @title  Stages: owns the addresses of a market that is launched in stages
/// @notice See IStages. Immutable code; it holds no money and has no role.
contract Stages is IStages, AccessManaged {
    AddressFactory private immutable FACTORY;
    /// @inheritdoc IStages
    address public immutable launcher;

    StageAnnouncement[] private _announcements;

    // With a zero launcher no launch begins.
    // slither-disable-next-line missing-zero-check
    constructor(AddressFactory factory, address launcher_)
        AccessManaged(factory.addressOf(address(this), keccak256("AccessManager")))
    {
        FACTORY = factory;
        launcher = launcher_;
    }

    /// @inheritdoc IStages
    function deploy(bytes32 name, bytes calldata initCode) external returns (address) {
        if (msg.sender != launcher) revert Stages_NotLauncher(msg.sender);
        if (isDeployed("Guardian")) revert Stages_Launched();
        return FACTORY.deploy(name, initCode);
    }

    /// @inheritdoc IStages
    function announce(string calldata stage, StagePart[] calldata parts) external restricted returns (uint256 number) {
        number = _announcements.length;
        StageAnnouncement storage announced = _announcements.push();
        announced.stage = stage;
        announced.from = SafeCast.toUint40(block.timestamp + notice());
        for (uint256 i; i < parts.length; ++i) {
            announced.parts.push(parts[i]);
        }
        emit StageAnnounced(number, stage, announced.from);
    }

    /// @inheritdoc IStages
    function cancel(uint256 number) external restricted {
        _pending(number).from = 0;
        emit AnnouncementCancelled(number);
    }

    /// @inheritdoc IStages
    function install(uint256 number, bytes calldata initCode) external {
        StageAnnouncement storage announced = _pending(number);
        if (block.timestamp < announced.from) revert Stages_TooEarly(number, announced.from);
        // The order is fixed, since constructors read earlier parts, and programs tell a stage by its last one.
        StagePart storage part = announced.parts[announced.installed];
        if (keccak256(initCode) != part.codeHash) revert Stages_OtherCode(part.name);
        ++announced.installed;
        emit PartInstalled(number, part.name, FACTORY.deploy(keccak256(bytes(part.name)), initCode));
    }

    /// @inheritdoc IStages
    function announcementCount() external view returns (uint256) {
        return _announcements.length;
    }

    /// @inheritdoc IStages
    function announcement(uint256 number) external view returns (StageAnnouncement memory) {
        return _announcements[number];
    }

    /// @inheritdoc IStages
    function notice() public view returns (uint256) {
        IArbiter arbiter = IArbiter(_addressOf("Arbiter"));
        return Math.max(arbiter.delay(), arbiter.window());
    }

    /// @inheritdoc IStages
    function isDeployed(string memory name) public view returns (bool) {
        return _addressOf(name).code.length != 0;
    }

    function _pending(uint256 number) private view returns (StageAnnouncement storage announced) {
        if (number >= _announcements.length) revert Stages_NotPending(number);
        announced = _announcements[number];
        if (announced.from == 0 || announced.installed == announced.parts.length) revert Stages_NotPending(number);
    }

    function _addressOf(string memory name) private view returns (address) {
        return FACTORY.addressOf(address(this), keccak256(bytes(name)));
    }
}
