// deploy/testbed/hardhat/run sets these variables.
const { HARDFORK, CHAIN_ID, GENESIS } = process.env;

export default {
  networks: {
    node: {
      type: "edr-simulated",
      chainType: "l1",
      hardfork: HARDFORK,
      chainId: Number(CHAIN_ID),
      initialDate: new Date(Number(GENESIS) * 1000),
      allowBlocksWithSameTimestamp: true,
      // As other nodes do, it then answers a failing transaction with its hash.
      throwOnTransactionFailures: false,
      // Under EIP-8037 the gas for new state does not count against the cap of a transaction.
      ...(HARDFORK === "amsterdam" && { transactionGasCap: false, blockGasLimit: 200_000_000 }),
    },
  },
};
