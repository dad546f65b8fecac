-- An expired piece is not billed any more. Its file stays until its rent is paid.
ALTER TABLE pieces ADD COLUMN is_expired INTEGER NOT NULL DEFAULT 0;

-- SQLite cannot change a generated column, nor drop one that a trigger uses.
DROP TRIGGER piece_added;
DROP TRIGGER piece_changed;
DROP TRIGGER piece_removed;
ALTER TABLE pieces DROP COLUMN billed_bytes;
ALTER TABLE pieces ADD COLUMN billed_bytes AS (IIF(is_committed AND NOT is_damaged AND NOT is_expired, MAX(size, 4096), 0));

CREATE TRIGGER piece_added AFTER INSERT ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces + new.is_live, piece_bytes = piece_bytes + new.billed_bytes
        WHERE vault = new.vault;
END;
CREATE TRIGGER piece_changed AFTER UPDATE OF is_committed, is_freed, is_released, is_damaged, is_expired ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces + new.is_live - old.is_live,
        piece_bytes = piece_bytes + new.billed_bytes - old.billed_bytes WHERE vault = new.vault;
END;
CREATE TRIGGER piece_removed AFTER DELETE ON pieces BEGIN
    UPDATE vaults SET live_pieces = live_pieces - old.is_live, piece_bytes = piece_bytes - old.billed_bytes
        WHERE vault = old.vault;
END;
