//! Shares the lease's memory among calls and the compiler, also if they are of different versions.
//!
//! A call needs a *turn* to run, and there are only as many turns as calls fit into the memory. A compilation takes as
//! many turns as its own memory would displace.

use std::sync::Arc;

use iono_runner_api::{Engine, Setup};
use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use crate::outcome::Limits;
use crate::wasm;

/// Most calls that run at the same time.
const MAX_RUNNING: usize = 8;
/// Compiling needs this many times the code's size in memory.
const COMPILER_FACTOR: u64 = 48;

pub(crate) struct Turns {
    /// Has a permit for each call that fits into the memory.
    running: Arc<Semaphore>,
    max_running: usize,
    call_bytes: u64,
    compiler: Arc<Semaphore>,
}

/// The right to compile, with the memory for it.
pub(crate) struct CompilerTurn {
    _compiler: OwnedSemaphorePermit,
    _memory: OwnedSemaphorePermit,
}

impl Turns {
    pub(crate) fn new(setup: &Setup) -> Arc<Self> {
        let limits = Limits::of(setup);
        let max_running = match setup.engine {
            Engine::Wasm(_) => wasm::instances_in_memory(limits).clamp(1, MAX_RUNNING),
            _ => MAX_RUNNING,
        };
        Arc::new(Self {
            running: Arc::new(Semaphore::new(max_running)),
            max_running,
            call_bytes: limits.memory_bytes,
            compiler: Arc::new(Semaphore::new(1)),
        })
    }

    pub(crate) async fn for_call(&self) -> Result<SemaphorePermit<'_>, AcquireError> {
        self.running.acquire().await
    }

    /// Waits for the turn to compile. A lease has room for one call beside the compiler, so the current version goes on
    /// during an update.
    pub(crate) async fn for_compiler(&self, code_bytes: u64) -> Result<CompilerTurn, AcquireError> {
        let compiler = self.compiler.clone().acquire_owned().await?;
        let displaced_calls = (code_bytes * COMPILER_FACTOR).div_ceil(self.call_bytes);
        let permits = displaced_calls.min(self.max_running as u64 - 1) as u32;
        let memory = self.running.clone().acquire_many_owned(permits).await?;
        Ok(CompilerTurn { _compiler: compiler, _memory: memory })
    }
}
