// Makes function.wasm: bundles function.js with its imports, and joins the bundle with a JavaScript engine.

import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
// package.json holds jco at 1.15. With the WASI shim of jco 1.43, `componentize` cannot read function.wit.
import { componentize } from "@bytecodealliance/componentize-js";
import { build } from "esbuild";

/** The lines of an error's stack refer to this file. */
const BUNDLE = "build/bundle.js";
const WIT = "iono/function.wit";
const OUTPUT = "function.wasm";
const LAST_FINGERPRINT = "build/fingerprint";

function fingerprint() {
  const hash = createHash("sha256");
  for (const file of [BUNDLE, WIT, OUTPUT, "package.json", "iono/build.js"].filter(existsSync)) {
    hash.update(readFileSync(file));
  }
  return hash.digest("hex");
}

try {
  await build({
    entryPoints: ["iono/entry.js"],
    outfile: BUNDLE,
    bundle: true,
    format: "esm",
    target: "es2022",
    // The engine has the APIs of a web worker, and no modules of Node.js.
    platform: "browser",
    conditions: ["worker", "module"],
    define: { global: "globalThis", "process.env.NODE_ENV": '"production"' },
    // The engine lacks `\p{…}`. This way, such an expression fails only if it is used.
    supported: { "regexp-unicode-property-escapes": false },
    external: ["wasi:*"],
  });
} catch (error) {
  // esbuild has printed its own errors, with their lines.
  if (!error.errors) throw error;
  process.exit(1);
}

// The same bundle gives other bytes each time, for which `iono fn deploy` would pay for another version.
const isCurrent = existsSync(LAST_FINGERPRINT) && readFileSync(LAST_FINGERPRINT, "utf8") === fingerprint();
if (!isCurrent) {
  const { component } = await componentize({ sourcePath: BUNDLE, witPath: WIT });
  writeFileSync(OUTPUT, component);
  writeFileSync(LAST_FINGERPRINT, fingerprint());
}
