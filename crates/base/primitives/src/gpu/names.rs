//! What a model's name means by the [catalog](super::catalog): aliases, the tier that a provider registers, and
//! corrections of misspelt names.

use super::GpuName;
use super::catalog::{ALIASES, MODELS_BY_TIER, UNNAMED_MEMORY_GIB};
use crate::resources::GpuModel;

/// Highest tier of a laptop's chip, which is smaller than the desktop card of the same number and gets a fraction of
/// its power.
const MAX_LAPTOP_TIER: u8 = 2;
/// With error correction, drivers report this much of a card that is sold with [`SOLD_GIB`].
const REPORTED_GIB: u16 = 45;
const SOLD_GIB: u16 = 48;
/// Most characters by which a suggestion differs from a misspelt name.
const MAX_TYPOS: usize = 2;
const MAX_SUGGESTIONS: usize = 3;

impl GpuModel {
    /// The parts of the name, with an alias replaced by what it stands for: `h200nvl` is an `h200` with PCIe.
    #[must_use]
    pub fn resolved(&self) -> GpuName<'_> {
        let written = self.name();
        let is_written = |name: &str| without_hyphens(name).eq(without_hyphens(written.base));
        let aliased = ALIASES.iter().find(|(alias, _)| is_written(alias)).map(|(_, model)| *model);
        let Some(known) = aliased.or_else(|| known_models().find(|model| is_written(model))) else {
            return written;
        };
        let known = GpuName::split(known);
        GpuName {
            base: known.base,
            interface: written.interface.or(known.interface),
            memory: written.memory.or(known.memory),
        }
    }

    /// Whether a card of this model serves an order or a price line for `wanted`. This extends
    /// [`GpuModel::satisfies`] by aliases, and by the memory that a card is sold with.
    #[must_use]
    pub fn serves(&self, wanted: &GpuModel) -> bool {
        if self.satisfies(wanted) {
            return true;
        }
        let mut card = self.resolved();
        card.memory = match card.memory {
            Some(REPORTED_GIB) => Some(SOLD_GIB),
            Some(gib) => Some(gib),
            None => UNNAMED_MEMORY_GIB.iter().find(|(base, _)| *base == card.base).map(|(_, gib)| *gib),
        };
        card.satisfies(&wanted.resolved())
    }

    /// The line of a price list that holds for a card of this model: the most specific one that it serves.
    pub fn price_line<'l>(&self, lines: impl IntoIterator<Item = &'l GpuModel>) -> Option<&'l GpuModel> {
        let served = lines.into_iter().filter(|line| **line != GpuModel::ANY && self.serves(line));
        served.max_by_key(|line| {
            let name = line.resolved();
            let has_conditions = name.interface.is_some() || name.memory.is_some();
            // A line with interface or memory wins, then one that matches the name as it is written, then the longer
            // one.
            (has_conditions, self.satisfies(line), line.as_str().len())
        })
    }

    /// Whether this release knows the model, by its name or an alias.
    #[must_use]
    pub fn is_known(&self) -> bool {
        self.known_tier().is_some()
    }

    /// The tier that a provider registers for a card of this model. Nothing is known of an unknown model, so it has
    /// tier 1. [`GpuModel::tier`] is the tier of an order.
    #[must_use]
    pub fn offered_tier(&self) -> u8 {
        self.known_tier().unwrap_or(1)
    }

    /// Says that the model is unknown, and which known ones are spelt alike. `None` for a known model, and for any.
    #[must_use]
    pub fn spelling_advice(&self) -> Option<String> {
        if *self == GpuModel::ANY || self.is_known() {
            return None;
        }
        let written = self.name().base;
        let similar = similar_models(written);
        let unknown = format!("`{written}` is no known GPU model");
        if similar.is_empty() {
            return Some(unknown);
        }
        Some(format!("{unknown}; did you mean `{}`?", similar.join("` or `")))
    }

    fn known_tier(&self) -> Option<u8> {
        let name = self.resolved();
        match name.desktop_base() {
            Some(desktop) => tier_of(desktop).map(|tier| tier.min(MAX_LAPTOP_TIER)),
            None => tier_of(name.base),
        }
    }
}

impl GpuName<'_> {
    /// For the chip of a laptop, such as `rtx4090m`, the name without its `m`.
    #[must_use]
    pub fn desktop_base(&self) -> Option<&str> {
        let is_in_laptops = self.base.starts_with("rtx") || self.base.starts_with("gtx");
        self.base.strip_suffix('m').filter(|_| is_in_laptops)
    }
}

fn known_models() -> impl Iterator<Item = &'static str> {
    MODELS_BY_TIER.into_iter().flat_map(|(_, models)| models.iter().copied())
}

fn tier_of(base: &str) -> Option<u8> {
    MODELS_BY_TIER.iter().find(|(_, models)| models.contains(&base)).map(|(tier, _)| *tier)
}

fn without_hyphens(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| *byte != b'-')
}

