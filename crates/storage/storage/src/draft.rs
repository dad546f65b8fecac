//! What commits do to the index, worked out in memory and then stored at once.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use alloy::primitives::B256;
use iono_storage_api::Refusal;
use iono_vault::{Change, Commit, Head, Move, Object, ObjectName, Slice, VaultKeys, decode, encode};
use sqlx::{Row as _, SqliteConnection};

use crate::database::{self, Cell, integer, with_rows};

/// All its methods need the same transaction, or one that sees the same head.
pub(crate) struct Draft {
    keys: Arc<VaultKeys>,
    /// The head of the index that it changes.
    pub(crate) base: Head,
    heads: Vec<Head>,
    /// The names that were looked at, as they are after the changes.
    objects: BTreeMap<String, Option<Object>>,
    changed: BTreeSet<String>,
    /// By how many bytes the use of each slice grows.
    pub(crate) growth: HashMap<B256, i64>,
    added: Vec<Slice>,
    freed: Vec<B256>,
}

impl Draft {
    pub(crate) fn new(keys: Arc<VaultKeys>, base: Head) -> Self {
        let (objects, changed, growth) = Default::default();
        Self { keys, base, heads: Vec::new(), objects, changed, growth, added: Vec::new(), freed: Vec::new() }
    }

    pub(crate) fn head(&self) -> Head {
        self.heads.last().copied().unwrap_or(self.base)
    }

    /// Reads those of the objects that it does not have yet.
    pub(crate) async fn load(
        &mut self,
        database: &mut SqliteConnection,
        names: Vec<String>,
    ) -> Result<(), Refusal> {
        let mut wanted = Vec::new();
        for name in names {
            self.objects.entry(name).or_insert_with_key(|name| {
                wanted.push([Cell::blob(name)]);
                None
            });
        }
        for row in
            with_rows(database, "SELECT name, record FROM objects WHERE name IN (ROWS)", wanted).await?
        {
            let object = decode(&self.keys.open(row.try_get(1)?)?)?;
            self.objects.insert(database::text(row.try_get(0)?)?, Some(object));
        }
        Ok(())
    }

    /// An object that was loaded.
    pub(crate) fn object(&self, name: &ObjectName) -> Option<&Object> {
        self.objects.get(&name.to_string())?.as_ref()
    }

    /// The names that begin with a prefix: all, or at least `enough`.
    pub(crate) async fn names(
        &self,
        database: &mut SqliteConnection,
        prefix: &str,
        enough: u32,
    ) -> Result<Vec<String>, Refusal> {
        let stored = sqlx::query_scalar("SELECT name FROM objects WHERE name >= ? AND name < ? LIMIT ?")
            .bind(prefix.as_bytes())
            .bind(database::end_of(prefix))
            .bind(i64::from(enough) + self.objects.len() as i64);
        let stored: Vec<Vec<u8>> = stored.fetch_all(database).await?;
        let mut names = stored.into_iter().map(database::text).collect::<Result<Vec<_>, _>>()?;
        names.retain(|name| !self.objects.contains_key(name));
        let loaded = self.objects.range(prefix.to_owned()..).take_while(|(name, _)| name.starts_with(prefix));
        names.extend(loaded.filter(|(_, object)| object.is_some()).map(|(name, _)| name.clone()));
        Ok(names)
    }

    /// Loads the objects that use a slice, and returns them with their names.
    pub(crate) async fn users(
        &mut self,
        database: &mut SqliteConnection,
        root: B256,
    ) -> Result<Vec<(&String, &Object)>, Refusal> {
        let stored = sqlx::query_scalar("SELECT name FROM users WHERE root = ?").bind(&root[..]);
        let stored: Vec<Vec<u8>> = stored.fetch_all(&mut *database).await?;
        let mut names = stored.into_iter().map(database::text).collect::<Result<BTreeSet<_>, _>>()?;
        self.load(database, Vec::from_iter(names.clone())).await?;
        if self.growth.contains_key(&root) {
            names.extend(self.changed.iter().cloned());
        }
        let present = names.iter().filter_map(|name| {
            let (name, object) = self.objects.get_key_value(name)?;
            Some((name, object.as_ref()?))
        });
        Ok(present.filter(|(_, object)| object.roots().any(|other| other == root)).collect())
    }

