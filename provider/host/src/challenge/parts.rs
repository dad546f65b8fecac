//! Works on the challenge of a provider that has registered a speed for its cores. Its task, the amount of hardware to
//! prove, is split into parts among what is free on the provider's machines and light nodes. It is split again whenever
//! a part is lost, for as long as the Slark operators ask about it.

use std::collections::HashMap;
use std::convert::Infallible;
use std::time::Duration;

use alloy::primitives::B256;
use iono_challenge::{Terms, part_puzzle, split};
use iono_lease_api::LEASE_FIRST;
use iono_primitives::LightNodeId;
use iono_puzzle::{Puzzle, Size, resource};
use iono_puzzle_client::{connect, solve};
use iono_runtime::Runtime;
use iono_slots::{now, sleep, sleep_until};
use iono_telemetry::fail_point;
use tokio::io::BufReader;

use super::Challenges;
use super::container::{self, RunnerSource};
use super::interruption::{ATTEMPTS, Interruption};
use super::round::{Connection, Part};
use super::slot::ActiveSlot;
use super::work::{fail, remove};
use crate::challenge_room::Needs;

/// Wait before the task is split again.
const RETRY_DELAY: Duration = Duration::from_secs(3);

/// Where a part is solved.
#[derive(Debug, Clone)]
enum Place {
    /// One of this provider's own machines, with its name in a cluster.
    Own(Option<String>),
    Light(LightNodeId),
}

impl Challenges {
    /// Works on the challenge of a slot until all operators have asked. When the daemon ends meanwhile, its own containers
    /// stay, and the next start continues with them.
    pub(super) async fn work_in_parts(&self, slot: &ActiveSlot, terms: Terms) {
        // With `needs_pass`, the provider loses rewards if a lease excuses it from this task. So no new lease may begin
        // meanwhile. Otherwise a rival could take the rewards of an era with one short lease.
        let _priority = terms.needs_pass.then(|| self.node.challenge_room.go_first());
        let task = tokio::select! {
            task = slot.puzzle() => task,
            () = is_over(slot) => return,
        };
        // The attempts that each light node has lost; `None` stands for the provider's own machines.
        let mut faults: HashMap<Option<LightNodeId>, u8> = HashMap::new();
        while let Some(interruption) = self.attempt(slot, terms, task, &faults).await {
            let reason = interruption.reason();
            let Interruption { code, message, faults: new } = interruption;
            for (who, attempts) in new {
                *faults.entry(who).or_default() += attempts;
            }
            if faults.get(&None) >= Some(&ATTEMPTS) || now() >= slot.times.last_question() {
                return fail(slot, code, message).await;
            }
            tracing::debug!(slot = slot.assignment.slot, code, message, "the task is split again");
            slot.interrupted(reason).await;
            sleep(RETRY_DELAY).await;
        }
    }

    /// Solves all parts and answers rounds. `None` when the challenge is over.
    async fn attempt(
        &self,
        slot: &ActiveSlot,
        terms: Terms,
        task: Puzzle,
        faults: &HashMap<Option<LightNodeId>, u8>,
    ) -> Option<Interruption> {
        let parts = match self.split(task, terms, faults) {
            Ok(parts) => parts,
            Err(no_room) => return (!slot.token.is_cancelled()).then_some(no_room),
        };
        let own = |(place, puzzle): &(Place, Puzzle)| match place {
            Place::Own(machine) => Some((machine.clone(), *puzzle)),
            Place::Light(_) => None,
        };
        let own: Vec<_> = parts.iter().filter_map(own).collect();
        let needs =
            Needs::parts(own.iter().map(|(machine, puzzle)| (machine.clone(), puzzle.size)).collect());
        let room = match self.node.challenge_room.take(&self.node.free_beside_leases(), &needs).await {
            Ok(room) => room,
            Err(reason) => return Some(Interruption::new("no_room", reason, Vec::new())),
        };
        let runtime = match self.engine.open().await {
            Ok(runtime) => runtime,
            Err(error) => return Some(Interruption::new("engine", format!("{error:#}"), vec![(None, 1)])),
        };
        let number = slot.assignment.slot;
        tracing::info!(slot = number, size = ?task.size, parts = parts.len(), "working on a challenge");
        let interruption = tokio::select! {
            biased;
            () = is_over(slot) => None,
            () = room.needed() => Some(Interruption::new(LEASE_FIRST, "a lease needs the resources", Vec::new())),
            Err(interruption) = self.hold(slot, terms, &*runtime, (&own, &parts)) => Some(interruption),
        };
        let removal = self.token.run_until_cancelled(remove(&*runtime, number));
        slot.end_solution(interruption.as_ref().map(Interruption::reason), removal).await?;
        interruption
    }

