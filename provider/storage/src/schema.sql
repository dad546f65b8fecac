CREATE TABLE vaults (
    vault BLOB PRIMARY KEY,
    descriptor BLOB NOT NULL,
    revision INTEGER NOT NULL,
    price INTEGER NOT NULL,
    journal_bytes INTEGER NOT NULL DEFAULT 0,
    is_unpaid INTEGER NOT NULL DEFAULT 0,
    account BLOB NOT NULL DEFAULT x''
);
CREATE TABLE commits (vault BLOB, number INTEGER, hash BLOB NOT NULL, body BLOB NOT NULL, PRIMARY KEY (vault, number));
-- All slices of the journal, since a repair may bring any of them.
CREATE TABLE slices (
    vault BLOB,
    root BLOB,
    size INTEGER NOT NULL,
    is_freed INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (vault, root)
) WITHOUT ROWID;
-- The files. `unused_since` is the chain's time of the first round that found one freed, or in no commit.
CREATE TABLE pieces (
    vault BLOB,
    root BLOB,
    size INTEGER NOT NULL,
    is_committed INTEGER NOT NULL,
    is_freed INTEGER NOT NULL,
    unused_since INTEGER,
    PRIMARY KEY (vault, root)
) WITHOUT ROWID;
CREATE INDEX uncommitted_pieces ON pieces (vault, size) WHERE NOT is_committed;
CREATE TABLE piece_counts (vault BLOB PRIMARY KEY, live INTEGER NOT NULL) WITHOUT ROWID;

CREATE TRIGGER slice_added AFTER INSERT ON slices BEGIN
    UPDATE pieces SET is_committed = 1, unused_since = NULL WHERE vault = new.vault AND root = new.root AND size = new.size;
END;
CREATE TRIGGER slice_freed AFTER UPDATE OF is_freed ON slices BEGIN
    UPDATE pieces SET is_freed = 1 WHERE vault = new.vault AND root = new.root;
END;
CREATE TRIGGER piece_added AFTER INSERT ON pieces BEGIN
    INSERT INTO piece_counts VALUES (new.vault, new.is_committed AND NOT new.is_freed)
        ON CONFLICT DO UPDATE SET live = live + excluded.live;
END;
CREATE TRIGGER piece_changed AFTER UPDATE OF is_committed, is_freed ON pieces BEGIN
    UPDATE piece_counts SET live = live + (new.is_committed AND NOT new.is_freed) - (old.is_committed AND NOT old.is_freed)
        WHERE vault = new.vault;
END;
CREATE TRIGGER piece_removed AFTER DELETE ON pieces BEGIN
    UPDATE piece_counts SET live = live - (old.is_committed AND NOT old.is_freed) WHERE vault = old.vault;
END;
