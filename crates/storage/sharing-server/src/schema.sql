CREATE TABLE index_links (
    id TEXT PRIMARY KEY,
    vault BYTEA NOT NULL,
    -- A `Link`. It has no extents once the copy is deleted.
    record BYTEA NOT NULL,
    downloads BIGINT NOT NULL,
    claimed BIGINT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    -- Empty, `revoked` or `removed`.
    ending TEXT NOT NULL,
    -- From then on nobody can read the copy. It never grows.
    readable_until BIGINT NOT NULL,
    has_copy BIGINT NOT NULL,
    -- Not before this is the deletion of the copy tried again.
    retry_at BIGINT NOT NULL
);
CREATE INDEX index_links_by_vault ON index_links (vault, has_copy, created);
CREATE INDEX index_links_by_end ON index_links (has_copy, readable_until);

CREATE TABLE index_claims (
    link TEXT NOT NULL,
    token TEXT NOT NULL,
    -- 0 once it is finished.
    expires BIGINT NOT NULL,
    PRIMARY KEY (link, token)
);

CREATE TABLE index_sites (
    label TEXT PRIMARY KEY,
    vault BYTEA NOT NULL,
    name TEXT NOT NULL,
    version BIGINT NOT NULL,
    daily_traffic BIGINT NOT NULL,
    is_removed BIGINT NOT NULL
);
CREATE INDEX index_sites_by_vault ON index_sites (vault);

CREATE TABLE index_site_files (
    label TEXT NOT NULL,
    path TEXT NOT NULL,
    -- A `SiteFile`.
    record BYTEA NOT NULL,
    PRIMARY KEY (label, path)
);

CREATE TABLE index_budgets (
    subject TEXT PRIMARY KEY,
    spent BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX index_budgets_by_end ON index_budgets (expires);
