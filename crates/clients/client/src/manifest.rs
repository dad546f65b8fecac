//! A tenant's manifest with the files that it refers to: read, parsed and salted.

mod prepared;

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use alloy::primitives::B256;
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{RESTORE_VARIABLE, SaltedManifest};
use iono_manifest::{
    Addition, Build, BuildBase, Diagnostics, FileKind, LeaseManifest, MAX_FILE_BYTES, MAX_TEXT_BYTES, Mode,
    Project, PullPolicy, Secret, Severity, Surroundings, UNBUILT_IMAGE,
};
pub use iono_manifest::{Deployment, Diagnostic, EnvFile};

pub use self::prepared::{Placement, PreparedManifest};
use crate::client::Client;
use crate::event::{Event, format_finding};

/// What findings call a manifest that is not from a file.
const TEXT_NAME: &str = "deploy.yaml";
/// The names, without their endings, of the files that `docker compose` finds by itself.
const COMPOSE_STEMS: [&str; 2] = ["compose", "docker-compose"];
/// Docker starts no container with less memory.
const MIN_MEMORY_MIB: u32 = 6;

/// A workload's description in ICL, Akash SDL or Compose. The operation that uses it reports its mistakes.
#[derive(Clone)]
#[must_use]
pub struct Manifest {
    pub(crate) path: PathBuf,
    pub(crate) text: String,
    /// Where secrets are read that are not attached.
    folder: Option<PathBuf>,
    attachments: BTreeMap<PathBuf, Vec<u8>>,
    pub(crate) strict: bool,
    /// The images that replace those of the text, by service.
    images: BTreeMap<String, String>,
    is_for_light_nodes: bool,
    may_delete_volumes: bool,
    ordered_seconds: Option<u32>,
    name: Option<String>,
    restore_source: Option<String>,
    /// The conditions of a [`PreparedManifest`], which its text lacks.
    placement: Option<Placement>,
}

impl Manifest {
    /// Reads a file in UTF-8 or UTF-16. The files of its secrets are relative to its folder.
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self> {
        let path = path.as_ref();
        let folder = Some(path.parent().unwrap_or_else(|| Path::new(".")).to_owned());
        Ok(Self { path: path.to_owned(), folder, ..Self::from_text(read_text(path)?) })
    }

    /// A manifest that reads no file of this machine: its secrets have to be [attached](Self::attach).
    pub fn from_text(text: impl Into<String>) -> Self {
        let mut text = text.into();
        if text.starts_with('\u{feff}') {
            text.remove(0);
        }
        Self {
            path: TEXT_NAME.into(),
            text,
            folder: None,
            attachments: BTreeMap::new(),
            strict: false,
            images: BTreeMap::new(),
            is_for_light_nodes: false,
            may_delete_volumes: false,
            ordered_seconds: None,
            name: None,
            restore_source: None,
            placement: None,
        }
    }

    /// Gives the content of a secret's file, by the name that the manifest uses.
    pub fn attach(mut self, name: impl AsRef<Path>, content: impl Into<Vec<u8>>) -> Self {
        self.attachments.insert(without_dots(name.as_ref()), content.into());
        self
    }

    /// Whether warnings are errors.
    pub fn strict(self, strict: bool) -> Self {
        Self { strict, ..self }
    }

    /// Gives the lease this name, whatever the text says.
    pub fn named(self, name: &str) -> Self {
        Self { name: Some(name.to_owned()), ..self }
    }

    /// Has the lease wait for its volumes before its first start. `source` is for the [`Restorer`](crate::lease::Restorer),
    /// and the provider can read it.
    pub fn restored_from(self, source: &str) -> Self {
        Self { restore_source: Some(source.to_owned()), ..self }
    }

    /// Orders light nodes, whatever the text says.
    pub fn on_light_nodes(self) -> Self {
        Self { is_for_light_nodes: true, ..self }
    }

    /// Whether an update from a Compose file may delete the volumes that the file lacks. Other files always do.
    pub fn delete_volumes(self, may_delete_volumes: bool) -> Self {
        Self { may_delete_volumes, ..self }
    }

