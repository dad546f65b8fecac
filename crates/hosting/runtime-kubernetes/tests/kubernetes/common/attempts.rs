//! Records attacks by tenants and the layer that stopped each one. The observed error has to be one that only this
//! layer gives.

use std::fmt::Write as _;

/// A layer of isolation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    /// The check of the manifest's text, which reports line and column.
    ManifestCheck,
    /// The check of the canonical manifest, which a client other than `iono` may send unchecked.
    CanonicalForm,
    /// Pod Security admission.
    Admission,
    /// The namespace's ResourceQuota.
    Quota,
    /// The namespace's LimitRange.
    LimitRange,
    /// Whatever enforces network policies: it drops packets.
    PolicyEnforcer,
    /// The pod has no service account token.
    NoToken,
    /// Authentication by the API server or a kubelet.
    NoIdentity,
    /// The kernel: the container lacks a capability.
    Kernel,
    /// The container's mounts: those of the node are read-only or masked.
    Mounts,
    /// The kubelet's process limit.
    ProcessLimit,
    /// The kubelet's memory limit.
    MemoryLimit,
    /// Eviction by the kubelet for using too much disk.
    Eviction,
}

/// Recorded when packets are dropped while an allowed connection works.
pub(crate) const NO_ANSWER: &str = "silence for 2 s, while an allowed place is answered";

impl Layer {
    /// Messages that only this layer gives; one of them has to be observed.
    fn messages(self) -> &'static [&'static str] {
        match self {
            Self::ManifestCheck => &[": error: "],
            Self::CanonicalForm => &["no canonical manifest: ", "cannot be a mount: "],
            Self::Admission => &["violates PodSecurity \"baseline"],
            Self::Quota => &["exceeded quota: lease"],
            Self::LimitRange => &["usage per Container is"],
            Self::PolicyEnforcer => &[NO_ANSWER],
            Self::NoToken => &["serviceaccount: No such file or directory"],
            Self::NoIdentity => &["(Unauthorized)", "is forbidden: User"],
            Self::Kernel => &["Operation not permitted", "ermission denied"],
            Self::Mounts => &["Read-only file system"],
            Self::ProcessLimit => &["can't fork"],
            Self::MemoryLimit => &["OutOfMemory"],
            Self::Eviction => &["DiskQuota"],
        }
    }
}

/// An attack by a tenant.
#[derive(Debug)]
pub(crate) struct Attempt {
    /// Its target.
    what: &'static str,
    /// The command or input.
    how: String,
    /// The layer that stopped it.
    refused_by: Layer,
    /// The observed error.
    evidence: String,
}

/// All attacks of a test.
#[derive(Debug, Default)]
pub(crate) struct Attempts(Vec<Attempt>);

impl Attempts {
    /// Adds an attack that was stopped.
    ///
    /// # Panics
    /// If the evidence is not a message of the expected layer.
    pub(crate) fn refused(
        &mut self,
        what: &'static str,
        how: impl Into<String>,
        refused_by: Layer,
        evidence: impl Into<String>,
    ) {
        let attempt = Attempt { what, how: how.into(), refused_by, evidence: evidence.into() };
        let is_from_layer = refused_by.messages().iter().any(|message| attempt.evidence.contains(message));
        assert!(is_from_layer, "not refused by {refused_by:?}: {attempt:#?}");
        self.0.push(attempt);
    }

    /// Prints all attacks as a table.
    pub(crate) fn print(&self) {
        assert!(!self.0.is_empty(), "nothing was tried");
        let mut table = String::new();
        for Attempt { what, how, refused_by, evidence } in &self.0 {
            let line = evidence.split_whitespace().collect::<Vec<_>>().join(" ");
            let shown: String = line.chars().take(160).collect();
            let refused_by = format!("{refused_by:?}");
            writeln!(table, "{what:<44} | {refused_by:<14} | {how}\n{:<44} |   {shown}", "").unwrap();
        }
        eprintln!("{table}");
    }
}
