//! Runs commands on rented machines: one, an array of tasks, or one on each node of a cluster. `docs/guides/jobs.md` is the
//! manual.
//!
//! A [`JobSpec`] says what to run, on what, and for how much. A [`JobStore`] saves it as a [`Job`], and [`Job::run`]
//! rents, uploads, runs, downloads and closes. An [`Observer`] sees the progress, and the [`Summary`] has the results
//! and the cost. Each step is in a journal first, so after a kill [`JobStore::open`] and another run continue the job.
//! A [`Template`] makes the [`JobSpec`] of a common job, or a [`Service`], from a few parameters.
//!
//! ```no_run
#![doc = include_str!("../examples/run_job.rs")]
//! ```

// What a job is, and its files.
mod cost_names;
mod description;
mod event;
mod gas_note;
mod image;
mod image_options;
mod job;
mod job_name;
mod job_path;
mod journal;
mod last_error;
mod options;
mod settings;
mod spec;
mod status;
mod store;
mod summary;
mod task_range;

// The decisions of a run, without I/O. `supply` tells when a job orders again.
mod budget;
mod common_failure;
mod deadlines;
mod fleet;
mod outcome;
mod progress;
mod queue;
mod supply;
mod tasks;

// The run, which acts on those decisions.
mod context;
mod run;
mod scheduler;
mod usual_rate;
mod variables;
mod worker;

// Orders, leases and their money.
mod billing;
mod gpu_choice;
mod lease_names;
mod manifest;
mod manifest_builder;
mod offer;
mod payment;
mod renewal;
mod rental;
mod waiting;

// The containers, and the data that goes in and out.
mod buckets;
mod causes;
mod checkpoint;
mod checkpoint_store;
mod checkpoint_transfer;
mod ended;
mod ended_elsewhere;
mod follower_response;
mod inputs;
mod merge;
mod node;
mod outputs;
mod scripts;
mod stop;
mod task_log;
mod workdir;

// Jobs that no process follows, and jobs of other computers.
mod elsewhere;
mod health;
mod label;
mod log_copies;
mod logs;
mod onlooker;
mod peek;
mod refresh;
mod takeover;

// Templates.
mod service;
mod template;

pub use self::checkpoint::Checkpoint;
pub use self::elsewhere::{FoundJob, FoundJobs};
pub use self::event::{JobEvent, Observer, Stream};
pub use self::gpu_choice::GpuChoice;
pub use self::image_options::ImageOptions;
pub use self::job::Job;
pub use self::job_path::{BucketPath, JobPath};
pub use self::journal::TaskResult;
pub use self::options::{Buckets, RunMode, RunOptions, Terminal};
pub use self::outputs::output_files;
pub use self::service::{Service, ServiceManifest, StartedService, warning_of_secret};
pub use self::settings::JobSettings;
pub use self::spec::{Array, JobSpec, Size, Terms};
pub use self::status::{JobStatus, UnfetchedEnd};
pub use self::store::JobStore;
pub use self::summary::{JobState, LeaseCost, Summary};
pub use self::task_range::{JOIN_TASK, TaskRange};
pub use self::template::{Parameter, ParameterKind, Template, TemplateKind, Workload};
pub use self::variables::read_env_file;
