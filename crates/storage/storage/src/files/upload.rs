//! Copies a file or a folder into a vault. It sends only what the vault lacks.
//!
//! A file is not even read if its stamp (size, inode and times) is the one that was noted with its object. A file with
//! several hard links is sent once, as the original, and its further names share that object's content. An interrupted
//! upload continues from its checkpoints, which have the slices that it has stored.

use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{Object, ObjectName};
use tokio::io::AsyncSeekExt as _;

use super::archived::{Headers, is_up_to_date};
use super::exclusions::Exclusions;
use super::losses::Losses;
use super::new_headers::NewHeaders;
use super::originals::{Original, Originals, Rounds};
use super::plan::{Item, Kind, Plan, about};
use super::source::Source;
use super::stamps::{Stamp, Stamps};
use super::uploaded::{Action, Step, UploadOptions, Uploaded};
use super::{folder_prefix, surplus};
use crate::checkpoints::{self, Resumed};
use crate::etag::is_content_of;
use crate::listing::Entry;
use crate::progress::{Progress, ProgressCounter};
use crate::stage::now;
use crate::vault::Vault;
use crate::write::WriteError;
use crate::writer::{NewObject, Writer};

/// Plans an upload, and carries it out.
pub(crate) async fn upload(
    vault: &Arc<Vault>,
    from: &Path,
    to: &ObjectName,
    options: &UploadOptions,
    progress: Progress<'_>,
) -> Result<Uploaded> {
    match PlannedUpload::new(vault, from, to, options, progress).await? {
        Some(planned) => planned.carry_out().await,
        None => Ok(Uploaded::interrupted()),
    }
}

/// An upload that has passed all its checks, and has not changed the vault yet.
pub(crate) struct PlannedUpload<'a> {
    upload: Upload<'a>,
    from: &'a Path,
    to: &'a ObjectName,
    /// That of `from`, when the plan was made.
    metadata: Metadata,
    exclusions: Exclusions,
    items: Vec<Item>,
    /// The objects that have no file, if the options ask for their removal.
    surplus: Vec<Entry>,
}

impl<'a> PlannedUpload<'a> {
    /// Finds what is to be stored and removed. Returns `None` if the upload is stopped meanwhile.
    pub(crate) async fn new(
        vault: &'a Arc<Vault>,
        from: &'a Path,
        to: &'a ObjectName,
        options: &'a UploadOptions,
        progress: Progress<'a>,
    ) -> Result<Option<Self>> {
        let exclusions = Exclusions::new(&options.exclude)?;
        let metadata =
            from.metadata().or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
        let mut plan = if metadata.is_dir() {
            tokio::task::block_in_place(|| Plan::of_folder(from, to, &exclusions, options))
        } else if options.removes_others {
            let why = format!("{} is no folder", from.display());
            return Err(Error::new(ErrorKind::Usage, why).hint("`iono storage put` stores a single file"));
        } else {
            Plan::of_file(from, &metadata, to)?
        };
        // The plan of an upload that was stopped lacks files.
        if options.stop.is_cancelled() {
            return Ok(None);
        }
        if options.archive {
            plan.find_hard_links(from);
        }
        let counter = ProgressCounter::new(progress, plan.items.iter().map(|item| item.size).sum());
        let mut upload = Upload::begin(vault, options, counter).await?;
        let mut surplus = Vec::new();
        if options.removes_others {
            surplus = surplus::find(vault, from, to, &plan, &exclusions).await?;
        }
        let Plan { items, skipped, failed, has_lost_files, losses, .. } = plan;
        upload.done.stored.skipped = skipped;
        upload.done.failed = failed;
        upload.has_lost_files = has_lost_files;
        upload.losses = losses;
        Ok(Some(Self { upload, from, to, metadata, exclusions, items, surplus }))
    }

