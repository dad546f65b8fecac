//! What replicas use. Values that an engine does not report are read by scripts in the replica; they reach only its
//! own tenant, so they need not be trusted.

use std::time::Duration;

use crate::shell::{self, ReplicaShell};

/// Maximum number of replicas of a lease that are measured.
pub const MAX_MEASURED_REPLICAS: usize = 64;
/// Timeout for a measuring script, since a replica may be too busy to run it.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Prints lines of a key and numbers, from cgroups of version 1 or 2, and then `df` of each argument. Up to `(:)` it
/// starts no process, so those values are printed even in a replica at its limit of processes. `(:)` tries a fork, and
/// a shell that cannot fork ends there with an error.
const USAGE_SCRIPT: &str = r#"
value() { [ -r "$2" ] && read -r number < "$2" && echo "$1 $number"; }
field() { [ -r "$2" ] && while read -r key number; do [ "$key" != "$3" ] || echo "$1 $number"; done < "$2"; }
if cd /sys/fs/cgroup; then
  field cpu_us cpu.stat usage_usec || value cpu_ns cpuacct/cpuacct.usage
  value memory memory.current || value memory memory/memory.usage_in_bytes
  field cache memory.stat inactive_file || field cache memory/memory.stat total_inactive_file
  value processes pids.current || value processes pids/pids.current
fi
while IFS=': ' read -r name received _ _ _ _ _ _ _ sent _; do
  [ "$name" != eth0 ] || echo "network $received $sent"
done < /proc/net/dev
(:)
for path; do df -kP "$path" | { read -r _; read -r _ _ used free _; echo "disk $used $free $path"; }; done
"#;
/// Prints percent busy, MiB used and MiB in total of each card. NVIDIA's container toolkit adds `nvidia-smi`.
const GPU_SCRIPT: &str = r#"
nvidia-smi --query-gpu=utilization.gpu,memory.used,memory.total --format=csv,noheader,nounits 2> /dev/null && exit
for node in /dev/dri/renderD*; do
  cd "/sys/class/drm/${node##*/}/device" || continue
  read -r busy < gpu_busy_percent && read -r used < mem_info_vram_used && read -r all < mem_info_vram_total &&
    echo "$busy, $((used / 1048576)), $((all / 1048576))"
done
"#;

/// What one replica uses; `None` for what is not known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Usage {
    /// Name of the service.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// When the replica was measured, in milliseconds since 1970.
    pub at: u64,
    /// Processor time since its start.
    pub cpu: Option<Duration>,
    /// Bytes of memory, without cached files that can be dropped.
    pub memory: Option<u64>,
    /// Number of processes and threads in the replica.
    pub processes: Option<u64>,
    /// Whether no further process can be started.
    pub cannot_fork: bool,
    /// Bytes received and sent since its start.
    pub network: Option<(u64, u64)>,
    /// Usage of the replica's writable layer, at `/`, and of its volumes.
    pub disks: Vec<DiskUsage>,
    /// Usage of each of the replica's GPUs.
    pub gpus: Vec<GpuUsage>,
}

/// The use of one mount.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiskUsage {
    /// Path of the mount in the replica.
    pub path: String,
    /// Bytes that the files in the mount take.
    pub used: u64,
    /// Bytes that can still be written to the mount.
    pub free: u64,
}

/// The use of one card.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GpuUsage {
    /// Percent of the time in which it was busy; split cards do not say.
    pub busy: Option<u8>,
    /// MiB of its memory that are used.
    pub used_mib: u32,
    /// MiB of its memory.
    pub total_mib: u32,
}

async fn output(shell: &dyn ReplicaShell, script: &str, arguments: &[&str]) -> Option<shell::Finished> {
    tokio::time::timeout(SCRIPT_TIMEOUT, shell::run(shell, script, arguments)).await.ok()?.ok()
}

/// Measures a replica and its volumes at `paths` from inside. Without a shell nothing is known.
pub async fn measure(shell: &dyn ReplicaShell, paths: &[&str]) -> Usage {
    parse(&output(shell, USAGE_SCRIPT, paths).await.unwrap_or_default())
}

fn parse(finished: &shell::Finished) -> Usage {
    let mut usage = Usage { at: crate::now(), ..Usage::default() };
    for line in finished.out.lines() {
        let mut words = line.splitn(4, ' ');
        let key = words.next().unwrap_or_default();
        let mut number = || words.next()?.parse::<u64>().ok();
        match (key, number(), number()) {
            ("cpu_us", Some(time), _) => usage.cpu = Some(Duration::from_micros(time)),
            ("cpu_ns", Some(time), _) => usage.cpu = Some(Duration::from_nanos(time)),
            ("memory", bytes, _) => usage.memory = bytes,
            ("cache", Some(bytes), _) => usage.memory = usage.memory.map(|all| all.saturating_sub(bytes)),
            // Without the script itself.
            ("processes", count, _) => usage.processes = count.map(|count| count.saturating_sub(1)),
            ("network", received, sent) => usage.network = received.zip(sent),
            ("disk", Some(used), Some(free)) => {
                let [used, free] = [used, free].map(|kib| kib.saturating_mul(1_024));
                usage.disks.push(DiskUsage { path: words.next().unwrap_or_default().to_owned(), used, free });
            }
            _ => {}
        }
    }
    // The words of shells, and of runtimes that cannot even start one.
    let errors = finished.err.to_ascii_lowercase();
    usage.cannot_fork = ["fork", "resource temporarily unavailable"].iter().any(|word| errors.contains(word));
    usage
}

/// Measures the cards of a replica. Without a shell there are none.
pub async fn measure_gpus(shell: &dyn ReplicaShell) -> Vec<GpuUsage> {
    parse_gpus(&output(shell, GPU_SCRIPT, &[]).await.unwrap_or_default().out)
}

fn parse_gpus(text: &str) -> Vec<GpuUsage> {
    let card = |line: &str| {
        let mut values = line.split(',').map(str::trim);
        let busy = values.next()?.parse().ok();
        Some(GpuUsage {
            busy,
            used_mib: values.next()?.parse().ok()?,
            total_mib: values.next()?.parse().ok()?,
        })
    };
    text.lines().filter_map(card).take(iono_manifest::MAX_GPUS.into()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_the_script_prints_and_ignores_the_rest() {
        let out = "cpu_us 1500\nmemory 900\ncache 200\nprocesses 4\nnetwork 7 9\ndisk 1 2 /my data\ndisk x\n\u{0} 1\n";
        let usage = parse(&shell::Finished { out: out.to_owned(), ..Default::default() });
        assert_eq!((usage.cpu, usage.memory), (Some(Duration::from_micros(1_500)), Some(700)));
        assert_eq!((usage.processes, usage.network, usage.cannot_fork), (Some(3), Some((7, 9)), false));
        assert_eq!(usage.disks, [DiskUsage { path: "/my data".to_owned(), used: 1_024, free: 2_048 }]);
        assert!(
            parse(&shell::Finished { err: "sh: 3: Cannot fork".to_owned(), ..Default::default() })
                .cannot_fork
        );
    }

    #[test]
    fn a_split_card_has_memory_and_no_percentage() {
        let cards = parse_gpus("87, 61234, 81559\n[N/A], 10, 20\nNo devices were found\n");
        let card = |busy, used_mib, total_mib| GpuUsage { busy, used_mib, total_mib };
        assert_eq!(cards, [card(Some(87), 61_234, 81_559), card(None, 10, 20)]);
    }
}
