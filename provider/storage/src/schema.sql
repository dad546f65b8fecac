-- `manager` is that of the fund when it was last read. `sent` adds up the receipts.
CREATE TABLE vaults (
    vault BLOB PRIMARY KEY,
    descriptor BLOB NOT NULL,
    revision INTEGER NOT NULL,
    prices BLOB NOT NULL,
    manager BLOB NOT NULL,
    account BLOB NOT NULL,
    journal_bytes INTEGER NOT NULL DEFAULT 0,
    piece_bytes INTEGER NOT NULL DEFAULT 0,
    live_pieces INTEGER NOT NULL DEFAULT 0,
    sent INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE commits (vault BLOB, number INTEGER, hash BLOB NOT NULL, body BLOB NOT NULL, PRIMARY KEY (vault, number));
-- All pieces that the journal names, since a repair may bring any of them.
CREATE TABLE named_pieces (
    vault BLOB,
    root BLOB,
    slice BLOB NOT NULL,
    size INTEGER NOT NULL,
    is_temporary INTEGER NOT NULL,
    is_freed INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (vault, root)
) WITHOUT ROWID;
CREATE INDEX pieces_of_slices ON named_pieces (vault, slice);
-- The files. `unused_since` is the chain's time of the first round that found one freed, released, or in no commit.
CREATE TABLE pieces (
    vault BLOB,
    root BLOB,
    size INTEGER NOT NULL,
    is_committed INTEGER NOT NULL,
    is_freed INTEGER NOT NULL,
    is_released INTEGER NOT NULL DEFAULT 0,
    is_damaged INTEGER NOT NULL DEFAULT 0,
    unused_since INTEGER,
    is_live AS (is_committed AND NOT is_freed AND NOT is_released AND NOT is_damaged),
    billed_bytes AS (IIF(is_committed AND NOT is_damaged, MAX(size, 4096), 0)),
    PRIMARY KEY (vault, root)
) WITHOUT ROWID;
CREATE INDEX uncommitted_pieces ON pieces (vault, size) WHERE NOT is_committed;
CREATE TABLE receipts (vault BLOB, session INTEGER, bytes INTEGER NOT NULL, body BLOB NOT NULL, PRIMARY KEY (vault, session));

CREATE TRIGGER piece_named AFTER INSERT ON named_pieces BEGIN
    UPDATE pieces SET is_committed = 1, unused_since = NULL WHERE vault = new.vault AND root = new.root AND size = new.size;
END;
CREATE TRIGGER piece_freed AFTER UPDATE OF is_freed ON named_pieces BEGIN
    UPDATE pieces SET is_freed = 1 WHERE vault = new.vault AND root = new.root;
END;
CREATE TRIGGER piece_added AFTER INSERT ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces + new.is_live, piece_bytes = piece_bytes + new.billed_bytes
        WHERE vault = new.vault;
END;
CREATE TRIGGER piece_changed AFTER UPDATE OF is_committed, is_freed, is_released, is_damaged ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces + new.is_live - old.is_live,
        piece_bytes = piece_bytes + new.billed_bytes - old.billed_bytes WHERE vault = new.vault;
END;
CREATE TRIGGER piece_removed AFTER DELETE ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces - old.is_live, piece_bytes = piece_bytes - old.billed_bytes
        WHERE vault = old.vault;
END;
