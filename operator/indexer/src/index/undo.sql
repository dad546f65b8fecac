-- The undo time that a vault's owner has signed.
CREATE TABLE index_undo_times (vault BYTEA PRIMARY KEY, revision BIGINT NOT NULL, record BYTEA NOT NULL);
-- The slices that the vault has said to be unused. `seen_at` is the chain's time of the first audit round that found the
-- notice, or 0.
CREATE TABLE index_notices (
    vault BYTEA,
    slice BYTEA,
    seen_at BIGINT NOT NULL DEFAULT 0,
    is_due BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (vault, slice)
);
