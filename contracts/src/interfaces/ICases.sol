// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {MotionState} from "./ICommittees.sol";

// Most bytes of a case's evidence, which is a short text or a link.
uint256 constant MAX_EVIDENCE_BYTES = 500;

enum CaseKind {
    Complaint, // subject: a provider; detail: the version with a wrong result, or zero; amount: bp to slash
    Flag, // subject: a function; detail: a banned activity
    Unflag, // subject: a function
    Source, // subject: the hash of a definition; detail: a version that has it
    Ban, // subject: an activity
    Unban,
    Payment // subject: the payee; detail: the purpose; amount: wei
}

struct Case {
    address filer; // zero if there is no such case
    uint96 deposit; // wei
    CaseKind kind;
    uint96 amount;
    uint96 result; // wei that were slashed, or paid
    uint96 fee; // wei that voters have not collected
    uint96 votes; // of those voters
    bytes32 subject;
    bytes32 detail;
    string evidence;
}

/// @title  Cases: what Complaints, FunctionFlags and the funds share (SS-14)
/// @notice Filing takes a deposit of SPON and opens a motion, whose number the case has. After a verdict the voters share
///         20% of the deposit, whichever way they voted. The filer gets the rest if the case is upheld, and insurance if
///         it is rejected. Without a verdict the filer gets all. Invariant: the balance ≥ `held`.
interface ICases {
    event CaseFiled(uint256 indexed motion, address indexed filer, bytes32 indexed subject, CaseKind kind);
    event CaseClosed(uint256 indexed motion, MotionState state, uint256 result);
    event FeeCollected(uint256 indexed motion, address indexed voter, uint256 tokens);
    event DepositSet(uint256 tokens);

    /// It is empty, or longer than 500 bytes.
    error Cases_BadEvidence();
    error Cases_UnknownSubject(bytes32 subject);
    error Cases_NothingToCollect(address voter);

    /// @notice Anyone may call, when the motion is neither open nor waits. Carries out a case that was upheld.
    function close(uint256 motion) external;
    /// @notice Pays a voter of a closed case its part, and its filer a held deposit that is due. Anyone may call.
    function collect(uint256 motion, address voter) external returns (uint256 tokens);
    /// @notice Governance only, for new cases.
    function setDeposit(uint96 tokens) external;

    function deposit() external view returns (uint96);
    /// @return wei of deposits and fees
    function held() external view returns (uint256);
    function caseOf(uint256 motion) external view returns (Case memory);
    /// @return wei that `collect` pays
    function feeOf(uint256 motion, address voter) external view returns (uint256);
}

/// @title  HeldDeposits: what Complaints and FunctionFlags add to ICases
/// @notice The filer's part of the deposit of an upheld complaint or flag is held for 14 days, and then `collect` pays it.
///         Insurance gets it if governance erases that provider's marks or lifts that function's flag in this time.
interface IHeldDeposits {
    event DepositsForfeited(bytes32 indexed subject, uint256 tokens);

    /// @return tokens wei that the filer has not collected
    /// @return until unix seconds
    /// @return isLost whether insurance has got them
    function heldDepositOf(uint256 motion) external view returns (uint256 tokens, uint256 until, bool isLost);
}

/// @title  Complaints about providers (SS-14)
/// @notice An upheld one leaves a mark. Its slash goes through Arbiter, within the slash limit, and has no claims, so
///         `Penalties.release` burns it whole.
interface IComplaints {
    event MarksErased(uint256 indexed provider);

    /// Only a node of WebAssembly without secrets and outbound requests can be slashed, and by at most a fifth.
    error Complaints_NotSlashable();

    /// @param definition the version's published bytes; needed only for a slash
    function complain(uint256 provider, bytes32 version, bytes calldata definition, uint16 bp, string calldata evidence)
        external
        returns (uint256 motion);
    /// @notice Governance only. The deposits that are held for these marks are lost.
    function eraseMarks(uint256 provider) external;

    /// @return seconds for which a mark counts
    function markLife() external view returns (uint256);
    /// @return upheld complaints whose marks have neither expired nor been erased
    function marksOf(uint256 provider) external view returns (uint256);
}

