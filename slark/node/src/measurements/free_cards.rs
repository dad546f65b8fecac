//! How many graphics cards a provider has to show in a check. The provider uses those that are free when it starts the
//! check. A lease that ends at about that time must not count against it, so operators expect only the fewest that were
//! free at any time in the slot until then.

use std::collections::BTreeMap;

use iono_measurements::GpuTarget;
use iono_primitives::ProviderId;
use tokio::sync::watch;

use crate::chain_state::ChainState;

/// Cards that no lease holds.
pub(super) fn free_cards(state: &ChainState, provider: ProviderId) -> u8 {
    let free = state.network.provider(provider).map_or(0, |listed| listed.profile.free_gpus);
    u8::try_from(free).unwrap_or(u8::MAX)
}

/// Lowers the free cards of each target to the fewest in any state until `end`.
pub(super) async fn keep_fewest<S>(
    targets: &mut BTreeMap<ProviderId, GpuTarget>,
    mut states: watch::Receiver<S>,
    free: impl Fn(&S, ProviderId) -> u8,
    end: impl Future<Output = ()>,
) {
    let mut end = std::pin::pin!(end);
    loop {
        for (provider, target) in targets.iter_mut() {
            target.free = target.free.min(free(&states.borrow(), *provider));
        }
        tokio::select! {
            Ok(()) = states.changed() => {}
            () = &mut end => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use iono_primitives::GpuModel;

    use super::*;

    #[tokio::test]
    async fn a_card_whose_lease_has_ended_need_not_be_shown() {
        let mut targets =
            [(ProviderId(1), GpuTarget { seats: vec![], model: GpuModel::ANY, free: 4 })].into();
        let ((state, states), (seen, mut sees)) = (watch::channel(4), watch::channel(0));
        let leases = async {
            for free in [3, 4] {
                state.send_replace(free);
                sees.wait_for(|seen| *seen == free).await.unwrap();
            }
        };
        let free = |free: &u8, _| {
            seen.send_replace(*free);
            *free
        };
        keep_fewest(&mut targets, states, free, leases).await;
        assert_eq!(targets[&ProviderId(1)].free, 3);
    }
}
