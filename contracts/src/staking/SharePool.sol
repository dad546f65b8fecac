// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

/// @notice Tokens and the shares in them, in one slot. `nonce` counts total losses: shares with an earlier nonce are
///         worth nothing.
struct SharePool {
    uint112 tokens; // wei
    uint112 shares;
    uint32 nonce;
}

/// @title  SharePools: deposit, redeem and slash in constant time (after The Graph's Horizon staking)
/// @notice Every division rounds down, in favour of the remaining holders. At first a share costs one wei. A pool
///         with less than a millionth of a wei per share is diluted and must get no deposits, so with at most 10^27 wei
///         of SPON both values fit into their fields.
library SharePools {
    using SafeCast for uint256;

    uint256 private constant SHARES_PER_TOKEN = 1e6;

    function deposit(SharePool storage self, uint256 tokens) internal returns (uint256 shares) {
        shares = sharesFor(self, tokens);
        self.tokens += tokens.toUint112();
        self.shares += shares.toUint112();
    }

    function redeem(SharePool storage self, uint256 shares) internal returns (uint256 tokens) {
        tokens = tokensFor(self, shares);
        self.tokens -= tokens.toUint112();
        self.shares -= shares.toUint112();
    }

    /// @param tokens at most the pool's tokens
    /// @param dust a remainder below it is a total loss if it would leave the pool diluted
    /// @return taken `tokens`, or all tokens in a total loss
    function slash(SharePool storage self, uint256 tokens, uint256 dust) internal returns (uint256 taken) {
        uint256 left = self.tokens - tokens;
        if (left >= dust || left * SHARES_PER_TOKEN >= self.shares) {
            self.tokens = left.toUint112();
            return tokens;
        }
        taken = self.tokens;
        self.tokens = 0;
        self.shares = 0;
        ++self.nonce;
    }

    function isDiluted(SharePool storage self) internal view returns (bool) {
        return self.shares > self.tokens * SHARES_PER_TOKEN;
    }

    function sharesFor(SharePool storage self, uint256 tokens) internal view returns (uint256) {
        return self.shares == 0 ? tokens : Math.mulDiv(tokens, self.shares, self.tokens);
    }

    function tokensFor(SharePool storage self, uint256 shares) internal view returns (uint256) {
        return self.shares == 0 ? 0 : Math.mulDiv(shares, self.tokens, self.shares);
    }
}
