//! Inputs and outputs in a vault. They pass through the job's folder, so that no provider gets a key of the vault.

use std::io::ErrorKind::NotFound;
use std::path::Path;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};

use crate::context::Context;
use crate::event::JobEvent;
use crate::job::stored_mark;
use crate::job_path::{BucketPath, JobPath};
use crate::options::{Buckets, RunMode};
use crate::summary::JobState;
use crate::{inputs, outputs};

/// Before a run that rents: fetches the inputs as they are now, and checks that the vault takes the outputs.
pub(crate) async fn prepare(context: &Context) -> Result<()> {
    let spec = context.spec();
    if let Some((folder, to)) = spec.output.as_ref().and_then(in_bucket) {
        remove(&stored_mark(folder))?;
        std::fs::create_dir_all(folder).or_fail(ErrorKind::Setup, unwritable(folder))?;
        if context.options.mode != RunMode::Fetch {
            buckets(context)?.check(to).await?;
        }
    }
    if context.options.mode == RunMode::Fetch || !spec.inputs.iter().any(|input| input.bucket.is_some()) {
        return Ok(());
    }
    for (local, from) in spec.inputs.iter().filter_map(in_bucket) {
        remove(local)?;
        let fetched = buckets(context)?.get(from, local, context.max_output_bytes).await?;
        fetched.into_iter().for_each(|why| context.emit(JobEvent::NotCopied { why }));
    }
    inputs::check(spec, context.max_output_bytes)
}

/// After a run, also one that failed: stores the outputs that have been fetched.
pub(crate) async fn finish(context: &Context) -> Result<()> {
    let (spec, job) = (context.spec(), &context.job);
    spec.inputs.iter().filter_map(in_bucket).try_for_each(|(local, _)| remove(local))?;
    let Some((folder, to)) = spec.output.as_ref().and_then(in_bucket).filter(|_| job.unstored().is_some())
    else {
        return Ok(());
    };
    if spec.array.is_some() {
        outputs::unfinished(folder).try_for_each(|folder| remove(&folder))?;
    }
    let left_out = async { buckets(context)?.put(folder, to).await }.await.map_err(|error| {
        let hint = format!("they are in {}; `iono jobs fetch {}` tries again", folder.display(), job.id());
        Error { message: format!("the outputs are not stored in {to}: {error}"), ..error }.hint(hint)
    })?;
    left_out.into_iter().for_each(|why| context.emit(JobEvent::NotCopied { why }));
    // A join that is still to run needs them.
    if spec.has_join() && job.summary().state != JobState::Done {
        return std::fs::write(stored_mark(folder), "").or_fail(ErrorKind::Setup, unwritable(folder));
    }
    remove(folder)
}

fn in_bucket(path: &JobPath) -> Option<(&Path, &BucketPath)> {
    Some((&path.local, path.bucket.as_ref()?))
}

fn buckets(context: &Context) -> Result<&dyn Buckets> {
    let buckets = context.options.buckets.as_deref();
    buckets.ok_or_else(|| {
        Error::new(ErrorKind::Usage, "this program is built without storage, so it has no buckets")
    })
}

fn unwritable(path: &Path) -> String {
    format!("cannot write {}", path.display())
}

fn remove(path: &Path) -> Result<()> {
    let removed = if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
    let removed = removed.or_else(|error| if error.kind() == NotFound { Ok(()) } else { Err(error) });
    removed.or_fail(ErrorKind::Setup, format_args!("cannot remove {}", path.display()))
}
