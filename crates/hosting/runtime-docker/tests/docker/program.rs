//! Images of programs that the provider brings along.

use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{PullPolicy, Service};

use crate::common::{self, Docker, output, workload};

/// Whether the engine has an image.
fn exists(image: &str) -> bool {
    let format = "{{.Repository}}:{{.Tag}}";
    output("docker", &["image", "ls", "--format", format]).lines().any(|line| line == image)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_of_this_machine_runs_in_the_background_without_a_registry() {
    let docker = Docker::new();
    let (runtime, name) = (docker.runtime(), format!("sleep-{}", std::process::id()));
    let program = docker.dir.path().join(&name);
    std::fs::copy("/bin/sleep", &program).unwrap();
    let first = runtime.import_program(&program).await.unwrap();
    assert_eq!(runtime.import_program(&program).await.unwrap(), first);
    with_lease(&docker, async |lease| {
        let mut service = Service::new("app", &first);
        service.command = [&name, "1000"].map(str::to_owned).to_vec();
        service.pull = PullPolicy::Never;
        service.background = true;
        runtime.apply(&workload(lease, "1", service), &NoEndpointUpdater).await.unwrap();
        let container = common::containers(lease).remove(0);
        let shares = output("docker", &["inspect", "--format", "{{.HostConfig.CpuShares}}", &container]);
        assert_eq!(shares.trim(), "64");
    })
    .await;

    // An upgrade replaces the image.
    let longer = [std::fs::read(&program).unwrap(), b"\n".to_vec()].concat();
    std::fs::write(&program, longer).unwrap();
    let second = runtime.import_program(&program).await.unwrap();
    assert!(exists(&second) && !exists(&first), "{first} {second}");
    output("docker", &["rmi", &second]);
}

#[tokio::test(flavor = "multi_thread")]
async fn libraries_that_a_program_loads_at_run_time_are_in_its_image() {
    let docker = Docker::new();
    let name = format!("ls-{}", std::process::id());
    let program = docker.dir.path().join(&name);
    std::fs::copy("/bin/ls", &program).unwrap();
    let libraries = iono_files::opencl_libraries(&program).unwrap();
    let image = docker.runtime().import_program_with(&program, &libraries).await.unwrap();
    let loader = libraries.iter().find(|path| path.ends_with("libOpenCL.so.1")).unwrap().to_str().unwrap();
    let listed = output("docker", &["run", "--rm", "--network", "none", &image, &name, loader]);
    output("docker", &["rmi", &image]);
    assert_eq!(listed.trim(), loader);
}
