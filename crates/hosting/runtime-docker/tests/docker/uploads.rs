//! An upload into a volume, whose bytes this process writes in place of the container.

use bytes::Bytes;
use futures::StreamExt as _;
use futures::channel::mpsc::{self, UnboundedSender};
use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::{eventually, run, shell, workload};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::upload::Upload;
use iono_runtime::{ReplicaShell, RuntimeError, Volume, VolumeKind};

use crate::common::Docker;

const MIB: usize = 1 << 20;

/// Starts a service with a volume of 16 MiB, which has an old version of the file.
async fn start_service(docker: &Docker, lease: LeaseId) -> Box<dyn ReplicaShell> {
    let runtime = docker.runtime();
    let mut service = shell(docker, "app", "trap exit TERM; sleep 1000 & wait");
    service.volumes = vec![Volume {
        name: "data".to_owned(),
        path: "/data".to_owned(),
        size_mib: 16,
        kind: VolumeKind::Persistent,
        read_only: false,
    }];
    runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.unwrap();
    inside(docker, lease, "echo old > /data/file").await;
    runtime.shell(lease, "app", None).await.unwrap()
}

async fn inside(docker: &Docker, lease: LeaseId, line: &str) -> String {
    run(&*docker.runtime(), lease, "app", line, "").await.out
}

fn has_partial_file_open() -> bool {
    let descriptors = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
    let mut files = descriptors.filter_map(|descriptor| std::fs::read_link(descriptor.path()).ok());
    files.any(|file| file.to_string_lossy().contains(".part"))
}

/// The tenant's side of an upload of 8 MiB.
struct Sender(UnboundedSender<Result<Bytes, RuntimeError>>);

impl Sender {
    fn send(&self, mebibytes: usize) {
        self.0.unbounded_send(Ok(vec![b'n'; mebibytes * MIB].into())).unwrap();
    }
}

/// Uploads the first MiB of eight, and lets `go_on` do the rest. The bytes end when its result is dropped.
async fn upload_and<T, GoingOn: Future<Output = T>>(
    shell: &dyn ReplicaShell,
    go_on: impl FnOnce(Sender) -> GoingOn,
) -> Result<(), RuntimeError> {
    let size = 8 * MIB as u64;
    let upload = Upload { path: "/data/file".to_owned(), id: "1".to_owned(), size, mode: 0o640, modified: 7 };
    let (sender, bytes) = mpsc::unbounded();
    let sender = Sender(sender);
    let tenant = async {
        sender.send(1);
        eventually("the partial file to be opened", async || has_partial_file_open().then_some(())).await;
        go_on(sender).await
    };
    let (written, _) = tokio::join!(upload.write(shell, 0, bytes.boxed()), tenant);
    written
}

#[tokio::test(flavor = "multi_thread")]
async fn the_file_arrives_whole_with_its_mode_and_time() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let shell = start_service(&docker, lease).await;
        upload_and(&*shell, async |sender| sender.send(7)).await.unwrap();
        let described =
            inside(&docker, lease, "cd /data; ls -A; stat -c '%s %a %Y' file; tr -d n < file").await;
        assert_eq!(described, "file\n8388608 640 7\n");
    })
    .await;
}

/// A connection that has died may be noticed only after the next attempt has completed the file.
#[tokio::test(flavor = "multi_thread")]
async fn no_byte_waits_for_later_ones() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let shell = start_service(&docker, lease).await;
        let send_one_byte = async |sender: Sender| {
            sender.0.unbounded_send(Ok(Bytes::from_static(b"n"))).unwrap();
            let size = async || inside(&docker, lease, "stat -c %s /data/.iono-*.part").await;
            eventually("the last byte", async || (size().await == "1048577\n").then_some(())).await;
        };
        upload_and(&*shell, send_one_byte).await.unwrap_err();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_that_fills_meanwhile_keeps_the_old_file_and_no_partial_one() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let shell = start_service(&docker, lease).await;
        let fill_and_send = async |sender: Sender| {
            inside(&docker, lease, "dd if=/dev/zero of=/data/filler bs=1M").await;
            sender.send(7);
        };
        let error = upload_and(&*shell, fill_and_send).await.unwrap_err();
        assert!(matches!(error, RuntimeError::NoSpace(_)), "{error}");
        assert_eq!(inside(&docker, lease, "ls -A /data; cat /data/file").await, "file\nfiller\nold\n");
    })
    .await;
}

/// An open file would keep the volume from being unmounted.
#[tokio::test(flavor = "multi_thread")]
async fn the_upload_ends_with_the_container_while_the_tenant_still_sends() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let shell = start_service(&docker, lease).await;
        let stop_and_stay = async |sender| {
            docker.runtime().stop(lease, "app").await.unwrap();
            sender
        };
        upload_and(&*shell, stop_and_stay).await.unwrap_err();
        eventually("the partial file to be closed", async || (!has_partial_file_open()).then_some(())).await;
    })
    .await;
}
