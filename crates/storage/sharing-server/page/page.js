// Downloads and decrypts a link. docs/guides/sharing.md has the requests and the format. The name is only ever set as text.

const BLOCK = 65536;
const SEALED_BLOCK = BLOCK + 16;
const HEADER_BLOCK = 2n ** 63n;
// Blocks in a request.
const WINDOW = 32;
// A browser keeps the file until it is saved, and some keep it in memory.
const MAX_BYTES = 2 ** 30;
// Ends the name of a folder, which comes as a tar archive.
const FOLDER_SUFFIX = /\/\.tar$/;
const ATTEMPTS = 6;
const REQUEST_TIMEOUT_MS = 180_000;

const id = location.pathname.split("/").pop();
const fragment = location.hash.slice(1);
const base = `/v1/links/${id}`;
const element = (name) => document.getElementById(name);
const say = (text) => {
  element("status").textContent = text;
};
const toHex = (bytes) =>
  Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
const fromHex = (text) => Uint8Array.from(text.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));

/** A failure that trying again will not change. */
class Final extends Error {}

function formatBytes(bytes) {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power ? 1 : 0)} ${["B", "KiB", "MiB", "GiB"][power]}`;
}

/** Uses the browser's storage, if it allows that. */
function remembered(use) {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}

/** The body of a success. It tries again after failures that may pass. */
async function request(path, options) {
  for (let attempt = 1; ; attempt++) {
    try {
      const response = await fetch(path, { ...options, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
      if (response.ok) return await response.arrayBuffer();
      const { message } = await response
        .json()
        .catch(() => ({ message: `the server answers ${response.status}` }));
      const Kind = [403, 404, 410].includes(response.status) ? Final : Error;
      throw new Kind(`${message[0].toUpperCase()}${message.slice(1)}.`);
    } catch (error) {
      if (error instanceof Final || attempt === ATTEMPTS) throw error;
      await new Promise((resolve) => setTimeout(resolve, 250 * 2 ** attempt));
    }
  }
}

function decrypt(key, number, sealed) {
  const iv = new DataView(new ArrayBuffer(12));
  iv.setBigUint64(4, number);
  return crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, sealed);
}

async function readHeader(sealed) {
  let key;
  let plain;
  try {
    const raw = Uint8Array.from(atob(fragment.replaceAll("-", "+").replaceAll("_", "/")), (c) =>
      c.charCodeAt(0),
    );
    key = await crypto.subtle.importKey("raw", raw, "AES-GCM", false, ["decrypt"]);
    plain = new DataView(await decrypt(key, HEADER_BLOCK, fromHex(sealed)));
  } catch {
    throw new Final("The link's key is missing or wrong. Copy all of the link, with the part after #.");
  }
  if (plain.getUint8(0) !== 1) throw new Final("This server is too old for the link.");
  const sent = new TextDecoder().decode(plain.buffer.slice(9)).replace(/\0+$/, "");
  // Marks of direction could make `exe.txt` of `txt.exe`.
  const name = sent.replace(FOLDER_SUFFIX, ".tar").replace(/[\p{Cc}\p{Bidi_Control}]/gu, "_");
  return { key, size: Number(plain.getBigUint64(1)), name, isFolder: FOLDER_SUFFIX.test(sent) };
}

/** Decrypts the blocks that one request gives. */
async function readWindow(claim, { key, size }, first) {
  const sealedSize = size + Math.ceil(size / BLOCK) * (SEALED_BLOCK - BLOCK);
  const [start, end] = [first * SEALED_BLOCK, Math.min((first + WINDOW) * SEALED_BLOCK, sealedSize)];
  const sealed = await request(claim, { headers: { Range: `bytes=${start}-${end - 1}` } });
  const blocks = Array.from({ length: Math.ceil((end - start) / SEALED_BLOCK) }, (_, at) =>
    decrypt(key, BigInt(first + at), sealed.slice(at * SEALED_BLOCK, (at + 1) * SEALED_BLOCK)),
  );
  try {
    return new Blob(await Promise.all(blocks));
  } catch {
    throw new Error("The server sent damaged data.");
  }
}

/** Continues after the windows in `parts`. */
async function download(file, token, parts) {
  const claim = `${base}/claims/${token}`;
  const proof = toHex(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(fragment)));
  remembered((storage) => storage.setItem(id, token));
  await request(claim, { method: "POST", headers: { Authorization: `Bearer ${proof}` } });
  while (parts.length * WINDOW * BLOCK < file.size) {
    const done = parts.length * WINDOW * BLOCK;
    element("progress").value = done / file.size;
    say(`${formatBytes(done)} of ${formatBytes(file.size)}`);
    parts.push(await readWindow(claim, file, parts.length * WINDOW));
  }
  // With this type a browser never shows the file as a page of this origin.
  const whole = new Blob(parts, { type: "application/octet-stream" });
  // A browser without room fails only when the file is read. The claim must outlive that.
  await whole.slice(-1).arrayBuffer();
  Object.assign(element("save"), {
    href: URL.createObjectURL(whole),
    download: file.name,
    hidden: false,
  }).click();
  // If this fails, the claim ends within a day.
  await request(claim, { method: "DELETE" }).catch(() => {});
  remembered((storage) => storage.removeItem(id));
}

async function show() {
  if (!crypto.subtle) throw new Final("Browsers decrypt only on pages with https.");
  const link = JSON.parse(new TextDecoder().decode(await request(base)));
  const file = await readHeader(link.header);
  const begun = remembered((storage) => storage.getItem(id));
  const left = `${link.downloads_left} download${link.downloads_left === 1 ? "" : "s"} left`;
  element("name").textContent = file.name;
  element("folder").hidden = !file.isFolder;
  element("facts").textContent =
    `${formatBytes(file.size)}, ${left}, until ${new Date(link.expires * 1000).toLocaleString()}`;
  if (!link.downloads_left && !begun) throw new Final("The link has no downloads left.");
  if (file.size > MAX_BYTES)
    throw new Final("This page takes files up to 1 GiB. Use: iono storage link get URL");

  const [button, progress, parts] = [element("download"), element("progress"), []];
  const token = begun ?? toHex(crypto.getRandomValues(new Uint8Array(16)));
  Object.assign(button, { hidden: false, textContent: begun ? "Resume" : "Download" });
  button.addEventListener("click", async () => {
    [button.hidden, progress.hidden] = [true, false];
    try {
      await download(file, token, parts);
      element("facts").textContent = formatBytes(file.size);
      say("Downloaded. Keep this page open until the file is saved.");
    } catch (error) {
      say(error.message);
      if (error instanceof Final) remembered((storage) => storage.removeItem(id));
      else Object.assign(button, { hidden: false, textContent: "Resume" });
    }
    progress.hidden = true;
  });
}

// Pasting the whole link after a part of it changes only the fragment.
addEventListener("hashchange", () => location.reload());
show().catch((error) => say(error.message));