    /// Splits the task among machines and light nodes. Light nodes that have failed get a part only if the others are
    /// not enough.
    fn split(
        &self,
        task: Puzzle,
        terms: Terms,
        faults: &HashMap<Option<LightNodeId>, u8>,
    ) -> Result<Vec<(Place, Puzzle)>, Interruption> {
        let with_faults_below = |most: u8| {
            let own = self.node.free_beside_leases().machines().into_iter();
            let own = own.filter(|(_, free)| free.memory_mib > 0 || self.light_nodes.is_none());
            let light = self.light_nodes.iter().flat_map(|all| {
                all.free()
                    .into_iter()
                    .filter(move |(light_node, _)| most > 1 || !all.is_unreliable(*light_node))
            });
            let light = light.filter(|(light_node, _)| faults.get(&Some(*light_node)) < Some(&most));
            let (places, free): (Vec<Place>, Vec<Size>) = own
                .map(|(machine, free)| (Place::Own(machine), free))
                .chain(light.map(|(light_node, free)| (Place::Light(light_node), free)))
                .unzip();
            let parts = split(task.size, &free, terms.max_parts)?.into_iter().enumerate();
            let seed = B256::from(task.seed);
            Ok(parts
                .map(|(part, (place, size))| (places[place].clone(), part_puzzle(seed, part, size)))
                .collect())
        };
        with_faults_below(1).or_else(|_: u8| with_faults_below(ATTEMPTS)).map_err(|lacking| {
            let message = format!("too little is free of: {}", resource::names(lacking).join(", "));
            Interruption::new("no_room", message, Vec::new())
        })
    }

    /// Solves `all` parts, of which `own` run on this provider's machines, and answers rounds until a part is lost.
    #[allow(clippy::type_complexity)]
    async fn hold(
        &self,
        slot: &ActiveSlot,
        terms: Terms,
        runtime: &dyn Runtime,
        (own, all): (&[(Option<String>, Puzzle)], &[(Place, Puzzle)]),
    ) -> Result<Infallible, Interruption> {
        let mut addresses = self.start_containers(slot, runtime, own).await?.into_iter();
        let left = Duration::from_secs(slot.work_ends_at().saturating_sub(now()));
        // A light node that hangs must leave time for the others.
        let light_node_timeout =
            Duration::from_secs((slot.times.answers_at - slot.times.secrets_until).max(60) * 2 / 3);
        let solving = all.iter().map(|(place, puzzle)| {
            let light_node = if let Place::Light(light_node) = place { Some(*light_node) } else { None };
            let address = light_node.is_none().then(|| addresses.next()).flatten();
            let solved = async move {
                let mut connection: Connection = match (address, light_node.zip(self.light_nodes.as_ref())) {
                    (Some(address), _) => Box::new(connect(address).await?),
                    (None, Some((id, light_nodes))) => {
                        Box::new(BufReader::new(light_nodes.connect(id).await?))
                    }
                    (None, None) => anyhow::bail!("the part has no machine"),
                };
                let limit = if light_node.is_some() { light_node_timeout } else { Duration::MAX };
                tokio::time::timeout(limit, solve(&mut connection, *puzzle, left)).await??;
                Ok(Part { light_node, puzzle: *puzzle, connection })
            };
            (light_node, solved)
        });
        let parts = Part::solve_all(solving.collect::<Vec<_>>()).await?;
        fail_point("host.challenge.solved");
        metrics::counter!("iono_host_challenges_total", "result" => "solved").increment(1);
        tracing::info!(slot = slot.assignment.slot, "the puzzle is solved");
        self.answer_rounds(slot, terms, parts).await
    }

    async fn start_containers(
        &self,
        slot: &ActiveSlot,
        runtime: &dyn Runtime,
        own: &[(Option<String>, Puzzle)],
    ) -> Result<Vec<std::net::IpAddr>, Interruption> {
        let number = slot.assignment.slot;
        if let Err(error) = container::remove_all(runtime, (!own.is_empty()).then_some(number)).await {
            tracing::warn!(%error, "containers of earlier challenges are not removed yet");
        }
        if own.is_empty() {
            return Ok(Vec::new());
        }
        let source = RunnerSource::find(&self.node.config());
        let source = source
            .map_err(|error| Interruption::new("no_runner", format!("{error:#}"), vec![(None, ATTEMPTS)]))?;
        let started = container::start(runtime, &source, number, own).await;
        fail_point("host.challenge.started");
        started.map_err(|error| Interruption::new("engine", error, vec![(None, 1)]))
    }
}

async fn is_over(slot: &ActiveSlot) {
    tokio::select! {
        () = slot.token.cancelled() => {}
        () = sleep_until(slot.work_ends_at()) => {}
    }
}
