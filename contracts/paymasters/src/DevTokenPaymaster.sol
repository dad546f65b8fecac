// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {PackedUserOperation, StakedPaymaster} from "./StakedPaymaster.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";

/// @title  DevTokenPaymaster: takes the test dollar for gas
/// @notice For tests only: the tokens that it takes stay in it. It has the interface and the charges of Circle's
///         paymaster for EntryPoint 0.8, which takes only USDC.
/// @dev    Its data is empty if the allowance is enough. Otherwise it is a reserved byte, the token, an amount, and
///         the signature of a permit for that amount without a deadline.
contract DevTokenPaymaster is StakedPaymaster {
    using SafeERC20 for IERC20;

    /// @dev What validation tells `postOp`.
    struct Prepayment {
        address sender;
        bytes32 operationHash;
        uint256 units;
        uint256 price;
        uint256 postOpGasLimit;
    }

    uint256 private constant TOKEN_OFFSET = 1;
    uint256 private constant AMOUNT_OFFSET = 21;
    uint256 private constant SIGNATURE_OFFSET = 53;
    uint256 private constant SIGNATURE_LENGTH = 65;
    uint256 private constant BASIS_POINTS = 10_000;
    /// @dev The EntryPoint charges a tenth of unused gas, but not if that is at most this much.
    uint256 private constant PENALTY_FREE_GAS = 40_000;

    /// @notice The token that pays for gas.
    IERC20 public immutable token;
    /// @notice The gas that is charged for `postOp`, and the lowest gas limit that an operation may give it.
    uint32 public additionalGasCharge = 35_000;
    /// @notice The surcharge in basis points.
    uint32 public feeSpread = 1000;
    /// @notice The price of one ether in the token's smallest unit.
    uint256 public fetchPrice;

    event UserOperationSponsored(
        IERC20 indexed token,
        address indexed sender,
        bytes32 userOpHash,
        uint256 nativeTokenPrice,
        uint256 actualTokenNeeded,
        uint256 feeTokenAmount
    );

    error PostOpGasLimitTooLow(uint256 actual, uint256 expected);
    error UnsupportedToken(address token);

    constructor(address owner_, IERC20 token_, uint256 price) Ownable(owner_) {
        token = token_;
        fetchPrice = price;
    }

    /// @param price of one ether, in the token's smallest unit
    function setPrice(uint256 price) external onlyOwner {
        fetchPrice = price;
    }

    /// @notice Takes the tokens for the most that the operation can cost.
    function validatePaymasterUserOp(PackedUserOperation calldata operation, bytes32 operationHash, uint256 maxCost)
        external
        onlyEntryPoint
        returns (bytes memory context, uint256 validationData)
    {
        uint256 postOpGasLimit = _postOpGasLimit(operation);
        require(postOpGasLimit >= additionalGasCharge, PostOpGasLimitTooLow(postOpGasLimit, additionalGasCharge));
        _usePermit(operation.sender, _paymasterData(operation));

        uint256 maxFeePerGas = uint128(uint256(operation.gasFees));
        (uint256 units,) = _charge(maxCost + additionalGasCharge * maxFeePerGas, fetchPrice);
        token.safeTransferFrom(operation.sender, address(this), units);

        Prepayment memory prepaid = Prepayment({
            sender: operation.sender,
            operationHash: operationHash,
            units: units,
            price: fetchPrice,
            postOpGasLimit: postOpGasLimit
        });
        return (abi.encode(prepaid), 0);
    }

    /// @notice Returns the tokens that the operation did not need.
    function postOp(uint8, bytes calldata context, uint256 gasCost, uint256 feePerGas) external onlyEntryPoint {
        Prepayment memory prepaid = abi.decode(context, (Prepayment));
        uint256 postOpGas = additionalGasCharge;
        if (prepaid.postOpGasLimit > PENALTY_FREE_GAS) {
            postOpGas += (prepaid.postOpGasLimit - additionalGasCharge) / 10;
        }
        (uint256 units, uint256 surcharge) = _charge(gasCost + postOpGas * feePerGas, prepaid.price);
        if (units < prepaid.units) token.safeTransfer(prepaid.sender, prepaid.units - units);
        emit UserOperationSponsored(token, prepaid.sender, prepaid.operationHash, prepaid.price, units, surcharge);
    }

    /// @dev A permit that fails is ignored, because anyone who saw the operation may have used it already.
    function _usePermit(address sender, bytes calldata data) private {
        if (data.length <= TOKEN_OFFSET) return;
        require(data.length >= SIGNATURE_OFFSET, Paymaster_MalformedData());
        address named = address(bytes20(data[TOKEN_OFFSET:AMOUNT_OFFSET]));
        require(named == address(token), UnsupportedToken(named));

        bytes calldata signature = data[SIGNATURE_OFFSET:];
        if (signature.length != SIGNATURE_LENGTH) return;
        uint256 amount = uint256(bytes32(data[AMOUNT_OFFSET:SIGNATURE_OFFSET]));
        (bytes32 r, bytes32 s) = abi.decode(signature, (bytes32, bytes32));
        uint8 v = uint8(signature[SIGNATURE_LENGTH - 1]);
        try IERC20Permit(named).permit(sender, address(this), amount, type(uint256).max, v, r, s) {} catch {}
    }

    /// @dev The tokens for this many wei with the surcharge, and the surcharge alone. One unit covers the rounding.
    function _charge(uint256 cost, uint256 price) private view returns (uint256 units, uint256 surcharge) {
        uint256 converted = cost * price / 1 ether + 1;
        surcharge = converted * feeSpread / BASIS_POINTS;
        units = converted + surcharge;
    }
}
