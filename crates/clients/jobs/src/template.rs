//! Templates: ready services and jobs with parameters, from the files in `templates/`. A parameter reaches the container
//! only as an environment variable, so no shell parses it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::job_path::JobPath;
use crate::service::{Service, ServiceSection};
use crate::spec::{Array, JobSpec, Size};

const FILES: [&str; 11] = [
    include_str!("../templates/web.toml"),
    include_str!("../templates/ssh.toml"),
    include_str!("../templates/jupyter.toml"),
    include_str!("../templates/livebook.toml"),
    include_str!("../templates/llama-cpp.toml"),
    include_str!("../templates/postgres.toml"),
    include_str!("../templates/ray.toml"),
    include_str!("../templates/torchrun.toml"),
    include_str!("../templates/blender.toml"),
    include_str!("../templates/ffmpeg.toml"),
    include_str!("../templates/hashcat.toml"),
];

/// A service or a job that needs only its parameters.
#[derive(Debug, Clone, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Template {
    /// For `--template`.
    pub name: String,
    /// For people.
    pub title: String,
    /// What it does, and what to know of it.
    pub summary: String,
    /// Whether it ends by itself.
    #[serde(skip_deserializing)]
    pub kind: TemplateKind,
    /// Unless the tenant names another, as with the sizes.
    pub image: String,
    /// Cores.
    pub cpus: String,
    /// Memory.
    pub memory: String,
    /// Disk.
    pub disk: String,
    /// What the tenant sets.
    #[serde(default)]
    pub parameters: Vec<Parameter>,
    /// A command line.
    pub example: String,
    #[serde(skip_serializing)]
    #[ts(skip)]
    service: Option<ServiceSection>,
    #[serde(skip_serializing)]
    #[ts(skip)]
    job: Option<JobSection>,
}

/// Whether a template ends by itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum TemplateKind {
    /// It runs until its lease ends.
    #[default]
    Service,
    /// It has a result.
    Job,
}

/// A value that the tenant sets.
#[derive(Debug, Clone, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(rename = "TemplateParameter")]
pub struct Parameter {
    /// For `--set`.
    pub name: String,
    /// What it means.
    pub help: String,
    /// What it takes.
    #[serde(default)]
    pub kind: ParameterKind,
    /// `None` if it has to be set; empty if it may be left out.
    pub default: Option<String>,
    /// Its variable, if that is not its name in capitals.
    #[serde(skip_serializing)]
    #[ts(skip)]
    variable: Option<String>,
}

/// What a parameter takes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ParameterKind {
    /// Anything.
    #[default]
    Text,
    /// A path of this machine, which is uploaded; the variable has its place in the container.
    File,
    /// The tasks of an array.
    Tasks,
    /// The number of an array's tasks, which count from 0.
    Count,
    /// The HTTP port of a service.
    Port,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct JobSection {
    /// For `/bin/sh`; its arguments are the tenant's command.
    script: String,
    #[serde(default)]
    takes_command: bool,
    nodes: Option<u32>,
    output: Option<PathBuf>,
    until_output: Option<PathBuf>,
    #[serde(default)]
    join: bool,
    /// Parameters of which one has to be set.
    #[serde(default)]
    one_of: Vec<String>,
}

/// A template with its parameters.
pub enum Workload {
    /// It runs until its lease ends.
    Service(Box<Service>),
    /// It has a result.
    Job(Box<JobSpec>),
}

impl Template {
    /// All, the services first.
    pub fn all() -> Vec<Self> {
        let read = |text| {
            let template: Self = toml::from_str(text).expect("a test reads each template");
            Self {
                kind: if template.job.is_some() { TemplateKind::Job } else { TemplateKind::Service },
                ..template
            }
        };
        FILES.into_iter().map(read).collect()
    }

