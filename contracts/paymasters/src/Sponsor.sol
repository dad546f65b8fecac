// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {PackedUserOperation, StakedPaymaster} from "./StakedPaymaster.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

/// @title  Sponsor: pays the gas of a testnet's users
/// @notice It pays for any operation of any account, up to a daily cap for each account and one for all together.
///         Accounts cost nothing to make, so only the second cap limits what an abuser can take.
/// @dev    ERC-7562 forbids reading the clock during validation. So an operation names its day in its paymaster data,
///         as days since 1970 in four bytes, and the EntryPoint refuses it on any other day.
contract Sponsor is StakedPaymaster {
    /// @dev An operation that was signed just before midnight stays valid for this long into the next day.
    uint48 private constant GRACE = 1 hours;
    /// @dev More than the gas that the EntryPoint charges for its own work around the call of `postOp`.
    uint256 private constant POST_OP_OVERHEAD_GAS = 5000;
    /// @dev The positions of the two times in ERC-4337's validation data.
    uint256 private constant VALID_UNTIL_SHIFT = 160;
    uint256 private constant VALID_AFTER_SHIFT = 208;

    /// @notice The wei that the operations of one account may cost in a day.
    uint128 public accountCap;
    /// @notice The wei that the operations of all accounts may cost in a day.
    uint128 public totalCap;
    /// @notice The wei that count against an account's cap.
    mapping(uint32 day => mapping(address account => uint256)) public spentBy;
    /// @notice The wei that count against the cap of all accounts.
    mapping(uint32 day => uint256) public spent;

    event CapsSet(uint128 accountCap, uint128 totalCap);
    /// @param cost the wei that an operation counts against the caps
    event Sponsored(address indexed account, uint32 indexed day, uint256 cost);

    error Sponsor_CapReached(uint256 maxCost, uint256 left);

    /// @dev The caps start at zero, so that the address which CREATE2 gives depends on the owner alone.
    constructor(address owner_) Ownable(owner_) {}

    /// @notice Sets the daily caps, in wei. They hold for the present day too.
    function setCaps(uint128 accountCap_, uint128 totalCap_) external onlyOwner {
        accountCap = accountCap_;
        totalCap = totalCap_;
        emit CapsSet(accountCap_, totalCap_);
    }

    /// @notice Reserves the most that the operation can cost, so that a bundle of many cannot exceed a cap.
    function validatePaymasterUserOp(PackedUserOperation calldata operation, bytes32, uint256 maxCost)
        external
        onlyEntryPoint
        returns (bytes memory context, uint256 validationData)
    {
        bytes calldata data = _paymasterData(operation);
        require(data.length == 4, Paymaster_MalformedData());
        uint32 day = uint32(bytes4(data[:4]));

        uint256 left = leftFor(operation.sender, day);
        require(maxCost <= left, Sponsor_CapReached(maxCost, left));
        spentBy[day][operation.sender] += maxCost;
        spent[day] += maxCost;

        context = abi.encode(operation.sender, day, maxCost, _postOpGasLimit(operation));
        validationData = _validOn(day);
    }

    /// @notice Releases the part of the reservation that the operation did not use.
    /// @dev    `gasCost` lacks this call and the EntryPoint's penalty for its unused gas. The sender chooses its gas
    ///         limit, so all of that limit counts: otherwise a huge one would drain the deposit past the caps.
    function postOp(uint8, bytes calldata context, uint256 gasCost, uint256 feePerGas) external onlyEntryPoint {
        (address account, uint32 day, uint256 reserved, uint256 postOpGasLimit) =
            abi.decode(context, (address, uint32, uint256, uint256));
        uint256 cost = gasCost + (postOpGasLimit + POST_OP_OVERHEAD_GAS) * feePerGas;
        uint256 unused = Math.saturatingSub(reserved, cost);
        spentBy[day][account] -= unused;
        spent[day] -= unused;
        // A write needs 2,300 gas to be left (EIP-2200). Bundlers estimate this call from the gas that it uses, and
        // their estimate would be too low if a write came last.
        emit Sponsored(account, day, reserved - unused);
    }

    /// @notice The wei that the account's operations may still cost on that day.
    function leftFor(address account, uint32 day) public view returns (uint256) {
        uint256 ofAccount = Math.saturatingSub(accountCap, spentBy[day][account]);
        uint256 ofAll = Math.saturatingSub(totalCap, spent[day]);
        return Math.min(ofAccount, ofAll);
    }

    /// @dev The arithmetic reverts for a day whose times exceed 48 bits. Cut off, they could mean today, with new caps.
    function _validOn(uint32 day) private pure returns (uint256) {
        uint48 validAfter = uint48(day) * 1 days;
        uint48 validUntil = validAfter + 1 days + GRACE;
        return (uint256(validAfter) << VALID_AFTER_SHIFT) | (uint256(validUntil) << VALID_UNTIL_SHIFT);
    }
}