    pub(crate) fn must_keep_volumes(&self) -> bool {
        !self.may_delete_volumes && self.kind() == FileKind::Compose
    }

    /// A copy for an order of this length, which decides the highest price of a file that names none.
    pub(crate) fn ordered_for(&self, ordered_seconds: Option<u32>) -> Self {
        Self { ordered_seconds, ..self.clone() }
    }

    /// Gives a service this image in place of its `image` or `build`.
    pub fn with_image(mut self, service: &str, image: &str) -> Self {
        self.images.insert(service.to_owned(), image.to_owned());
        self
    }

    /// The kind of file that the text is taken for.
    pub fn kind(&self) -> FileKind {
        FileKind::of(&self.text)
    }

    /// The images that are still to be made. Their paths begin with the manifest's folder.
    pub fn builds(&self) -> Result<Vec<Build>> {
        Ok(self.load().map_err(|found| invalid_manifest(&self.path, &found))?.builds)
    }

    /// The only processor that the manifest accepts.
    pub(crate) fn architecture(&self) -> Option<&'static str> {
        self.load().ok()?.architecture
    }

    /// Reads the text, and applies what was set beside it.
    pub(crate) fn load(&self) -> Result<Project, Diagnostics> {
        let mut project = iono_manifest::load(&self.text, &TenantMachine(self))?;
        if let Some(placement) = &self.placement {
            placement.apply(&mut project);
        }
        let deployment = &mut project.deployment;
        for entry in &mut deployment.services {
            if let Some(source) = &self.restore_source {
                entry.service.env.insert(RESTORE_VARIABLE.to_owned(), Secret::new(source.clone()));
            }
            if let Some(image) = self.images.get(&entry.service.name) {
                entry.service.image.clone_from(image);
                entry.service.pull_policy = PullPolicy::IfNotPresent;
            }
        }
        if self.name.is_some() {
            deployment.name.clone_from(&self.name);
        }
        if self.is_for_light_nodes {
            deployment.mode = Mode::Fizz;
        }
        let kind = self.kind();
        if kind != FileKind::Manifest {
            deployment.limit_price_by_size(self.ordered_seconds);
        }
        if deployment.name.is_none() && kind == FileKind::Compose {
            deployment.name = self.folder_name();
        }
        if kind == FileKind::Compose {
            deployment.warnings.extend(self.unread_override());
        }
        let too_small = too_little_memory(deployment);
        deployment.unavailable.extend(too_small);
        project.builds.retain(|build| !self.images.contains_key(&build.service));
        for build in &mut project.builds {
            let folder = self.folder.as_deref().ok_or_else(|| needs_a_file(build))?;
            place_in(folder, build);
        }
        Ok(project)
    }

    /// The warning for an override file that `docker compose` would merge into this one.
    fn unread_override(&self) -> Option<Diagnostic> {
        let folder = self.folder.as_ref()?;
        let stem = self.path.file_stem()?.to_str()?;
        if !COMPOSE_STEMS.contains(&stem) {
            return None;
        }
        let names =
            COMPOSE_STEMS.map(|stem| [format!("{stem}.override.yaml"), format!("{stem}.override.yml")]);
        let name = names.into_iter().flatten().find(|name| folder.join(name).is_file())?;
        let message = format!(
            "{name} is not read; to merge it, deploy the output of `docker compose config --no-path-resolution`"
        );
        Some(Diagnostic { line: 1, column: 1, severity: Severity::Warning, message })
    }

    fn folder_name(&self) -> Option<String> {
        let folder = self.folder.as_ref()?.join(".").canonicalize().ok()?;
        Some(folder.file_name()?.to_str()?.to_owned())
    }

    /// Parses and validates the text. The error names the line of each mistake.
    pub fn parse(&self) -> Result<Deployment> {
        let path = &self.path;
        let deployment = self.load().map_err(|found| invalid_manifest(path, &found))?.deployment;
        if self.strict && !deployment.warnings.is_empty() {
            let found = format_findings(path, &deployment.warnings);
            return Err(Error::new(ErrorKind::Manifest, found)
                .hint("nothing was sent; without --strict these are warnings"));
        }
        Ok(deployment)
    }

    /// The mistakes for which the manifest cannot be parsed, without its warnings. Empty if it has none.
    pub fn mistakes(&self) -> Vec<Diagnostic> {
        self.load().err().map(|found| found.0).unwrap_or_default()
    }

    /// The time that `ready` allows the replicas of a service, one after the other. Zero for a manifest with mistakes.
    pub fn ready_within(&self) -> Duration {
        let services =
            self.parse().into_iter().flat_map(|deployment| deployment.services).map(|entry| entry.service);
        let times =
            services.filter_map(|service| Some(u64::from(service.ready?.within) * u64::from(service.count)));
        Duration::from_secs(times.max().unwrap_or(0))
    }

    /// Whether the manifest was made from a [`PreparedManifest`], whose images were settled then.
    pub(crate) fn is_prepared(&self) -> bool {
        self.placement.is_some()
    }

    /// Whether the manifest may use the files and images of this machine.
    pub(crate) fn is_from_file(&self) -> bool {
        self.folder.is_some()
    }

    /// Reports findings as events.
    pub(crate) fn warn(&self, client: &Client, findings: &[Diagnostic]) {
        for finding in findings {
            client.emit(Event::ManifestWarning { file: self.path.clone(), finding: finding.clone() });
        }
    }

    /// Parses the manifest for an order. Features that no provider supports yet are refused: the tenant would pay for a
    /// lease whose manifest is rejected.
    pub(crate) fn deployable(&self, client: &Client) -> Result<Deployment> {
        let deployment = self.parse()?;
        self.warn(client, &deployment.warnings);
        if deployment.unavailable.is_empty() {
            return Ok(deployment);
        }
        let found = format_findings(&self.path, &deployment.unavailable);
        Err(Error::new(ErrorKind::Manifest, format!("no provider can serve this yet:\n{found}"))
            .hint("nothing was sent for this order, and nothing is paid for it; change these lines"))
    }

    /// The manifest for the provider, with its secrets and a new random salt.
    pub(crate) fn with_new_salt(&self, deployment: &Deployment) -> Result<SaltedManifest> {
        let manifest = self.resolve(deployment).map_err(|found| invalid_manifest(&self.path, &found))?;
        if let Some(service) = manifest.services.iter().find(|service| service.image == UNBUILT_IMAGE) {
            return Err(Error::new(
                ErrorKind::Manifest,
                format!("the image of `{}` is not built", service.name),
            ));
        }
        Ok(SaltedManifest::new(B256::from(rand::random::<[u8; 32]>()), manifest))
    }

    pub(crate) fn resolve(&self, deployment: &Deployment) -> Result<LeaseManifest, Diagnostics> {
        iono_manifest::resolve(deployment, |name| self.secret(name))
    }

    fn secret(&self, name: &Path) -> std::io::Result<Vec<u8>> {
        self.read_file(name, MAX_TEXT_BYTES)
    }

    fn read_file(&self, name: &Path, max_bytes: usize) -> std::io::Result<Vec<u8>> {
        match (self.attachments.get(&without_dots(name)), &self.folder) {
            (Some(content), _) => Ok(content.clone()),
            (None, Some(folder)) => read_bounded(&folder.join(name), max_bytes),
            (None, None) => Err(std::io::Error::new(std::io::ErrorKind::NotFound, "it is not attached")),
        }
    }
}

