CREATE TABLE vaults (vault BLOB PRIMARY KEY, descriptor BLOB NOT NULL, journal_bytes INTEGER NOT NULL DEFAULT 0);
CREATE TABLE commits (vault BLOB, number INTEGER, hash BLOB NOT NULL, body BLOB NOT NULL, PRIMARY KEY (vault, number));
-- `id` only grows. `freed_at` is the chain's time of the first audit that found it freed.
CREATE TABLE slices (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    vault BLOB NOT NULL,
    root BLOB NOT NULL,
    size INTEGER NOT NULL,
    is_freed INTEGER NOT NULL DEFAULT 0,
    freed_at INTEGER,
    UNIQUE (vault, root)
);
CREATE TABLE replicas (
    slice INTEGER REFERENCES slices ON DELETE CASCADE,
    provider INTEGER,
    PRIMARY KEY (slice, provider)
) WITHOUT ROWID;
CREATE TABLE holders (vault BLOB, provider INTEGER, record BLOB NOT NULL, PRIMARY KEY (vault, provider));
