-- The freed slices that a lock has put back into `index_slices`. `freed_by` is the number of the commit that freed one.
CREATE TABLE index_pins (vault BYTEA, slice BYTEA, freed_by BIGINT NOT NULL, PRIMARY KEY (vault, slice));
-- The slice of a freed piece, or NULL if it was freed before this column came.
ALTER TABLE index_freed ADD COLUMN slice BYTEA;
CREATE INDEX index_freed_of_slices ON index_freed (vault, slice);
-- The revision of the undo time after which the rent of freed copies has last begun anew.
ALTER TABLE index_undo_times ADD COLUMN followed_revision BIGINT NOT NULL DEFAULT 0;
-- The next round has to begin the holders' accounts anew.
ALTER TABLE index_vaults ADD COLUMN must_forget_terms BIGINT NOT NULL DEFAULT 0;
