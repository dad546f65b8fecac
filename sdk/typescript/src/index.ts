// A typed client of `iono serve`, and the types of its requests and answers.
export { Client, type ClientOptions } from "./client.js";
export { IonoError } from "./error.js";
export type * from "./types.js";
