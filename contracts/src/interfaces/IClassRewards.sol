// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @notice An era's SPON and members, by class: base, GPU, VPN, rent.
struct ClassPots {
    uint128[4] tokens;
    uint32[4] members;
}

/// @notice A provider in the distributor. Amounts in wei of SPON.
struct ClassStanding {
    uint32 era; // that it has entered and not claimed; 0 for none
    uint8 classes; // of that era, a bit for each
    uint112 vpnCredit; // the most that it can still get in the class VPN
    uint112 rentCredit;
}

/// @title  ClassRewards: shares a budget 60/20/10/10 among base, GPU, VPN and rent, equally within each (ST-12)
/// @notice It mints nothing and has no role: it pays from the SPON that is sent to it. See docs/concepts/rewards.md.
///         Invariant: its balance ≥ `reserved`, and a provider gets at most half of its fees in the last two classes.
interface IClassRewards {
    event BudgetSet(uint256 perEra);
    event ExitNamed(address indexed exit, uint256 indexed provider);
    event FeesCounted(uint256 indexed provider, uint256 vpnCredit, uint256 rentCredit);
    event ClassesEntered(uint256 indexed provider, uint256 indexed era, uint256 classes);
    event ClassesPaid(uint256 indexed provider, uint256 indexed era, uint256[4] tokens);

    /// Its record of the latest closed era is not applied, is of trust tier 7, or misses its tier.
    error ClassRewards_NotEligible(uint256 provider, uint256 era);
    error ClassRewards_NotItsExit(address exit, uint256 provider);
    error ClassRewards_NotFunded();
    error ClassRewards_Reserved(uint256 free);

    /// @notice Governance only: for eras that nobody has entered yet.
    function setBudget(uint96 perEra) external;
    /// @notice Governance only: takes back SPON that no era has.
    function withdraw(address to, uint256 tokens) external;

    /// @notice The caller's fees in UsageBook count for this provider's class VPN.
    function nameProvider(uint256 provider) external;
    /// @notice Anyone may call. Collects for the foundation the fees of the provider and of its exit, and adds half
    ///         their value to its credits. Rent counts from the second call on, and only while eras mint nothing for
    ///         providers: their rewards return the fees already. Fees count once, whoever has collected them.
    /// @param exit zero for none
    function countFees(uint256 provider, address exit, uint256 token) external;
    /// @notice Anyone may call. Enters the provider in the classes of the latest closed era, after it has claimed the
    ///         one before. GPU needs an attestation, VPN and rent a credit. A second call changes nothing.
    function enter(uint256 provider) external;
    /// @notice Anyone may call. Pays the entered era to the provider's payout address, once a later one is closed.
    function claim(uint256 provider) external;
    /// @notice Makes several of these calls, all or none.
    function multicall(bytes[] calldata calls) external returns (bytes[] memory results);

    function perEra() external view returns (uint96);
    /// @return wei that belong to eras, or are carried over
    function reserved() external view returns (uint256);
    function providerOf(address exit) external view returns (uint256);
    function potsOf(uint256 era) external view returns (ClassPots memory);
    function standingOf(uint256 provider) external view returns (ClassStanding memory);
}
