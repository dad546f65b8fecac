//! The data folder is not mounted, loses a volume, is moved, or is restored.

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{replicas, run, shell};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{
    ExitReason, ProblemKind, ReplicaState, RestartPolicy, Runtime, RuntimeError, Volume, VolumeKind, Workload,
};
use iono_runtime_docker::{DockerConfig, DockerRuntime};
use rstest::rstest;

use crate::common::{Docker, config, containers, output, workload};

/// A machine with one lease, whose volume has the file `/data/file`.
struct Machine {
    root: PathBuf,
    lease: LeaseId,
    workload: Workload,
    /// The daemon's own folder, below `root`.
    state: &'static str,
}

impl Machine {
    async fn new(docker: &Docker, lease: LeaseId, state: &'static str, restart: RestartPolicy) -> Self {
        let mut service = shell(docker, "app", "trap 'exit 0' TERM; sleep 1000 & wait");
        service.restart = restart;
        let kind = VolumeKind::Persistent;
        service.volumes =
            vec![Volume { name: "data".into(), path: "/data".into(), size_mib: 4, kind, read_only: false }];
        let machine = Self {
            root: docker.dir.path().to_owned(),
            lease,
            workload: workload(lease, "1", service),
            state,
        };
        let runtime = machine.start("disk");
        runtime.store_manifest(lease, b"sealed").await.unwrap();
        machine.apply_and_run(&runtime, "echo precious > /data/file; sync /data/file /data").await;
        machine
    }

    fn start(&self, folder: &str) -> DockerRuntime {
        let state_dir = Some(self.root.join(self.state));
        DockerRuntime::new(DockerConfig { state_dir, ..config(&self.root.join(folder)) })
    }

    async fn apply_and_run(&self, runtime: &DockerRuntime, command: &str) -> String {
        runtime.apply(&self.workload, &NoEndpointUpdater).await.unwrap();
        run(runtime, self.lease, "app", command, "").await.out
    }

    async fn assert_has_its_data(&self, runtime: &DockerRuntime) {
        assert_eq!(runtime.problems().await.unwrap(), []);
        assert_eq!(self.apply_and_run(runtime, "cat /data/file").await, "precious\n");
    }

    async fn assert_misses(&self, runtime: &DockerRuntime, path: &Path) {
        let applied = runtime.apply(&self.workload, &NoEndpointUpdater).await;
        assert_matches!(applied, Err(RuntimeError::DataMissing(_)));
        let problems = runtime.problems().await.unwrap();
        let [problem] = &problems[..] else { panic!("{problems:?}") };
        assert_eq!(problem.kind, ProblemKind::DataMissing);
        assert_eq!(problem.leases, [self.lease]);
        assert!(problem.message.contains(path.to_str().unwrap()), "{problem:?}");
    }

    fn on_host(&self, script: &str) {
        let status = std::process::Command::new("sh").args(["-ec", script]).current_dir(&self.root).status();
        assert!(status.unwrap().success(), "{script}");
    }

    /// Removes the lease's objects of these kinds from the engine.
    fn prune(&self, kinds: &[&str]) {
        for kind in kinds {
            let all = if *kind == "container" { "--all" } else { "" };
            let filter = format!("--filter label=network.ionosphere.lease={}", self.lease);
            self.on_host(&format!("docker {kind} ls -q {all} {filter} | xargs docker {kind} rm"));
        }
    }

