//! S3 with stock clients.
