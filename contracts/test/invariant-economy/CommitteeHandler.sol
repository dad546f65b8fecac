// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Test} from "forge-std/Test.sol";

import {IAppMining} from "../../src/interfaces/IAppMining.sol";
import {ICases, IComplaints, IFund} from "../../src/interfaces/ICases.sol";
import {ICommittees, Motion, MotionState} from "../../src/interfaces/ICommittees.sol";
import {SPON} from "../../src/token/SPON.sol";

/// @title  CommitteeHandler: two holders move their SPON between committees and each other, file, vote and close
/// @notice It also has a power of its own, with which it tries to vote in their names.
contract CommitteeHandler is Test {
    SPON private immutable TOKEN;
    ICommittees private immutable COMMITTEES;
    bytes32 private immutable ID;

    /// Unix seconds of the latest vote that a holder has sent itself.
    mapping(uint256 committee => mapping(address holder => uint256)) public votedAt;
    address[2] private _holders;
    /// Insurance, complaints and app mining, which have the committees 1, 2 and 4.
    address[3] private _powers;

    constructor(SPON token, ICommittees committees, address[3] memory powers, address[2] memory holders, bytes32 id) {
        (TOKEN, COMMITTEES, ID, _powers, _holders) = (token, committees, id, powers, holders);
        token.approve(powers[0], type(uint256).max);
        token.approve(powers[1], type(uint256).max);
    }

    function move(uint8 from, uint8 to, uint96 amount) external {
        (address giver, address taker) = (_holders[from & 1], _holders[to & 1]);
        (uint256 held, uint256 until) = COMMITTEES.delegationOf(from / 2 % 4 + 1, giver);
        if (block.timestamp < until) return;
        uint256 tokens = bound(amount, 0, held / 2);
        vm.startPrank(giver);
        COMMITTEES.withdraw(from / 2 % 4 + 1, tokens);
        assertTrue(TOKEN.transfer(taker, tokens));
        vm.startPrank(taker);
        TOKEN.approve(address(COMMITTEES), tokens);
        COMMITTEES.delegate(to / 2 % 4 + 1, tokens);
        vm.stopPrank();
    }

    function file(uint8 which, uint72 amount) external {
        address power = _powers[which % 3];
        if (!COMMITTEES.committeeOf(COMMITTEES.powerOf(power).committee).isActive) return;
        if (which % 3 == 0) IFund(power).claim(address(this), amount, 0, "evidence");
        else if (which % 3 == 1) IComplaints(power).complain(1, 0, "", 0, "evidence");
        else if (block.timestamp >= IAppMining(power).nextAt()) IAppMining(power).open();
    }

    function vote(uint8 age, uint8 who, bool support) external {
        uint256 count = COMMITTEES.motionCount();
        if (count == 0) return;
        uint256 motion = count - age % (count < 3 ? count : 3);
        Motion memory m = COMMITTEES.motionOf(motion);
        votedAt[m.committee][_holders[who & 1]] = block.timestamp;
        vm.prank(_holders[who & 1]);
        if (m.isBallot) {
            try IAppMining(_powers[2]).vote(motion, ID) {} catch {}
        } else {
            try COMMITTEES.vote(motion, support) {} catch {}
        }
    }

    function voteInAnothersName(uint8 who) external {
        if (!COMMITTEES.committeeOf(COMMITTEES.powerOf(address(this)).committee).isActive) return;
        uint256 ballot = COMMITTEES.open(true);
        try COMMITTEES.voteFor(ballot, _holders[who & 1]) {} catch {}
    }

    /// Closes what can be closed, and pays all that is due.
    function close() public {
        for (uint256 motion = COMMITTEES.motionCount(); motion != 0; --motion) {
            Motion memory m = COMMITTEES.motionOf(motion);
            if (m.power == _powers[1] && ICases(m.power).feeOf(motion, address(this)) != 0) {
                ICases(m.power).collect(motion, address(this));
            }
            if (m.isClosed || m.state <= MotionState.Waiting || m.power == address(this)) continue;
            ICases(m.power).close(motion);
            if (m.isBallot && IAppMining(m.power).dueOf(motion, ID) != 0) IAppMining(m.power).pay(motion, ID);
            for (uint256 i; i < 2 && !m.isBallot; ++i) {
                if (ICases(m.power).feeOf(motion, _holders[i]) != 0) ICases(m.power).collect(motion, _holders[i]);
            }
        }
    }

    /// The chain makes no block for a day.
    function halt() external {
        skip(1 days);
    }

    function pass(uint8 time) external {
        skip(time % 3 == 0 ? 2 days : time % 3);
        vm.roll(vm.getBlockNumber() + 1);
    }
}
