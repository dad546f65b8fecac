// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAppMining} from "../../src/interfaces/IAppMining.sol";
import {IArbiter} from "../../src/interfaces/IArbiter.sol";
import {ICommittees, MotionState} from "../../src/interfaces/ICommittees.sol";
import {Built} from "../Built.sol";
import {FunctionBase} from "../functions/FunctionBase.sol";

/// @title  CommitteeBase: four committees, in each of which Ann has 60 and Bob 40 units of 10,000 SPON
abstract contract CommitteeBase is FunctionBase {
    uint256 internal constant DEPOSIT = 100e18;
    uint256 internal constant LIMIT = 1000e18;
    uint256 internal constant UNIT = 10_000e18;
    uint32 internal constant WAIT = 1 days;

    address internal ann = makeAddr("ann");
    address internal bob = makeAddr("bob");
    address internal guardian = makeAddr("guardian");
    ICommittees internal committees;
    /// Of the committees 1 to 4.
    address internal insurance;
    address internal complaints;
    address internal flags;
    IAppMining internal mining;

    function setUp() public virtual override {
        super.setUp();
        deployCodeTo(
            "out/Arbiter.sol/Arbiter.json", abi.encode(manager, leases, staking, registry, 0, clock, 2000), arbiter
        );
        address office = Built.make("Guardian", abi.encode(manager, tokens, registry, guardian, arbiter));
        mining = IAppMining(vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + 4));
        committees = ICommittees(Built.make("Committees", abi.encode(manager, spon, office, new bytes32[](0), mining)));
        insurance = vm.computeCreateAddress(address(this), vm.getNonce(address(this)));
        bytes memory cases = abi.encode(manager, spon, committees, insurance, DEPOSIT);
        assertEq(Built.make("Fund", bytes.concat(cases, abi.encode(LIMIT))), insurance);
        complaints = Built.make("Complaints", bytes.concat(cases, abi.encode(book, registry, arbiter, staking)));
        flags = Built.make("FunctionFlags", bytes.concat(cases, abi.encode(book, registry)));
        assertEq(Built.make("AppMining", abi.encode(manager, spon, committees, book, LIMIT)), address(mining));
        vm.prank(governor);
        IArbiter(arbiter).appoint(complaints);
        address[4] memory powers = [insurance, complaints, flags, address(mining)];
        for (uint32 i = 1; i <= 4; ++i) {
            committees.found("name");
            vm.prank(governor);
            committees.setPower(powers[i - 1], i, WAIT);
            _delegate(ann, i, 60 * UNIT);
            _delegate(bob, i, 40 * UNIT);
            spon.approve(powers[i - 1], type(uint256).max);
        }
        _mintSpon(address(this), 100 * DEPOSIT);
        skip(1);
    }

    function _mintSpon(address to, uint256 amount) internal {
        vm.prank(governor);
        spon.mint(to, amount);
    }

    function _delegate(address account, uint256 committee, uint256 amount) internal {
        _mintSpon(account, amount);
        vm.startPrank(account);
        spon.approve(address(committees), amount);
        committees.delegate(committee, amount);
        vm.stopPrank();
    }

    function _vote(address voter, uint256 motion, bool support) internal {
        vm.prank(voter);
        committees.vote(motion, support);
    }

    function _assertState(uint256 motion, MotionState state) internal view {
        assertEq(uint8(committees.motionOf(motion).state), uint8(state));
    }
}
