//! The S3 server of a vault.
