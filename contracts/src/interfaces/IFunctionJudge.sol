// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {FunctionCall} from "./IFunctionBook.sol";

/// @notice What a node signs when it reveals, as the EIP-712 type `Reveal(bytes32 call,bytes32 commitment,bytes32
///         appSalt,bytes32 nodeSalt,bytes32 answer,bytes32 list)` in the domain of FunctionBook. It is false unless
///         `commitment` is `keccak256(abi.encode(key, appSalt, nodeSalt, answer))`.
struct SignedReveal {
    bytes32 commitment;
    bytes32 appSalt;
    bytes32 nodeSalt;
    bytes32 answer; // hash of output and usage
    bytes32 list; // hash of the commitments that the node had
    bytes signature;
}

/// @title  FunctionJudge: slashes a node whose reveal does not open its commitment (SS-2, SS-12)
/// @notice One signed message proves the fault, so no function, owner or re-org can incriminate a node. The rate is 5%
///         of the stake and doubles with each fault, up to 80%. Every two years without one halve it. Arbiter limits
///         what is taken. Only a stake that the provider's owner has pledged is slashed.
interface IFunctionJudge {
    /// `tokens` is below `bp` of the stake if Arbiter's limit is.
    event NodeSlashed(uint256 indexed provider, bytes32 indexed id, bytes32 call, uint256 bp, uint256 tokens);
    event KeyRetired(uint256 indexed provider, address key, uint256 from);
    event PledgeSet(uint256 indexed provider, uint256 until);
    event InsuranceSet(address insurance);

    error FunctionJudge_BadSignature();
    error FunctionJudge_RevealIsTrue();
    /// The call is not after the provider's latest slash, or in the future, or more than three days old. Or at its
    /// time the key was retired, or the pledge had ended.
    error FunctionJudge_DoesNotCount();
    error FunctionJudge_NotOwner(address caller);
    error FunctionJudge_KeyInUse(address key);
    /// Another judge made the seizure, or Penalties has filed claims with it.
    error FunctionJudge_OtherJudge(uint256 seizure);

    /// @notice Anyone may call.
    function slash(FunctionCall calldata call, uint256 node, SignedReveal calldata reveal) external;
    /// @notice Provider's owner only: whether its stake answers for the reveals of its nodes. A pledge that is taken
    ///         back still covers the calls of the next day.
    function setPledged(uint256 provider, bool pledged) external;
    /// @notice Provider's owner only: emits the time from which the calls of an earlier hot key do not count. That is
    ///         a day after its replacement, with or without this call.
    function retire(uint256 provider, address key) external;
    /// @notice When Arbiter has held a seizure of this judge for its time: pays up to half to insurance, and burns the
    ///         rest. Anyone may call.
    function release(uint256 seizure) external;
    /// @notice Governance only. Without an address, all is burnt.
    function setInsurance(address insurance) external;

    function insurance() external view returns (address);
    /// @return unix seconds before which a call has to be; 0 without a pledge, and the largest number while one stands
    function pledgedUntil(uint256 provider) external view returns (uint256);
    /// @return bp of the next slash
    function rateOf(uint256 provider) external view returns (uint256 bp);
    /// @return unix seconds; 0 for never
    function slashedAt(uint256 provider) external view returns (uint256);
}
