//! Checks that this machine has all that a devnet needs, and names all that it lacks at once.

use std::path::Path;

use iono_error::{Error, ErrorKind, Result};

use crate::docker::{self, Engine};
use crate::programs::{self, Missing};
use crate::request::Services;
use crate::{image, services};

#[cfg(test)]
mod tests;

const MARKET_PROGRAMS: [&str; 2] = ["provider", "matchmaker"];

/// Checks that this system can have a devnet at all. Call it before any work with a [`Devnet`](crate::Devnet).
///
/// # Errors
/// On another system than Linux, and without `/proc`.
pub fn require_system() -> Result<()> {
    let has_proc = Path::new("/proc/self").exists();
    judge_system(cfg!(target_os = "linux"), has_proc)
}

fn judge_system(is_linux: bool, has_proc: bool) -> Result<()> {
    if !is_linux {
        let why =
            "a devnet runs only on Linux: its providers need that system's containers, networks and mounts";
        let hint =
            "run it in a virtual machine with Linux, or join a network that others run with `iono init`";
        return Err(Error::new(ErrorKind::Setup, why).hint(hint));
    }
    if !has_proc {
        let why = "a devnet finds its processes in /proc, which is not mounted";
        return Err(Error::new(ErrorKind::Setup, why).hint("mount it with `mount -t proc proc /proc`"));
    }
    Ok(())
}

/// Checks the machine, and returns warnings about what will work less well than on a real provider.
pub(crate) async fn check(services: &Services) -> Result<Vec<String>> {
    let mut missing = missing_programs(services);
    missing.extend(image::missing_tools());
    missing.extend(services::missing_on_machine(services));
    match docker_engine().await {
        Ok(engine) if missing.is_empty() => return Ok(warnings(docker::is_root(), engine.can_guard)),
        Ok(_) => {}
        Err(docker) => missing.push(docker),
    }
    Err(refusal(&missing))
}

fn missing_programs(services: &Services) -> Vec<Missing> {
    let mut missing = Vec::new();
    for name in MARKET_PROGRAMS.into_iter().chain(services::programs(services)) {
        if programs::find(name).is_none() {
            missing.push(Missing {
                what: format!("`{name}`"),
                remedy: "it is in the same tarball as `iono`; put it beside `iono` or on the PATH".to_owned(),
            });
        }
    }
    if programs::find("anvil").is_none() {
        missing.push(Missing {
            what: "`anvil`".to_owned(),
            remedy: "install Foundry 1.7 or later (https://getfoundry.sh), and put it on the PATH".to_owned(),
        });
    }
    missing
}

async fn docker_engine() -> Result<Engine, Missing> {
    if programs::find("docker").is_none() {
        return Err(Missing {
            what: "`docker`".to_owned(),
            remedy: "install Docker; on Debian and Ubuntu its package is docker.io".to_owned(),
        });
    }
    Engine::inspect().await.map_err(|error| Missing {
        what: format!("a Docker engine that answers ({error})"),
        remedy: docker_remedy(docker::is_root()).to_owned(),
    })
}

fn docker_remedy(is_root: bool) -> &'static str {
    if is_root {
        "start it with `systemctl start docker`"
    } else {
        "start it, and join its group with `sudo usermod -aG docker $USER` and a new login; or work as root"
    }
}

fn warnings(is_root: bool, can_guard: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    if !can_guard {
        let lacking = if is_root { "iptables" } else { "root" };
        warnings.push(format!(
            "without {lacking}, containers can reach this machine and its network: run only images that you trust"
        ));
    }
    if !is_root {
        warnings.push(
            "without root, volumes have no size limit, and secret files and private networks do not work"
                .to_owned(),
        );
    }
    warnings
}

fn refusal(missing: &[Missing]) -> Error {
    let lines: Vec<String> = missing.iter().map(|item| format!("  {}: {}", item.what, item.remedy)).collect();
    Error::new(ErrorKind::Setup, format!("this machine lacks what a devnet needs:\n{}", lines.join("\n")))
        .hint("nothing was started or changed; run the command again when these are there")
}
