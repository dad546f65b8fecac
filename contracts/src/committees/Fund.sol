// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";

import {Case, CaseKind, IFund} from "../interfaces/ICases.sol";
import {SPON} from "../token/SPON.sol";
import {Cases} from "./Cases.sol";
import {Pool} from "./Pool.sol";

/// @title  Fund: insurance (SS-11), and network support with its bounties (SS-15)
/// @notice See IFund.
contract Fund is IFund, Cases, Pool {
    using SafeERC20 for SPON;

    constructor(Wiring memory w, uint96 limit_) Cases(w) Pool(w.token, limit_, 30 days) {}

    /// @inheritdoc IFund
    function claim(address payee, uint96 tokens, bytes32 purpose, string calldata evidence) external returns (uint256) {
        if (payee == address(0)) revert Cases_UnknownSubject(0);
        return _file(CaseKind.Payment, bytes32(uint256(uint160(payee))), purpose, tokens, evidence);
    }

    function _uphold(Case storage c) internal override returns (uint256 tokens) {
        tokens = _spend(c.amount);
        TOKEN.safeTransfer(address(uint160(uint256(c.subject))), tokens);
    }

    function _owed() internal view override returns (uint256) {
        return held;
    }
}
