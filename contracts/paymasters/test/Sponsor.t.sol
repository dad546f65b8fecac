// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Sponsor} from "../src/Sponsor.sol";
import {IStakeManager, StakedPaymaster} from "../src/StakedPaymaster.sol";
import {ENTRY_POINT, operationOf} from "./Operations.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {Test, stdError} from "forge-std/Test.sol";

contract SponsorTest is Test {
    uint32 private constant DAY = 20_000;
    uint128 private constant POST_OP_GAS = 10_000;
    address private constant ALICE = address(0xa11ce);
    address private constant BOB = address(0xb0b);

    Sponsor private sponsor;

    function setUp() public {
        sponsor = new Sponsor(address(this));
        sponsor.setCaps(2 ether, 3 ether);
        // Code that accepts every call.
        vm.etch(ENTRY_POINT, hex"00");
    }

    function validate(address account, uint32 day, uint256 maxCost) private returns (bytes memory, uint256) {
        vm.prank(ENTRY_POINT);
        return sponsor.validatePaymasterUserOp(operationOf(account, POST_OP_GAS, abi.encodePacked(day)), 0, maxCost);
    }

    function test_anOperationIsValidOnItsDayAndAnHourLonger() public {
        (, uint256 validationData) = validate(ALICE, DAY, 1);
        assertEq(validationData >> 208, uint256(DAY) * 1 days);
        assertEq(uint48(validationData >> 160), uint256(DAY) * 1 days + 25 hours);
        assertEq(uint160(validationData), 0);
    }

    function test_aDayWhoseTimesWouldWrapIsRefused() public {
        vm.expectRevert(stdError.arithmeticError);
        validate(ALICE, type(uint32).max, 1);
    }

    function test_dataOfAnotherLengthIsRefused() public {
        bytes[3] memory malformed = [bytes(""), hex"004e20", hex"00004e2000"];
        for (uint256 i; i < malformed.length; ++i) {
            vm.prank(ENTRY_POINT);
            vm.expectRevert(StakedPaymaster.Paymaster_MalformedData.selector);
            sponsor.validatePaymasterUserOp(operationOf(ALICE, POST_OP_GAS, malformed[i]), 0, 1);
        }
    }

    function test_anAccountCanUseItsCapAndNoMore() public {
        validate(ALICE, DAY, 2 ether);
        vm.expectRevert(abi.encodeWithSelector(Sponsor.Sponsor_CapReached.selector, 1, 0));
        validate(ALICE, DAY, 1);
        assertEq(sponsor.leftFor(ALICE, DAY + 1), 2 ether);
    }

    function test_allAccountsShareTheTotalCap() public {
        validate(ALICE, DAY, 2 ether);
        vm.expectRevert(abi.encodeWithSelector(Sponsor.Sponsor_CapReached.selector, 1 ether + 1, 1 ether));
        validate(BOB, DAY, 1 ether + 1);
        validate(BOB, DAY, 1 ether);
    }

    function test_whatAnOperationDidNotUseIsReleased() public {
        (bytes memory context,) = validate(ALICE, DAY, 1 ether);
        uint256 cost = 0.1 ether + (POST_OP_GAS + 5000) * 1 gwei;
        vm.expectEmit();
        emit Sponsor.Sponsored(ALICE, DAY, cost);
        vm.prank(ENTRY_POINT);
        sponsor.postOp(0, context, 0.1 ether, 1 gwei);
        assertEq(sponsor.spentBy(DAY, ALICE), cost);
        assertEq(sponsor.spent(DAY), cost);
    }

    function test_noMoreThanTheReservationCounts() public {
        (bytes memory context,) = validate(ALICE, DAY, 1 ether);
        vm.prank(ENTRY_POINT);
        sponsor.postOp(0, context, 1 ether, 1 gwei);
        assertEq(sponsor.spent(DAY), 1 ether);
    }

    function test_aCapBelowWhatIsSpentLeavesNothing() public {
        validate(ALICE, DAY, 2 ether);
        sponsor.setCaps(1 ether, 3 ether);
        assertEq(sponsor.leftFor(ALICE, DAY), 0);
        sponsor.setCaps(2 ether, 1 ether);
        assertEq(sponsor.leftFor(BOB, DAY), 0);
    }

    function test_onlyTheEntryPointValidatesAndReleases() public {
        bytes memory refusal = abi.encodeWithSelector(StakedPaymaster.Paymaster_NotEntryPoint.selector, this);
        vm.expectRevert(refusal);
        sponsor.validatePaymasterUserOp(operationOf(ALICE, POST_OP_GAS, abi.encodePacked(DAY)), 0, 1);
        vm.expectRevert(refusal);
        sponsor.postOp(0, "", 0, 0);
    }

    function test_onlyTheOwnerSetsCapsAndMovesEther() public {
        bytes[5] memory calls = [
            abi.encodeCall(sponsor.setCaps, (1, 1)),
            abi.encodeCall(sponsor.withdraw, (ALICE, 1)),
            abi.encodeCall(sponsor.addStake, (1)),
            abi.encodeCall(sponsor.unlockStake, ()),
            abi.encodeCall(sponsor.withdrawStake, (ALICE))
        ];
        for (uint256 i; i < calls.length; ++i) {
            vm.prank(ALICE);
            (, bytes memory refusal) = address(sponsor).call(calls[i]);
            assertEq(refusal, abi.encodeWithSelector(Ownable.OwnableUnauthorizedAccount.selector, ALICE));
        }
    }

    function test_depositAndStakeAreKeptByTheEntryPoint() public {
        vm.expectCall(ENTRY_POINT, 5, abi.encodeCall(IStakeManager.depositTo, (address(sponsor))));
        hoax(ALICE);
        (bool isDeposited,) = address(sponsor).call{value: 5}("");
        assertTrue(isDeposited);

        vm.expectCall(ENTRY_POINT, 7, abi.encodeCall(IStakeManager.addStake, (1 days)));
        sponsor.addStake{value: 7}(1 days);
        vm.expectCall(ENTRY_POINT, abi.encodeCall(IStakeManager.withdrawTo, (BOB, 5)));
        sponsor.withdraw(BOB, 5);
        vm.expectCall(ENTRY_POINT, abi.encodeCall(IStakeManager.unlockStake, ()));
        sponsor.unlockStake();
        vm.expectCall(ENTRY_POINT, abi.encodeCall(IStakeManager.withdrawStake, (BOB)));
        sponsor.withdrawStake(BOB);
    }

    /// @dev ERC-7562 bans these in validation, since a bundler's simulation and the block could differ in them.
    function test_theCodeReadsNothingOfTheBlockOrTheTransaction() public view {
        bytes memory code = address(sponsor).code;
        for (uint256 at; at < code.length; ++at) {
            uint8 opcode = uint8(code[at]);
            bool isOriginOrGasPrice = opcode == 0x32 || opcode == 0x3a;
            bool isChainId = opcode == 0x46;
            bool isOfBlock = opcode >= 0x40 && opcode <= 0x4a && !isChainId;
            assertFalse(isOriginOrGasPrice || isOfBlock, vm.toString(at));
            bool isPush = opcode >= 0x60 && opcode <= 0x7f;
            if (isPush) at += opcode - 0x5f;
        }
    }
}
