//! The prices by which needs of ether are estimated, as read from a chain.

use alloy::primitives::{Address, bytes};
use alloy::providers::Provider as _;
use iono_chain::measure_new_slot_gas;
use iono_testkit::Anvil;

use crate::support::Rig;

const TOKEN: Address = Address::repeat_byte(0x77);

#[tokio::test]
async fn the_gas_of_a_new_slot_is_what_the_chain_charges() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let rpc = rig.rpc();
    // Stores its second argument in slot 0.
    let code = bytes!("6024355f55");
    rpc.provider().raw_request::<_, ()>("anvil_setCode".into(), (TOKEN, code)).await.unwrap();
    let gas = measure_new_slot_gas(rpc.provider(), TOKEN).await.unwrap();
    // Leaving a slot empty costs a little too, and needs a stipend of 2,300 gas that it does not use.
    assert!((17_000..=20_000).contains(&gas), "{gas}");
}
