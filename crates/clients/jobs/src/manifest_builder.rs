//! Builds the manifest of a lease with one service, for jobs and for services from templates.
//!
//! The result is the text of a `deploy.yaml`, since that is what the client takes and what the portal lets a tenant
//! edit. So the rules and messages for a tenant's own file apply to it too. `docs/reference/manifest.md` describes the keys.

mod document;

use std::collections::BTreeMap;

use iono_client::images::Credentials;
use iono_client::manifest::Deployment;
use iono_client::{Error, ErrorContext as _, ErrorKind, Manifest, Result};

use self::document::Document;
use crate::spec::Size;

/// A manifest with one service. It has no `Debug`, since variables may be secrets.
pub(crate) struct ManifestBuilder<'a> {
    name: &'a str,
    service: &'a str,
    image: &'a str,
    size: &'a Size,
    registry_login: Option<&'a Credentials>,
    replicas: u32,
    on_light_nodes: bool,
    command: Option<Vec<String>>,
    args: Option<&'a [String]>,
    /// The environment variables, each as `NAME=value`.
    env: Vec<String>,
    restart: Option<Restart>,
    volume_mount: Option<&'a str>,
    http_port: Option<u16>,
    ready_path: Option<&'a str>,
}

/// What the provider does when a container ends.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Restart {
    Always,
    /// The provider closes the lease.
    Never,
}

impl<'a> ManifestBuilder<'a> {
    /// One replica of an image with its own entry point. `name` is the tenant's label for the lease.
    pub(crate) fn new(name: &'a str, service: &'a str, image: &'a str, size: &'a Size) -> Self {
        Self {
            name,
            service,
            image,
            size,
            registry_login: None,
            replicas: 1,
            on_light_nodes: false,
            command: None,
            args: None,
            env: Vec::new(),
            restart: None,
            volume_mount: None,
            http_port: None,
            ready_path: None,
        }
    }

    pub(crate) fn registry_login(&mut self, login: Option<&'a Credentials>) {
        self.registry_login = login;
    }

    pub(crate) fn replicas(&mut self, replicas: u32) {
        self.replicas = replicas;
    }

    pub(crate) fn on_light_nodes(&mut self, on_light_nodes: bool) {
        self.on_light_nodes = on_light_nodes;
    }

    /// Replaces the image's entry point. The command runs below an init process, which passes signals on.
    pub(crate) fn command(&mut self, command: Vec<String>) {
        self.command = Some(command);
    }

    pub(crate) fn args(&mut self, args: &'a [String]) {
        self.args = Some(args);
    }

    pub(crate) fn variable(&mut self, name: &str, value: &str) {
        self.env.push(format!("{name}={value}"));
    }

    pub(crate) fn variables(&mut self, variables: &BTreeMap<String, String>) {
        for (name, value) in variables {
            self.variable(name, value);
        }
    }

    pub(crate) fn restart(&mut self, restart: Restart) {
        self.restart = Some(restart);
    }

    /// Mounts a persistent volume that is as large as the disk.
    pub(crate) fn volume(&mut self, mount: &'a str) {
        self.volume_mount = Some(mount);
    }

    /// Gives a port a public URL.
    pub(crate) fn http_port(&mut self, port: u16) {
        self.http_port = Some(port);
    }

    /// Makes the service count as ready only when this path answers.
    pub(crate) fn ready_path(&mut self, path: &'a str) {
        self.ready_path = Some(path);
    }

    /// The manifest for an order. Each text is in quotes, so the parser warns of no quote or `#` in a variable.
    pub(crate) fn build(&self) -> Result<Manifest> {
        let options = serde_saphyr::ser_options! { quote_all: true };
        let text = serde_saphyr::to_string_with_options(&Document::new(self), options);
        Ok(Manifest::from_text(text.or_fail(ErrorKind::Failed, "cannot write the manifest")?))
    }

    /// The manifest as YAML that people can read and edit.
    pub(crate) fn readable_text(&self) -> Result<String> {
        serde_saphyr::to_string(&Document::new(self)).or_fail(ErrorKind::Failed, "cannot write the manifest")
    }
}

/// Parses a manifest that was built. Its mistakes are those of the tenant's options.
pub(crate) fn validate(manifest: &Manifest) -> Result<Deployment> {
    manifest.parse().map_err(|error| {
        // Positions in a file that the tenant has never seen are of no use, so only the messages are shown.
        let mistakes: Vec<String> = manifest.mistakes().into_iter().map(|mistake| mistake.message).collect();
        let message = if mistakes.is_empty() { error.message } else { mistakes.join("\n") };
        Error::new(ErrorKind::Usage, message)
    })
}

#[cfg(test)]
mod tests;
