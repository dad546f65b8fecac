//! `iono fn`, where no node of a function has to run.

mod formats;
mod solidity;
