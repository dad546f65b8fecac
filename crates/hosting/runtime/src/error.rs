//! Errors of a runtime.

pub use iono_primitives::with_causes;

/// An error of a runtime. Callers must distinguish "unknown" ([`RuntimeError::Unreachable`]) from "does not exist"
/// ([`RuntimeError::NotFound`]).
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum RuntimeError {
    /// The engine does not answer. Nothing follows from this about what runs.
    #[error("the container engine cannot be reached: {0}; what runs there is unknown until it answers")]
    Unreachable(String),
    /// The engine answered: there is no such lease, service, replica or file.
    #[error("not found: {0}")]
    NotFound(String),
    /// The image is neither on the node nor available from its registry.
    #[error("image `{image}` is not available: {reason}; {}", image_hint(.image))]
    ImageUnavailable {
        /// The image as the manifest names it.
        image: String,
        /// The engine's or registry's message.
        reason: String,
    },
    /// The image's registry limits this provider's requests, or is down. That is the fault of neither side. But a
    /// tenant can name a registry of its own, and so cause this at will.
    #[error("the registry {registry} does not serve `{image}` now: {reason}; it will be asked again")]
    RegistryUnavailable {
        /// The image as the manifest names it.
        image: String,
        /// The registry's host.
        registry: String,
        /// The engine's or registry's message.
        reason: String,
        /// How long the registry asked to be left alone, if it did.
        retry_after: Option<std::time::Duration>,
    },
    /// The workload requests something that this runtime does not support or does not allow.
    #[error("refused: {0}")]
    Refused(String),
    /// The node's disk has no room.
    #[error("no space left: {0}")]
    NoSpace(String),
    /// Containers were started, but a service did not accept connections in time; in an update the old replicas
    /// keep running.
    #[error("service `{service}` is not ready: {reason}")]
    NotReady {
        /// Name of the service that was not ready.
        service: String,
        /// What is known: still starting, or the last exit.
        reason: String,
    },
    /// The engine cannot start a container. A tenant can cause this, for example with a command that does not exist.
    /// [`crate::Runtime::try_container`] tells whose fault it is.
    #[error("service `{service}` cannot be started: {reason}")]
    CannotStart {
        /// Name of the service whose container cannot start.
        service: String,
        /// The engine's message.
        reason: String,
    },
    /// The runtime's folder or a persistent volume is not where it was. No tenant can cause this.
    #[error("the provider's data is missing: {0}")]
    DataMissing(String),
    /// Any other error of the engine.
    #[error("the container engine failed: {0}")]
    Engine(String),
}

fn image_hint(image: &str) -> &'static str {
    match iono_manifest::BlobDigest::of_image_name(image) {
        Some(_) => "`iono update` builds and uploads it again",
        None => "check its name, its tag and the credentials",
    }
}
