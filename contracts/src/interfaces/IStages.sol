// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Stages: owns the addresses of a market that is launched in stages
/// @notice The contracts of the first stage trust the addresses of later ones, which have no code yet. All these
///         addresses derive from this contract's, so no key can put code there. After the launch this contract deploys
///         only code that governance has announced, and only after a notice in which every staker can leave.
interface IStages {
    struct StagePart {
        string name; // from which its address derives
        bytes32 codeHash; // of the creation code with the constructor's arguments
        bytes arguments; // so that anybody who has the sources can compute the hash
    }

    struct StageAnnouncement {
        string stage;
        uint40 from; // unix seconds at which the notice ends; 0 when it is cancelled
        uint32 installed; // number of its parts that are deployed
        StagePart[] parts; // in the order of their deployment
    }

    event StageAnnounced(uint256 indexed number, string stage, uint256 from);
    event AnnouncementCancelled(uint256 indexed number);
    event PartInstalled(uint256 indexed number, string name, address deployed);

    error Stages_NotLauncher(address caller);
    error Stages_Launched();
    /// The announcement does not exist, is cancelled, or has no part left.
    error Stages_NotPending(uint256 number);
    error Stages_TooEarly(uint256 number, uint256 from);
    error Stages_OtherCode(string name);

    /// @notice The launcher only, until the market has its `Guardian`, which is the last contract of a launch.
    /// @param name the hash of the contract's name
    function deploy(bytes32 name, bytes calldata initCode) external returns (address);
    /// @notice Governance only: begins the notice for these contracts.
    /// @return number of the announcement, from 0
    function announce(string calldata stage, StagePart[] calldata parts) external returns (uint256 number);
    /// @notice Governance only. The parts that are installed stay.
    function cancel(uint256 number) external;
    /// @notice Anyone, after the notice: deploys the next part of an announcement.
    function install(uint256 number, bytes calldata initCode) external;

    /// @notice The account that has launched the market. It has no rights here afterwards.
    function launcher() external view returns (address);
    /// @notice Seconds from an announcement to its first installation: as long as a new judge waits, and at least
    ///         three days longer than unbonding.
    function notice() external view returns (uint256);
    function isDeployed(string calldata name) external view returns (bool);
    function announcementCount() external view returns (uint256);
    function announcement(uint256 number) external view returns (StageAnnouncement memory);
}
