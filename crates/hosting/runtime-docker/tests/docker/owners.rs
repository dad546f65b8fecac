//! Owners of a container's files: volumes follow the image, and copied files belong to the service's user.

use bytes::Bytes;
use futures::StreamExt;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::build as build_image;
use iono_runtime::conformance::support::run;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{PullPolicy, Secret, Service, Volume, VolumeKind};

use crate::common::{Docker, IMAGE, output, workload};

/// A service that sleeps, with volumes at these paths.
fn service(image: &str, places: &[(&str, &str)]) -> Service {
    let mut service = Service::new("app", image);
    service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
    service.pull = PullPolicy::Never;
    service.limits.memory_mib = 32;
    let volume = |(name, path): &(&str, &str)| Volume {
        name: (*name).to_owned(),
        path: (*path).to_owned(),
        size_mib: 8,
        kind: VolumeKind::Persistent,
        read_only: false,
    };
    service.volumes = places.iter().map(volume).collect();
    service
}

/// `ssh` rejects keys in a home directory that others may write to.
#[tokio::test(flavor = "multi_thread")]
async fn a_home_on_a_volume_keeps_the_images_owner_and_mode() {
    let docker = Docker::new();
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let desired = service(IMAGE, &[("home", "/root"), ("tmp", "/tmp")]);
        runtime.apply(&workload(lease, "1", desired.clone()), &NoEndpointUpdater).await.unwrap();
        let result = run(&*runtime, lease, "app", "stat -c '%a %u %g' /root /tmp", "").await;
        // A directory of the image keeps its mode; a missing one gets the default.
        assert_eq!(result.out, "755 0 0\n1777 0 0\n", "{}", result.err);

        // An update does not change the mode of an existing volume.
        let script = "chmod 777 /root; echo kept > /root/file";
        assert_eq!(run(&*runtime, lease, "app", script, "").await.code, 0);
        let mut next = desired;
        next.env.insert("GENERATION".to_owned(), Secret::from("2"));
        runtime.apply(&workload(lease, "2", next), &NoEndpointUpdater).await.unwrap();
        let result = run(&*runtime, lease, "app", "stat -c %a /root; cat /root/file", "").await;
        assert_eq!(result.out, "777\nkept\n");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_images_own_user_has_its_volume_and_what_is_copied_in() {
    let docker = Docker::new();
    let tag = format!("iono-test/user:{}", std::process::id());
    build_image(&tag, &["USER 1000:1001"]);
    with_lease(&docker, async |lease| {
        let runtime = docker.runtime();
        let desired = service(&tag, &[("data", "/data"), ("home", "/tmp")]);
        runtime.apply(&workload(lease, "1", desired), &NoEndpointUpdater).await.unwrap();
        let script = "id -u; stat -c '%a %u %g' /data; ls -A /data; echo x > /data/x && echo x > /tmp/x";
        let result = run(&*runtime, lease, "app", script, "").await;
        assert_eq!((result.code, result.out.as_str()), (0, "1000\n755 1000 1001\n"), "{}", result.err);

        // A file that only its owner can read, from a user that the image does not have.
        let mut builder = tar::Builder::new(Vec::new());
        let mut header = tar::Header::new_gnu();
        header.set_uid(4_321);
        header.set_gid(4_321);
        header.set_mode(0o600);
        header.set_size(6);
        builder.append_data(&mut header, "secret.txt", &b"token\n"[..]).unwrap();
        let archive = Bytes::from(builder.into_inner().unwrap());
        let pieces = futures::stream::iter([Ok(archive)]).boxed();
        runtime.copy_in(lease, "app", None, "/data", pieces).await.unwrap();
        let result =
            run(&*runtime, lease, "app", "cat /data/secret.txt; echo more >> /data/secret.txt", "").await;
        assert_eq!((result.code, result.out.as_str()), (0, "token\n"), "{}", result.err);
    })
    .await;
    output("docker", &["rmi", &tag]);
}
