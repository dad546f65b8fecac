-- For SQLite and Postgres. The tables can share a database with the daemon's store.
CREATE TABLE index_vaults (
    vault BYTEA PRIMARY KEY,
    descriptor BYTEA NOT NULL,
    fee BYTEA NOT NULL,
    journal_bytes BIGINT NOT NULL DEFAULT 0
);
CREATE TABLE index_commits (vault BYTEA, number BIGINT, hash BYTEA NOT NULL, body BYTEA NOT NULL, PRIMARY KEY (vault, number));
-- Slices that are not freed, and their pieces. `wanted` is the number of copies.
CREATE TABLE index_slices (vault BYTEA, root BYTEA, size BIGINT NOT NULL, record BYTEA NOT NULL, PRIMARY KEY (vault, root));
CREATE TABLE index_pieces (
    vault BYTEA,
    root BYTEA,
    slice BYTEA NOT NULL,
    size BIGINT NOT NULL,
    wanted BIGINT NOT NULL,
    is_temporary BIGINT NOT NULL,
    PRIMARY KEY (vault, root)
);
CREATE INDEX index_pieces_of_slices ON index_pieces (vault, slice);
-- `number` is that of the commit that brought the copy, or 0, or minus that of the commit that freed it. `kept_until` is 0
-- while it is in use. Then it is minus the seconds for which the holder keeps it, until an audit makes that the chain's time
-- of its end.
CREATE TABLE index_copies (
    vault BYTEA,
    provider BIGINT,
    root BYTEA,
    size BIGINT NOT NULL,
    number BIGINT NOT NULL,
    kept_until BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (vault, provider, root)
);
CREATE INDEX index_copies_of_pieces ON index_copies (vault, root);
-- `standing` is 2 for a healthy holder, 1 for another that counts, or 0.
CREATE TABLE index_holders (
    vault BYTEA,
    provider BIGINT,
    standing BIGINT NOT NULL,
    record BYTEA NOT NULL,
    PRIMARY KEY (vault, provider)
);
-- What has been paid of recent sessions, by the holder's key.
CREATE TABLE index_receipts (vault BYTEA, holder BYTEA, session BIGINT, bytes BIGINT NOT NULL, PRIMARY KEY (vault, holder, session));

CREATE VIEW index_health AS SELECT p.vault, p.root, p.slice, p.size, p.wanted, p.is_temporary,
    (SELECT COUNT(*) FROM index_holders h JOIN index_copies c ON c.vault = h.vault AND c.provider = h.provider
     WHERE h.vault = p.vault AND c.root = p.root AND c.kept_until = 0 AND h.standing > 0) AS copies,
    (SELECT COUNT(*) FROM index_holders h JOIN index_copies c ON c.vault = h.vault AND c.provider = h.provider
     WHERE h.vault = p.vault AND c.root = p.root AND c.kept_until = 0 AND h.standing = 2) AS healthy_copies
FROM index_pieces p;
