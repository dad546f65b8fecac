-- The first leader runs this once.
CREATE ROLE indexer LOGIN PASSWORD '@INDEXER_PASSWORD@';
CREATE DATABASE indexer OWNER indexer;
