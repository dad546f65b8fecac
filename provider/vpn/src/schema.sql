-- Keys and totals, and nothing about traffic but its amount.
CREATE TABLE passes (
    slot INTEGER PRIMARY KEY AUTOINCREMENT,
    pass BLOB NOT NULL UNIQUE,
    -- JSON.
    record TEXT NOT NULL,
    used INTEGER NOT NULL DEFAULT 0,
    -- It is kept only for the earnings.
    is_done INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX by_state ON passes (is_done);

-- Passes that the exit's owner wants to end.
CREATE TABLE endings (pass BLOB PRIMARY KEY);

CREATE TABLE transactions (hash BLOB PRIMARY KEY, gas INTEGER NOT NULL, wei TEXT NOT NULL);
