-- The claims of sites to domains, with the last answer of DNS.
CREATE TABLE index_domains (
    domain TEXT NOT NULL,
    label TEXT NOT NULL,
    -- 1 for at most one claim to a domain, whose site is served there.
    is_proven BIGINT NOT NULL,
    -- 1 if it is proven, and all addresses of the domain are the indexer's.
    points_here BIGINT NOT NULL,
    PRIMARY KEY (domain, label)
);
CREATE INDEX index_domains_by_site ON index_domains (label);
