// Greets the name in the input. Every call gets a fresh instance.
//
// To read a secret, and to make a request to a host that function.yaml declares:
//
//   import { getEnvironment } from "wasi:cli/environment@0.2.3";
//
//   const key = new Map(getEnvironment()).get("API_KEY"); // inside run()
//   const response = await fetch("https://api.example.com/price", { headers: { "X-Api-Key": key } });
//   const { price } = await response.json();

/**
 * @param {Uint8Array} input
 * @returns {Promise<Uint8Array>}
 */
export async function run(input) {
  const name = new TextDecoder().decode(input).trim();
  if (name === "") {
    // A thrown string is the call's error message. Anything else that is thrown is a crash.
    throw "the input is empty; send a name";
  }
  return new TextEncoder().encode(`Hello, ${name}!`);
}
