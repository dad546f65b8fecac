//! What the supervisor and the services build a devnet with: the chain, ports, configurations and running daemons.

use std::collections::BTreeMap;
use std::path::Path;

use alloy::primitives::Address;
use iono_bindings::AddressBook;
use iono_error::{Error, ErrorKind, Result};
use iono_presets::{Program, Settings, Setup};
use iono_primitives::ProviderId;

use crate::chain::{Rpc, rpc_url, websocket_url};
use crate::daemon::Daemon;
use crate::folder::Folder;
use crate::outside::Outside;
use crate::ports;
use crate::request::Services;
use crate::running_daemons::RunningDaemons;
use crate::slot::Slot;
use crate::state::State;
use crate::status::StatusFile;
use crate::supervised::Supervised;

pub(crate) struct Network {
    folder: Folder,
    state: State,
    status: StatusFile,
    rpc: Rpc,
    book: AddressBook,
    daemons: RunningDaemons,
    /// What the services add to each provider's configuration, in TOML.
    provider_changes: BTreeMap<u32, Vec<String>>,
    /// The network namespace through which containers reach the devnet's ports. It is made when it is first needed.
    outside: Option<Outside>,
}

impl Network {
    pub(crate) fn new(folder: Folder, state: State, status: StatusFile, rpc: Rpc, book: AddressBook) -> Self {
        let daemons = RunningDaemons::new(folder.clone(), status.clone());
        Self { folder, state, status, rpc, book, daemons, provider_changes: BTreeMap::new(), outside: None }
    }

    pub(crate) fn folder(&self) -> &Folder {
        &self.folder
    }

    pub(crate) fn book(&self) -> &AddressBook {
        &self.book
    }

    pub(crate) fn rpc(&self) -> &Rpc {
        &self.rpc
    }

    pub(crate) fn chain_port(&self) -> u16 {
        self.state.chain_port
    }

    pub(crate) fn slot(&self) -> Slot {
        self.state.slot
    }

    /// Tells the waiting user what happens next.
    pub(crate) fn progress(&self, step: &str) {
        self.status.begin_step(step);
    }

    /// Gives an account ether for gas.
    pub(crate) async fn fund(&self, account: Address) -> Result<()> {
        self.rpc.fund(account).await
    }

    /// The port for a purpose such as `provider-1 http`. It is chosen once, and the same at every start.
    pub(crate) fn port(&mut self, purpose: &str) -> Result<u16> {
        if let Some(port) = self.state.ports.get(purpose) {
            return Ok(*port);
        }
        let port = ports::choose(self.slot().daemon_ports(), &self.state.ports, ports::is_free)?;
        self.state.ports.insert(purpose.to_owned(), port);
        self.state.write(&self.folder)?;
        Ok(port)
    }

    /// Lets the containers of leases reach a port of the loopback address.
    pub(crate) fn forward_from_outside(&mut self, port: u16) -> Result<()> {
        let link = self.slot().outside_link();
        let outside = self.outside.take().map_or_else(|| Outside::create(&link), Ok)?;
        self.outside.insert(outside).forward(port)
    }

    /// The registry's id of the provider with this number in its name. A provider's id differs from the number in its
    /// name if a user has registered a provider before it.
    pub(crate) fn provider_id(&self, number: u32) -> Result<ProviderId> {
        let id = self.state.providers.get(&number).copied();
        id.ok_or_else(|| Error::new(ErrorKind::Failed, format!("provider-{number} is not registered")))
    }

    pub(crate) fn keep_provider_id(&mut self, number: u32, id: ProviderId) -> Result<()> {
        self.state.providers.insert(number, id);
        self.state.write(&self.folder)
    }

    pub(crate) fn keep_services(&mut self, services: &Services) -> Result<()> {
        self.state.services.clone_from(services);
        self.state.write(&self.folder)
    }

    /// Adds TOML to the configuration with which a provider is started next.
    pub(crate) fn change_provider(&mut self, number: u32, toml: &str) {
        self.provider_changes.entry(number).or_default().push(toml.to_owned());
    }

    pub(crate) fn take_provider_changes(&mut self, number: u32) -> Vec<String> {
        self.provider_changes.remove(&number).unwrap_or_default()
    }

    /// Writes a daemon's configuration from three layers: the shipped file with the deviations of `iono-presets`, the
    /// daemon's paths and ports in this devnet, and then `toml`. The caller has to make the key `hot-key` in the
    /// daemon's folder.
    pub(crate) fn configure(&mut self, program: Program, name: &str, toml: &str) -> Result<Daemon> {
        self.configure_in_layers(program, name, &[toml.to_owned()])
    }

    /// As [`Network::configure`]. A key in a later layer replaces the same key in an earlier one.
    pub(crate) fn configure_in_layers(
        &mut self,
        program: Program,
        name: &str,
        layers: &[String],
    ) -> Result<Daemon> {
        let telemetry_port = self.port(&format!("{name} telemetry"))?;
        let places = self.places(name, telemetry_port);
        let config = merge(program, &places, layers)
            .map_err(|error| Error::new(ErrorKind::Failed, format!("cannot configure {name}: {error:#}")))?;
        let config_file = self.folder.config_file(name);
        // A provider reads its file again whenever that is written.
        if std::fs::read_to_string(&config_file).ok().as_ref() != Some(&config) {
            iono_private_files::write_private(&config_file, config.as_bytes())?;
        }
        let clock_offset_file = self.folder.clock_offset();
        Ok(Daemon { program, name: name.to_owned(), config_file, config, telemetry_port, clock_offset_file })
    }

    /// The paths and ports of a daemon in this devnet, as TOML. Every daemon has these settings.
    fn places(&self, name: &str, telemetry_port: u16) -> String {
        let own_folder = self.folder.daemon(name);
        format!(
            "data_dir = {data_dir}
             chain.rpc = ['{rpc}']
             chain.ws = '{websocket}'
             chain.address_book = {address_book}
             chain.sender.lock_dir = {lock_dir}
             keys.hot_key = {hot_key}
             keys.passphrase_file = {passphrase_file}
             telemetry.listen = '127.0.0.1:{telemetry_port}'",
            data_dir = quoted(&own_folder.join("data")),
            rpc = rpc_url(self.chain_port()),
            websocket = websocket_url(self.chain_port()),
            address_book = quoted(&self.folder.address_book()),
            lock_dir = quoted(&own_folder.join("locks")),
            hot_key = quoted(&own_folder.join("hot-key.json")),
            passphrase_file = quoted(&own_folder.join("hot-key.passphrase")),
        )
    }

    /// Starts the daemons that do not run with this configuration, waits until all are ready, and keeps them running.
    pub(crate) async fn run(&mut self, daemons: &[Daemon]) -> Result<()> {
        let supervised: Vec<_> = daemons.iter().map(Daemon::supervised).collect();
        self.daemons.run(&supervised).await
    }

    /// As [`Network::run`], for a program that is no daemon of this project.
    pub(crate) async fn run_other(&mut self, program: Supervised) -> Result<()> {
        self.daemons.run(&[program]).await
    }

    pub(crate) async fn stop_daemons(&mut self) {
        self.daemons.stop_all().await;
    }
}

fn merge(program: Program, places: &str, layers: &[String]) -> anyhow::Result<String> {
    let mut settings = Settings::new(program, Setup::Devnet)?.with(places)?;
    for layer in layers {
        settings = settings.with(layer)?;
    }
    settings.to_toml()
}

/// A path as a string in TOML.
pub(crate) fn quoted(path: &Path) -> String {
    toml::Value::from(path.to_string_lossy().as_ref()).to_string()
}
