//! Templates: ready services and jobs with parameters, from the files in `templates/`. A parameter reaches the container
//! only as an environment variable, so no shell parses it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorKind, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::job_path::JobPath;
use crate::scripts;
use crate::service::{Service, ServiceSection};
use crate::spec::{Array, JobSpec, Size};
use crate::task_range::TaskRange;

const FILES: &[&str] = &[
    include_str!("../templates/web.toml"),
    include_str!("../templates/ssh.toml"),
    include_str!("../templates/jupyter.toml"),
    include_str!("../templates/livebook.toml"),
    include_str!("../templates/llama-cpp.toml"),
    include_str!("../templates/vllm.toml"),
    include_str!("../templates/postgres.toml"),
    include_str!("../templates/ray.toml"),
    include_str!("../templates/torchrun.toml"),
    include_str!("../templates/blender.toml"),
    include_str!("../templates/ffmpeg.toml"),
    include_str!("../templates/hashcat.toml"),
];

/// A service or a job that needs only its parameters.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Template {
    /// The name that `--template` takes.
    pub name: String,
    /// The template's title for people.
    pub title: String,
    /// What the template does, and what to know of it.
    pub summary: String,
    /// Whether the template ends by itself.
    #[serde(skip_deserializing)]
    pub kind: TemplateKind,
    /// The image, unless the tenant names another.
    pub image: String,
    /// The number of cores, unless the tenant names another.
    pub cpus: String,
    /// The size of the memory, unless the tenant names another.
    pub memory: String,
    /// The size of the disk, unless the tenant names another.
    pub disk: String,
    /// Number of GPUs, for a program that does not start without one.
    #[serde(default, skip_serializing)]
    #[schemars(skip)]
    gpus: u32,
    /// What the tenant sets.
    #[serde(default)]
    pub parameters: Vec<Parameter>,
    /// An example of a command line that uses the template.
    pub example: String,
    #[serde(skip_serializing)]
    #[schemars(skip)]
    service: Option<ServiceSection>,
    #[serde(skip_serializing)]
    #[schemars(skip)]
    job: Option<JobSection>,
}

/// Whether a template ends by itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TemplateKind {
    /// The service runs until its lease ends.
    #[default]
    Service,
    /// The job has a result.
    Job,
}

/// A value that the tenant sets.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "TemplateParameter")]
pub struct Parameter {
    /// The name that `--set` takes.
    pub name: String,
    /// What the parameter means.
    pub help: String,
    /// What the parameter takes.
    #[serde(default)]
    pub kind: ParameterKind,
    /// The default value; `None` if the parameter has to be set, and empty if it may be left out.
    pub default: Option<String>,
    /// The parameter's variable, if that is not its name in capitals.
    #[serde(skip_serializing)]
    #[schemars(skip)]
    variable: Option<String>,
}

/// What a parameter takes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ParameterKind {
    /// Any text.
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
    /// A script for `/bin/sh`; its arguments are the tenant's command.
    script: String,
    #[serde(default)]
    env: BTreeMap<String, String>,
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
    /// The service runs until its lease ends.
    Service(Box<Service>),
    /// The job has a result.
    Job(Box<JobSpec>),
}

/// What the values of a template's parameters set.
#[derive(Default)]
struct Settings {
    env: BTreeMap<String, String>,
    inputs: Vec<JobPath>,
    tasks: Option<TaskRange>,
    http_port: Option<u16>,
}

impl Template {
    /// All templates, the services first.
    pub fn all() -> Vec<Self> {
        FILES.iter().copied().map(Self::parse).collect()
    }

    /// The number of GPUs without which it does not start.
    #[must_use]
    pub fn gpus(&self) -> u32 {
        self.gpus
    }

    /// The number of containers that it runs at once, unless the tenant names another.
    #[must_use]
    pub fn nodes(&self) -> u32 {
        self.job.as_ref().and_then(|job| job.nodes).unwrap_or(1)
    }

    fn parse(text: &str) -> Self {
        let mut template: Self = toml::from_str(text).expect("a test reads each template");
        template.kind = if template.job.is_some() { TemplateKind::Job } else { TemplateKind::Service };
        template
    }

