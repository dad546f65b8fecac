//! Runs commands on rented machines: one, an array of tasks, or one on each node of a cluster. `docs/jobs.md` is the
//! manual.
//!
//! A [`JobStore`] makes a [`Job`] of a [`JobSpec`], and [`Job::run`] rents, uploads, runs, downloads and closes. Each
//! step is in a journal first, so another process can continue after a kill.

mod answer;
mod buckets;
mod context;
mod description;
mod ended;
mod event;
mod inputs;
mod job;
mod job_path;
mod journal;
mod manifest;
mod node;
mod options;
mod outputs;
mod payment;
mod placement;
mod queue;
mod rental;
mod run;
mod scheduler;
mod service;
mod spec;
mod store;
mod summary;
mod supply;
mod task_log;
mod task_range;
mod tasks;
mod template;
mod worker;

pub use self::event::{JobEvent, Observer, Stream};
pub use self::job::Job;
pub use self::job_path::{BucketPath, JobPath};
pub use self::journal::TaskResult;
pub use self::options::{Buckets, RunMode, RunOptions, Terminal};
pub use self::outputs::output_files;
pub use self::service::{Service, ServiceManifest, StartedService};
pub use self::spec::{Array, JobSpec, Size, Terms};
pub use self::store::JobStore;
pub use self::summary::{JobState, LeaseCost, Summary};
pub use self::task_range::{JOIN_TASK, TaskRange};
pub use self::template::{Parameter, ParameterKind, Template, TemplateKind, Workload};
