//! Tells the owner that the provider bids less often because it has exceeded its budget for lost bids.

use iono_host::node::HostNode;

/// The state of one of the two budgets for lost bids.
#[derive(Debug, Clone, Copy)]
pub(super) struct BudgetUse {
    /// The orders that the budget is for, as a sentence names them.
    pub(super) orders: &'static str,
    pub(super) lost_bids: usize,
    /// The largest share of these orders that gets a bid, up to 1.
    pub(super) max_chance: f64,
}

/// Publishes the use of the budgets for `status`, `check` and the metrics, and logs when the throttling begins or ends.
pub(super) fn report(node: &HostNode, uses: &[BudgetUse], budget: u32) {
    let max_chance = uses.iter().map(|used| used.max_chance).fold(1.0, f64::min);
    metrics::gauge!("iono_provider_max_bid_share").set(max_chance);
    let notice = describe(uses, budget);
    let mut was_throttled = false;
    node.change_view(|view| {
        was_throttled = view.throttle_notice.is_some();
        view.throttle_notice.clone_from(&notice);
    });
    match notice {
        Some(notice) if !was_throttled => tracing::warn!("{notice}"),
        None if was_throttled => tracing::info!("the lost bids are within bidding.max_lost_bids again"),
        _ => {}
    }
}

/// Describes the throttling for the owner; `None` while no budget is exceeded.
fn describe(uses: &[BudgetUse], budget: u32) -> Option<String> {
    let describe_one = |used: &BudgetUse| {
        let percent = (used.max_chance * 100.0).floor();
        format!("at most {percent}% of {}, after {} lost bids", used.orders, used.lost_bids)
    };
    let exceeded: Vec<String> = uses.iter().filter(|used| used.max_chance < 1.0).map(describe_one).collect();
    if exceeded.is_empty() {
        return None;
    }
    let limits = exceeded.join(", and on ");
    Some(format!(
        "it bids on {limits} within a day; bidding.max_lost_bids is {budget}: raise it, or see in `provider bids` why bids lose"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_exceeded_budget_is_named_with_its_figures() {
        let kept = BudgetUse { orders: "listed orders", lost_bids: 2, max_chance: 1.0 };
        let exceeded = BudgetUse { orders: "open orders", lost_bids: 6, max_chance: 1.0 / 3.0 };
        assert_eq!(describe(&[kept], 2), None);
        let notice = describe(&[exceeded, kept], 2).unwrap_or_default();
        let figures = "it bids on at most 33% of open orders, after 6 lost bids within a day; bidding.max_lost_bids is 2:";
        assert!(notice.starts_with(figures), "{notice}");
    }
}
