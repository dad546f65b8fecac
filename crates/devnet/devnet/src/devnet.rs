//! What the commands do: start, stop, delete, change and describe the devnet of a *home*, the folder in which `iono`
//! keeps its configuration.
//!
//! A *supervisor* in the background runs the chain and the daemons. A command writes its request into a file of the
//! devnet's folder, and reads the answer from the supervisor's status file. The supervisor holds a lock on that folder,
//! which shows whether the devnet runs.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use futures::future::join_all;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Periodic;

use crate::base_fee::BaseFee;
use crate::conditions::{self, Conditions};
use crate::containers::Containers;
use crate::folder::{self, Folder};
use crate::image::IMAGE;
use crate::logs::{self, Logs};
use crate::machine_lock::MachineLock;
use crate::ports::USUAL_CHAIN_PORT;
use crate::request::{Request, Services};
use crate::role::SUPERVISOR_NAME;
use crate::running_daemons::STOP_GRACE_PERIOD;
use crate::slot::Slot;
use crate::slot_registry::SlotRegistry;
use crate::state::State;
use crate::status::Status;
use crate::summary::Summary;
use crate::{json_file, machine, ports, services, tenant};

const POLL_PAUSE: Duration = Duration::from_millis(100);
/// The time that the supervisor gets to end by itself. The supervisor has to save a chain that may be long, and to stop
/// the daemons.
const SUPERVISOR_STOP_GRACE_PERIOD: Duration = Duration::from_secs(180);

