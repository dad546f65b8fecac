// Runs the bundler Alto for a local chain. Its settings are the environment's variables that start with ALTO_.
import http from "node:http";

// How far the clocks may differ before the bundler's is set anew. Its timeouts use the same clock, so it should not jitter.
const MAX_CLOCK_SKEW_MS = 30_000;
const METHOD_NOT_FOUND = -32601;
const realFetch = fetch;
const machineNow = Date.now;
let clockOffsetMs = 0;
let lastTip = 1n;

async function askChain(method, ...params) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "content-type": "application/json" };
  const response = await realFetch(process.env.ALTO_RPC_URL, { method: "POST", headers, body });
  return (await response.json()).result;
}

// The tip that is part of the chain's price of gas. Alto would replace a tip of zero by one of its own.
async function presentTip() {
  const before = await askChain("eth_getBlockByNumber", "pending", false);
  const gasPrice = BigInt(await askChain("eth_gasPrice"));
  const after = await askChain("eth_getBlockByNumber", "pending", false);
  // If the base fee may have changed between the requests, that change would look like a tip.
  if (before.number !== after.number || before.baseFeePerGas !== after.baseFeePerGas) return lastTip;
  const tip = gasPrice - BigInt(after.baseFeePerGas);
  lastTip = tip > 0n ? tip : 1n;
  return lastTip;
}

// In these two methods Anvil suggests a tip of 1 gwei, even on a devnet whose gas costs a hundredth of that.
globalThis.fetch = async (url, options) => {
  const { id, method } = JSON.parse(options.body);
  if (method === "eth_maxPriorityFeePerGas") {
    return Response.json({ jsonrpc: "2.0", id, result: `0x${(await presentTip()).toString(16)}` });
  }
  if (method === "eth_fillTransaction") {
    return Response.json({ jsonrpc: "2.0", id, error: { code: METHOD_NOT_FOUND, message: "method not found" } });
  }
  return realFetch(url, options);
};

// Alto refuses an operation that is not valid by its own clock, but a local chain's clock is moved by days.
async function followChainClock() {
  const block = await askChain("eth_getBlockByNumber", "pending", false);
  const chainOffsetMs = Number(block.timestamp) * 1000 - machineNow();
  if (Math.abs(chainOffsetMs - clockOffsetMs) > MAX_CLOCK_SKEW_MS) clockOffsetMs = chainOffsetMs;
}
Date.now = () => machineNow() + clockOffsetMs;

// Alto has no setting for its address, and would listen on all of the machine's.
const listen = http.Server.prototype.listen;
http.Server.prototype.listen = function (options, ...rest) {
  const [answer] = this.listeners("request");
  this.removeListener("request", answer);
  this.on("request", async (request, response) => {
    await followChainClock().catch((error) => console.error(`cannot read the chain's clock: ${error.message}`));
    answer(request, response);
  });
  return listen.call(this, { ...options, host: "127.0.0.1" }, ...rest);
};

await import("./node_modules/@pimlico/alto/esm/cli/alto.js");