    fn mounts_below(&self, folder: &str) -> Vec<String> {
        let all = output("findmnt", &["-rn", "-o", "TARGET"]);
        all.lines()
            .filter(|mount| Path::new(mount).starts_with(self.root.join(folder)))
            .map(str::to_owned)
            .collect()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        for mount in self.mounts_below("") {
            output("umount", &[&mount]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_volume_is_adopted_and_made_anew_only_once_its_loss_is_accepted() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let machine = Machine::new(&docker, lease, "state", RestartPolicy::Always).await;
        let before = containers(lease);
        machine.prune(&["volume"]);
        machine.on_host("rm -r state disk/.ionosphere-leases");
        let runtime = machine.start("disk");
        machine.assert_has_its_data(&runtime).await;
        assert_eq!(containers(lease), before);

        let image = PathBuf::from(format!("{}.img", machine.mounts_below("disk")[0]));
        fs::remove_file(&image).unwrap();
        machine.assert_misses(&runtime, &image).await;
        runtime.detach(lease).await.unwrap();
        machine.prune(&["container"]);
        machine.assert_misses(&runtime, &image).await;

        assert_eq!(runtime.accept_loss().await.unwrap(), [lease]);
        assert_eq!(runtime.problems().await.unwrap(), []);
        assert_eq!(
            runtime.load_manifest(lease).await.unwrap(),
            None,
            "the tenant has to ask for an empty volume"
        );
        assert_eq!(machine.apply_and_run(&runtime, "ls -a /data").await, ".\n..\n");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn containers_follow_a_folder_that_is_moved_or_restored() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let machine = Machine::new(&docker, lease, "state", RestartPolicy::Always).await;
        // The setting is changed before the files are copied, and the container runs all the while.
        let runtime = machine.start("copied");
        machine.assert_misses(&runtime, &machine.root.join("copied")).await;
        machine.on_host("cp -a disk copied");
        machine.assert_has_its_data(&runtime).await;
        assert_eq!(machine.mounts_below("disk"), Vec::<String>::new());

        runtime.detach(lease).await.unwrap();
        machine.on_host("cp -a copied backup; mv copied moved; ln -s moved link");
        let runtime = machine.start("link");
        machine.assert_has_its_data(&runtime).await;
        let before = containers(lease);
        machine.apply_and_run(&runtime, "echo damaged > /data/file").await;
        assert_eq!(containers(lease), before);
        let mounts = machine.mounts_below("moved");
        assert_eq!(fs::read_to_string(format!("{}/data/file", mounts[0])).unwrap(), "damaged\n");

        machine.on_host(&format!("mv backup/volumes/*/*/app/0/data.img {}.img", mounts[0]));
        machine.assert_has_its_data(&runtime).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_is_detached_has_not_ended() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let machine = Machine::new(&docker, lease, "state", RestartPolicy::Never).await;
        machine.start("disk").detach(lease).await.unwrap();
        assert_eq!(machine.mounts_below("disk"), Vec::<String>::new());
        machine.assert_has_its_data(&machine.start("disk")).await;
    })
    .await;
}

mod smoke {
    use super::*;

    #[rstest]
    #[case::known_by_the_daemons_files("state", &["container", "volume"])]
    #[case::known_by_the_engines_records("disk/state", &["container"])]
    #[case::known_by_containers_as_those_of_a_release("disk/state", &["volume"])]
    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_waits_for_its_disk(#[case] state: &'static str, #[case] pruned: &[&str]) {
        let docker = Docker::new();
        with_lease(&docker, async |lease| {
            let machine = Machine::new(&docker, lease, state, RestartPolicy::Always).await;
            machine.start("disk").detach(lease).await.unwrap();
            machine.prune(pruned);
            machine.on_host("mv disk unmounted; mkdir disk");

            let runtime = machine.start("disk");
            runtime.store_manifest(lease, b"sent again").await.unwrap();
            machine.assert_misses(&runtime, &machine.root.join("disk")).await;
            for replica in replicas(&runtime, lease, "app").await {
                assert_eq!(replica.state, ReplicaState::Created);
                assert_eq!(replica.last_exit.unwrap().reason, ExitReason::CannotStart);
            }

            // `rmdir` fails if anything was written to the mount point.
            machine.on_host("rmdir disk; mv unmounted disk");
            machine.assert_has_its_data(&runtime).await;
            runtime.remove(lease).await.unwrap();
            assert_eq!(runtime.problems().await.unwrap(), []);
            assert_eq!(docker.leftovers(lease).await, Vec::<String>::new());
        })
        .await;
    }
}
