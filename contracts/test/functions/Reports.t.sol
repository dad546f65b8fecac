// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {
    CallReport,
    CallStatus,
    FunctionCall,
    IFunctionBook as Book,
    NodeSignatures
} from "../../src/interfaces/IFunctionBook.sol";
import {FunctionBase} from "./FunctionBase.sol";

/// @title  Reports: which signatures make a result count
contract FunctionReportsTest is FunctionBase {
    FunctionCall private call;

    function setUp() public override {
        super.setUp();
        call = _request(user);
    }

    function test_SS1_aQuorumIsMoreThanTwoThirds() public {
        uint8[16] memory needed = [1, 2, 3, 3, 4, 5, 5, 6, 7, 7, 8, 9, 9, 10, 11, 11];
        terms.validators = 1;
        for (uint256 size = 1; size <= 16; ++size) {
            _start(size);
            call = _call(_signedCalls(), 0);
            uint16 signers = uint16(((1 << needed[size - 1]) - 1) << (size - needed[size - 1]));
            assertEq(book.verify(call, _ok(), _signReport(call, _ok(), signers)), id);
            _expect(Book.FunctionBook_NoQuorum.selector);
            book.verify(call, _ok(), _signReport(call, _ok(), signers & (signers - 1)));
        }
    }

    function test_othersThanItsNodesDoNotCount() public {
        _assertRefused(_ok(), _signReport(call, _ok(), 0x13), Book.FunctionBook_NoQuorum.selector);
        NodeSignatures memory quorum = _signReport(call, _ok(), 0x13);
        quorum.signers = QUORUM;
        _assertRefused(_ok(), quorum, Book.FunctionBook_BadSignature.selector);
        bytes memory one = _signReport(call, _ok(), 1).signatures;
        quorum.signatures = bytes.concat(one, one, one);
        _assertRefused(_ok(), quorum, Book.FunctionBook_BadSignature.selector);
    }

    function test_signaturesHaveTheirExactLength() public {
        NodeSignatures memory quorum = _signReport(call, _ok(), QUORUM);
        quorum.signers = 0xf;
        _assertRefused(_ok(), quorum, Book.FunctionBook_BadSignature.selector);
        (quorum.signers, quorum.signatures) = (QUORUM, bytes.concat(quorum.signatures, hex"00"));
        _assertRefused(_ok(), quorum, Book.FunctionBook_NoQuorum.selector);
    }

    function test_everyFieldIsSigned() public {
        for (uint256 field; field < 6; ++field) {
            CallReport memory report = _ok();
            if (field == 0) report.status = CallStatus.Failed;
            if (field == 1) report.bill = 501;
            if (field == 2) report.revealed = 0x7;
            if (field == 3) report.paid = 0x7;
            if (field == 4) report.transcript = 0;
            if (field == 5) report.output = "";
            _assertRefused(report, _signReport(call, _ok(), QUORUM), Book.FunctionBook_BadSignature.selector);
        }
    }

    function test_aSignatureServesOneCallOnOneChain() public {
        _assertRefused(_ok(), _signReport(_request(user), _ok(), QUORUM), Book.FunctionBook_BadSignature.selector);
        NodeSignatures memory quorum = _signReport(call, _ok(), QUORUM);
        vm.chainId(5);
        _assertRefused(_ok(), quorum, Book.FunctionBook_BadSignature.selector);
    }

    function test_aQuorumCannotOverbillOrExpire() public {
        CallReport memory report = _ok();
        report.bill = 1001;
        _assertRefused(report, _signReport(call, report, QUORUM), Book.FunctionBook_BadReport.selector);
        (report.bill, report.status) = (0, CallStatus.Expired);
        _assertRefused(report, _signReport(call, report, QUORUM), Book.FunctionBook_BadReport.selector);
    }

    function test_anUnknownVersionHasNoQuorum() public {
        (call.version, call.time) = ("none", 0);
        CallReport memory report = _ok();
        report.bill = 0;
        _assertRefused(report, _signReport(call, report, 0), Book.FunctionBook_NoQuorum.selector);
    }

    function test_verify_onlyInTheTimeOfTheVersion() public {
        uint64 start = call.time;
        _assertOutside(start - 1);
        _assertOutside(start + 1);
        _start(4);
        skip(1 days);
        _assertOutside(start + DELAY + 1);
        call.time = start + DELAY;
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));

        call.version = _publish(nodeLeases);
        _join(call.version, 0, 3);
        skip(DELAY);
        _assertOutside(uint64(vm.getBlockTimestamp()));
    }

    function _assertOutside(uint64 time) private {
        call.time = time;
        _expect(Book.FunctionBook_WrongVersion.selector);
        book.verify(call, _ok(), _signReport(call, _ok(), QUORUM));
    }

    function _assertRefused(CallReport memory report, NodeSignatures memory quorum, bytes4 reason) private {
        _expect(reason);
        book.fulfil(call, report, quorum);
        _expect(reason);
        book.verify(call, report, quorum);
    }
}
