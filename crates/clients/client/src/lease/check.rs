//! Has a service solve a puzzle that needs the resources of its lease, as Slark operators ask providers (SB-3). An
//! ordinary lease shows whether a provider serves its tenants as it serves the operators.

mod gpus;
mod local_program;
mod runner;

use std::path::Path;
use std::time::{Duration, Instant};

use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::SaltedManifest;
use iono_manifest::{Service, ServiceResources};
use iono_primitives::platform::Platform;
use iono_puzzle::{Findings, Puzzle, Size, VERSION, resource};
use iono_puzzle_client::{Proof, RunnerError, ask_until_proven, solve};
use serde::Serialize;

pub use self::gpus::CheckedGpus;
use self::gpus::LeasedCards;
use self::local_program::ProgramSource;
use self::runner::{CopiedProgram, Runner};
use super::Lease;
use crate::event::Event;
use crate::leases::existing_lease;

const PROGRAM: &str = "slark-runner";
/// Time for solving the puzzle. The puzzle is made small enough for every honest machine to solve it in that time.
const TIME: Duration = Duration::from_secs(120);
/// MiB of disk at most, as in the challenges of providers.
const MAX_DISK: u32 = 4_096;
/// The fewest MiB of memory that are worth testing.
const MIN_MEMORY: u32 = 16;
/// Largest share of memory and disk that a check may use.
const MAX_PERCENT: u8 = 95;

/// What [`Lease::check`] tests.
#[derive(Debug, Clone)]
pub struct CheckOptions {
    /// The service; may be left out when there is one.
    pub service: Option<String>,
    /// The number of the replica to check.
    pub replica: u32,
    /// Share of the memory and disk that the test may use, from 1 to 95; 50 by default.
    pub percent: u8,
}

impl Default for CheckOptions {
    fn default() -> Self {
        Self { service: None, replica: 0, percent: 50 }
    }
}

/// Which resources a replica has proven.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Checked {
    /// The lease's number.
    pub lease: u64,
    /// The name of the checked service.
    pub service: String,
    /// The number of the checked replica.
    pub replica: u32,
    /// The provider's number.
    pub provider: u32,
    /// What was asked for.
    pub size: Size,
    /// Resources that the replica has, such as `cpu`.
    pub proven: Vec<&'static str>,
    /// Resources that the replica lacks.
    pub missing: Vec<&'static str>,
    /// Time of the answer.
    pub answered_ms: u128,
    /// What the answer proves.
    pub findings: Findings,
    /// The speeds of the replica's GPUs, if it has some.
    pub gpus: Option<CheckedGpus>,
    /// Why the replica's GPUs were not measured.
    pub gpu_error: Option<String>,
}

impl Checked {
    /// What was asked for, in words.
    pub fn asked(&self) -> String {
        describe(self.size)
    }
}

impl Lease {
    /// Copies the program `slark-runner` from the folder of this program into a service, and has it solve a puzzle.
    /// The service should be idle: what it uses itself seems to be missing. Then `slark-gpu-runner` measures its GPUs.
    ///
    /// This machine must have Linux and the lease's processor. Others use [`Lease::check_with_runners`].
    pub async fn check(&self, options: &CheckOptions) -> Result<Checked> {
        self.check_from(ProgramSource::installed()?, options).await
    }

    /// Like [`Lease::check`], with the two programs from `folder`. They must be built for Linux and the lease's
    /// processor. If the folder has their loader and libraries, they run with those, and otherwise with the image's.
    pub async fn check_with_runners(&self, options: &CheckOptions, folder: &Path) -> Result<Checked> {
        self.check_from(ProgramSource::Folder(folder), options).await
    }

    async fn check_from(&self, source: ProgramSource<'_>, options: &CheckOptions) -> Result<Checked> {
        let CheckOptions { service, replica, percent } = options.clone();
        if !(1..=MAX_PERCENT).contains(&percent) {
            let why = format!("a check can use 1 to {MAX_PERCENT} percent, not {percent}");
            return Err(Error::new(ErrorKind::Usage, why));
        }
        let provider = existing_lease(self.client.chain(), self.id).await?.provider;
        let service = match service {
            Some(service) => service,
            None => self.only_service().await?,
        };
        let manifest = self.provider_manifest().await?;
        let resources = find(&manifest, &service)?;
        let size = size_of(resources, percent)?;
        let local_program = source.find(PROGRAM, |_| Ok(Vec::new()))?;
        let hosting = self.hosting().await?;
        local_program.require_fit(&Platform::stated_in(&hosting.features))?;

        self.client.emit(Event::CopyingRunner);
        let program = CopiedProgram::copy(self, &service, replica, &local_program).await?;
        let mut runner = program.start(self, &["--disk", &program.folder]).await?;
        self.client.emit(Event::Filling { asked: describe(size) });
        let proven = prove(&mut runner, size).await;
        let said = runner.finish().await;
        let Proof { findings, missing, response } = proven.map_err(|error| failure(&error, &said))?;
        let gpus = LeasedCards { lease: self, provider, service: &service, replica, source }
            .measure(resources, percent)
            .await;
        Ok(Checked {
            lease: self.id,
            service,
            replica,
            provider,
            size,
            proven: resource::names(size.resources() & !missing),
            missing: resource::names(missing),
            answered_ms: response.as_millis(),
            findings,
            gpu_error: gpus.as_ref().err().map(ToString::to_string),
            gpus: gpus.ok().flatten(),
        })
    }
}

