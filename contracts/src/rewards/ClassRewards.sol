// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Multicall} from "@openzeppelin/contracts/utils/Multicall.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ClassPots, ClassStanding, IClassRewards} from "../interfaces/IClassRewards.sol";
import {EraSummary, IEraManager, TierProgress} from "../interfaces/IEraManager.sol";
import {IEscrow, PROVIDER_IDS} from "../interfaces/IEscrow.sol";
import {IPaymentTokens} from "../interfaces/IPaymentTokens.sol";
import {IRewardRules} from "../interfaces/IRewardRules.sol";
import {TokenWord} from "../lib/TokenWord.sol";
import {EraClock} from "../staking/EraClock.sol";
import {Eras} from "../staking/Eras.sol";

/// @title  ClassRewards: the optional distributor of ST-12
/// @notice See IClassRewards.
contract ClassRewards is IClassRewards, Eras, AccessManaged, Multicall {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    uint256 private constant GPU = 1;
    uint256 private constant VPN = 2;
    uint256 private constant RENT = 3;
    uint256 private constant CLASSES = 4;
    /// The GPU tier in attributes (layout in Types.sol).
    uint256 private constant GPU_BITS = 0xf0;
    uint256 private constant WORST_TRUST_TIER = 7;
    uint256 private constant MAX_CARRIED_BUDGETS = 7;
    /// Each costs gas to check.
    uint256 private constant MAX_UNCOUNTED_ERAS = 7;
    /// Buying from oneself loses even if governance has SPON's price too low by less than this factor.
    uint256 private constant FEE_DIVISOR = 2;

    IERC20 private immutable TOKEN;
    IEscrow private immutable ESCROW;
    IPaymentTokens private immutable PRICES;
    IRewardRules private immutable RULES;
    IEraManager private immutable ERAS;

    /// @inheritdoc IClassRewards
    uint96 public perEra = 60_480e18 / 7;
    /// The latest era that has pots.
    uint32 private _opened;
    /// @inheritdoc IClassRewards
    uint256 public reserved;
    /// @inheritdoc IClassRewards
    mapping(address exit => uint256) public providerOf;
    mapping(uint256 era => ClassPots) private _pots;
    mapping(uint256 provider => ClassStanding) private _standings;
    /// The era of the last count, plus one.
    mapping(uint256 provider => mapping(uint256 token => uint256)) private _countedIn;
    /// The payee's total fees at its last count. Anybody can collect fees, so the uncollected ones are no measure.
    mapping(uint256 payee => mapping(uint256 token => uint256)) private _countedFees;

    constructor(
        address authority,
        EraClock clock,
        IEscrow escrow,
        IPaymentTokens prices,
        IRewardRules rules,
        IEraManager eras
    ) Eras(clock) AccessManaged(authority) {
        (TOKEN, ESCROW, PRICES, RULES, ERAS) = (IERC20(prices.assetOf(0)), escrow, prices, rules, eras);
    }

    /// @inheritdoc IClassRewards
    function setBudget(uint96 perEra_) external restricted {
        perEra = perEra_;
        emit BudgetSet(perEra_);
    }

    /// @inheritdoc IClassRewards
    function withdraw(address to, uint256 tokens) external restricted {
        if (tokens > _free()) revert ClassRewards_Reserved(_free());
        TOKEN.safeTransfer(to, tokens);
    }

    /// @inheritdoc IClassRewards
    function nameProvider(uint256 provider) external {
        providerOf[msg.sender] = provider;
        emit ExitNamed(msg.sender, provider);
    }

    /// @inheritdoc IClassRewards
    function countFees(uint256 provider, address exit, uint256 token) external {
        // Other payees are addresses, and a provider of 0 would fit every exit that has named none.
        if (provider == 0 || provider >= PROVIDER_IDS || (exit != address(0) && providerOf[exit] != provider)) {
            revert ClassRewards_NotItsExit(exit, provider);
        }
        uint256[] memory payees = new uint256[](2);
        payees[0] = uint160(exit);
        payees[1] = provider;
        // slither-disable-next-line unused-return
        ESCROW.collectFees(payees, token);
        // A disabled token may have lost its value. Its fees wait, or a rival could erase them during a pause.
        if (!TokenWord.isEnabled(PRICES.tokenWord(token))) return;
        uint112 vpn = _countNewFees(uint160(exit), token);
        uint112 rent = _countNewFees(provider, token);
        if (!_rentCountsSince(_countedIn[provider][token])) rent = 0;
        _countedIn[provider][token] = _era() + 1;
        ClassStanding storage s = _standings[provider];
        (s.vpnCredit, s.rentCredit) = (s.vpnCredit + vpn, s.rentCredit + rent);
        emit FeesCounted(provider, vpn, rent);
    }

    /// @inheritdoc IClassRewards
    function enter(uint256 provider) external {
        claim(provider);
        (ClassStanding storage s, uint32 era) = (_standings[provider], _closedEra());
        TierProgress memory progress = ERAS.providerProgress(provider);
        if (era == 0 || progress.era != era || progress.tier >= WORST_TRUST_TIER || progress.below != 0) {
            revert ClassRewards_NotEligible(provider, era);
        }
        if (s.era == era) return;
        if (_opened != era) _open(era);
        bool[CLASSES] memory isIn =
            [true, RULES.attested(provider) & GPU_BITS != 0, s.vpnCredit != 0, s.rentCredit != 0];
        uint256 classes;
        for (uint256 class; class < CLASSES; ++class) {
            if (!isIn[class]) continue;
            classes |= 2 ** class;
            ++_pots[era].members[class];
        }
        (s.era, s.classes) = (era, classes.toUint8());
        emit ClassesEntered(provider, era, classes);
    }

    /// @inheritdoc IClassRewards
    function claim(uint256 provider) public {
        ClassStanding storage s = _standings[provider];
        (uint32 era, uint256 classes) = (s.era, s.classes);
        if (era == 0 || era >= _closedEra()) return;
        ClassPots storage pots = _pots[era];
        uint256[CLASSES] memory paid;
        for (uint256 class; class < CLASSES; ++class) {
            if (classes & 2 ** class != 0) paid[class] = pots.tokens[class] / pots.members[class];
        }
        // What a share has above the credit becomes free again.
        reserved -= _sum(paid);
        (paid[VPN], paid[RENT]) = (Math.min(paid[VPN], s.vpnCredit), Math.min(paid[RENT], s.rentCredit));
        _standings[provider] =
            ClassStanding(0, 0, s.vpnCredit - paid[VPN].toUint112(), s.rentCredit - paid[RENT].toUint112());
        emit ClassesPaid(provider, era, paid);
        TOKEN.safeTransfer(ESCROW.payoutOf(provider), _sum(paid));
    }

    /// @inheritdoc IClassRewards
    function multicall(bytes[] calldata calls) public override(IClassRewards, Multicall) returns (bytes[] memory) {
        return super.multicall(calls);
    }

    /// @inheritdoc IClassRewards
    function potsOf(uint256 era) external view returns (ClassPots memory) {
        return _pots[era];
    }

    /// @inheritdoc IClassRewards
    function standingOf(uint256 provider) external view returns (ClassStanding memory) {
        return _standings[provider];
    }

    /// @dev A class that had no member in the era before keeps its tokens; of the others the remainder is freed.
    function _open(uint32 era) private {
        ClassPots storage before = _pots[_opened];
        uint256[CLASSES] memory percent = [uint256(60), 20, 10, 10];
        uint256 budget = Math.min(perEra, _free());
        uint256 held = reserved;
        for (uint256 class; class < CLASSES; ++class) {
            (uint256 tokens, uint256 members) = (before.tokens[class], before.members[class]);
            uint256 left = members == 0 ? tokens : tokens % members;
            uint256 carried = members == 0 ? Math.min(left, MAX_CARRIED_BUDGETS * perEra * percent[class] / 100) : 0;
            uint256 pot = carried + budget * percent[class] / 100;
            _pots[era].tokens[class] = pot.toUint128();
            held = held - left + pot;
        }
        if (held == 0) revert ClassRewards_NotFunded();
        (_opened, reserved) = (era, held);
    }

    /// @return credit for the payee's fees that were not counted before, in wei of SPON
    function _countNewFees(uint256 payee, uint256 token) private returns (uint112 credit) {
        if (payee == 0) return 0;
        uint256 fee = ESCROW.totalFeesOf(payee, token) - _countedFees[payee][token];
        _countedFees[payee][token] += fee;
        uint256 paidIn = PRICES.tokenWord(token);
        uint256 spon = PRICES.tokenWord(0);
        uint256 divisor = TokenWord.price(spon) * 10 ** TokenWord.decimals(paidIn) * FEE_DIVISOR;
        return Math.mulDiv(fee, TokenWord.price(paidIn) * 1e18, divisor).toUint112();
    }

    /// @dev Whether no era since the last count has minted for providers.
    function _rentCountsSince(uint256 countedIn) private view returns (bool) {
        if (countedIn == 0 || countedIn + MAX_UNCOUNTED_ERAS <= _era()) return false;
        for (uint256 era = countedIn - 1; era <= _era(); ++era) {
            uint16[4] memory split = RULES.splitAt(era);
            if (RULES.emissionAt(era) != 0 && split[0] + split[1] != 0) return false;
        }
        return true;
    }

    function _closedEra() private view returns (uint32) {
        // slither-disable-next-line unused-return
        (EraSummary memory summary,,,) = ERAS.latest();
        return summary.era;
    }

    function _free() private view returns (uint256) {
        return TOKEN.balanceOf(address(this)) - reserved;
    }

    function _sum(uint256[CLASSES] memory tokens) private pure returns (uint256) {
        return tokens[0] + tokens[GPU] + tokens[VPN] + tokens[RENT];
    }
}
