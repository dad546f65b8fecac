CREATE TABLE commits (number INTEGER PRIMARY KEY, hash BLOB NOT NULL);
-- A name is `BUCKET/KEY` in UTF-8, so that it sorts as in S3. Records stay encrypted: they have the objects' keys.
CREATE TABLE objects (name BLOB PRIMARY KEY, size INTEGER NOT NULL, record BLOB NOT NULL) WITHOUT ROWID;
-- `uses` counts the extents of objects in a slice.
CREATE TABLE slices (root BLOB PRIMARY KEY, record BLOB NOT NULL, uses INTEGER NOT NULL DEFAULT 0) WITHOUT ROWID;
CREATE INDEX unused_slices ON slices (root) WHERE uses = 0;
CREATE TABLE holders (provider INTEGER PRIMARY KEY, endpoint TEXT NOT NULL);