    /// Stores each file, and then removes the surplus objects.
    pub(crate) async fn carry_out(self) -> Result<Uploaded> {
        let Self { mut upload, from, to, metadata, exclusions, items, surplus } = self;

        // Store one name of each file first. The further names of hard-linked files need those objects to be committed.
        let Rounds { first_names, further_names } = Rounds::of(upload.vault, &items).await?;
        upload.store_all(from, &first_names, metadata.is_dir()).await?;
        if !further_names.is_empty() {
            upload.flush().await?;
            upload.store_all(from, &further_names, metadata.is_dir()).await?;
            // Nothing may be removed before it is certain that these names are stored.
            upload.flush().await?;
        }

        // Remove the objects that the folder has no file for. Any failure prevents that, also a folder that has gone.
        if metadata.is_dir() && !is_still_there(from, &metadata) {
            upload.done.failed.push(about(from, "it was moved or unmounted meanwhile"));
        }
        upload.remove(surplus).await?;
        upload.flush().await?;
        if metadata.is_dir() {
            upload.stamps.forget_removed(&format!("{}/{}", to.bucket(), folder_prefix(to))).await?;
        }
        let mut done = upload.done;
        done.stored.skipped.extend(upload.losses.into_reasons());
        done.unused_patterns = upload.options.exclude.clone();
        done.unused_patterns.retain(|pattern| !exclusions.has_used(pattern));
        Ok(done)
    }
}

/// The state of one upload. An item is one file, link or folder of its plan.
struct Upload<'a> {
    vault: &'a Arc<Vault>,
    options: &'a UploadOptions,
    /// The writer of the objects, or `None` in a dry run.
    writer: Option<Writer>,
    /// The objects that are written with content which the vault has already. They wait for the next flush.
    new_headers: NewHeaders,
    /// The hard-linked files whose first name has been stored.
    originals: Originals,
    /// The stamps of the files that are known to have the content of their objects.
    stamps: Stamps,
    /// Whether there are checkpoints to continue from.
    has_checkpoints: bool,
    /// Whether a file was gone before it could be stored.
    has_lost_files: bool,
    counter: ProgressCounter<'a>,
    /// The attributes of files that could not be stored.
    losses: Losses,
    /// The report for the caller, so far.
    done: Uploaded,
}

impl<'a> Upload<'a> {
    async fn begin(
        vault: &'a Arc<Vault>,
        options: &'a UploadOptions,
        counter: ProgressCounter<'a>,
    ) -> Result<Self> {
        let writer = if options.is_dry_run { None } else { Some(Writer::new(Arc::clone(vault)).await?) };
        // An index that is out of date may still have an object that another machine has removed.
        vault.refresh().await?;
        Ok(Self {
            vault,
            options,
            writer,
            new_headers: NewHeaders::default(),
            originals: Originals::default(),
            stamps: Stamps::new(vault.index().pool.clone()),
            has_checkpoints: !options.resends && checkpoints::has_any(vault).await?,
            has_lost_files: false,
            counter,
            losses: Losses::default(),
            done: Uploaded::default(),
        })
    }

    /// Stores the items in turn, until the upload is stopped. In a folder, one unreadable file does not stop the others.
    async fn store_all(&mut self, from: &Path, items: &[&Item], is_folder: bool) -> Result<()> {
        for item in items {
            self.done.is_interrupted |= self.options.stop.is_cancelled();
            if self.done.is_interrupted {
                break;
            }
            match self.store(from, item).await {
                Ok(()) => {}
                Err(failure) if is_folder => self.note_failure(item, failure)?,
                Err(failure) => return Err(failure.of_object(&item.name)),
            }
        }
        Ok(())
    }

    /// Stores one item in the cheapest way: it shares the content of another hard link, or keeps an object that has the
    /// content already, or else sends the content.
    async fn store(&mut self, from: &Path, item: &Item) -> Result<(), WriteError> {
        let opened_at = now();
        let mut source = Source::open(from, item, self.options.archive).await.map_err(WriteError::Input)?;
        self.losses.add(&item.path, std::mem::take(&mut source.losses));
        if let Some(original) = self.originals.find(item, Stamp::of(&source.metadata))
            && self.share_content(item, &source, original).await?
        {
            return Ok(());
        }
        // Only a regular file has a stamp, and only if it has not changed in the last seconds.
        let stamp =
            if item.kind == Kind::File { Stamp::if_settled(&source.metadata, opened_at) } else { None };
        // Comparing a large file with its object takes minutes. It sends nothing, so a stop can cancel it at once.
        let stop = &self.options.stop;
        let Some(comparison) = stop.run_until_cancelled(self.equal_object(item, &mut source, stamp)).await
        else {
            self.done.is_interrupted = true;
            return Ok(());
        };
        let Some(object) = comparison? else { return self.send(item, source, stamp).await };
        self.originals.add(item, Stamp::of(&source.metadata), Some(object.hash));
        Ok(self.keep(item, &object, &source.headers).await?)
    }

