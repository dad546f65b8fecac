//! The gas of a node's transactions on any chain.
//!
//! The constants in [`crate::contract`] assume the rules of Ethereum's fork Osaka. The later fork Amsterdam makes new
//! storage slots dearer, and raises the minimum gas for a transaction's data. So the gas of a new slot is measured on
//! the chain, and the difference is added.

use crate::contract::{JOIN_GAS, report_gas};

/// The constants of [`crate::contract`] include this much for each new slot.
const OSAKA_SLOT_GAS: u64 = 20_000;
/// The most gas that is assumed for a new storage slot. The measurement comes from the RPC, which may be wrong, so it
/// is clamped. Too little would leave a callback without enough gas, and callbacks are not repeated. Too much would
/// inflate fees.
const MAX_SLOT_GAS: u64 = 200_000;
/// Amounts that depend on the gas of a slot are rounded to a multiple of this. RPCs differ a little in their estimates.
/// Without rounding, an unchanged project would get other terms, and be published as a new version.
const GAS_STEP: u64 = 100_000;

/// The new storage slots of a node in a version: its key, and its provider's ledger when it claims.
const JOIN_NEW_SLOTS: u64 = 2;
/// The new storage slots of a report: the mark that a trigger is delivered.
const REPORT_NEW_SLOTS: u64 = 1;
/// By default a callback has this much gas for its work, and more for new storage.
const CALLBACK_WORK_GAS: u64 = 100_000;
const CALLBACK_NEW_SLOTS: u64 = 10;

// These follow the floor under Amsterdam's rules in `CalldataFloor.sol`, except that all nodes may sign.
const TRANSACTION_GAS: u64 = 21_000;
const FLOOR_GAS_PER_BYTE: u64 = 64;
const REPORT_FIXED_BYTES: usize = 730;
const SIGNATURE_BYTES: usize = 65;

/// What the transactions of a function's node need on one chain. Owners set their terms by it, and nodes judge them by it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeGas {
    new_slot_gas: u64,
}

impl NodeGas {
    /// The gas needs on a chain on which [`iono_chain::measure_new_slot_gas`] has given this result.
    #[must_use]
    pub fn new(new_slot_gas: u64) -> Self {
        Self { new_slot_gas: new_slot_gas.clamp(OSAKA_SLOT_GAS, MAX_SLOT_GAS) }
    }

    /// The gas that a node needs to join a version, and later to claim its earnings.
    #[must_use]
    pub fn joining(self) -> u64 {
        JOIN_GAS + self.surcharge(JOIN_NEW_SLOTS)
    }

    /// The most gas of a report's transaction, which is that for a trigger.
    #[must_use]
    pub fn report(self, callback_gas: u32, nodes: usize, output_bytes: usize) -> u64 {
        let execution = report_gas(callback_gas, nodes, output_bytes) + self.surcharge(REPORT_NEW_SLOTS);
        execution.max(self.floor_for_data(nodes, output_bytes))
    }

    /// The most gas of the report for a request, which needs no new storage.
    #[must_use]
    pub fn report_of_request(self, callback_gas: u32, nodes: usize, output_bytes: usize) -> u64 {
        report_gas(callback_gas, nodes, output_bytes).max(self.floor_for_data(nodes, output_bytes))
    }

    /// The least gas that the chain charges for a report's data. The fork that makes storage dearer also raises the
    /// floor for data. Before it, [`report_gas`] covers the floor.
    fn floor_for_data(self, nodes: usize, output_bytes: usize) -> u64 {
        if self.surcharge(REPORT_NEW_SLOTS) == 0 {
            return 0;
        }
        let data_bytes = REPORT_FIXED_BYTES + SIGNATURE_BYTES * nodes + output_bytes;
        TRANSACTION_GAS + FLOOR_GAS_PER_BYTE * data_bytes as u64
    }

    /// The default of `callback_gas`.
    #[doc(hidden)]
    pub fn default_callback(self) -> u32 {
        round_to_step(CALLBACK_WORK_GAS + self.new_slot_gas * CALLBACK_NEW_SLOTS) as u32
    }

    /// How much more these slots cost than under Osaka's rules.
    fn surcharge(self, new_slots: u64) -> u64 {
        round_to_step((self.new_slot_gas - OSAKA_SLOT_GAS) * new_slots)
    }
}

fn round_to_step(gas: u64) -> u64 {
    (gas + GAS_STEP / 2) / GAS_STEP * GAS_STEP
}

#[cfg(test)]
mod tests {
    use super::*;

    const OSAKA: u64 = 20_300;
    const AMSTERDAM: u64 = 110_020;

    #[test]
    fn the_gas_of_a_node_follows_the_chains_price_of_a_slot_within_bounds() {
        // The gas of a slot, and that of a default callback, of joining, and of a short report of four nodes.
        let cases = [
            (0, 300_000, 250_000, 140_000),
            (OSAKA, 300_000, 250_000, 140_000),
            (AMSTERDAM, 1_200_000, 450_000, 240_000),
            (u64::MAX, 2_100_000, 650_000, 340_000),
        ];
        for (new_slot_gas, callback, joining, report) in cases {
            let gas = NodeGas::new(new_slot_gas);
            let found = (gas.default_callback(), gas.joining(), gas.report(0, 4, 0));
            assert_eq!(found, (callback, joining, report), "{new_slot_gas} for a slot");
        }
    }

    #[test]
    fn a_request_pays_amsterdams_floor_but_no_new_slot() {
        let gas = NodeGas::new(AMSTERDAM);
        assert_eq!(gas.report_of_request(0, 4, 0), 140_000);
        assert_eq!(gas.report_of_request(0, 1, 8_192), 596_168);
    }

    #[test]
    fn the_longest_output_pays_amsterdams_floor_unless_its_callback_needs_more() {
        for (new_slot_gas, callback, report) in
            [(OSAKA, 0, 478_640), (AMSTERDAM, 0, 596_168), (AMSTERDAM, 100_000, 678_640)]
        {
            assert_eq!(NodeGas::new(new_slot_gas).report(callback, 1, 8_192), report);
        }
    }
}