/// What a user who waits for a command should know.
#[derive(Debug, Clone, Copy)]
pub enum Progress<'a> {
    /// This step has begun.
    Step(&'a str),
    /// This will work less well than on a real network.
    Warning(&'a str),
}

/// What a user asks of a start.
#[derive(Debug, Clone, Default)]
pub struct StartOptions {
    /// The services that are added to those that the devnet has.
    pub services: Services,
    /// The port of the chain. With another than 8545, the devnet runs beside those of other homes.
    pub chain_port: Option<u16>,
    /// The stages with which a new devnet's market is launched. Without any it is launched whole.
    pub stages: Vec<String>,
}

/// The devnet of one home of `iono`. It need not exist.
#[derive(Debug, Clone)]
pub struct Devnet {
    home: PathBuf,
    folder: Folder,
}

impl Devnet {
    /// The devnet that has, or would have, its folder in this home. The path must be absolute.
    #[must_use]
    pub fn in_home(home: &Path) -> Self {
        Self { home: home.to_owned(), folder: Folder::new(home.join("devnet")) }
    }

    /// The home of `iono` with the configuration and the key of the funded tenant, if the devnet exists.
    #[must_use]
    pub fn tenant_home(&self) -> Option<PathBuf> {
        tenant::exists(&self.folder).then(|| self.folder.tenant())
    }

    /// Whether the devnet's supervisor runs.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.folder.is_locked()
    }

    /// The id of the devnet's chain, if the devnet exists. Each devnet has a different one.
    #[must_use]
    pub fn chain_id(&self) -> Option<u64> {
        let state = State::read(&self.folder).ok()??;
        Some(state.chain_id)
    }

    /// Makes this process read the time from the devnet's clock.
    pub fn share_clock(&self) {
        iono_time::use_clock_offset_file(self.folder.clock_offset());
    }

    /// Checks that a port which the user has named is that of this devnet's chain.
    ///
    /// # Errors
    /// When the devnet exists and has another.
    pub fn require_chain_port(&self, named: Option<u16>) -> Result<()> {
        ports::require_same(named, self.chain_port())
    }

    /// Starts the devnet unless it runs, adds services to those that it has, and waits until all works.
    ///
    /// # Errors
    /// When the machine lacks something, a port is in use, or a part does not start.
    pub async fn start(&self, options: &StartOptions, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        let _turn = self.wait_for_turn(progress).await?;
        self.require_chain_port(options.chain_port)?;
        self.require_stages(&options.stages)?;
        let mut services = State::read(&self.folder)?.map(|state| state.services).unwrap_or_default();
        services.extend(&options.services);
        check_machine(&services, progress).await?;

        if self.is_running() {
            let request_id = self.write_request(services)?;
            return self.wait_for_answer(request_id, progress).await;
        }

        // Clear away what a killed supervisor, a failed first start or an interrupted deletion has left.
        self.end_processes().await;
        if self.folder.state().exists() && !self.folder.saved_chain().exists() {
            progress(Progress::Step("deleting the rest of a devnet that has no chain"));
            self.delete_stopped().await?;
        }
        match State::read(&self.folder)? {
            Some(state) => ports::require_free(state.chain_port, &state.ports, ports::is_free)?,
            None => {
                let chain_port = ports::for_new_chain(options.chain_port, None)?;
                ports::require_free_for_new_chain(chain_port, ports::is_free)?;
                self.create(chain_port, &options.stages).await?;
            }
        }
        self.start_stopped(services, progress).await
    }

    /// Deletes the devnet, and starts a new one. Its chain has the same port.
    ///
    /// # Errors
    /// As [`Devnet::start`]. If the machine lacks something or the chain's port is in use, nothing is deleted.
    pub async fn start_fresh(&self, options: &StartOptions, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        let _turn = self.wait_for_turn(progress).await?;
        self.require_chain_port(options.chain_port)?;
        let chain_port = ports::for_new_chain(options.chain_port, self.chain_port())?;
        check_machine(&options.services, progress).await?;
        self.end_processes().await;
        ports::require_free_for_new_chain(chain_port, ports::is_free)?;
        if self.folder.state().exists() {
            progress(Progress::Step("deleting the former devnet"));
            self.delete_stopped().await?;
        }
        self.create(chain_port, &options.stages).await?;
        self.start_stopped(options.services.clone(), progress).await
    }

    /// Moves the clock of the chain, the daemons and `iono` forward. The devnet may be stopped.
    ///
    /// # Errors
    /// When there is no devnet, the clock would be too far ahead, or the chain makes no block.
    pub async fn advance(&self, step: Duration, progress: &impl Fn(Progress<'_>)) -> Result<Conditions> {
        let _turn = self.wait_for_turn(progress).await?;
        conditions::advance(&self.folder, step).await?;
        Ok(Conditions::of(&self.folder))
    }

    /// Sets the base fee of all further blocks. The devnet may be stopped.
    ///
    /// # Errors
    /// When there is no devnet, or the chain makes no block.
    pub async fn set_base_fee(&self, fee: BaseFee, progress: &impl Fn(Progress<'_>)) -> Result<Conditions> {
        let _turn = self.wait_for_turn(progress).await?;
        conditions::set_base_fee(&self.folder, fee).await?;
        Ok(Conditions::of(&self.folder))
    }

    /// Ends the devnet's processes and stops the containers of its leases. All its data stays.
    ///
    /// # Errors
    /// When the chain could not be saved, or Docker fails.
    pub async fn stop(&self, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        let _turn = self.wait_for_turn(progress).await?;
        let was_running = self.is_running();
        self.end_processes().await;
        Containers::of(&self.folder).stop().await?;
        match Status::read(&self.folder).failure {
            Some(failure) if was_running => Err(failure.into()),
            _ => Ok(()),
        }
    }

    /// Stops the devnet, and deletes its chain, keys, containers and volumes.
    ///
    /// # Errors
    /// When something cannot be removed. A second call goes on with the rest.
    pub async fn delete(&self, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        let _turn = self.wait_for_turn(progress).await?;
        self.end_processes().await;
        self.delete_stopped().await
    }

    /// Returns when the supervisor has ended.
    pub async fn ended(&self) {
        let mut polls = Periodic::starting_now(POLL_PAUSE);
        while self.is_running() && polls.next().await {}
    }

    /// Describes the devnet, and asks its daemons whether they are ready.
    ///
    /// # Errors
    /// When there is no devnet.
    pub async fn summary(&self) -> Result<Summary> {
        Summary::of(&self.folder).await
    }

    /// Commands that use the devnet with these services, without the leading `iono`. They expect
    /// [`manifest`](crate::manifest) in the file `hello.yaml`.
    ///
    /// # Errors
    /// When the services have not been started.
    pub fn next_steps(&self, services: &Services) -> Result<Vec<String>> {
        let mut commands = vec!["deploy hello.yaml".to_owned(), format!("run {IMAGE} -- echo hello")];
        let state = State::read(&self.folder)?;
        let state = state.ok_or_else(|| Error::new(ErrorKind::NotFound, "there is no devnet yet"))?;
        commands.extend(services::next_steps(&self.folder, &state, services)?);
        Ok(commands)
    }

    /// Opens the log with this name, or all logs.
    ///
    /// # Errors
    /// When there is no such log.
    pub fn logs(&self, name: Option<&str>) -> Result<Logs> {
        Logs::open(&self.folder, name)
    }

    /// Waits for the lock that a change of the devnet needs. Commands that change the devnet take turns. They lock the
    /// home, since the devnet's folder may be deleted.
    async fn wait_for_turn(&self, progress: &impl Fn(Progress<'_>)) -> Result<File> {
        iono_private_files::private_dir(&self.home)?;
        let cannot_lock = format!("cannot lock {}", self.home.display());
        let home = File::open(&self.home).or_fail(ErrorKind::Setup, &cannot_lock)?;
        let turn = if home.try_lock().is_ok() {
            home
        } else {
            progress(Progress::Step("waiting for another `iono devnet` to finish"));
            let locked = tokio::task::spawn_blocking(move || home.lock().map(|()| home)).await;
            locked.unwrap_or_else(|panic| Err(panic.into())).or_fail(ErrorKind::Setup, &cannot_lock)?
        };
        self.folder.require_own()?;
        Ok(turn)
    }

    /// The port of the devnet's chain, if the devnet exists. The remains of a failed first start do not count as a
    /// devnet, so that the user can name another port.
    fn chain_port(&self) -> Option<u16> {
        let exists = self.is_running() || self.folder.saved_chain().exists();
        let state = State::read(&self.folder).ok()??;
        exists.then_some(state.chain_port)
    }

    /// Refuses other stages than those of the existing devnet. A market's stages are chosen at its launch, so another
    /// choice would be ignored.
    fn require_stages(&self, named: &[String]) -> Result<()> {
        let launched = State::read(&self.folder)?.filter(|_| self.chain_port().is_some());
        if named.is_empty() || launched.is_none_or(|state| state.stages == named) {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Usage, "this devnet was launched with other stages")
            .hint("--fresh replaces it, and `iono admin stage` adds a stage to it"))
    }

    /// Writes the state of a new devnet.
    async fn create(&self, chain_port: u16, stages: &[String]) -> Result<()> {
        iono_private_files::private_dir(self.folder.root())?;
        let write = |slot| {
            State { stages: stages.to_vec(), ..State::for_new_devnet(chain_port, slot) }.write(&self.folder)
        };
        if chain_port == USUAL_CHAIN_PORT {
            return write(Slot::Usual);
        }
        let registry = SlotRegistry::new(MachineLock::take().await?);
        let slot = registry.claim(&self.folder, chain_port, ports::is_free)?;
        write(slot)
    }

    async fn start_stopped(&self, services: Services, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        folder::remove(&self.folder.status())?;
        let request_id = self.write_request(services)?;
        self.spawn_supervisor()?;

        let outcome = self.wait_for_answer(request_id, progress).await;
        if outcome.is_err() {
            self.end_processes().await;
            // The user needs the reason why the start has failed, whatever happens here.
            let _ = Containers::of(&self.folder).stop().await;
        }
        outcome
    }

    fn write_request(&self, services: Services) -> Result<u64> {
        let request = Request { id: rand::random(), services };
        json_file::write(&self.folder.request(), &request)?;
        Ok(request.id)
    }

    fn spawn_supervisor(&self) -> Result<()> {
        let program = std::env::current_exe().or_fail(ErrorKind::Setup, "cannot find this program's path")?;
        let mut command = tokio::process::Command::new(program);
        command
            .arg0(SUPERVISOR_NAME)
            .current_dir(self.folder.root())
            // In a group of its own it gets neither this terminal's Ctrl-C nor its hangup.
            .process_group(0)
            // It inherits the folder's lock as its input. So there is no moment at which it exists without the lock.
            .stdin(self.folder.lock()?)
            .stdout(Stdio::null())
            .stderr(logs::append_to(&self.folder, logs::SUPERVISOR)?);
        command.spawn().or_fail(ErrorKind::Setup, "cannot start the devnet's supervisor")?;
        Ok(())
    }

    async fn wait_for_answer(&self, request_id: u64, progress: &impl Fn(Progress<'_>)) -> Result<()> {
        let mut shown_steps = 0;
        let mut polls = Periodic::starting_now(POLL_PAUSE);
        while polls.next().await {
            // This is read first, so that the status of a supervisor that has ended is its last.
            let is_running = self.is_running();
            let status = Status::read(&self.folder);
            if status.answer.request == Some(request_id) {
                for step in status.answer.steps.iter().skip(shown_steps) {
                    progress(Progress::Step(step));
                    shown_steps += 1;
                }
                if let Some(outcome) = status.answer.outcome {
                    return Ok(outcome?);
                }
            }
            if let Some(failure) = status.failure {
                return Err(failure.into());
            }
            if !is_running {
                break;
            }
        }
        Err(logs::error_with_log(&self.folder, logs::SUPERVISOR, "the devnet was stopped while it started:"))
    }

    /// Ends the supervisor, and then what it has left behind if it was killed.
    async fn end_processes(&self) {
        // A supervisor that has just started holds the lock, but has not named itself yet.
        let mut polls = Periodic::starting_now(POLL_PAUSE);
        while self.is_running() && polls.next().await {
            if let Some(supervisor) = Status::read(&self.folder).supervisor {
                supervisor.end(SUPERVISOR_STOP_GRACE_PERIOD).await;
            }
        }
        let status = Status::read(&self.folder);
        let daemons = status.daemons.into_values().filter_map(|daemon| daemon.process);
        let left_behind: Vec<_> = daemons.chain(status.anvil).collect();
        join_all(left_behind.iter().map(|process| process.end(STOP_GRACE_PERIOD))).await;
    }

    async fn delete_stopped(&self) -> Result<()> {
        // The saved chain goes first. If the deletion is interrupted, the next start finds a state without a chain, and
        // deletes the rest.
        folder::remove(&self.folder.saved_chain())?;
        Containers::of(&self.folder).remove().await?;
        self.folder.delete()
    }
}

async fn check_machine(services: &Services, progress: &impl Fn(Progress<'_>)) -> Result<()> {
    for warning in machine::check(services).await? {
        progress(Progress::Warning(&warning));
    }
    Ok(())
}
