// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  Ratings: what tenants say of providers, in stars and in marks of false ends (SP-9)
/// @notice A lease can be rated once it has paid for a minimum of time and money. A wallet appears at most once in a
///         provider's last ten ratings. A rating weighs what its lease has paid. The last ten count in full, and each
///         new one displaces its own weight of the older ones.
interface IRatings {
    event Rated(
        uint256 indexed lease, uint256 indexed provider, address indexed tenant, uint256 stars, uint256 average
    );
    event FalseEndMarked(
        uint256 indexed lease, uint256 indexed provider, address indexed owner, uint256 weightCents, uint256 until
    );

    error Ratings_NotTenant(uint256 lease, address caller);
    error Ratings_BadStars(uint256 stars);
    error Ratings_TooShort(uint256 lease, uint256 billedSeconds, uint256 minimum);
    error Ratings_TooSmall(uint256 lease, uint256 paidCents, uint256 minimumCents);
    error Ratings_AlreadyRated(uint256 lease);
    error Ratings_RecentRating(uint256 provider, address tenant);
    error Ratings_NotMarkable(uint256 lease);
    error Ratings_AlreadyMarked(uint256 lease);
    error Ratings_RecentMark(uint256 provider, uint256 until);

    /// @param stars 0 to 5
    function rate(uint256 lease, uint256 stars) external;
    /// @return average × 100, and the number of ratings that count in full (at most ten)
    function averageOf(uint256 provider) external view returns (uint256 average, uint256 count);
    /// @return cents weight of the provider's ratings, each in proportion to its stars out of five
    function praiseOf(uint256 provider) external view returns (uint256 cents);

    /// @notice The tenant only: says that the provider lied when it closed the lease as completed or as the tenant's
    ///         fault, or that it did not serve a lease which has ended in any other way. The lease must have been
    ///         confirmed. The mark moves no money, and counts for 30 to 60 days. Until then the caller cannot mark
    ///         that provider again. It takes half of the caller's unused fees as its weight.
    /// @param paidLeases any leases of the caller, whose uncounted fees are first added to its unused fees
    function markFalseEnd(uint256 lease, uint256[] calldata paidLeases) external;
    /// @notice The number and the weight of a provider's marks that have not expired.
    function falseEndsOf(uint256 provider) external view returns (uint256 owners, uint256 weightCents);
    /// @notice Up to 512 of the providers that have such marks, from a place in their list. One can be listed twice.
    function markedProviders(uint256 from) external view returns (uint32[] memory providers);
    /// @return time unix seconds at which the owner's latest mark of the provider expires; 0 without one
    function markedUntil(address owner, uint256 provider) external view returns (uint256 time);
    /// @return cents fees that the market has taken of the lease's settled time, and that no mark has counted yet
    function uncountedFeesOf(uint256 lease) external view returns (uint256 cents);
    /// @return cents fees that were counted for the owner, less the weight of all its marks
    function unusedFeesOf(address owner) external view returns (uint256 cents);
}
