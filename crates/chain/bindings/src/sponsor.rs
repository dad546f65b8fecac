//! `contracts/paymasters/src/Sponsor.sol`, the paymaster of testnets and the devnet, as its owner sees it.

use alloy::primitives::{Address, B256, hex};
use alloy::sol_types::SolValue as _;

pub use self::interfaces::{ISponsorCaps, IStakeManager, IStakedPaymaster};
use crate::successions::CREATE2_FACTORY;

/// The shortest delay between unlocking a stake and withdrawing it that ERC-7562 accepts.
pub const UNSTAKE_DELAY_SECONDS: u32 = 86_400;
/// The compiled contract, as `tools/paymasters` writes it.
const COMPILED: &str = include_str!("sponsor.hex").trim_ascii();

#[allow(missing_docs, unreachable_pub, clippy::all)]
mod interfaces {
    alloy::sol! {
        /// What the EntryPoint holds for a paymaster.
        #[sol(rpc)]
        interface IStakeManager {
            #[derive(Debug, Default)]
            struct DepositInfo {
                uint256 deposit;
                bool staked;
                uint256 stake;
                uint32 unstakeDelay;
                /// When an unlocked stake can be withdrawn; zero while it is locked.
                uint64 withdrawTime;
            }

            function getDepositInfo(address account) external view returns (DepositInfo);
        }

        /// The owner's functions for a paymaster's ether. A plain transfer adds to the deposit.
        interface IStakedPaymaster {
            function withdraw(address to, uint256 amount) external;
            function addStake(uint32 unstakeDelay) external payable;
            function unlockStake() external;
            function withdrawStake(address to) external;
        }

        /// The wei that the operations of a day may cost.
        #[sol(rpc)]
        interface ISponsorCaps {
            function setCaps(uint128 accountCap, uint128 totalCap) external;
            function accountCap() external view returns (uint128);
            function totalCap() external view returns (uint128);
        }
    }
}

/// A contract as the usual CREATE2 factory deploys it. Its address is the same on every chain.
#[derive(Debug, Clone)]
pub struct Creation {
    /// The factory's salt.
    pub salt: B256,
    /// The creation code, followed by the constructor's arguments.
    pub code: Vec<u8>,
}

impl Creation {
    /// The sponsor of an owner. Each account has one.
    #[must_use]
    pub fn of_sponsor(owner: Address) -> Self {
        let compiled = hex::decode(COMPILED).expect("tools/paymasters writes hex");
        Self { salt: B256::ZERO, code: [compiled, owner.abi_encode()].concat() }
    }

    /// Where the contract is, or will be.
    #[must_use]
    pub fn address(&self) -> Address {
        CREATE2_FACTORY.create2_from_code(self.salt, &self.code)
    }

    /// The data of the call to [`CREATE2_FACTORY`] that deploys it.
    #[must_use]
    pub fn factory_input(&self) -> Vec<u8> {
        [self.salt.as_slice(), &self.code].concat()
    }
}