/// What a manifest may read. A mere text can come from a request to a server, so it gets no variable of this process.
struct TenantMachine<'m>(&'m Manifest);

impl Surroundings for TenantMachine<'_> {
    fn read(&self, path: &Path) -> std::io::Result<Vec<u8>> {
        self.0.read_file(path, MAX_FILE_BYTES)
    }

    fn variable(&self, name: &str) -> Option<String> {
        // These hold the key and its passphrase, which a downloaded file must not send to a provider.
        if self.0.folder.is_none() || name.starts_with("IONO_") {
            return None;
        }
        std::env::var(name).ok()
    }
}

/// Makes the paths of a build independent of the manifest's folder.
fn place_in(folder: &Path, build: &mut Build) {
    if let BuildBase::Dockerfile(dockerfile) = &mut build.base {
        dockerfile.context = folder.join(&dockerfile.context);
        dockerfile.path = folder.join(&dockerfile.path);
    }
    for addition in &mut build.additions {
        if let Addition::Copy { source, .. } = addition {
            *source = folder.join(&*source);
        }
    }
}

fn needs_a_file(build: &Build) -> Diagnostics {
    let message =
        format!("the image of `{}` has to be built, which only `iono deploy FILE` does", build.service);
    Diagnostics(vec![Diagnostic { line: 1, column: 1, severity: Severity::Error, message }])
}

