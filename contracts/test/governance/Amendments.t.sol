// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {Test} from "forge-std/Test.sol";

import {IAmendments} from "../../src/interfaces/IAmendments.sol";
import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {IComplaints, IFunctionFlags} from "../../src/interfaces/ICases.sol";
import {ICommittees} from "../../src/interfaces/ICommittees.sol";
import {ICouncil} from "../../src/interfaces/ICouncil.sol";
import {IEscrow} from "../../src/interfaces/IEscrow.sol";
import {IGuardian} from "../../src/interfaces/IGuardian.sol";
import {IMintLimit} from "../../src/interfaces/IMintLimit.sol";
import {IPenalties} from "../../src/interfaces/IPenalties.sol";
import {IPriceFeeds} from "../../src/interfaces/IPriceFeeds.sol";
import {ISlarkLicense} from "../../src/interfaces/ISlarkLicense.sol";
import {Built} from "../Built.sol";

/// @title  Amendments: where they bind, remedies take one vote and all else four. This contract is the timelock.
contract AmendmentsTest is Test {
    address private successor = makeAddr("successor");
    IAmendments private amendments;
    AccessManager private manager;
    IGuardian private office;
    address[] private targets;
    bytes[] private calls;

    function setUp() public {
        amendments = IAmendments(Built.make("Amendments", abi.encode(this, 90 days)));
        manager = new AccessManager(address(amendments));
        office = IGuardian(Built.make("Guardian", abi.encode(manager, 0, 0, makeAddr("guardian"), 0)));
        targets.push(address(office));
        calls.push(abi.encodeCall(IGuardian.setGuardian, (successor)));
    }

    function test_SS13_oneVoteReplacesTheGuardian() public {
        vm.expectPartialRevert(IAmendments.Amendments_NotTimelock.selector);
        vm.prank(successor);
        amendments.approve(4, targets, calls);
        amendments.approve(4, targets, calls);
        assertEq(office.guardian(), successor);
    }

    function test_SS13_everyRemedyBeginsWithTheLastStep() public {
        bytes4[11] memory remedies = [
            IGuardian.setFrozen.selector,
            IGuardian.pause.selector,
            IGuardian.resume.selector,
            IArbiter.giveBack.selector,
            IPenalties.punish.selector,
            ISlarkLicense.setBanned.selector,
            ICommittees.cancel.selector,
            IFunctionFlags.lift.selector,
            IComplaints.eraseMarks.selector,
            ICouncil.cancel.selector,
            ICouncil.dissolve.selector
        ];
        for (uint256 i; i < remedies.length; ++i) {
            targets.push(address(office));
            calls.push(abi.encodePacked(remedies[i]));
        }
        calls[0] = abi.encodeCall(ICommittees.setPower, (successor, 0, 0));
        targets.push(address(office));
        calls.push(abi.encodeCall(IPriceFeeds.setFeed, (0, address(0), 0)));
        (uint8 step, uint256 from) = amendments.nextOf(targets, calls);
        assertEq(step, 4);
        assertEq(from, 0);
    }

    function test_SS13_aRemedyCarriesNoOtherChange() public {
        targets.push(address(manager));
        calls.push();
        _assertTakesFourVotes(abi.encodeCall(AccessManager.grantRole, (0, successor, 0)));
        _assertTakesFourVotes(abi.encodeCall(AccessManager.execute, (address(office), calls[0])));
        _assertTakesFourVotes(abi.encodeCall(IArbiter.appoint, (successor)));
        _assertTakesFourVotes(abi.encodeCall(IArbiter.dismiss, (successor)));
        _assertTakesFourVotes(abi.encodeCall(IArbiter.setSlashLimit, (5000)));
        _assertTakesFourVotes(abi.encodeCall(IMintLimit.setMintLimit, (1)));
        _assertTakesFourVotes(abi.encodeCall(ICommittees.setPower, (successor, 1, 1 days)));
        _assertTakesFourVotes(abi.encodeCall(IPriceFeeds.setFeed, (0, successor, 1 hours)));
        _assertTakesFourVotes(abi.encodeCall(IEscrow.setFoundation, (successor)));
        _assertTakesFourVotes("");
    }

    function _assertTakesFourVotes(bytes memory call) private {
        calls[1] = call;
        vm.expectRevert(abi.encodeWithSelector(IAmendments.Amendments_WrongStep.selector, 1));
        amendments.approve(4, targets, calls);
    }
}
