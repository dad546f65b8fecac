//! Computes the speed of this provider's cores from a round, in which each part of a challenge works for a fixed time.
//! A part on a light node may lie about its work. So a part's processor time counts only up to what its cores had in
//! the round, and the result is at most the median speed of the parts.

use std::time::Duration;

/// What a part says about its round.
#[derive(Clone, Copy)]
pub(super) struct PartWork {
    pub(super) cores: u32,
    pub(super) tasks: u64,
    /// Processor time of all cores of the part.
    pub(super) busy: Duration,
}

pub(super) struct MeasuredSpeed {
    /// Tasks that one core does in a second.
    pub(super) tasks_per_second: f64,
    pub(super) busy_cores: f64,
}

impl MeasuredSpeed {
    /// Computes the speed from the work of at least one part, in a round that took `time`.
    pub(super) fn of(parts: impl Iterator<Item = PartWork>, time: Duration) -> Self {
        let seconds = |part: PartWork| part.busy.min(time * part.cores).as_secs_f64().max(0.001);
        let work: Vec<(f64, f64)> = parts.map(|part| (part.tasks as f64, seconds(part))).collect();
        let (tasks, busy) = work.iter().fold((0.0, 0.0), |all, part| (all.0 + part.0, all.1 + part.1));
        let mut speeds: Vec<f64> = work.iter().map(|(tasks, busy)| tasks / busy).collect();
        speeds.sort_by(f64::total_cmp);
        let median = speeds[(speeds.len() - 1) / 2];
        Self { tasks_per_second: (tasks / busy).min(median), busy_cores: busy / time.as_secs_f64() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_part_cannot_move_the_speed_with_a_false_time() {
        let time = Duration::from_secs(10);
        let honest = PartWork { cores: 2, tasks: 120_000, busy: time * 2 };
        for busy in [Duration::ZERO, time * 2, Duration::from_secs(4_000_000)] {
            let measured = MeasuredSpeed::of([honest, PartWork { busy, ..honest }].into_iter(), time);
            assert!(
                (measured.tasks_per_second - 6_000.0).abs() < 1.0 && measured.busy_cores <= 4.0,
                "{busy:?}"
            );
        }
    }
}