/// The keys that a later version of the canonical form has added, for messages.
pub(crate) fn new_keys(version: u16) -> &'static str {
    match version {
        2 => "the keys `init`, `user`, `ready` and `stop_grace`",
        3 => "`restart: never`",
        4 => "`sealed`",
        _ => "the key `live`",
    }
}

/// `./a` and `a` name the same file.
fn without_dots(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).collect()
}

/// Reads the file's text, up to [`MAX_FILE_BYTES`], in UTF-8 or UTF-16.
fn read_text(path: &Path) -> Result<String> {
    if path.is_dir() {
        return Err(Error::new(ErrorKind::Manifest, format!("{} is a folder", path.display()))
            .hint(format!("name the file, such as {}", path.join("compose.yaml").display())));
    }
    let text = iono_manifest::decode_text(&iono_private_files::read_bytes(path, ErrorKind::Manifest)?)
        .map_err(|found| invalid_manifest(path, &Diagnostics(vec![found])))?;
    if text.len() > MAX_FILE_BYTES {
        let size = text.len();
        return Err(Error::new(
            ErrorKind::Manifest,
            format!("{} has {size} bytes; at most {MAX_FILE_BYTES} are read", path.display()),
        ));
    }
    Ok(text)
}

/// Reads at most one byte more than allowed, so that an endless file is refused like a large one.
fn read_bounded(path: &Path, max_bytes: usize) -> std::io::Result<Vec<u8>> {
    use std::io::Read;
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(max_bytes as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn invalid_manifest(path: &Path, found: &Diagnostics) -> Error {
    Error::new(ErrorKind::Manifest, format_findings(path, &found.0))
        .hint(format!("`iono manifest check {}` checks without ordering", path.display()))
}

/// Formats findings as lines of `file:line:column: message`, which editors understand.
pub fn format_findings(path: &Path, found: &[Diagnostic]) -> String {
    found.iter().map(|one| format_finding(path, one)).collect::<Vec<_>>().join("\n")
}

/// A finding for each service that could not start. Its provider would refuse it only when the lease is billed.
fn too_little_memory(deployment: &Deployment) -> Vec<Diagnostic> {
    let services = deployment.services.iter().map(|entry| &entry.service);
    let too_small = services.filter(|service| service.resources.memory < MIN_MEMORY_MIB);
    let messages = too_small.map(|service| {
        format!("service `{}`: a container needs at least {MIN_MEMORY_MIB}Mi of memory", service.name)
    });
    messages
        .map(|message| Diagnostic { line: 1, column: 1, severity: Severity::Unavailable, message })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_reads_only_its_attachments() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let manifest = Manifest::from_text("").attach("./a/tls.key", "hush");
        for name in ["a/tls.key", "./a/./tls.key"] {
            assert_eq!(manifest.secret(Path::new(name)).unwrap(), b"hush");
        }
        assert_eq!(manifest.secret(file.path()).unwrap_err().to_string(), "it is not attached");
    }

    #[test]
    fn only_a_file_builds_and_reads_variables() {
        let text = "services: {web: {image: nginx, environment: [PATH], working_dir: /app}}";
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("compose.yaml");
        std::fs::write(&path, text).unwrap();
        let has_path =
            |manifest: &Manifest| manifest.parse().unwrap().services[0].service.env.contains_key("PATH");

        let file = Manifest::from_file(&path).unwrap();
        assert!(has_path(&file));
        assert_eq!(file.builds().unwrap().len(), 1);
        assert!(file.with_new_salt(&file.parse().unwrap()).unwrap_err().message.contains("not built"));
        assert_eq!(file.with_image("web", "built").builds().unwrap(), []);

        let text = Manifest::from_text(text);
        assert!(text.builds().unwrap_err().message.contains("has to be built"));
        assert!(!has_path(&text.with_image("web", "built")));
    }

    #[test]
    fn a_price_by_size_covers_the_gas_of_short_orders_and_of_light_nodes() {
        let hourly = |manifest: &Manifest| manifest.parse().unwrap().price.rate.hourly();
        let compose = Manifest::from_text("services: {web: {image: nginx}}");
        assert_eq!(hourly(&compose), "0.072");
        assert_eq!(hourly(&compose.ordered_for(Some(3_600))), "1.222");
        assert_eq!(hourly(&compose.on_light_nodes()), "0.522");

        let priced = Manifest::from_text(include_str!("../../../../examples/hello.yaml"));
        assert_eq!(hourly(&priced.ordered_for(Some(60))), hourly(&priced));
    }

    #[test]
    fn a_folder_is_refused_with_a_hint() {
        let hint = read_text(Path::new(".")).unwrap_err().hint.unwrap();
        assert_eq!(hint, "name the file, such as ./compose.yaml");
    }

    #[test]
    fn secrets_are_found_beside_the_manifest() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a"), "hush").unwrap();
        assert_eq!(read_bounded(&dir.path().join("a"), MAX_TEXT_BYTES).unwrap(), b"hush");
        assert_eq!(read_bounded(Path::new("/dev/zero"), MAX_TEXT_BYTES).unwrap().len(), MAX_TEXT_BYTES + 1);
    }

    #[test]
    fn a_bad_manifest_names_its_lines() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bad.yaml");
        std::fs::write(&path, "version: \"1.0\"\nservces: {}\n").unwrap();
        let failure = Manifest::from_file(&path).unwrap().parse().unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Manifest);
        assert!(failure.message.contains("bad.yaml:2:"), "{}", failure.message);
    }

    #[test]
    fn no_provider_serves_a_container_with_too_little_memory() {
        let findings = |memory: &str| {
            let text = format!("services: {{web: {{image: nginx, mem_limit: {memory}}}}}");
            Manifest::from_text(text).parse().unwrap().unavailable
        };
        assert!(findings("6m").is_empty());
        assert_eq!(findings("5m")[0].message, "service `web`: a container needs at least 6Mi of memory");
    }

    #[test]
    fn strict_mode_refuses_warnings() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("odd.yaml");
        let text = include_str!("../../../../examples/hello.yaml");
        std::fs::write(&path, text.replace("version: \"1.0\"", "version: \"1.0\"\ninclude: []")).unwrap();
        assert_eq!(Manifest::from_file(&path).unwrap().parse().unwrap().warnings.len(), 1);
        let failure = Manifest::from_file(&path).unwrap().strict(true).parse().unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Manifest);
        assert!(failure.message.contains("`include` is left out"), "{}", failure.message);
    }

    #[test]
    fn every_encoding_of_a_manifest_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("wide.yaml");
        let hello = include_str!("../../../../examples/hello.yaml");
        let wide: Vec<u8> = format!("\u{feff}{hello}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(&path, wide).unwrap();
        assert_eq!(read_text(&path).unwrap(), hello);
        std::fs::write(&path, b"version: gr\xf6\xdfe").unwrap();
        let refused = read_text(&path).unwrap_err().message;
        assert!(refused.contains("wide.yaml:1:12: ") && refused.contains("UTF-8"), "{refused}");
    }
}
