//! What callers, owners and nodes of functions pay and get.
