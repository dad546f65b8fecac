// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

/// @title  EventBlocks: the blocks that have a contract's rare events, so that clients need not search the whole chain
/// @notice | contract         | subject            | events                                                              |
///         | NetworkGovernor  | 0                  | ProposalCreated                                                     |
///         | PaymentTokens    | 0                  | TermsSet                                                            |
///         | RewardRules      | 0                  | RulesSet                                                            |
///         | ProviderRegistry | a waiting proposal | ProviderProposed                                                    |
///         | EraManager       | an era             | EraClosed, ProviderEraApplied, LicenseEraApplied, and RewardsShared |
///         | Measurements     | slot / 24          | Measured                                                            |
///         | ChallengeManager | an era             | SlotReported; under 0 also RulesVersion                             |
///         | ChallengeRules   | 0                  | RulesScheduled, SpeedRequired                                       |
///         | SlarkRegistry    | 0                  | all about operators and sets; none about a single license or a tier |
interface IEventBlocks {
    /// @param from position of the first block to return, from 0
    /// @return blocks ascending, each once; at most 512, and fewer at the end of the list
    function eventBlocks(uint256 subject, uint256 from) external view returns (uint256[] memory blocks);
}
