//! Commits without encryption, and a party's copy of the journal.

use std::collections::BTreeMap;
use std::rc::Rc;

use alloy_primitives::B256;
use iono_storage_api::Code;
use iono_storage_rules::journal::Place;
use iono_time::Timestamp;
use iono_vault::{Head, Piece, Slice};

const COMMIT_BYTES: u64 = 400;

pub(crate) type Name = u8;
/// An object is one slice, which its copies share. `None` stands for no object.
pub(crate) type Content = Option<Rc<Slice>>;

pub(crate) struct Commit {
    pub(crate) previous: Head,
    pub(crate) head: Head,
    pub(crate) signed_at: Timestamp,
    /// The object that it changes, or `None` if it only frees a slice.
    pub(crate) name: Option<Name>,
    pub(crate) content: Content,
    pub(crate) added: Option<Rc<Slice>>,
    pub(crate) freed: Option<Rc<Slice>>,
}

impl Commit {
    pub(crate) fn added_pieces(&self) -> &[Piece] {
        self.added.as_ref().map(|slice| slice.pieces()).unwrap_or_default()
    }
}

#[derive(Default, Clone)]
pub(crate) struct Journal {
    commits: Vec<Rc<Commit>>,
}

impl Journal {
    pub(crate) fn head(&self) -> Head {
        self.commits.last().map(|commit| commit.head).unwrap_or_default()
    }

    pub(crate) fn last(&self) -> Option<&Rc<Commit>> {
        self.commits.last()
    }

    pub(crate) fn commits(&self) -> &[Rc<Commit>] {
        &self.commits
    }

    /// The slices that are added and not freed, whether or not an object uses them.
    pub(crate) fn kept_slices(&self) -> BTreeMap<B256, Rc<Slice>> {
        let mut slices = BTreeMap::new();
        for commit in &self.commits {
            if let Some(added) = &commit.added {
                slices.insert(added.piece.root, Rc::clone(added));
            }
            if let Some(freed) = &commit.freed {
                slices.remove(&freed.piece.root);
            }
        }
        slices
    }

    pub(crate) fn drop_last(&mut self) {
        self.commits.pop();
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.commits.len() as u64 * COMMIT_BYTES
    }

    pub(crate) fn slice_bytes(&self, slice_of: fn(&Commit) -> &Content) -> u64 {
        self.commits.iter().flat_map(|commit| slice_of(commit)).map(|slice| u64::from(slice.piece.size)).sum()
    }

    pub(crate) fn contains(&self, head: Head) -> bool {
        head.number == 0
            || self.commits.get(head.number as usize - 1).is_some_and(|commit| commit.head == head)
    }

    /// Appends the commits that are new, and returns them. It begins with the last that both should have, which reveals a fork.
    pub(crate) fn follow(&mut self, other: &Self) -> Result<Vec<Rc<Commit>>, Code> {
        let last_common = self.commits.len().min(other.commits.len()).saturating_sub(1);
        let mut new = Vec::new();
        for commit in &other.commits[last_common..] {
            if self.append(commit)? {
                new.push(Rc::clone(commit));
            }
        }
        Ok(new)
    }

    /// Returns whether the commit is new.
    pub(crate) fn append(&mut self, commit: &Rc<Commit>) -> Result<bool, Code> {
        match Place::of(commit.previous, self.head()) {
            Place::Next => {
                self.commits.push(Rc::clone(commit));
                Ok(true)
            }
            Place::Gap => Err(Code::Behind),
            Place::Taken if self.contains(commit.head) => Ok(false),
            Place::Taken => Err(Code::Conflict),
        }
    }

    pub(crate) fn objects(&self) -> BTreeMap<Name, Rc<Slice>> {
        let mut objects = BTreeMap::new();
        for commit in &self.commits {
            let Some(name) = commit.name else { continue };
            match &commit.content {
                Some(slice) => objects.insert(name, Rc::clone(slice)),
                None => objects.remove(&name),
            };
        }
        objects
    }
}
