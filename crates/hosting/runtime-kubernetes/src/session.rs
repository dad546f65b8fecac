//! Access to replicas: log lines, commands, files and ports.

mod attach;
mod command;
mod exec;
pub(crate) mod forward;
pub(crate) mod kept;
mod log_lines;
mod logs;
mod replicas;
mod shell;
mod spdy;
mod upgrade;

pub(crate) use attach::PodOutputs;
pub(crate) use exec::Commands;
pub(crate) use logs::{LogRange, Logs};
pub(crate) use replicas::{running_pod, running_replicas};
pub(crate) use shell::PodShell;
