// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IAccessManaged} from "@openzeppelin/contracts/access/manager/IAccessManaged.sol";
import {IAccessManager} from "@openzeppelin/contracts/access/manager/IAccessManager.sol";

/// @title  Successions: a market's governance names the next market, which gets the authority over SPON after a notice
/// @notice One contract serves all markets of a chain, and anybody can deploy it. Its CREATE2 address proves its code, so
///         programs find it without an address book, and no deployer's key is involved. For the same reason this code
///         must never change. A market is identified by its AccessManager, and each record acts on that manager alone.
contract Successions {
    struct Successor {
        address deployer; // names the next market
        address authority; // the next market's AccessManager
        address token; // SPON
        // The former market's RewardRules, or zero. They pass too, since they decide what its EraManager mints.
        address rewardRules;
    }

    struct Succession {
        Successor successor;
        uint64 from; // unix seconds at which the notice ends; 0 without a successor
        bool isHandedOver;
    }

    event SuccessorNamed(IAccessManager indexed market, Successor successor, uint256 from);
    event SuccessorWithdrawn(IAccessManager indexed market);
    event HandedOver(IAccessManager indexed market, address indexed authority);

    error Successions_NotGovernance(address caller);
    error Successions_ShortNotice(uint256 minimum);
    error Successions_BadAuthority(address authority);
    error Successions_NoSuccessor();
    error Successions_TooEarly(uint256 from);
    error Successions_HandedOver();

    /// @notice The shortest notice, in seconds.
    uint256 public constant MIN_NOTICE = 14 days;
    uint64 private constant ADMIN_ROLE = 0;

    mapping(IAccessManager market => Succession) private _successions;

    /// @notice The market's governance only. It replaces an earlier successor, and the notice begins anew. Governance
    ///         also has to give this contract the administrator's role. Then the handover needs no second vote, for
    ///         which too few stakers might be left.
    /// @param notice seconds
    function name(IAccessManager market, Successor calldata successor, uint32 notice) external {
        _requireGovernance(market);
        if (notice < MIN_NOTICE) revert Successions_ShortNotice(MIN_NOTICE);
        if (successor.authority == address(market) || successor.authority.code.length == 0) {
            revert Successions_BadAuthority(successor.authority);
        }
        // forge-lint: disable-next-line(unsafe-typecast)
        uint64 from = uint64(block.timestamp) + notice;
        _successions[market] = Succession(successor, from, false);
        emit SuccessorNamed(market, successor, from);
    }

    /// @notice The market's governance only, until the handover. This contract gives up its role.
    function withdraw(IAccessManager market) external {
        _requireGovernance(market);
        if (_successions[market].from == 0) revert Successions_NoSuccessor();
        delete _successions[market];
        emit SuccessorWithdrawn(market);
        market.renounceRole(ADMIN_ROLE, address(this));
    }

    /// @notice Anybody, after the notice. This contract gives up its role, and the record is final, so whoever takes
    ///         over the governance of an emptied market cannot send its last users elsewhere.
    function handOver(IAccessManager market) external {
        Succession storage succession = _successions[market];
        if (succession.from == 0) revert Successions_NoSuccessor();
        if (succession.isHandedOver) revert Successions_HandedOver();
        if (block.timestamp < succession.from) revert Successions_TooEarly(succession.from);
        succession.isHandedOver = true;
        Successor memory successor = succession.successor;
        emit HandedOver(market, successor.authority);
        _pass(market, successor.token, successor.authority);
        if (successor.rewardRules != address(0)) _pass(market, successor.rewardRules, successor.authority);
        market.renounceRole(ADMIN_ROLE, address(this));
    }

    function successionOf(IAccessManager market) external view returns (Succession memory) {
        return _successions[market];
    }

    /// @dev Governance may have passed a contract by itself.
    function _pass(IAccessManager market, address managed, address authority) private {
        if (IAccessManaged(managed).authority() != authority) market.updateAuthority(managed, authority);
    }

    function _requireGovernance(IAccessManager market) private view {
        (bool governs,) = market.canCall(msg.sender, address(this), msg.sig);
        if (!governs) revert Successions_NotGovernance(msg.sender);
        if (_successions[market].isHandedOver) revert Successions_HandedOver();
    }
}
