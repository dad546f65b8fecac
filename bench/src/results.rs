//! `bench/results.json`: the latest run of each part, with the build that it measured and the machine that it ran on.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

use crate::figure::Figure;

/// The committed results, relative to the repository's root.
pub(crate) const FILE: &str = "bench/results.json";

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Results {
    /// By the part's name.
    pub(crate) parts: BTreeMap<String, Run>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    /// As [`measured_build`] names it; `None` if it is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) build: Option<String>,
    pub(crate) machine: Machine,
    pub(crate) figures: Vec<Figure>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Machine {
    pub(crate) processor: String,
    pub(crate) cores: usize,
    pub(crate) memory_gib: u64,
}

impl Machine {
    fn detect() -> Result<Self> {
        let kib: u64 = proc_field("/proc/meminfo", "MemTotal")?.trim_end_matches(" kB").parse()?;
        Ok(Self {
            processor: proc_field("/proc/cpuinfo", "model name")?,
            cores: std::thread::available_parallelism()?.get(),
            memory_gib: kib.div_ceil(1 << 20),
        })
    }
}

/// The release and the commit of the programs that the benchmark starts, such as `0.5.0 (1a2b3c4d)`.
pub(crate) fn measured_build() -> Result<String> {
    let output = Command::new(iono_testkit::binary("iono")?).arg("--version").output()?;
    let line = String::from_utf8(output.stdout)?;
    let build = line.trim().strip_prefix("iono ");
    Ok(build.with_context(|| format!("`iono --version` has printed `{line}`"))?.to_owned())
}

fn proc_field(file: &str, name: &str) -> Result<String> {
    let text = fs::read_to_string(file)?;
    let field = text.lines().filter_map(|line| line.split_once(':')).find(|(key, _)| key.trim() == name);
    Ok(field.with_context(|| format!("{file} has no `{name}`"))?.1.trim().to_owned())
}

impl Results {
    /// Empty if the file does not exist.
    pub(crate) fn load(path: &Path) -> Result<Self> {
        if !path.exists() {
            return Ok(Self::default());
        }
        serde_json::from_slice(&fs::read(path)?).with_context(|| format!("cannot read {}", path.display()))
    }

    /// The figures of all parts.
    pub(crate) fn figures(&self) -> impl Iterator<Item = &Figure> {
        self.parts.values().flat_map(|run| &run.figures)
    }

    pub(crate) fn figure(&self, name: &str) -> Result<&Figure> {
        let found = self.figures().find(|figure| figure.name == name);
        found.with_context(|| format!("{FILE} has no figure `{name}`"))
    }

    /// Replaces the run of one part by figures of this machine, and writes the file.
    pub(crate) fn record(
        &mut self,
        path: &Path,
        part: &str,
        build: &str,
        figures: Vec<Figure>,
    ) -> Result<()> {
        for Figure { name, value, runs, .. } in &figures {
            // JSON would have `null`, which cannot be read again.
            ensure!(runs.iter().chain([value]).all(|value| value.is_finite()), "{name} is not a number");
        }
        let run = Run { build: Some(build.to_owned()), machine: Machine::detect()?, figures };
        self.parts.insert(part.to_owned(), run);
        let text = serde_json::to_string_pretty(self)? + "\n";
        fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figure::Bound;

    #[test]
    fn a_part_replaces_only_its_own_figures() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("results.json");
        let record = |part, figure| {
            Results::load(&path).unwrap().record(&path, part, "0.5.0 (1a2b3c4d)", vec![figure])
        };
        record("router", Figure::new("slow", "", 1.25, "times").at_most(1.2).runs(&[1.25])).unwrap();
        record("gas", Figure::new("old", "", 1.0, "gas")).unwrap();
        record("gas", Figure::new("new", "", 2.0, "gas")).unwrap();
        record("gas", Figure::new("broken", "", f64::NAN, "gas")).unwrap_err();

        let parts = Results::load(&path).unwrap().parts;
        let ([slow], [new]) = (&parts["router"].figures[..], &parts["gas"].figures[..]) else {
            panic!("{parts:?}")
        };
        assert_eq!((slow.bound, &slow.runs[..]), (Some(Bound::AtMost(1.2)), &[1.25][..]));
        assert_eq!((&*new.name, new.bound), ("new", None));
        assert_eq!(parts["gas"].build.as_deref(), Some("0.5.0 (1a2b3c4d)"));
    }
}