    /// Finds a template by its name, in any letter case.
    pub fn find(name: &str) -> Result<Self> {
        Self::all().into_iter().find(|template| template.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no template `{name}`"))
                .hint("`iono template list` has all")
        })
    }

    /// Makes the workload from values by the names of their parameters, and the tenant's command if it takes one.
    pub fn fill(&self, values: &BTreeMap<String, String>, command: Vec<String>) -> Result<Workload> {
        let values = self.with_defaults(values)?;
        let takes_command = self.job.as_ref().is_some_and(|job| job.takes_command);
        if takes_command && command.is_empty() {
            return Err(self.refusal("it needs a command after `--`"));
        }
        if !takes_command && !command.is_empty() {
            return Err(self.refusal("it takes no command"));
        }
        let mut settings = Settings::default();
        for (parameter, value) in values {
            self.apply(parameter, value, &mut settings)?;
        }
        Ok(match &self.job {
            Some(job) => Workload::Job(Box::new(self.job_spec(job, settings, command)?)),
            None => Workload::Service(Box::new(self.service(settings))),
        })
    }

    /// Sets the parameter's variable, and what else its kind stands for.
    fn apply(&self, parameter: &Parameter, mut value: String, settings: &mut Settings) -> Result<()> {
        let wrong = |why: &str| self.refusal(&format!("{}: {why}", parameter.name));
        let parse_tasks = |text: &str| text.parse::<TaskRange>().map_err(|why| wrong(&why));
        match parameter.kind {
            ParameterKind::Text => {}
            ParameterKind::File if value.is_empty() => {}
            ParameterKind::File => {
                let input = JobPath::new(Path::new(&value))?;
                value.clone_from(&input.remote);
                settings.inputs.push(input);
            }
            ParameterKind::Tasks => settings.tasks = Some(parse_tasks(&value)?),
            ParameterKind::Count => {
                let count = value.trim().parse::<u32>().ok().filter(|count| *count > 0);
                let count = count.ok_or_else(|| wrong("write a number from 1 on"))?;
                settings.tasks = Some(parse_tasks(&format!("0-{}", count - 1))?);
                value = count.to_string();
            }
            ParameterKind::Port => {
                let port = value.trim().parse().map_err(|_| wrong("write a port up to 65535"))?;
                settings.http_port = Some(port);
            }
        }
        let variable = parameter.variable.clone().unwrap_or_else(|| parameter.name.to_uppercase());
        settings.env.insert(variable, value);
        Ok(())
    }

    fn service(&self, settings: Settings) -> Service {
        let mut section = self.service.clone().unwrap_or_default();
        section.http_port = settings.http_port.or(section.http_port);
        Service::new(&self.name, &self.image, self.size(), settings.env, section)
    }

    fn job_spec(&self, job: &JobSection, settings: Settings, arguments: Vec<String>) -> Result<JobSpec> {
        let array = settings.tasks.map(|tasks| Array {
            until_output: job.until_output.clone(),
            has_join: job.join,
            ..Array::new(tasks)
        });
        let mut command = scripts::shell_command(&job.script);
        command.push(self.name.clone());
        command.extend(arguments);
        let mut env = job.env.clone();
        env.extend(settings.env);
        Ok(JobSpec {
            env,
            size: self.size(),
            inputs: settings.inputs,
            output: job.output.as_deref().map(JobPath::new).transpose()?,
            nodes: self.nodes(),
            ..JobSpec::new(self.image.clone(), command, array)
        })
    }

    fn size(&self) -> Size {
        Size {
            cpus: self.cpus.clone(),
            memory: self.memory.clone(),
            disk: self.disk.clone(),
            gpus: self.gpus,
            gpu_model: None,
        }
    }

    /// Each parameter with the tenant's value, or else its default. An empty value counts as none.
    fn with_defaults(&self, values: &BTreeMap<String, String>) -> Result<Vec<(&Parameter, String)>> {
        for name in values.keys() {
            if !self.parameters.iter().any(|parameter| parameter.name.eq_ignore_ascii_case(name)) {
                return Err(self.refusal(&format!("it has no parameter `{name}`")));
            }
        }
        let given = |wanted: &str| {
            let found =
                values.iter().find(|(name, value)| name.eq_ignore_ascii_case(wanted) && !value.is_empty());
            found.map(|(_, value)| value)
        };
        if let Some(job) = &self.job
            && !job.one_of.is_empty()
            && job.one_of.iter().filter_map(|name| given(name)).count() != 1
        {
            return Err(self.refusal(&format!("it needs either {}", job.one_of.join(" or "))));
        }
        let mut all = Vec::new();
        for parameter in &self.parameters {
            let Some(value) = given(&parameter.name).or(parameter.default.as_ref()) else {
                return Err(self.refusal(&format!("it needs `{}`: {}", parameter.name, parameter.help)));
            };
            all.push((parameter, value.clone()));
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