/// @notice What the flags committee and nodes have said about a function, and what its owner has staked.
struct FunctionStanding {
    bytes32 flag; // the banned activity for which providers refuse it; zero for none
    uint40 flaggedAt; // unix seconds
    uint40 unbondsAt; // 0 without a notice
    uint96 bond; // wei
    uint32 ratings; // one for each provider that was a node
    uint32 stars; // their sum
}

/// @title  FunctionFlags: banned activities, and flags, bonds, source and ratings of functions (SS-10, SS-11)
/// @notice A flag stops no payment and no withdrawal of FunctionBook.
interface IFunctionFlags {
    event BanSet(bytes32 indexed activity, bool banned);
    /// `activity` is zero when the flag is lifted.
    event FlagSet(bytes32 indexed id, bytes32 activity);
    event SourceAttested(bytes32 indexed definition);
    event BondChanged(bytes32 indexed id, uint256 bond, uint256 unbondsAt);
    event BondForfeited(bytes32 indexed id, uint256 tokens);
    event FunctionRated(bytes32 indexed id, uint256 indexed provider, uint256 stars);

    error FunctionFlags_NotBanned(bytes32 activity);
    error FunctionFlags_NotOwner(address caller);
    error FunctionFlags_NotNode(address caller);
    error FunctionFlags_BadStars(uint256 stars);
    error FunctionFlags_Flagged(bytes32 activity);
    /// `from` in unix seconds; 0 without a notice or a flag.
    error FunctionFlags_TooEarly(uint256 from);

    /// @notice Files a case to flag a function, or with a zero activity to lift its flag.
    function report(bytes32 id, bytes32 activity, string calldata evidence) external returns (uint256 motion);
    /// @notice Files a case that the evidence leads to the source of this version's code.
    function claimSource(bytes32 version, string calldata evidence) external returns (uint256 motion);
    /// @notice Files a case to change the list of banned activities.
    function proposeBan(bytes32 activity, bool banned, string calldata evidence) external returns (uint256 motion);
    /// @notice Governance only. The deposits that are held for the function's flags are lost, even if the committee
    ///         has lifted those itself.
    function lift(bytes32 id) external;

    /// @notice The function's owner only, unless it is flagged: adds SPON to its bond, and takes a notice back.
    function bond(bytes32 id, uint96 tokens) external;
    /// @notice The owner only: the bond counts no more, and can be withdrawn in 14 days.
    function unbond(bytes32 id) external;
    /// @notice The owner only, unless the function is flagged.
    function withdrawBond(bytes32 id) external;
    /// @notice Gives insurance the bond of a function that has been flagged for 14 days. Anyone may call.
    function forfeit(bytes32 id) external;
    /// @notice The owner or the hot key of a node's provider only: 1 to 5 stars, in place of its earlier rating.
    function rate(bytes32 version, uint256 node, uint8 stars) external;

    function standingOf(bytes32 id) external view returns (FunctionStanding memory);
    function isOpenSource(bytes32 definition) external view returns (bool);
    function bannedActivities() external view returns (bytes32[] memory);
}

/// @title  Pool: SPON that a committee pays out, within a limit. Anybody fills it by a transfer.
interface IPool {
    event LimitSet(uint256 tokens);

    error Pool_TooMuch(uint256 free);

    /// @notice Governance only: wei that the committee can pay in 30 days; for app mining in 26.
    function setLimit(uint96 tokens) external;
    /// @notice Governance only.
    function withdraw(address to, uint256 tokens) external;

    function limit() external view returns (uint96);
    /// @return wei that belong to nobody yet
    function free() external view returns (uint256);
    /// @return wei of them that the limit allows now
    function available() external view returns (uint256);
}

/// @title  Fund: a pool that pays claims: insurance (SS-11), and network support with its bounties (SS-15)
interface IFund {
    /// @notice Files a case. If it is upheld, the payee gets the amount, or what is available when it is closed.
    function claim(address payee, uint96 tokens, bytes32 purpose, string calldata evidence)
        external
        returns (uint256 motion);
}
