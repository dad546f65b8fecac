// Generates the types of this package and of the portal from the server's schemas. `tools/sdk` runs it.
// With `--check` it writes nothing, and fails if a file is out of date.
import { readFile, writeFile } from "node:fs/promises";
import generateTypes, { astToString } from "openapi-typescript";
import ts from "typescript";

const ROOT = new URL("../../", import.meta.url);
/** Marks a schema that only stands for the package's type of that name. */
const IMPORTED = "x-imported";

const OPTIONS = {
  // `Job` can be imported, and not only `components["schemas"]["Job"]`.
  rootTypes: true,
  rootTypesNoSchemaPrefix: true,
  rootTypesKeepCasing: true,
  // A request may leave out a field that has a default.
  defaultNonNullable: false,
  emptyObjectsUnknown: true,
  transform: specialType,
};

/** The type of a schema for which the generator's own choice is wrong. */
function specialType(schema) {
  if (schema[IMPORTED]) return ts.factory.createTypeReferenceNode(`Rest.${schema[IMPORTED]}`);
  if (schema.format === "binary") return ts.factory.createTypeReferenceNode("Uint8Array");
  return undefined;
}

async function packageTypes(description) {
  const header = "// `tools/sdk` generates this file from sdk/openapi.json.\n";
  return header + astToString(await generateTypes(description, OPTIONS));
}

/** The portal's schemas refer to those of REST, so each of these gets a placeholder that names the package's type. */
async function portalTypes(description, ownSchemas) {
  const schemas = { ...ownSchemas };
  for (const name of Object.keys(description.components.schemas)) {
    schemas[name] = { type: "object", [IMPORTED]: name };
  }
  const document = { openapi: description.openapi, info: description.info, components: { schemas } };
  const header = "// `tools/sdk` generates this file from portal/schemas.json.\n";
  const imports = 'import type * as Rest from "@ionosphere/client/types";\n';
  return header + imports + astToString(await generateTypes(document, OPTIONS));
}

async function readJson(path) {
  return JSON.parse(await readFile(new URL(path, ROOT), "utf8"));
}

async function write(path, text) {
  await writeFile(new URL(path, ROOT), text);
}

async function compare(path, text) {
  const committed = await readFile(new URL(path, ROOT), "utf8");
  if (committed === text) return;
  console.error(`error: ${path} is out of date: run tools/sdk`);
  process.exitCode = 1;
}

const description = await readJson("sdk/openapi.json");
const portalSchemas = await readJson("portal/schemas.json");
const deliver = process.argv.includes("--check") ? compare : write;
await deliver("sdk/typescript/src/types.ts", await packageTypes(description));
await deliver("portal/src/types.ts", await portalTypes(description, portalSchemas));