    pub(crate) async fn change(
        &mut self,
        database: &mut SqliteConnection,
        changes: &[Change],
    ) -> Result<(), Refusal> {
        self.load(database, names_in(changes)).await?;
        for change in changes {
            match change {
                Change::Put(name, object) => {
                    if let Some(bucket) = name.bucket_record().filter(|bucket| self.object(bucket).is_none())
                    {
                        self.set(bucket.to_string(), Some(Object::empty(object.modified)));
                    }
                    self.set(name.to_string(), Some(object.clone()));
                }
                Change::Delete(name) => self.set(name.to_string(), None),
                Change::DeletePrefix(prefix) => {
                    let names = self.names(database, &prefix.to_string(), u32::MAX).await?;
                    self.load(database, names.clone()).await?;
                    names.into_iter().for_each(|name| self.set(name, None));
                }
                Change::Move(copied) => self.relocate(database, copied).await?,
            }
        }
        Ok(())
    }

    /// Ends the commit whose changes it has got.
    pub(crate) fn close(&mut self, commit: Commit, head: Head) {
        self.added.extend(commit.added);
        self.freed.extend(commit.freed);
        self.heads.push(head);
    }

    pub(crate) async fn store(mut self, writing: &mut SqliteConnection) -> Result<(), Refusal> {
        let (mut put, mut deleted, mut users) = (Vec::new(), Vec::new(), Vec::new());
        for name in &self.changed {
            let Some(Some(object)) = self.objects.get(name) else {
                deleted.push([Cell::blob(name)]);
                continue;
            };
            put.push([
                Cell::blob(name),
                Cell::Integer(integer(object.size())),
                Cell::Integer(integer(object.modified)),
                Cell::blob(object.hash),
                Cell::blob(&object.etag),
                Cell::Blob(self.keys.seal(encode(object)).into()),
            ]);
            users.extend(object.roots().map(|root| [Cell::blob(root), Cell::blob(name)]));
        }
        with_rows(writing, "DELETE FROM objects WHERE name IN (ROWS)", deleted).await?;
        with_rows(writing, "REPLACE INTO objects (name, size, modified, hash, etag, record) ROWS", put)
            .await?;
        with_rows(writing, "INSERT OR IGNORE INTO users ROWS", users).await?;

        let added = Vec::from_iter(self.added.iter().map(|slice| {
            let (root, size) = (slice.piece.root, slice.piece.size);
            let used = self.growth.remove(&root).unwrap_or(0);
            [Cell::blob(root), Cell::Integer(size.into()), Cell::Integer(used), Cell::Blob(encode(slice))]
        }));
        let add = "INSERT INTO slices (root, size, used, record) ROWS \
                   ON CONFLICT DO UPDATE SET used = used + excluded.used";
        with_rows(writing, add, added).await?;
        self.growth.retain(|_, bytes| *bytes != 0);
        let growth =
            Vec::from_iter(self.growth.iter().map(|(root, bytes)| [Cell::blob(root), Cell::Integer(*bytes)]));
        with_rows(
            writing,
            "UPDATE slices SET used = used + column2 FROM (ROWS) WHERE root = column1",
            growth,
        )
        .await?;
        for free in
            ["UPDATE slices SET is_freed = 1 WHERE root IN (ROWS)", "DELETE FROM users WHERE root IN (ROWS)"]
        {
            let freed = Vec::from_iter(self.freed.iter().map(|root| [Cell::blob(root)]));
            with_rows(writing, free, freed).await?;
        }
        let heads = Vec::from_iter(
            self.heads.iter().map(|head| [Cell::Integer(integer(head.number)), Cell::blob(head.hash)]),
        );
        with_rows(writing, "INSERT INTO commits ROWS", heads).await.map(drop)
    }

    async fn relocate(&mut self, database: &mut SqliteConnection, copied: &Move) -> Result<(), Refusal> {
        let users = self.users(database, copied.from).await?;
        for (name, mut object) in
            Vec::from_iter(users.into_iter().map(|(name, object)| (name.clone(), object.clone())))
        {
            for extent in object.parts.iter_mut().flat_map(|part| &mut part.extents) {
                if let Some(target) = copied.target(extent) {
                    *extent = target;
                }
            }
            self.set(name, Some(object));
        }
        Ok(())
    }

    fn set(&mut self, name: String, object: Option<Object>) {
        let present = self.objects.entry(name.clone()).or_default();
        for (object, sign) in [(&*present, -1), (&object, 1)] {
            for extent in object.iter().flat_map(Object::extents) {
                *self.growth.entry(extent.root).or_default() += sign * extent.range.len() as i64;
            }
        }
        *present = object;
        self.changed.insert(name);
    }
}

/// The names that these changes need loaded.
pub(crate) fn names_in(changes: &[Change]) -> Vec<String> {
    let names = changes.iter().flat_map(|change| match change {
        Change::Put(name, _) => [Some(name.to_string()), name.bucket_record().map(String::from)],
        Change::Delete(name) => [Some(name.to_string()), None],
        Change::DeletePrefix(_) | Change::Move(_) => [None, None],
    });
    names.flatten().collect()
}
