//! The fee for a transaction's data, on chains with and without the oracle of the OP stack.

use alloy::primitives::{U256, address, bytes};
use alloy::providers::Provider as _;
use iono_chain::l1_fee;
use iono_testkit::Anvil;

use crate::support::Rig;

#[tokio::test]
async fn the_l1_fee_is_the_oracles_and_zero_without_one() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let rpc = rig.rpc();
    assert_eq!(l1_fee(rpc.provider(), 200).await.unwrap(), U256::ZERO);

    // Returns seven times its argument.
    let oracle = (address!("0x420000000000000000000000000000000000000F"), bytes!("6004356007025f5260205ff3"));
    rpc.provider().raw_request::<_, ()>("anvil_setCode".into(), oracle).await.unwrap();
    assert_eq!(l1_fee(rpc.provider(), 200).await.unwrap(), U256::from(1_400));
}
