//! A table for each rule. The times are the shipped ones, written out, so that a changed constant fails a test.

mod failures;
mod health;
mod in_place;
mod money;
mod pauses;
mod placement;
mod scaling;
mod scene;
mod states;
mod updates;
mod volume_handover;
