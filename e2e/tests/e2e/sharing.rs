//! Links and sites.
