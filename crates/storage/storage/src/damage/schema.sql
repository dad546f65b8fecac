-- The objects of all buckets. `content` is a hash of the ETag, and `written_by` the commit that brought that content.
CREATE TABLE objects (
    name BLOB PRIMARY KEY,
    size INTEGER NOT NULL,
    content INTEGER NOT NULL,
    written_by INTEGER NOT NULL
) WITHOUT ROWID;
-- One row, with the `Watch` as JSON.
CREATE TABLE watch (id INTEGER PRIMARY KEY, json TEXT NOT NULL);
