// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {CallReport, FunctionCall, IFunctionBook} from "../../src/interfaces/IFunctionBook.sol";
import {NATIVE_TOKEN} from "../../src/interfaces/IPriceFeeds.sol";
import {FunctionBase} from "../functions/FunctionBase.sol";
import {Judged} from "../market/Judged.sol";
import {MarketBase} from "../market/MarketBase.sol";

/// @title  FunctionGas: gas of trusted functions as whole transactions, and what a node is repaid of it
/// @notice Runs isolated, like GasTest; stored in snapshots/functions.json. The nodes and the owner have earned before.
/// forge-config: default.isolate = true
contract FunctionGas is Judged, FunctionBase {
    /// The most that a node is repaid above its cost.
    uint256 private constant SURPLUS = 10_000;

    address private client = makeAddr("client");
    uint16 private signers;
    CallReport private report;

    function setUp() public override(MarketBase, FunctionBase) {
        super.setUp();
        _deployArbiter();
        _priceGasByTheClock(address(book));
        _priceGasByTheClock(book.gasMeter());
        vm.etch(client, hex"00");
        terms.receiver = client;
        _fund(_requests(client), FUNDS);
        _warmUp(4);
    }

    function test_request() public {
        vm.prank(client);
        book.request(id, payer, 0, abi.encode(OUTPUT));
        assertLe(vm.snapshotGasLastCall("functions", "request"), 85_000);
    }

    function test_fulfil() public {
        terms.ownerFee = 0;
        _warmUp(4);
        _send(_request(client));
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_4"), 110_000);
        _warmUp(10);
        _send(_request(client));
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_10"), 150_000);
    }

    /// The fee is another slot to write. The bound has 1,000 gas for the fewer optimiser runs that keep the code small.
    function test_fulfilWithAnOwnerFee() public {
        _warmUp(10);
        _send(_request(client));
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_10_with_owner_fee"), 156_000);
    }

    function test_aMeteredCall() public {
        _meterByAFeed(4);
        _send(_request(client));
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_4_metered"), 110_000);
        vm.prank(client);
        book.request(id, payer, 0, abi.encode(OUTPUT));
        assertLe(vm.snapshotGasLastCall("functions", "request_metered"), 85_000);
        skip(10 minutes);
        _send(_request(client));
        // `report_gas` of iono-functions expects this much without a callback.
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_4_reading_the_feed"), 140_000);
    }

    function test_byAFeedANodeGainsAndAPayerPaysAtMostAQuarterMore() public {
        for (uint256 size = 1; size <= 10; size += 3) {
            _meterByAFeed(size);
            _assertFair(_request(client));
            _assertFair(_call(_triggers(), keccak256(abi.encode(size))));
            report.output = abi.encode(client, OUTPUT, 1, 2, 3, 4, 5, 6);
            _assertFair(_call(_triggers(), keccak256(abi.encode(size, 1))));
            skip(1 days);
            _assertFair(_request(client));
        }
    }

    function test_anOutputIsBilledByWhatItsBytesCost() public {
        _meterByAFeed(4);
        uint256[4] memory words = [0, 2000e8, type(uint160).max, type(uint256).max / 255 * 128];
        for (uint256 i; i < words.length; ++i) {
            report.output = abi.encode(words[i]);
            while (report.output.length < 8192) {
                report.output = bytes.concat(report.output, report.output);
                _assertFair(_request(client));
            }
        }
    }

    /// Of 260 bytes.
    function test_post() public {
        bytes memory message = _signReport(_request(client), report, 0xf).signatures;
        vm.prank(_node(0));
        book.post(id, OUTPUT, message);
        assertLe(vm.snapshotGasLastCall("functions", "post"), 40_000);
    }

    /// The last of four.
    function test_join() public {
        terms.joinFee = 1000;
        _join(_publish(nodeLeases), 0, 4);
        assertLe(vm.snapshotGasLastCall("functions", "join"), 150_000);
    }

    function test_settle() public {
        FunctionCall memory call = _call(_signedCalls(), OUTPUT);
        _settle(call, 0, 1e6, 2e6);
        vm.prank(_node(0));
        _settle(call, 0, 2e6, 3e6);
        assertLe(vm.snapshotGasLastCall("functions", "settle"), 95_000);
    }

    function test_claim() public {
        book.claim(version, 0);
        _send(_request(client));
        vm.prank(_node(0));
        book.claim(version, 0);
        assertLe(vm.snapshotGasLastCall("functions", "claim"), 75_000);
    }

    function test_fulfilIsRepaid() public {
        for (uint256 size = 1; size <= 16; size += 3) {
            _warmUp(size);
            _assertRepaid(_request(client), SURPLUS);
            _assertRepaid(_call(_triggers(), keccak256(abi.encode(size))), SURPLUS);
            // The sender's earnings change only by the repayment.
            report.paid = ~uint16(1);
            _assertRepaid(_call(_triggers(), keccak256(abi.encode(size, 1))), SURPLUS);
        }
    }

    function test_theDailyLookAtLeasesAndStakesIsRepaid() public {
        skip(1 days);
        _assertRepaid(_request(client), SURPLUS);
        skip(1 days);
        _send(_request(client));
        // The cap on gas is twice what `report_gas` of iono-functions expects, which is 140,000 without a callback.
        assertLe(vm.snapshotGasLastCall("functions", "fulfil_4_first_of_a_day"), 170_000);
    }

    function test_aCallbackIsRepaid() public {
        vm.etch(client, hex"fe");
        _assertRepaid(_request(client), SURPLUS);
    }

    /// Its data has the least price of EIP-7623.
    function test_theLongestOutputIsRepaid() public {
        bytes memory output = abi.encode(type(uint256).max);
        while (output.length < 8192) output = bytes.concat(output, output);
        for (uint256 size = 1; size <= 4; size += 3) {
            _warmUp(size);
            report.output = output;
            _assertRepaid(_request(client), SURPLUS);
        }
    }

    function test_longOutputsAreRepaidUnderAmsterdam() public {
        _adoptAmsterdam();
        uint256[3] memory lengths = [uint256(2049), 4096, 8192];
        for (uint256 size = 1; size <= 10; size += 3) {
            _warmUp(size);
            for (uint256 i; i < lengths.length; ++i) {
                report.output = new bytes(lengths[i]);
                FunctionCall memory call = _request(client);
                uint256 before = _earned(0) + 600;
                _send(call);
                _assertNear(_earned(0) - before, _amsterdamFloor(call), SURPLUS);
            }
        }
    }

    function test_amsterdamsFloorAddsNothingToAShortOutputOrAnExpiry() public {
        _adoptAmsterdam();
        _warmUp(1);
        report.output = new bytes(128);
        FunctionCall memory call = _request(client);
        uint256 floor = _amsterdamFloor(call);
        uint256 before = _earned(0) + 600;
        _send(call);
        uint256 cost = vm.lastCallGas().gasTotalUsed;
        _assertNear(_earned(0) - before, cost > floor ? cost : floor, SURPLUS);

        _warmUp(16);
        test_expireIsRepaid();
    }

    function test_expireIsRepaid() public {
        FunctionCall memory call = _request(client);
        skip(TIMEOUT + 1);
        uint256 before = _earned(3);
        vm.prank(_node(3));
        book.expire(call);
        uint256 cost = vm.lastCallGas().gasTotalUsed;
        _assertNear(_earned(3) - before, cost, SURPLUS);
    }

    function test_paddingIsNotRepaid() public {
        (FunctionCall memory call, uint256 before) = (_request(client), _earned(0));
        report.paid = 0;
        bytes memory data = abi.encodeCall(IFunctionBook.fulfil, (call, report, _signReport(call, report, signers)));
        vm.prank(_node(0));
        (bool ok,) = address(book).call(bytes.concat(data, new bytes(50_000)));
        assertTrue(ok);
        assertLt(_gasFor(_earned(0) - before), 110_000);
    }

    /// @dev All nodes are validators, so that each paid one gets 600.
    function _warmUp(uint256 size) private {
        terms.validators = uint8(size);
        _start(size);
        signers = uint16((1 << (size * 2 / 3 + 1)) - 1);
        report = _ok();
        (report.revealed, report.paid) = (uint16((1 << size) - 1), uint16((1 << size) - 1));
        _send(_request(client));
    }

    /// @dev The book's third contract is the probe. With STOP for its code it succeeds, as it does under Amsterdam.
    function _adoptAmsterdam() private {
        address probe = vm.computeCreateAddress(address(book), 3);
        assertEq(probe.code, hex"4b00");
        vm.etch(probe, hex"00");
    }

    /// @dev Forge has Osaka's rules, so the tests compute what Amsterdam would charge (EIP-7976).
    function _amsterdamFloor(FunctionCall memory call) private view returns (uint256) {
        return 21_000 + 64 * abi.encodeCall(book.fulfil, (call, report, _signReport(call, report, signers))).length;
    }

    function _meterByAFeed(uint256 size) private {
        _setFeed(NATIVE_TOKEN, 2000e8);
        nextDefinition = METERED;
        terms.ownerFee = 0;
        _warmUp(size);
    }

    function _assertFair(FunctionCall memory call) private {
        uint256 before = _earned(0) + 600;
        _send(call);
        uint256 gas = vm.lastCallGas().gasTotalUsed;
        uint256 cost = gas * vm.getBlockTimestamp() * 2000e6 / 1e18;
        assertGe(_earned(0) - before, cost * 110 / 100, "too little");
        assertLe(_earned(0) - before, cost * 125 / 100, "too much");
    }

    function _send(FunctionCall memory call) private {
        vm.prank(_node(0));
        book.fulfil(call, report, _signReport(call, report, signers));
    }

    function _assertRepaid(FunctionCall memory call, uint256 surplus) private {
        uint256 before = _earned(0) + (report.paid & 1) * 600;
        _send(call);
        uint256 cost = vm.lastCallGas().gasTotalUsed;
        _assertNear(_earned(0) - before, cost, surplus);
    }

    function _assertNear(uint256 repaid, uint256 cost, uint256 surplus) private view {
        assertGe(_gasFor(repaid), cost, "too little");
        assertLe(_gasFor(repaid), cost + surplus, "too much");
    }

    function _gasFor(uint256 repaid) private view returns (uint256) {
        return repaid * 1e18 / terms.gasRate / vm.getBlockTimestamp();
    }

    /// @dev Isolated transactions have a gas price of zero, whatever `vm.txGasPrice` says. So the reader's GASPRICE
    ///      becomes TIMESTAMP, which costs the same and stands for 1.8 gwei.
    function _priceGasByTheClock(address reader) private {
        bytes memory code = reader.code;
        for (uint256 place; place < code.length; ++place) {
            uint8 op = uint8(code[place]);
            if (op == 0x3a) code[place] = 0x42;
            // The data of a PUSH.
            if (op >= 0x60 && op <= 0x7f) place += op - 0x5f;
        }
        vm.etch(reader, code);
    }
}
