//! Turns the rounds of one task into speeds, processor times and paired ratios. No I/O.

use std::time::Duration;

use super::load::Load;
use crate::figure::Figure;
use crate::stats::{median, median_interval};

/// A vault is at least as fast as a peer that gives the same privacy.
const MIN_ENCRYPTED_RATIO: f64 = 1.0;
/// A plain peer neither encrypts nor verifies, so it may be a little faster.
const MIN_PLAIN_RATIO: f64 = 0.8;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Vault,
    Plain,
    Encrypted,
}

/// A server, and the way in which rclone uses it.
pub(super) struct Contender {
    side: Side,
    title: &'static str,
    /// The end of its figures' names.
    suffix: &'static str,
}

pub(super) const CONTENDERS: [Contender; 5] = [
    Contender { side: Side::Vault, title: "Ionosphere", suffix: "" },
    Contender { side: Side::Plain, title: "SeaweedFS", suffix: "_seaweedfs" },
    Contender { side: Side::Plain, title: "Garage", suffix: "_garage" },
    Contender { side: Side::Encrypted, title: "SeaweedFS, encrypted", suffix: "_seaweedfs_crypt" },
    Contender { side: Side::Encrypted, title: "Garage, encrypted", suffix: "_garage_crypt" },
];
/// The vault's place among the [`CONTENDERS`].
pub(super) const VAULT: usize = 0;

/// What one copy took.
#[derive(Clone, Copy)]
pub(super) struct Cost {
    pub(super) elapsed: Duration,
    pub(super) rclone_cpu: Duration,
    /// The processor time of all the contender's daemons.
    pub(super) servers_cpu: Duration,
}

/// The rounds of one task, for each of the [`CONTENDERS`].
#[derive(Default)]
pub(super) struct Rounds([Vec<Cost>; CONTENDERS.len()]);

impl Rounds {
    pub(super) fn add(&mut self, contender: usize, cost: Cost) {
        self.0[contender].push(cost);
    }

    /// `verb` is `put` or `get`.
    pub(super) fn figures(&self, load: &Load, verb: &str) -> Vec<Figure> {
        let name = format!("storage_{}_{verb}", load.name);
        let task = format!("{verb} objects of {}", load.object_size);
        let plain =
            self.ratio(Side::Plain, format!("{name}_ratio"), format!("{task}, ÷ the faster plain peer"));
        let encrypted = self.ratio(
            Side::Encrypted,
            format!("{name}_crypt_ratio"),
            format!("{task}, ÷ the faster peer with TLS and rclone crypt"),
        );
        let mut figures = vec![plain.at_least(MIN_PLAIN_RATIO), encrypted.at_least(MIN_ENCRYPTED_RATIO)];
        for (Contender { title, suffix, .. }, costs) in CONTENDERS.iter().zip(&self.0) {
            let name = format!("{name}{suffix}");
            figures.push(speed(name.clone(), format!("  {title}"), costs, load));
            let of_servers = costs.iter().map(|cost| cost.servers_cpu);
            figures.push(cpu(format!("{name}_cpu"), "    processor time of its daemons", of_servers, load));
            let of_rclone = costs.iter().map(|cost| cost.rclone_cpu);
            figures.push(cpu(format!("{name}_rclone_cpu"), "    processor time of rclone", of_rclone, load));
        }
        figures
    }

    fn ratio(&self, side: Side, name: String, what: String) -> Figure {
        let ratios = self.ratios_to_faster_peer(side);
        Figure::new(name, what, median(&ratios), "times").runs(&ratios).within(median_interval(&ratios))
    }

    /// The vault's speed divided by a peer's in the same round, which cancels the machine's changes of speed. It is the
    /// same peer in all rounds: the faster one of each round would seem faster than either is.
    fn ratios_to_faster_peer(&self, side: Side) -> Vec<f64> {
        let peers = CONTENDERS.iter().zip(&self.0).filter(|(contender, _)| contender.side == side);
        let candidates = peers.map(|(_, costs)| paired_ratios(&self.0[VAULT], costs));
        candidates.min_by(|a, b| median(a).total_cmp(&median(b))).unwrap_or_default()
    }
}

fn paired_ratios(of_vault: &[Cost], of_peer: &[Cost]) -> Vec<f64> {
    of_vault.iter().zip(of_peer).map(|(vault, peer)| peer.elapsed.div_duration_f64(vault.elapsed)).collect()
}

pub(super) fn speed(name: String, what: String, costs: &[Cost], load: &Load) -> Figure {
    let speeds: Vec<f64> = costs.iter().map(|cost| load.amount / cost.elapsed.as_secs_f64()).collect();
    Figure::new(name, what, median(&speeds), load.speed_unit).runs(&speeds)
}

fn cpu(name: String, what: &str, times: impl Iterator<Item = Duration>, load: &Load) -> Figure {
    let millis: Vec<f64> = times.map(|time| time.as_secs_f64() * 1_000.0 / load.amount).collect();
    Figure::new(name, what, median(&millis), load.cpu_unit).runs(&millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_are_paired_with_one_peer_of_each_side() {
        let seconds = [[2, 4, 8], [1, 2, 16], [4, 8, 4], [6, 12, 24], [4, 8, 16]];
        let mut rounds = Rounds::default();
        for (contender, of_contender) in seconds.into_iter().enumerate() {
            for elapsed in of_contender.map(Duration::from_secs) {
                rounds.add(contender, Cost { elapsed, rclone_cpu: elapsed, servers_cpu: elapsed });
            }
        }
        assert_eq!(rounds.ratios_to_faster_peer(Side::Plain), [0.5, 0.5, 2.0]);
        assert_eq!(rounds.ratios_to_faster_peer(Side::Encrypted), [2.0, 2.0, 2.0]);
    }
}
