-- The owner's signed undo time, or NULL if the vault has none.
ALTER TABLE vaults ADD COLUMN undo_time BLOB;
