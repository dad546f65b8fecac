//! Holds a chain's base fee at 1 gwei. By EIP-1559 each empty block lowers it by an eighth, so on a quiet Anvil gas would
//! be as good as free after a minute, and Anvil has no option for a least fee.

use std::sync::Arc;
use std::time::Duration;

use alloy::providers::ProviderBuilder;
use alloy::providers::ext::AnvilApi as _;
use alloy::transports::http::reqwest::Url;
use anyhow::Result;
use iono_presets::BASE_FEE;
use tokio::sync::{Mutex, oneshot, watch};

use crate::http;

/// Blocks that may be mined before the fee is set again. Senders offer twice the last block's fee, and after more than five
/// empty blocks that would be less than the next block asks for.
pub(super) const BLOCKS_AT_ONCE: u64 = 3;
/// Shorter than the time between two blocks.
const PERIOD: Duration = Duration::from_millis(700);

/// Sets the fee of the next block again and again, until it is dropped.
pub(super) struct BaseFeeKeeper {
    /// The fee that is held, in wei.
    pub(super) fee: watch::Sender<u128>,
    /// The keeper has it from reading the fee until Anvil has answered, so that an old fee cannot arrive after a new one.
    pub(super) turn: Arc<Mutex<()>>,
    _stop: oneshot::Sender<()>,
}

impl BaseFeeKeeper {
    /// It has a thread of its own, since a test may block its runtime for many blocks.
    pub(super) fn start(url: Url) -> Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (stop, stopped) = oneshot::channel();
        let (fee, wanted_fee) = watch::channel(BASE_FEE);
        let turn = Arc::new(Mutex::new(()));
        let keepers_turn = Arc::clone(&turn);
        std::thread::spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    _ = stopped => {}
                    () = keep(url, wanted_fee, &keepers_turn) => {}
                }
            });
        });
        Ok(Self { fee, turn, _stop: stop })
    }
}

async fn keep(url: Url, fee: watch::Receiver<u128>, turn: &Mutex<()>) {
    let chain = ProviderBuilder::new().disable_recommended_fillers().connect_reqwest(http::client(), url);
    loop {
        tokio::time::sleep(PERIOD).await;
        // With a block for each transaction, many may have passed since the last time. A failed request needs no
        // handling, since the next one follows.
        if let Ok(false) = chain.anvil_get_auto_mine().await {
            let _turn = turn.lock().await;
            let wei = *fee.borrow();
            let _ = chain.anvil_set_next_block_base_fee_per_gas(wei).await;
        }
    }
}
