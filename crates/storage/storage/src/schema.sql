CREATE TABLE commits (number INTEGER PRIMARY KEY, hash BLOB NOT NULL);
-- A name is `BUCKET/KEY` in UTF-8, so that it sorts as in S3. Records stay encrypted: they have the objects' keys.
-- Each write gives a higher id.
CREATE TABLE objects (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    name BLOB NOT NULL UNIQUE,
    size INTEGER NOT NULL,
    modified INTEGER NOT NULL,
    hash BLOB NOT NULL,
    etag BLOB NOT NULL,
    record BLOB NOT NULL
);
CREATE INDEX objects_by_hash ON objects (hash);
-- `used` adds up the extents of objects in a slice. Freed slices stay, so that none is added again, and so that a read
-- can finish.
CREATE TABLE slices (
    root BLOB PRIMARY KEY,
    size INTEGER NOT NULL,
    used INTEGER NOT NULL,
    is_freed INTEGER NOT NULL DEFAULT 0,
    record BLOB NOT NULL
) WITHOUT ROWID;
CREATE INDEX sparse_slices ON slices (used) WHERE is_freed = 0 AND used * 2 <= size;
-- The names that use a slice, or once did.
CREATE TABLE users (root BLOB NOT NULL, name BLOB NOT NULL, PRIMARY KEY (root, name)) WITHOUT ROWID;
CREATE TABLE holders (provider INTEGER PRIMARY KEY, endpoint TEXT NOT NULL);