    /// Stores a further name of a file without reading it. Returns false if the vault does not have the original.
    async fn share_content(&mut self, item: &Item, source: &Source, original: Original) -> Result<bool> {
        // The original has no hash in a dry run that would have sent it.
        let Some(hash) = original.hash else {
            self.done.steps.push(Step { action: Action::Update, name: item.name.clone() });
            self.count_unsent(item, item.size);
            return Ok(true);
        };
        let stored = self.vault.object(&original.name).await?;
        let Some(shared) = stored.filter(|object| object.hash == hash) else { return Ok(false) };
        if let Some(existing) = self.resembling_object(item, source).await?
            && existing.etag == shared.etag
        {
            self.keep(item, &existing, &source.headers).await?;
        } else {
            self.count_unsent(item, shared.size());
            self.update(item, (&original.name, &shared), &source.headers).await?;
        }
        Ok(true)
    }

    /// The item's object, if that may have the content of the source and need not be sent again.
    async fn resembling_object(&self, item: &Item, source: &Source) -> Result<Option<Object>> {
        let stored = if self.options.resends { None } else { self.vault.object(&item.name).await? };
        Ok(stored.filter(|object| source.resembles(item, object)))
    }

    /// The item's object, if that has the content of the source. Otherwise the source is at its start again.
    async fn equal_object(
        &mut self,
        item: &Item,
        source: &mut Source,
        stamp: Option<Stamp>,
    ) -> Result<Option<Object>, WriteError> {
        let Some(object) = self.resembling_object(item, source).await? else { return Ok(None) };
        if let Some(stamp) = stamp
            && self.stamps.has(&item.name, stamp, object.hash).await?
        {
            return Ok(Some(object));
        }
        if !is_content_of(&object, &mut source.content).await.map_err(WriteError::Input)? {
            source.content.rewind().await.map_err(WriteError::Input)?;
            return Ok(None);
        }
        if let Some(stamp) = stamp {
            self.stamps.add(&item.name, stamp, object.hash).await?;
        }
        Ok(Some(object))
    }

    /// Leaves an object that has the item's content as it is, but for headers that differ.
    async fn keep(&mut self, item: &Item, object: &Object, headers: &Headers) -> Result<()> {
        self.count_unsent(item, object.size());
        self.done.unchanged += usize::from(item.kind != Kind::Folder);
        if is_up_to_date(&object.headers, headers) {
            return Ok(());
        }
        self.update(item, (&item.name, object), headers).await
    }

    /// Writes the item's object with the content of one that the vault has. `content` is that object, with its name.
    async fn update(
        &mut self,
        item: &Item,
        content: (&ObjectName, &Object),
        headers: &Headers,
    ) -> Result<()> {
        if self.options.is_dry_run {
            self.done.steps.push(Step { action: Action::Update, name: item.name.clone() });
            return Ok(());
        }
        self.new_headers.add(self.vault, &item.name, content, headers.clone()).await
    }

    /// Sends the item's content, but for the part that an interrupted upload has stored. A dry run only counts it.
    async fn send(
        &mut self,
        item: &Item,
        mut source: Source,
        stamp: Option<Stamp>,
    ) -> Result<(), WriteError> {
        require_size(item.size, self.vault.stager.max_object_bytes())?;
        let stop = &self.options.stop;
        let mut resumed = Resumed::default();
        if self.has_checkpoints && item.kind == Kind::File {
            let resuming = checkpoints::resume(self.vault, &item.name, &mut source.content);
            let Some(found) = stop.run_until_cancelled(resuming).await else {
                self.done.is_interrupted = true;
                return Ok(());
            };
            resumed = found?;
        }
        let resumed_bytes = resumed.bytes();
        self.counter.add(resumed_bytes);
        let Some(writer) = &mut self.writer else {
            self.note_planned_send(item, &source, resumed_bytes);
            return Ok(());
        };
        let object = NewObject { name: item.name.clone(), headers: source.headers, resumed };
        let taken = writer.put_until(object, source.content, &|bytes| self.counter.add(bytes), stop).await?;
        self.done.sent_bytes += taken.bytes;
        // An object has no hash if the stop came before its end.
        let Some(hash) = taken.hash else {
            self.done.is_interrupted = true;
            return Ok(());
        };
        self.count_stored(item, resumed_bytes + taken.bytes);
        self.originals.add(item, Stamp::of(&source.metadata), Some(hash));
        let has_changed = |now: Metadata| Stamp::of(&now) != Stamp::of(&source.metadata);
        if item.kind == Kind::File && item.path.metadata().is_ok_and(has_changed) {
            self.done.changed_meanwhile.push(item.path.display().to_string());
        }
        if let Some(stamp) = stamp {
            self.stamps.add(&item.name, stamp, hash).await?;
        }
        Ok(())
    }

