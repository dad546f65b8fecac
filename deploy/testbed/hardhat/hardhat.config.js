// deploy/testbed/hardhat/run sets these variables.
const { HARDFORK, CHAIN_ID, GENESIS } = process.env;

// Tests use Anvil's names for these methods.
const METHODS = {
  anvil_getAutomine: "hardhat_getAutomine",
  anvil_setAutomine: "evm_setAutomine",
  anvil_setCode: "hardhat_setCode",
  anvil_setNextBlockBaseFeePerGas: "hardhat_setNextBlockBaseFeePerGas",
};

// Foundry sends a transaction's data both as `input` and as `data`. Real nodes accept that, and Hardhat does not.
function withoutRepeatedData(parameter) {
  if (parameter?.input === undefined || parameter.input !== parameter.data) return parameter;
  const { input, ...rest } = parameter;
  return rest;
}

async function onRequest(context, connection, request, next) {
  const method = METHODS[request.method] ?? request.method;
  const params = request.params?.map(withoutRepeatedData);
  const response = await next(context, connection, { ...request, method, params });
  // Anvil's setters have no result.
  const isSetter = request.method.startsWith("anvil_set");
  return isSetter && response.result === true ? { ...response, result: null } : response;
}

const anvilCompatibility = {
  id: "anvil-compatibility",
  hookHandlers: { network: async () => ({ default: async () => ({ onRequest }) }) },
};

export default {
  plugins: [anvilCompatibility],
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
