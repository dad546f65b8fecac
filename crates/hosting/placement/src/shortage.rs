//! Why an order does not fit: the missing resource, the amount and the machine that comes closest.

use std::fmt;

use iono_primitives::{GpuModel, StorageClass};

use crate::node::{Demand, NodeCapacity};

/// A resource that is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dimension {
    /// CPU in millicores.
    Cpu,
    /// Memory in MiB.
    Memory,
    /// Disk of at least this class, in MiB.
    Storage(StorageClass),
    /// GPUs of this model.
    Gpu(GpuModel),
}

/// The reason why an order does not fit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Shortage {
    /// The resource that is missing on the machine that comes closest.
    pub dimension: Dimension,
    /// How much of the resource is missing on that machine, in the resource's unit.
    pub missing: u64,
    /// Name of the machine that comes closest; `None` when there are no machines.
    pub node: Option<String>,
    /// Number of machines considered: those with the requested GPUs, or all when none has them. 1 makes the
    /// message say "the only node with …".
    pub candidates: usize,
    /// GPUs per replica that the order asks for.
    pub gpus: u32,
    /// GPU model that the order asks for.
    pub gpu_model: GpuModel,
    /// Replicas of the same group that were placed before.
    pub placed: u16,
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(node) = &self.node else { return f.write_str("there is no node") };
        match self.dimension {
            Dimension::Cpu => write!(f, "CPU {} short", cores(self.missing))?,
            Dimension::Memory => write!(f, "memory {} short", size(self.missing))?,
            Dimension::Storage(StorageClass::Any) => write!(f, "storage {} short", size(self.missing))?,
            Dimension::Storage(class) => {
                write!(f, "{} storage {} short", format!("{class:?}").to_lowercase(), size(self.missing))?;
            }
            Dimension::Gpu(model) => {
                let plural = if self.missing == 1 { "" } else { "s" };
                write!(f, "{} {}GPU{plural} short", self.missing, model_prefix(model))?;
            }
        }
        let gpu_decided = self.gpus > 0 && !matches!(self.dimension, Dimension::Gpu(_));
        match (gpu_decided, self.candidates) {
            (true, 1) => {
                write!(f, " on the only node with {} ({node})", gpus_phrase(self.gpus, self.gpu_model))?
            }
            (true, several) => {
                let what = gpus_phrase(self.gpus, self.gpu_model);
                write!(f, " on {node}, the best of {several} nodes with {what}")?;
            }
            (false, 1) => write!(f, " on the only node ({node})")?,
            (false, several) => write!(f, " on {node}, the best of {several} nodes")?,
        }
        match self.placed {
            0 => Ok(()),
            1 => f.write_str(", after 1 replica found a place"),
            many => write!(f, ", after {many} replicas found a place"),
        }
    }
}

/// Finds the machine that comes closest (fewest missing resources, then the smallest missing share) and the
/// resource that it lacks.
pub(crate) fn find_shortage(nodes: &[NodeCapacity], demand: &Demand, placed: u16) -> Shortage {
    let with_gpus: Vec<&NodeCapacity> = nodes
        .iter()
        .filter(|node| demand.gpus > 0 && gpus_in_one_model(node, demand) >= demand.gpus)
        .collect();
    let candidates: Vec<&NodeCapacity> =
        if with_gpus.is_empty() { nodes.iter().collect() } else { with_gpus };
    let best = candidates
        .iter()
        .filter_map(|node| {
            let short = shortages(node, demand);
            let (dimension, missing, wanted) = *short.first()?;
            Some((
                (short.len(), missing.saturating_mul(1_000) / wanted.max(1)),
                dimension,
                missing,
                node.name.clone(),
            ))
        })
        .min_by_key(|(rank, ..)| *rank);
    let (dimension, missing, node) = match best {
        Some((_, dimension, missing, name)) => (dimension, missing, Some(name)),
        None => (Dimension::Cpu, demand.cpu, None),
    };
    let candidates = candidates.len();
    Shortage { dimension, missing, node, candidates, gpus: demand.gpus, gpu_model: demand.gpu_model, placed }
}

/// The most GPUs of one matching model: all GPUs of a replica have the same model.
fn gpus_in_one_model(node: &NodeCapacity, demand: &Demand) -> u32 {
    let matching = node.free.gpus.iter().filter(|(model, _)| model.serves(&demand.gpu_model));
    matching.map(|(_, count)| *count).max().unwrap_or(0)
}

/// The most disk in one matching class: all disk of a replica has the same class.
fn storage_in_one_class(node: &NodeCapacity, demand: &Demand) -> u64 {
    node.free.storage.range(demand.storage_class..).map(|(_, size)| *size).max().unwrap_or(0)
}

/// The missing resources of a machine with the missing and the requested amount, the largest missing share first.
fn shortages(node: &NodeCapacity, demand: &Demand) -> Vec<(Dimension, u64, u64)> {
    let pairs = [
        (Dimension::Cpu, demand.cpu, node.free.cpu),
        (Dimension::Memory, demand.memory, node.free.memory),
        (Dimension::Storage(demand.storage_class), demand.storage, storage_in_one_class(node, demand)),
        (
            Dimension::Gpu(demand.gpu_model),
            u64::from(demand.gpus),
            u64::from(gpus_in_one_model(node, demand)),
        ),
    ];
    let mut short: Vec<_> = pairs
        .into_iter()
        .filter(|(_, wanted, free)| wanted > free)
        .map(|(dimension, wanted, free)| (dimension, wanted - free, wanted))
        .collect();
    short.sort_by_key(|(_, missing, wanted)| {
        std::cmp::Reverse(missing.saturating_mul(1_000) / (*wanted).max(1))
    });
    short
}

fn model_prefix(model: GpuModel) -> String {
    if model == GpuModel::ANY { String::new() } else { format!("{} ", model.as_str()) }
}

/// Words for a number of GPUs in a message: `an a100`, `2 h100`, `a GPU`.
fn gpus_phrase(gpus: u32, model: GpuModel) -> String {
    let name = model.as_str();
    match (gpus, name) {
        (1, "") => "a GPU".into(),
        (1, name) if name.starts_with(['a', 'h', 'l', 'm', 'r']) => format!("an {name}"),
        (1, name) => format!("a {name}"),
        (many, "") => format!("{many} GPUs"),
        (many, name) => format!("{many} {name}"),
    }
}

fn cores(millicores: u64) -> String {
    let text = format!("{}.{:03}", millicores / 1_000, millicores % 1_000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn size(mebibytes: u64) -> String {
    if mebibytes >= 1_024 && mebibytes.is_multiple_of(1_024) {
        format!("{} GiB", mebibytes / 1_024)
    } else if mebibytes >= 10 * 1_024 {
        format!("{:.1} GiB", mebibytes as f64 / 1_024.0)
    } else {
        format!("{mebibytes} MiB")
    }
}
