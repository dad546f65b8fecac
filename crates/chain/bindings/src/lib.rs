//! The contracts as Rust sees them: interfaces generated from the Solidity build, the packed words, the address book,
//! reverts in words for people, the light nodes by pages, and many calls in one request.

pub mod account_abstraction;
pub mod address_book;
pub mod create3;
pub mod errors;
mod event_blocks;
#[allow(missing_docs, unreachable_pub, clippy::all)]
mod governance;
pub mod light_nodes;
pub mod price_feeds;
pub mod sponsor;
mod stages;
pub mod successions;
mod view_many;
pub mod view_range;
pub mod words;

pub use address_book::{AddressBook, AddressBookError};
pub use errors::{DecodedRevert, explain, revert_from_call, revert_from_rpc};
#[allow(deprecated)]
pub use errors::{Explained, revert_in, revert_of};
pub use event_blocks::{LIST_PAGE, event_blocks};
pub use governance::{IAccessManager, INetworkGovernor, ITimelock};
pub use light_nodes::light_nodes;
pub use stages::{MissingStage, Stage, pending_announcements};
pub use view_many::view_many;
pub use view_range::view_range;
pub use words::{
    BidWord, LeaseWords, OrderWords, ProfileWord, TermsWord, TokenWord, order_flags, profile_flags,
};

/// Members of the contracts' enums as the numbers that the ABI carries: `enums::skip::OVER_LIMIT`.
#[allow(missing_docs)]
#[rustfmt::skip]
pub mod enums;
/// One module per interface in `contracts/src/interfaces` (`IOrderBook::placeBidCall`, `IOrderBook::IOrderBookInstance`,
/// `IOrderBook::IOrderBookEvents`…) and the shared structs beside them. Enums and user-defined value types are the plain
/// numbers that the ABI carries. The files are divided by subject, and all their items are exported here.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::unwrap_used)]
#[rustfmt::skip]
mod interfaces;
pub use interfaces::*;

/// Standard interfaces of tokens, and the test dollar of a devnet.
#[allow(missing_docs, unreachable_pub, clippy::all)]
mod tokens {
    alloy::sol! {
        #![sol(all_derives)]

        /// ERC-20 with metadata and EIP-2612 permit.
        #[sol(rpc)]
        interface IERC20 {
            event Transfer(address indexed from, address indexed to, uint256 value);
            event Approval(address indexed owner, address indexed spender, uint256 value);

            error ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed);
            error ERC20InsufficientAllowance(address spender, uint256 allowance, uint256 needed);
            error ERC20InvalidReceiver(address receiver);
            error ERC2612ExpiredSignature(uint256 deadline);
            error ERC2612InvalidSigner(address signer, address owner);
            error SafeERC20FailedOperation(address token);
            error AccessManagedUnauthorized(address caller);
            error ReentrancyGuardReentrantCall();

            function name() external view returns (string memory);
            function symbol() external view returns (string memory);
            function decimals() external view returns (uint8);
            function totalSupply() external view returns (uint256);
            function balanceOf(address account) external view returns (uint256);
            function allowance(address owner, address spender) external view returns (uint256);
            function transfer(address to, uint256 amount) external returns (bool);
            function approve(address spender, uint256 amount) external returns (bool);
            function transferFrom(address from, address to, uint256 amount) external returns (bool);
            function permit(address owner, address spender, uint256 value, uint256 deadline, uint8 v, bytes32 r, bytes32 s) external;
            function nonces(address owner) external view returns (uint256);
            function DOMAIN_SEPARATOR() external view returns (bytes32);
        }

        /// Errors of ERC-721, the standard of the Slark licenses.
        interface IERC721 {
            error ERC721NonexistentToken(uint256 tokenId);
            error ERC721InvalidReceiver(address receiver);
        }

        /// SPON, for holders of the minter's role.
        interface IMintable {
            error ERC20ExceededCap(uint256 increasedSupply, uint256 cap);

            function mint(address to, uint256 amount) external;
        }

        /// The devnet's test dollar: anyone may mint; `faucet` gives a small fixed sum.
        #[sol(rpc)]
        interface IDevDollar {
            function mint(address to, uint256 amount) external;
            function faucet() external;
        }
    }
}
pub use tokens::*;

/// Contracts of this project without an interface in `contracts/src/interfaces`.
#[allow(missing_docs, unreachable_pub)]
mod clock {
    alloy::sol! {
        /// `EraClock`: eras begin at `GENESIS` and have `LENGTH` seconds.
        #[sol(rpc)]
        interface IEraClock {
            function GENESIS() external view returns (uint256);
            function LENGTH() external view returns (uint256);
        }
    }
}
pub use clock::*;