fn describe(size: Size) -> String {
    let cores = f64::from(size.cores_tenths) / 10.0;
    format!("{cores} cores, {} MiB of memory and {} MiB of disk", size.memory_mib, size.disk_mib)
}

fn find<'a>(manifest: &'a SaltedManifest, name: &str) -> Result<&'a ServiceResources> {
    let services: &[Service] = &manifest.manifest().services;
    services.iter().find(|service| service.name == name).map(|service| &service.resources).ok_or_else(|| {
        let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
        Error::new(ErrorKind::NotFound, format!("the lease has no service `{name}`"))
            .hint(format!("its services: {}", names.join(", ")))
    })
}

/// All processors of a service, and a share of its memory and disk.
fn size_of(resources: &ServiceResources, percent: u8) -> Result<Size> {
    let share = |all: u32| (u64::from(all) * u64::from(percent) / 100) as u32;
    let cores = Size { cores_tenths: (resources.cpu / 100).max(1), ..Size::default() };
    let memory = share(resources.memory).saturating_sub(cores.overhead_mib());
    if memory < MIN_MEMORY {
        let test_mib = cores.overhead_mib() + MIN_MEMORY;
        let needed = test_mib * 100 / u32::from(percent) + 1;
        let why = format!("the service has {} MiB of memory, and the test needs {needed}", resources.memory);
        return Err(Error::new(ErrorKind::Usage, why).hint(memory_advice(
            resources.memory,
            test_mib,
            needed,
        )));
    }
    // The copied program needs some of it as well.
    let disk = share(resources.ephemeral).saturating_sub(runner::MAX_PROGRAM_MIB).min(MAX_DISK);
    Ok(Size { memory_mib: memory, disk_mib: disk, ..cores }.within(TIME))
}

/// How a test that takes `test_mib` can run in a service of `service_mib`. At the present share it needs a service of
/// `needed_mib`.
fn memory_advice(service_mib: u32, test_mib: u32, needed_mib: u32) -> String {
    let min_percent = (test_mib * 100).div_ceil(service_mib.max(1));
    if min_percent <= u32::from(MAX_PERCENT) {
        return format!("let the test use more of it: --percent {min_percent}");
    }
    format!(
        "the service is too small to be tested: give it {needed_mib}Mi in its manifest, and run `iono update LEASE FILE`"
    )
}

async fn prove(runner: &mut Runner, size: Size) -> Result<Proof, RunnerError> {
    let puzzle = Puzzle { version: VERSION, seed: rand::random(), size };
    let stream = &mut runner.stream;
    let commitment = solve(stream, puzzle, TIME).await?;
    // The program answers at once for a puzzle that it has solved. So asking again measures the round trip, which is
    // allowed for when the delay of its proof is judged.
    let asked = Instant::now();
    solve(stream, puzzle, TIME).await?;
    ask_until_proven(stream, puzzle, &commitment, asked.elapsed()).await
}

/// `said` is what the program or the engine wrote to the standard error output.
fn failure(error: &RunnerError, said: &str) -> Error {
    let said = said.trim();
    match error {
        RunnerError::Refused(why) => Error::new(ErrorKind::Workload, format!("the service has no proof: {why}")),
        _ if said.is_empty() => Error::new(ErrorKind::Provider, format!("the test ended early: {error}")),
        _ => Error::new(ErrorKind::Provider, format!("the test ended early: {said}"))
            .hint(
                "the image must have a folder /tmp from which programs can run. `slark-runner` must be built for the \
                 lease's processor: --runners names a folder with another one, and with its libraries",
            ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resources(cpu: u32, memory: u32, ephemeral: u32) -> ServiceResources {
        ServiceResources { cpu, memory, ephemeral, gpu: None }
    }

    #[test]
    fn a_share_of_memory_and_disk_is_used() {
        let size = size_of(&resources(1_500, 1_024, 1_024), 50).unwrap();
        assert_eq!((size.cores_tenths, size.memory_mib, size.disk_mib, size.gpus), (15, 446, 448, 0));
        let size = size_of(&resources(50, 1_024, 100), 50).unwrap();
        assert_eq!((size.cores_tenths, size.disk_mib), (1, 0));
    }

    #[test]
    fn a_small_service_is_refused_with_what_it_needs() {
        let failure = size_of(&resources(250, 64, 128), 50).unwrap_err();
        assert_eq!(failure.message, "the service has 64 MiB of memory, and the test needs 163");
        assert!(failure.hint.unwrap().contains("give it 163Mi"));
        assert!(size_of(&resources(250, 163, 128), 50).is_ok());
    }

    #[test]
    fn the_share_that_the_hint_names_is_enough() {
        let service = resources(250, 128, 128);
        let failure = size_of(&service, 50).unwrap_err();
        assert_eq!(failure.hint.unwrap(), "let the test use more of it: --percent 64");
        assert!(size_of(&service, 64).is_ok());
        assert!(size_of(&service, 63).is_err());
    }
}
