// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {
    BACKING_PERIOD,
    CallKind,
    CallReport,
    CallStatus,
    FunctionCall,
    IFunctionBook,
    IFunctionReceiver,
    MAX_CALL_BYTES,
    NodeSignatures
} from "../interfaces/IFunctionBook.sol";
import {IGasMeter} from "../interfaces/IGasMeter.sol";
import {BP} from "../lib/Bill.sol";
import {Budgets} from "./Budgets.sol";
import {CalldataFloor} from "./CalldataFloor.sol";
import {FunctionSignatures} from "./FunctionSignatures.sol";
import {Nodes} from "./Nodes.sol";

/// @title  Calls: the calls of FunctionBook that end in a transaction
/// @dev Calls and reports are decoded into memory, which needs less code; the book is near the limit of 24,576 bytes.
abstract contract Calls is Budgets, Nodes, CalldataFloor {
    using SafeCast for uint256;

    bytes32 private constant REPORT_TYPE = keccak256(
        "Report(bytes32 call,uint8 status,bytes32 output,uint128 bill,uint16 revealed,uint16 paid,bytes32 transcript)"
    );
    /// @dev For a byte of the output in the event.
    uint256 private constant EVENT_BYTE_GAS = 9;
    /// @dev A transaction's data counts in units: one for a zero, and four for any other byte.
    uint256 private constant DATA_UNIT_GAS = 4;
    /// @dev Enough to start the callback, and to end the call after one that has burnt all its gas.
    uint256 private constant FINISH_GAS = 120_000;

    /// @dev For a request's id, that it is open. For the hash of a function and a trigger's nonce, that it is delivered.
    ///      The lowest bit says that, and the bits above it have a request's reserve.
    mapping(bytes32 => uint256) private _marks;

    /// @inheritdoc IFunctionBook
    // slither-disable-next-line reentrancy-no-eth
    function request(bytes32 id, address payer, bytes32 pinned, bytes calldata input) external returns (bytes32 call) {
        FunctionRecord storage f = _functions[id];
        bytes32 version = _advance(f);
        if (version == 0 || (pinned != 0 && pinned != version)) revert FunctionBook_WrongVersion(version);
        if (input.length > MAX_CALL_BYTES) revert FunctionBook_TooLong(input.length);
        VersionRecord storage v = _versions[version];
        if (v.terms.allowedOnly && !isAllowed[id][msg.sender]) revert FunctionBook_NotAllowed(msg.sender);

        BudgetRecord storage b = _budgets[_budgetId(id, payer, msg.sender, CallKind.Request)];
        uint96 price = v.maxPrice;
        if (v.isMetered) price -= _ask(IGasMeter.spareCap.selector, version).toUint96();
        if (b.closesAt != 0) revert FunctionBook_Closing();
        _take(b, price);
        if (price > b.priceLimit) revert FunctionBook_PriceAboveLimit(price, b.priceLimit);
        b.reserved += price;

        bytes32 hash = keccak256(input);
        uint256 count = (uint256(f.log) + 1) & type(uint48).max;
        f.log = keccak256(abi.encode(f.log, hash, block.timestamp)) << 48 | bytes32(count);
        FunctionCall memory details =
            FunctionCall(version, payer, msg.sender, CallKind.Request, _now(), b.epoch, f.log, hash);
        call = keccak256(abi.encode(details));
        _marks[call] = uint256(price) << 1 | 1;
        emit Requested(id, call, details, input);
    }

    /// @inheritdoc IFunctionBook
    function post(bytes32 id, bytes32 call, bytes calldata messages) external {
        emit Posted(id, call, messages);
    }

    /// @inheritdoc IFunctionBook
    function fulfil(FunctionCall memory call, CallReport memory report, NodeSignatures calldata quorum) external {
        uint256 gasBefore = gasleft();
        // Only data that the sender cannot lengthen is repaid. Its lengths are far from an overflow.
        unchecked {
            gasBefore += quorum.signatures.length * 4 * DATA_UNIT_GAS;
        }
        (bytes32 callId, VersionRecord storage v) = _requireReport(call, report, quorum);
        if (report.output.length > MAX_CALL_BYTES) revert FunctionBook_TooLong(report.output.length);
        // `settle` pays for it.
        if (call.kind == CallKind.Trigger && report.status == CallStatus.Ok && report.output.length == 0) {
            revert FunctionBook_BadReport();
        }
        uint256 deadline = uint256(call.time) + v.terms.timeout;
        if (block.timestamp > deadline) revert FunctionBook_TooLate(deadline);
        _renewBacking(v);
        _finish(call, callId, v, report, gasBefore);
    }

    /// @inheritdoc IFunctionBook
    function expire(FunctionCall memory call) external {
        uint256 gasBefore = gasleft();
        (bytes32 callId, VersionRecord storage v) = (_idOf(call), _versions[call.version]);
        if (call.kind != CallKind.Request) revert FunctionBook_NotOpen(callId);
        // The time has 64 bits, and the timeout has 16.
        unchecked {
            uint256 expiresAt = uint256(call.time) + v.terms.timeout + 1;
            if (block.timestamp < expiresAt) revert FunctionBook_TooEarly(expiresAt);
        }
        _finish(call, callId, v, CallReport(CallStatus.Expired, 0, 0, 0, 0, ""), gasBefore);
    }

    /// @inheritdoc IFunctionBook
    function verify(FunctionCall memory call, CallReport memory report, NodeSignatures calldata quorum)
        external
        view
        returns (bytes32)
    {
        (, VersionRecord storage v) = _requireReport(call, report, quorum);
        _requireCurrentAt(call.version, call.time);
        // An owner who dislikes a result cannot void it at once by closing the leases.
        _requireBacking(v, BACKING_PERIOD, v.terms.minStake);
        return v.id;
    }

    /// @inheritdoc IFunctionBook
    function isOpen(FunctionCall memory call) external view returns (bool) {
        return call.kind == CallKind.Trigger ? _marks[_triggerKey(call)] == 0 : _marks[_idOf(call)] != 0;
    }

    /// @inheritdoc IFunctionBook
    function reserveOf(bytes32 call) external view returns (uint256) {
        return _marks[call] >> 1;
    }

    function _requireQuorum(VersionRecord storage v, bytes32 structHash, NodeSignatures calldata quorum) internal view {
        bytes32 digest = FunctionSignatures.digest(address(this), structHash);
        (uint256 size, uint256 signers, bytes calldata signatures) = (v.size, quorum.signers, quorum.signatures);
        uint256 end;
        // There are at most 16 nodes.
        unchecked {
            for (uint256 i; i < size; ++i) {
                if (signers >> i & 1 == 0) continue;
                end += 65;
                if (
                    end > signatures.length
                        || !FunctionSignatures.isBy(v.nodes[i].key, digest, signatures[end - 65:end])
                ) {
                    revert FunctionBook_BadSignature();
                }
            }
            if (end / 65 * 3 <= size * 2 || end != signatures.length) revert FunctionBook_NoQuorum();
        }
    }

    /// @return what the budget owes for this payment to nodes
    function _addOwnerFee(VersionRecord storage v, uint256 forNodes) internal returns (uint96) {
        uint96 fee;
        // The payment has 96 bits, and the rate of the fee has 32.
        unchecked {
            fee = (forNodes * v.terms.ownerFee / BP).toUint96();
        }
        if (fee != 0) _functions[v.id].earned += fee;
        return (forNodes + fee).toUint96();
    }

    function _budgetIdOf(FunctionCall memory call) internal view returns (bytes32) {
        return _budgetId(_versions[call.version].id, call.payer, call.caller, call.kind);
    }

    function _idOf(FunctionCall memory call) internal pure returns (bytes32) {
        return keccak256(abi.encode(call));
    }

    function _requireReport(FunctionCall memory call, CallReport memory r, NodeSignatures calldata quorum)
        private
        view
        returns (bytes32 callId, VersionRecord storage v)
    {
        (callId, v) = (_idOf(call), _versions[call.version]);
        if (r.status == CallStatus.Expired || r.bill > v.terms.maxBill) revert FunctionBook_BadReport();
        bytes32 output = keccak256(r.output);
        _requireQuorum(
            v,
            keccak256(abi.encode(REPORT_TYPE, callId, r.status, output, r.bill, r.revealed, r.paid, r.transcript)),
            quorum
        );
    }

    /// @dev Marks the call as ended. A request's reserve returns to the balance, unless it was withdrawn.
    function _closeCall(FunctionCall memory call, bytes32 callId, VersionRecord storage v)
        private
        returns (BudgetRecord storage b, uint96 maxPrice)
    {
        bytes32 budget = _budgetIdOf(call);
        b = _budgets[budget];
        if (call.kind == CallKind.Request) {
            uint256 mark = _marks[callId];
            // forge-lint: disable-next-line(unsafe-typecast)
            maxPrice = uint96(mark >> 1);
            if (mark == 0) revert FunctionBook_NotOpen(callId);
            delete _marks[callId];
            if (call.epoch == b.epoch) (b.reserved, b.balance) = (b.reserved - maxPrice, b.balance + maxPrice);
            return (b, maxPrice);
        }
        bytes32 key = _triggerKey(call);
        if (budget != _triggerBudget(v.id) || call.epoch != b.epoch || _marks[key] != 0) {
            revert FunctionBook_NotOpen(callId);
        }
        _requireCurrentAt(call.version, call.time);
        _marks[key] = 1;
        maxPrice = v.maxPrice;
    }

    /// @dev The validators are neighbours, beginning with the node that the call's id draws.
    function _payNodes(VersionRecord storage v, bytes32 callId, CallReport memory report) private returns (uint96) {
        (uint256 size, uint256 paid, uint256 bill) = (v.size, report.paid, report.bill);
        uint256 share = v.terms.validationShare;
        uint256 total;
        // No sum exceeds the version's highest price, which has 96 bits.
        unchecked {
            // slither-disable-next-line weak-prng
            uint256 validators = ((1 << v.terms.validators) - 1) << (uint256(callId) % size);
            validators |= validators >> size;
            for (uint256 i; i < size; ++i) {
                if (paid >> i & 1 == 0) continue;
                uint256 amount = bill + (validators >> i & 1) * share;
                // forge-lint: disable-next-line(unsafe-typecast)
                _earn(v.nodes[i], uint96(amount));
                total += amount;
            }
        }
        return _addOwnerFee(v, total);
    }

    /// @dev Pays, calls back, and repays gas. The money for gas is held meanwhile, since the callback may use the budget.
    // slither-disable-next-line reentrancy-no-eth
    function _finish(
        FunctionCall memory call,
        bytes32 callId,
        VersionRecord storage v,
        CallReport memory report,
        uint256 gasBefore
    ) private {
        (BudgetRecord storage b, uint96 maxPrice) = _closeCall(call, callId, v);
        uint96 price = _payNodes(v, callId, report);
        _take(b, price);
        // The highest price includes all work, no more is repaid than is held, and no gas price has 128 bits.
        unchecked {
            uint96 held = call.epoch == b.epoch ? _least(b.balance, _least(maxPrice - price, v.terms.gasCap)) : 0;
            b.balance -= held;
            uint256 outputUnits = report.output.length + 3 * _countNonZeros(report.output);
            gasBefore += outputUnits * DATA_UNIT_GAS + report.output.length * EVENT_BYTE_GAS;
            uint256 floorGas = _floorGas(report.output.length, outputUnits, v.size);
            // A feed may need any gas, so it is read before that of the callback is checked.
            uint256 priceOfGas =
                v.isMetered ? _ask(IGasMeter.priceOfGas.selector, call.version) : tx.gasprice * v.terms.gasRate;
            bool delivered = _callBack(call, callId, v, report);
            uint96 repaid = _repaySender(v, gasBefore, floorGas, priceOfGas, held);
            _give(b, held - repaid);
            emit CallEnded(v.id, callId, call.version, report, uint256(price) + repaid, delivered);
        }
    }

    /// @param priceOfGas for 1e18 gas
    function _repaySender(VersionRecord storage v, uint256 gasBefore, uint256 floorGas, uint256 priceOfGas, uint96 held)
        private
        returns (uint96 repaid)
    {
        for (uint256 i; i < v.size; ++i) {
            if (v.nodes[i].key != msg.sender) continue;
            // The result is limited, so even an overflow would do no harm.
            unchecked {
                uint256 used = Math.max(gasBefore - gasleft(), floorGas) + UNMEASURED_GAS;
                repaid = _least(used * priceOfGas / 1e18, held);
            }
            _earn(v.nodes[i], repaid);
            break;
        }
    }

    /// @dev Takes 32 bytes at a time. The decoder has filled the last word with zeros.
    function _countNonZeros(bytes memory data) private pure returns (uint256 count) {
        assembly ("memory-safe") {
            let end := add(data, mload(data))
            for { let place := data } lt(place, end) {} {
                place := add(place, 32)
                let word := mload(place)
                // This gathers the bits of each byte in its lowest one.
                word := or(word, shr(4, word))
                word := or(word, shr(2, word))
                word := or(word, shr(1, word))
                let lowestBits := and(word, div(not(0), 255))
                // A number and the sum of its bytes leave the same rest of 255.
                count := add(count, mod(lowestBits, 255))
            }
        }
    }

    function _least(uint256 amount, uint96 limit) private pure returns (uint96) {
        // forge-lint: disable-next-line(unsafe-typecast)
        return amount < limit ? uint96(amount) : limit;
    }

    function _callBack(FunctionCall memory c, bytes32 callId, VersionRecord storage v, CallReport memory report)
        private
        returns (bool delivered)
    {
        bool isRequest = c.kind == CallKind.Request;
        address to = isRequest ? c.caller : v.terms.receiver;
        bytes memory data = isRequest
            ? abi.encodeCall(IFunctionReceiver.handleResult, (callId, report.status, report.output))
            : abi.encodeCall(IFunctionReceiver.handleTrigger, (v.id, callId, report.status, report.output));
        uint256 limit = v.terms.callbackGas;
        // Neither the callback nor new code at its address can make a transaction fail whose gas was estimated.
        // The limit has 32 bits.
        unchecked {
            if (gasleft() < limit * 64 / 63 + FINISH_GAS) revert FunctionBook_GasTooLow();
        }
        // What the callback returns is not copied, since that would cost the sender gas.
        assembly ("memory-safe") {
            delivered := call(limit, to, 0, add(data, 32), mload(data), 0, 0)
        }
    }

    /// @dev The same in every version.
    function _triggerKey(FunctionCall memory call) private view returns (bytes32) {
        return keccak256(abi.encode(_versions[call.version].id, call.nonce));
    }
}
