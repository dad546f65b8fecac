//! `contracts/src/governance/Successions.sol`, in which a market's governance names the next market.
//!
//! After a notice of at least 14 days, the authority over the token SPON can be handed over to that market. One
//! contract serves all markets of a chain, and identifies a market by the address of its `AccessManager`.

use alloy::primitives::{Address, address};

pub use self::interface::{IAccessManaged, ISuccessions};

/// The contract's address on every chain. Only [`CREATION_CODE`] can create a contract there.
pub const ADDRESS: Address = address!("b67a51b8d48760472f506dcbf6b185f08ea40a19");
/// The usual CREATE2 factory, which deploys the code with a salt of zero.
pub const CREATE2_FACTORY: Address = address!("4e59b44847b379578588920ca78fbf26c0b4956c");
/// The compiled contract, in hex. Released programs know its address, so these bytes never change.
pub const CREATION_CODE: &str = include_str!("successions.hex").trim_ascii();

#[allow(missing_docs, unreachable_pub, clippy::all)]
mod interface {
    alloy::sol! {
        #![sol(all_derives)]

        #[sol(rpc)]
        interface ISuccessions {
            struct Successor {
                address deployer;
                address authority;
                address token;
                address rewardRules;
            }

            struct Succession {
                Successor successor;
                uint64 from;
                bool isHandedOver;
            }

            error Successions_NotGovernance(address caller);
            error Successions_ShortNotice(uint256 minimum);
            error Successions_BadAuthority(address authority);
            error Successions_NoSuccessor();
            error Successions_TooEarly(uint256 from);
            error Successions_HandedOver();

            function name(address market, Successor successor, uint32 notice) external;
            function withdraw(address market) external;
            function handOver(address market) external;
            function successionOf(address market) external view returns (Succession);
        }

        /// A contract whose restricted functions an `AccessManager` guards.
        #[sol(rpc)]
        interface IAccessManaged {
            function authority() external view returns (address);
        }
    }
}
