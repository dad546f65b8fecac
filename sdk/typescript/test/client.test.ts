// The client against a server that answers what each test tells it to.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { Client } from "../src/index.js";
import { jsonLines } from "../src/lines.js";

const LOG = "/v1/leases/{lease}/logs/stream";
const FILE = "/v1/leases/{lease}/file";
const OF_LEASE = { params: { path: { lease: 7 } } };

/** Starts a server that ends with the test. `received` has its requests. */
async function serve(context: TestContext, answer: (response: ServerResponse) => void) {
  const received: { request: IncomingMessage; body: Buffer }[] = [];
  const server = createServer(async (request, response) => {
    received.push({ request, body: await buffer(request) });
    answer(response);
  });
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const iono = new Client({ url: `http://127.0.0.1:${port}/v1`, token: "secret\n" });
  return { iono, received };
}

test("a request has the token, its key and its body", async (context) => {
  const { iono, received } = await serve(context, (response) => response.writeHead(202).end('{"job":"a"}'));
  const params = { header: { "Idempotency-Key": "first" } };
  const job = await iono.post("/v1/jobs", { params, body: { image: "alpine" } });
  assert.equal(job.job, "a");
  const { request, body } = received[0] ?? assert.fail();
  assert.equal(request.method, "POST");
  assert.equal(request.url, "/v1/jobs");
  assert.equal(request.headers.authorization, "Bearer secret");
  assert.equal(request.headers["idempotency-key"], "first");
  assert.equal(body.toString(), '{"image":"alpine"}');
});

test("a refusal has its code, hint and status", async (context) => {
  const error = { code: "funds", message: "too dear", hint: "raise the limit" };
  const { iono } = await serve(context, (response) => response.writeHead(409).end(JSON.stringify({ error })));
  const expected = { name: "IonoError", status: 409, ...error };
  await assert.rejects(iono.get("/v1/spending"), expected);
  await assert.rejects(iono.stream(LOG, OF_LEASE).next(), expected);
});

test("a refusal without a document keeps its text", async (context) => {
  const { iono } = await serve(context, (response) => response.writeHead(502).end("bad gateway"));
  await assert.rejects(iono.get("/v1/spending"), { code: "failed", status: 502, message: /bad gateway/ });
});

test("a lost connection says what to do", async (context) => {
  const { iono } = await serve(context, (response) => response.destroy());
  await assert.rejects(iono.get("/v1/spending"), { code: "failed", hint: /iono serve/ });
});

test("files are sent and read unchanged, also empty ones", async (context) => {
  const params = { path: { lease: 7 }, query: { path: "/a b&c" } };
  for (const content of [Uint8Array.of(0, 255, 10), Uint8Array.of()]) {
    const { iono, received } = await serve(context, (response) =>
      response.end(response.req.method === "GET" ? content : "{}"),
    );
    await iono.put(FILE, { params, body: content });
    assert.equal(received[0]?.request.url, "/v1/leases/7/file?path=%2Fa%20b%26c");
    assert.deepEqual(received[0]?.body, Buffer.from(content));
    assert.deepEqual(await iono.bytes(FILE, { params }), content);
  }
});

test("lines can arrive byte by byte", async () => {
  async function* bytes() {
    for (const byte of Buffer.from('"grün"\n"a\\nb"\n')) yield Uint8Array.of(byte);
  }
  const documents = [];
  for await (const document of jsonLines(bytes())) documents.push(document);
  assert.deepEqual(documents, ["grün", "a\nb"]);
});

test("a stream gives its items and then throws its error", async (context) => {
  const lines = '{"text":"a"}\n{"error":{"code":"provider","message":"gone"}}\n';
  const { iono } = await serve(context, (response) => response.end(lines));
  const log = iono.stream(LOG, OF_LEASE);
  assert.deepEqual((await log.next()).value, { text: "a" });
  await assert.rejects(log.next(), { name: "IonoError", code: "provider", message: "gone" });
});

test("a stream that ends within a line has failed", async (context) => {
  const { iono } = await serve(context, (response) => response.end('{"te'));
  await assert.rejects(iono.stream(LOG, OF_LEASE).next(), { code: "failed", message: /within a line/ });
});

test("leaving the loop closes the connection", async (context) => {
  let closed: Promise<unknown> | undefined;
  const { iono } = await serve(context, (response) => {
    closed = once(response, "close");
    response.write('{"text":"a"}\n');
  });
  for await (const line of iono.stream(LOG, OF_LEASE)) {
    if (line.text === "a") break;
  }
  await closed;
});

test("a signal ends a silent stream", async (context) => {
  const { iono } = await serve(context, (response) => response.write('{"text":"a"}\n'));
  const controller = new AbortController();
  const log = iono.stream(LOG, { ...OF_LEASE, signal: controller.signal });
  await log.next();
  const silence = log.next();
  controller.abort();
  await assert.rejects(silence, { name: "AbortError" });
});

/** Never runs: the compiler fails if it accepts one of these requests. */
export async function wrongRequests(iono: Client) {
  // @ts-expect-error: no request has this path
  await iono.get("/v1/nothing");
  // @ts-expect-error: the path has another method
  await iono.delete("/v1/spending");
  // @ts-expect-error: the lease is missing
  await iono.get("/v1/leases/{lease}");
  // @ts-expect-error: a field is misspelt
  await iono.post("/v1/jobs", { body: { image: "alpine", comand: [] } });
  // @ts-expect-error: a stream is not one document
  await iono.get(LOG, OF_LEASE);
  const job = await iono.post("/v1/jobs", { body: {} });
  // @ts-expect-error: the answer has no such field
  return job.nothing;
}
