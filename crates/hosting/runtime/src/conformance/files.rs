//! Volumes, secrets, copies.

use std::assert_matches;
use std::io::Read;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};

use super::support::{run, shell, workload};
use super::{Harness, with_lease};
use crate::api::NoEndpointUpdater;
use crate::{RuntimeError, Secret, SecretFile, Volume, VolumeKind};

pub(super) fn volume(name: &str, path: &str, size_mib: u32, kind: VolumeKind) -> Volume {
    Volume { name: name.to_owned(), path: path.to_owned(), size_mib, kind, read_only: false }
}

/// Persistent volumes survive an update, ephemeral ones do not. No volume exceeds its size, and a service name of
/// 63 characters works.
pub async fn volume_is_bounded_and_survives_updates(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let name = "d".repeat(63);
        let make = |generation: &str| {
            let mut service = shell(harness, &name, "exec sleep 1000");
            service.env.insert("GENERATION".to_owned(), Secret::from(generation));
            let kept = volume("kept", "/kept", 16, VolumeKind::Persistent);
            service.volumes = vec![kept, volume("gone", "/gone", 16, VolumeKind::Ephemeral)];
            workload(lease, vec![service])
        };
        runtime.apply(&make("1"), &NoEndpointUpdater).await.expect("applied");
        let result =
            run(&*runtime, lease, &name, "echo data > /kept/file; echo x > /gone/file; id -u", "").await;
        assert_eq!(result.code, 0, "{}", result.err);
        let full = run(&*runtime, lease, &name, "dd if=/dev/zero of=/kept/filler bs=1M count=64", "").await;
        assert!(full.code != 0 && full.err.contains("No space left"), "{}", full.err);
        runtime.apply(&make("2"), &NoEndpointUpdater).await.expect("updated");
        let result = run(&*runtime, lease, &name, "cat /kept/file; ls /gone; echo $GENERATION", "").await;
        assert_eq!(result.out, "data\n2\n");
    })
    .await;
}

/// A volume in memory is limited to its size; a read-only volume cannot be written.
pub async fn memory_and_read_only_volumes(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let mut service = shell(harness, "app", "exec sleep 1000");
        let read_only = Volume { read_only: true, ..volume("ro", "/ro", 4, VolumeKind::Persistent) };
        service.volumes = vec![volume("ram", "/ram", 4, VolumeKind::Ram), read_only];
        service.read_only_root = true;
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.expect("applied");
        let result = run(&*runtime, lease, "app", "echo x > /ram/a && cat /ram/a", "").await;
        assert_eq!(result.out, "x\n", "{}", result.err);
        let full = run(&*runtime, lease, "app", "dd if=/dev/zero of=/ram/b bs=1M count=8", "").await;
        assert!(full.code != 0, "{}", full.out);
        for path in ["/ro/a", "/etc/a", "/a"] {
            let result = run(&*runtime, lease, "app", &format!("echo x > {path}"), "").await;
            assert!(result.code != 0, "{path} can be written");
        }
    })
    .await;
}

/// Secrets are read-only files, and the engine's listings do not show them.
pub async fn secrets_are_files(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let secret = "correct horse battery staple";
        let mut service = shell(harness, "app", "exec sleep 1000");
        let content = Secret::from(BASE64_STANDARD.encode(secret).as_str());
        service.secrets = vec![SecretFile { path: "/run/secrets/key".to_owned(), content }];
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.expect("applied");
        let result = run(&*runtime, lease, "app", "cat /run/secrets/key", "").await;
        assert_eq!(result.out, secret);
        let result = run(&*runtime, lease, "app", "echo x > /run/secrets/key", "").await;
        assert!(result.code != 0);
        let seen = harness.leftovers(lease).await.join("\n");
        assert!(
            !seen.is_empty() && !seen.contains(secret) && !seen.contains(&BASE64_STANDARD.encode(secret))
        );
    })
    .await;
}

/// Files are copied in and out unchanged; a missing path is reported.
pub async fn copies_in_and_out(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let service = shell(harness, "app", "exec sleep 1000");
        runtime.apply(&workload(lease, vec![service]), &NoEndpointUpdater).await.expect("applied");
        assert_eq!(run(&*runtime, lease, "app", "mkdir /in", "").await.code, 0);
        let data: Vec<u8> = (0..200_000u32).map(|n| u8::try_from(n % 251).unwrap_or(0)).collect();
        let mut builder = tar::Builder::new(Vec::new());
        let mut header = tar::Header::new_gnu();
        header.set_size(200_000);
        header.set_mode(0o640);
        // This user does not exist in the container.
        header.set_uid(1_234);
        header.set_gid(1_234);
        builder.append_data(&mut header, "tree/data.bin", &data[..]).expect("an archive");
        let archive = builder.into_inner().expect("an archive");
        let pieces: Vec<_> = archive.chunks(8_192).map(|piece| Ok(Bytes::copy_from_slice(piece))).collect();
        let stream = futures::stream::iter(pieces).boxed();
        runtime.copy_in(lease, "app", None, "/in", stream).await.expect("copied in");
        let result = run(&*runtime, lease, "app", "wc -c < /in/tree/data.bin", "").await;
        assert_eq!(result.out.trim(), "200000");
        let result = run(&*runtime, lease, "app", "stat -c '%u %g %a' /in/tree/data.bin", "").await;
        assert_eq!(result.out.trim(), "0 0 640", "the service's own user has it");
        let out = runtime.copy_out(lease, "app", None, "/in/tree").await.expect("copied out");
        let bytes: Vec<u8> = out
            .try_fold(Vec::new(), async |all, piece| Ok([all, piece.to_vec()].concat()))
            .await
            .expect("whole");
        let mut archive = tar::Archive::new(&bytes[..]);
        let mut found = Vec::new();
        for entry in archive.entries().expect("an archive") {
            let mut entry = entry.expect("an entry");
            if entry.path().expect("a path").ends_with("data.bin") {
                entry.read_to_end(&mut found).expect("content");
            }
        }
        assert!(found == data);
        let missing = runtime.copy_out(lease, "app", None, "/nowhere").await;
        assert!(matches!(missing, Err(RuntimeError::NotFound(_))));
        let empty = futures::stream::empty().boxed();
        let missing = runtime.copy_in(lease, "app", None, "/nowhere", empty).await;
        assert_matches!(missing, Err(RuntimeError::NotFound(_)));
    })
    .await;
}