    /// By its name, in any letter case.
    pub fn find(name: &str) -> Result<Self> {
        Self::all().into_iter().find(|template| template.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no template `{name}`"))
                .hint("`iono template list` has all")
        })
    }

    /// With values by the names of their parameters, and the tenant's command if it takes one.
    pub fn fill(&self, values: &BTreeMap<String, String>, command: Vec<String>) -> Result<Workload> {
        let values = self.complete(values)?;
        if self.job.as_ref().is_some_and(|job| job.takes_command) == command.is_empty() {
            return Err(self.refusal(if command.is_empty() {
                "it needs a command after `--`"
            } else {
                "it takes no command"
            }));
        }
        let size = Size {
            cpus: self.cpus.clone(),
            memory: self.memory.clone(),
            disk: self.disk.clone(),
            gpus: 0,
            gpu_model: None,
        };
        let (mut env, mut inputs, mut tasks, mut port) = (BTreeMap::new(), Vec::new(), None, None);
        for (parameter, mut value) in values {
            let wrong = |why: &str| self.refusal(&format!("{}: {why}", parameter.name));
            match parameter.kind {
                ParameterKind::Text => {}
                ParameterKind::File if value.is_empty() => {}
                ParameterKind::File => {
                    let input = JobPath::new(Path::new(&value))?;
                    value.clone_from(&input.remote);
                    inputs.push(input);
                }
                ParameterKind::Tasks => tasks = Some(value.parse().map_err(|why: String| wrong(&why))?),
                ParameterKind::Count => {
                    let count = value.trim().parse::<u32>().ok().filter(|count| *count > 0);
                    let count = count.ok_or_else(|| wrong("write a number from 1 on"))?;
                    tasks = Some(format!("0-{}", count - 1).parse().map_err(|why: String| wrong(&why))?);
                    value = count.to_string();
                }
                ParameterKind::Port => {
                    port = Some(value.trim().parse().map_err(|_| wrong("write a port up to 65535"))?)
                }
            }
            env.insert(parameter.variable.clone().unwrap_or_else(|| parameter.name.to_uppercase()), value);
        }
        let Some(job) = &self.job else {
            let section = self.service.clone().unwrap_or_default();
            let section = ServiceSection { http_port: port.or(section.http_port), ..section };
            return Ok(Workload::Service(Box::new(Service::new(
                &self.name,
                &self.image,
                size,
                env,
                section,
            ))));
        };
        let array = tasks.map(Array::new).map(|array| Array {
            until_output: job.until_output.clone(),
            has_join: job.join,
            ..array
        });
        let command = ["/bin/sh", "-c", &job.script, &self.name]
            .map(str::to_owned)
            .into_iter()
            .chain(command)
            .collect();
        let (output, spec) = (
            job.output.as_deref().map(JobPath::new).transpose()?,
            JobSpec::new(self.image.clone(), command, array),
        );
        Ok(Workload::Job(Box::new(JobSpec {
            env,
            size,
            inputs,
            output,
            nodes: job.nodes.unwrap_or(1),
            ..spec
        })))
    }

    /// Each parameter with its value.
    fn complete(&self, values: &BTreeMap<String, String>) -> Result<Vec<(&Parameter, String)>> {
        if let Some(name) = values
            .keys()
            .find(|name| self.parameters.iter().all(|known| !known.name.eq_ignore_ascii_case(name)))
        {
            return Err(self.refusal(&format!("it has no parameter `{name}`")));
        }
        let given = |wanted: &str| {
            values.iter().find(|(name, value)| name.eq_ignore_ascii_case(wanted) && !value.is_empty())
        };
        let one_of = self.job.as_ref().map_or(&[][..], |job| &job.one_of);
        if !one_of.is_empty() && one_of.iter().filter(|name| given(name).is_some()).count() != 1 {
            return Err(self.refusal(&format!("it needs either {}", one_of.join(" or "))));
        }
        let mut all = Vec::new();
        for parameter in &self.parameters {
            let value = given(&parameter.name).map(|(_, value)| value).or(parameter.default.as_ref());
            let missing = || self.refusal(&format!("it needs `{}`: {}", parameter.name, parameter.help));
            all.push((parameter, value.ok_or_else(missing)?.clone()));
        }
        Ok(all)
    }

    fn refusal(&self, why: &str) -> Error {
        Error::new(ErrorKind::Usage, format!("template {}: {why}", self.name))
            .hint(format!("`iono template show {}` has its parameters", self.name))
    }
}

#[cfg(test)]
mod tests;