    /// Adds to the report of a dry run that the item would be sent.
    fn note_planned_send(&mut self, item: &Item, source: &Source, resumed_bytes: u64) {
        self.done.steps.push(Step { action: Action::Send, name: item.name.clone() });
        self.done.sent_bytes += item.size.saturating_sub(resumed_bytes);
        self.count_stored(item, item.size);
        self.originals.add(item, Stamp::of(&source.metadata), None);
    }

    /// Counts an item as stored and as progress, although none of its bytes were sent.
    fn count_unsent(&mut self, item: &Item, bytes: u64) {
        self.counter.add(bytes);
        self.count_stored(item, bytes);
    }

    fn count_stored(&mut self, item: &Item, bytes: u64) {
        self.done.stored.objects += usize::from(item.kind != Kind::Folder);
        self.done.stored.bytes += bytes;
    }

    /// Only a failure of the vault ends the upload of a folder.
    fn note_failure(&mut self, item: &Item, failure: WriteError) -> Result<()> {
        match failure {
            WriteError::Input(error) if error.kind() == io::ErrorKind::NotFound => {
                self.has_lost_files = true;
                self.done.stored.skipped.push(format!("{} was removed meanwhile", item.path.display()));
            }
            WriteError::Input(error) => self.done.failed.push(about(&item.path, error)),
            WriteError::TooLarge(why) => self.done.failed.push(about(&item.path, why)),
            failure => return Err(failure.of_object(&item.name)),
        }
        Ok(())
    }

    /// Removes the objects that the folder has no file for, but only if every file was stored.
    async fn remove(&mut self, surplus: Vec<Entry>) -> Result<()> {
        // An object that seems surplus may be the only copy of a file that was renamed, and then not stored.
        let is_incomplete = self.has_lost_files || !self.done.failed.is_empty() || self.done.is_interrupted;
        if is_incomplete {
            self.done.not_removed = surplus.iter().filter(|entry| !entry.is_folder_marker()).count();
            return Ok(());
        }
        for entry in surplus {
            self.done.removed += usize::from(!entry.is_folder_marker());
            match &mut self.writer {
                Some(writer) => writer.delete(entry.name).await?,
                None => self.done.steps.push(Step { action: Action::Remove, name: entry.name }),
            }
        }
        Ok(())
    }

    /// Commits all that is waiting, and saves the stamps.
    async fn flush(&mut self) -> Result<()> {
        if let Some(writer) = &mut self.writer {
            writer.flush().await?;
        }
        self.new_headers.flush(self.vault).await?;
        for name in self.new_headers.unwritten.drain(..) {
            self.done.failed.push(format!("{name}: another machine has changed a hard link of it meanwhile"));
        }
        Ok(self.stamps.save().await?)
    }
}

/// Whether the path still leads to the same folder. After its disk was unmounted, the path leads to the mount point,
/// which has another device and inode.
fn is_still_there(folder: &Path, before: &Metadata) -> bool {
    folder.metadata().is_ok_and(|now| now.dev() == before.dev() && now.ino() == before.ino())
}

/// Refuses a file that is too large. The writer would refuse it too, but only after it has sent that much.
fn require_size(bytes: u64, max_bytes: u64) -> Result<(), WriteError> {
    if bytes <= max_bytes {
        return Ok(());
    }
    let why = format!("it has more than {}, the limit of an object", format_bytes(max_bytes));
    Err(WriteError::Input(io::Error::other(why)))
}
