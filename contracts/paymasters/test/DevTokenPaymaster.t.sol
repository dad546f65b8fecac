// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {DevDollar} from "../../src/token/DevDollar.sol";
import {DevTokenPaymaster} from "../src/DevTokenPaymaster.sol";
import {StakedPaymaster} from "../src/StakedPaymaster.sol";
import {ENTRY_POINT, operationOf} from "./Operations.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {IERC20Errors} from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import {Test} from "forge-std/Test.sol";

contract DevTokenPaymasterTest is Test {
    uint256 private constant KEY = 0xa11ce;
    uint256 private constant PRICE = 2000e6;
    uint256 private constant HELD = 100e6;
    uint256 private constant PERMITTED = 10e6;
    uint256 private constant MAX_COST = 0.001 ether;
    /// @dev That cost and 35,000 gas at 2 gwei are 2.14 dollars. One unit and a tenth are added.
    uint256 private constant PREPAID = 2_354_001;
    bytes32 private constant HASH = keccak256("operation");

    DevDollar private dollar;
    DevTokenPaymaster private paymaster;
    address private alice = vm.addr(KEY);

    function setUp() public {
        dollar = new DevDollar();
        paymaster = new DevTokenPaymaster(address(this), dollar, PRICE);
        dollar.mint(alice, HELD);
    }

    function permitData() private view returns (bytes memory) {
        bytes32 typeHash =
            keccak256("Permit(address owner,address spender,uint256 value,uint256 nonce,uint256 deadline)");
        bytes32 permit = keccak256(abi.encode(typeHash, alice, paymaster, PERMITTED, 0, type(uint256).max));
        bytes32 digest = keccak256(abi.encodePacked(hex"1901", dollar.DOMAIN_SEPARATOR(), permit));
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(KEY, digest);
        return abi.encodePacked(uint8(0), dollar, PERMITTED, r, s, v);
    }

    function validate(uint128 postOpGasLimit, bytes memory data) private returns (bytes memory context) {
        vm.prank(ENTRY_POINT);
        (context,) = paymaster.validatePaymasterUserOp(operationOf(alice, postOpGasLimit, data), HASH, MAX_COST);
    }

    /// @dev Ends an operation at 1 gwei, and returns what Alice has paid in all.
    function paidAfter(bytes memory context, uint256 gasCost) private returns (uint256) {
        vm.prank(ENTRY_POINT);
        paymaster.postOp(0, context, gasCost, 1 gwei);
        return HELD - dollar.balanceOf(alice);
    }

    function test_aPermitAllowsThePrepayment() public {
        validate(35_000, permitData());
        assertEq(dollar.balanceOf(alice), HELD - PREPAID);
        assertEq(dollar.allowance(alice, address(paymaster)), PERMITTED - PREPAID);
    }

    function test_anAllowanceNeedsNoPermitAndOutlastsABadOne() public {
        validate(35_000, permitData());
        validate(35_000, "");
        validate(35_000, permitData());
        validate(35_000, abi.encodePacked(uint8(0), dollar, PERMITTED, "short"));
        assertEq(dollar.balanceOf(alice), HELD - 4 * PREPAID);
    }

    function test_withoutAnAllowanceItRefuses() public {
        vm.expectPartialRevert(IERC20Errors.ERC20InsufficientAllowance.selector);
        validate(35_000, "");
    }

    function test_badOperationsAreRefused() public {
        vm.expectRevert(abi.encodeWithSelector(DevTokenPaymaster.PostOpGasLimitTooLow.selector, 34_999, 35_000));
        validate(34_999, "");
        vm.expectRevert(StakedPaymaster.Paymaster_MalformedData.selector);
        validate(35_000, abi.encodePacked(uint8(0), dollar));
        vm.expectRevert(abi.encodeWithSelector(DevTokenPaymaster.UnsupportedToken.selector, alice));
        validate(35_000, abi.encodePacked(uint8(0), alice, PERMITTED));
    }

    function test_theRestIsRefundedAtThePriceOfTheValidation() public {
        bytes memory context = validate(40_000, permitData());
        paymaster.setPrice(2 * PRICE);
        assertEq(paymaster.fetchPrice(), 2 * PRICE);
        vm.expectEmit();
        emit DevTokenPaymaster.UserOperationSponsored(dollar, alice, HASH, PRICE, 297_001, 27_000);
        assertEq(paidAfter(context, 0.0001 ether), 297_001);
    }

    function test_aTenthOfAHighLimitsUnusedGasIsCharged() public {
        assertEq(paidAfter(validate(135_000, permitData()), 0.0001 ether), 319_001);
    }

    function test_noMoreThanThePrepaymentIsTaken() public {
        assertEq(paidAfter(validate(35_000, permitData()), 2 * MAX_COST), PREPAID);
    }

    function test_othersThanTheEntryPointAndTheOwnerAreRefused() public {
        vm.startPrank(alice);
        vm.expectPartialRevert(StakedPaymaster.Paymaster_NotEntryPoint.selector);
        paymaster.validatePaymasterUserOp(operationOf(alice, 35_000, ""), HASH, MAX_COST);
        vm.expectPartialRevert(StakedPaymaster.Paymaster_NotEntryPoint.selector);
        paymaster.postOp(0, "", 0, 0);
        vm.expectPartialRevert(Ownable.OwnableUnauthorizedAccount.selector);
        paymaster.setPrice(1);
    }
}