/// The known models that are nearest to a name.
fn similar_models(written: &str) -> Vec<&'static str> {
    let distance = |model: &str| {
        // People leave out the series (`4090`), or add words (`nvidia-h100`, `a100-80gb`).
        let is_part =
            model.strip_prefix("rtx") == Some(written) || written.split('-').any(|word| word == model);
        if is_part { 0 } else { count_typos(written, model) }
    };
    let least = known_models().map(distance).min().unwrap_or(0).min(MAX_TYPOS);
    known_models().filter(|model| distance(model) == least).take(MAX_SUGGESTIONS).collect()
}

/// Levenshtein's distance: how many characters have to be added, removed or replaced.
fn count_typos(written: &str, meant: &str) -> usize {
    let mut previous: Vec<usize> = (0..=meant.len()).collect();
    for written_byte in written.bytes() {
        let mut row = vec![previous[0] + 1];
        for (column, meant_byte) in meant.bytes().enumerate() {
            let replaced = previous[column] + usize::from(written_byte != meant_byte);
            let added_or_removed = previous[column + 1].min(row[column]) + 1;
            row.push(replaced.min(added_or_removed));
        }
        previous = row;
    }
    previous[meant.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model(text: &str) -> GpuModel {
        text.parse().unwrap()
    }

    #[test]
    fn cards_serve_orders_under_their_other_names() {
        for (card, wanted, is_served) in [
            ("rtx4080super", "rtx4080s-16gi", true),
            ("rtx4080super", "rtx4080s-24gi", false),
            ("rtx4080-16gi", "rtx4080s", false),
            ("rtx6000-ada-48gi", "rtx6000ada", true),
            ("rtx6000-ada-48gi", "rtx6000", false),
            ("rtx4090-24gi", "rtx-4090", true),
            ("h200-pcie-141gi", "h200nvl", true),
            ("h200-sxm-141gi", "h200nvl", false),
            ("h100-pcie-80gi", "h100nvl", false),
            ("rtx4090m-16gi", "rtx4090", false),
            ("rtx4090-24gi", "rtx4090m", false),
            ("voodoo2-1gi", "voodoo2", true),
            // These are records and orders of earlier releases.
            ("l40s-45gi", "l40s-48gi", true),
            ("l40s-48gi", "l40s-45gi", true),
            ("b300ac-sxm-288gi", "b300", true),
            ("b300-sxm-288gi", "b300ac", true),
            ("gh200-96gi", "gh200144g", false),
        ] {
            assert_eq!(model(card).serves(&model(wanted)), is_served, "{card} for {wanted}");
        }
    }

    #[test]
    fn what_releases_compute_alike_knows_no_aliases() {
        assert!(!model("b300-sxm-288gi").satisfies(&model("b300ac")));
        assert!(!model("l40s-45gi").satisfies(&model("l40s-48gi")));
        assert_eq!(model("a5000").tier(), 10);
    }

    #[test]
    fn an_unknown_card_ranks_lowest() {
        for (card, tier) in
            [("voodoo2", 1), ("h200mig1g", 1), ("rtx5050-8gi", 1), ("rtx5090m-24gi", 2), ("h100-sxm-80gi", 9)]
        {
            assert_eq!(model(card).offered_tier(), tier, "{card}");
        }
    }

    #[test]
    fn cards_that_had_a_tier_keep_it() {
        for card in known_models().map(model).filter(|card| card.tier() < 10) {
            assert_eq!(card.offered_tier(), card.tier(), "{}", card.as_str());
        }
    }

    #[test]
    fn an_alias_stands_for_a_known_model_and_hides_none() {
        for (alias, _) in ALIASES {
            assert!(model(alias).is_known(), "{alias}");
        }
        for known in known_models() {
            assert_eq!(model(known).resolved().base, known);
        }
    }

    #[test]
    fn the_most_specific_price_line_holds() {
        let lines = ["", "h200", "h200nvl", "rtx4090", "rtx-4090", "a5000"].map(model);
        for (card, line) in [
            ("h200-pcie-141gi", Some("h200nvl")),
            ("h200-sxm-141gi", Some("h200")),
            ("rtx4090-24gi", Some("rtx4090")),
            ("rtxa5000-24gi", Some("a5000")),
            ("t4-16gi", None),
        ] {
            assert_eq!(model(card).price_line(&lines).map(GpuModel::as_str), line, "{card}");
        }
    }

    #[test]
    fn misspelt_models_get_suggestions() {
        for (written, meant) in [
            ("4090", &["rtx4090"][..]),
            ("rtx409", &["rtx4090"]),
            ("h1oo", &["h100"]),
            ("a100-80gb", &["a100"]),
            ("mi300", &["mi100", "mi300a", "mi300x"]),
            ("voodoo2", &[]),
        ] {
            assert_eq!(similar_models(written), meant, "{written}");
        }
        let advice = model("4090-24gi").spelling_advice().unwrap();
        assert_eq!(advice, "`4090` is no known GPU model; did you mean `rtx4090`?");
        for right in ["", "h100-sxm", "a5000", "rtx4090m"] {
            assert_eq!(model(right).spelling_advice(), None);
        }
    }
}
