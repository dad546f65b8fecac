-- The number of the commit that has freed a piece, or NULL if it is in use or was freed before this column came.
ALTER TABLE named_pieces ADD COLUMN freed_by INTEGER;
-- The piece was freed before the end of the snapshot at which the journal begins. An indexer may not find its slice in the
-- journal, and would not pay for it, so no lock pins it.
ALTER TABLE named_pieces ADD COLUMN is_trimmed INTEGER NOT NULL DEFAULT 0;
