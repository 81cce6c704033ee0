// The outbox's IndexedDB, and the encryption of what lies in it.
//
//   items   {id, owner, revision, box} by id
//   files   boxes by [item's id, file's id]
//   notes   "key": {owner, key} of whoever is signed in; "drafts OWNER": marks of sent drafts;
//           "stored OWNER": the ids of the last items; "queue": the id of this outbox;
//           "unsent OWNER ID": a box of unsent_notes.js
//
// A *box* is the {iv, data} that `encrypt` returns.

const TABLES = ["items", "files", "notes"];
const OPEN_MS_MAX = 10_000; // Safari sometimes never answers
const IV_BYTES = 12;

let connection = null;
let hasAskedToPersist = false;

// Asks the browser not to evict this site's storage, which also holds the kept pages, when space runs low.
// Firefox shows the question to the user, so call this only when storing something that they would miss.
// Never rejects, and nothing should wait for it: the user may not answer.
export async function askToPersist() {
  if (hasAskedToPersist) return;
  hasAskedToPersist = true;
  try {
    if (!(await navigator.storage.persisted())) await navigator.storage.persist();
  } catch {
    // Old browsers and insecure addresses lack these functions. The storage works without them.
  }
}

export function resultOf(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

function connect() {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open("outbox", 1);
    request.onupgradeneeded = () => TABLES.forEach((name) => request.result.createObjectStore(name));
    resultOf(request).then(resolve, reject);
    setTimeout(reject, OPEN_MS_MAX, new Error("IndexedDB does not open"));
  });
}

async function begin(mode) {
  connection ??= connect();
  const database = await connection;
  database.onversionchange = () => database.close();
  return database.transaction(TABLES, mode, { durability: "strict" });
}

// Runs `work` with the tables, and returns its result once all is written. It may await only
// requests. Rejects if the storage is full or forbidden.
export async function transact(mode, work) {
  const transaction = await begin(mode).catch((error) => {
    if (!(error instanceof DOMException)) throw error;
    connection = null; // iOS closes it in the background
    return begin(mode);
  });
  const ended = new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
  const tables = Object.fromEntries(TABLES.map((name) => [name, transaction.objectStore(name)]));
  const [result] = await Promise.all([work(tables), ended]);
  return result;
}

export const read = (table, id) => transact("readonly", (tables) => resultOf(tables[table].get(id)));

export const importKey = (bytes) => crypto.subtle.importKey("raw", bytes, "AES-GCM", false, ["encrypt", "decrypt"]);

export async function encrypt(key, bytes) {
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
  return { iv, data: await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, bytes) };
}

export const decrypt = (key, { iv, data }) => crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, data);

// `encrypt` and `decrypt` for a text in localStorage, which holds no bytes.

export async function encryptText(key, text) {
  const { iv, data } = await encrypt(key, new TextEncoder().encode(text));
  return btoa(Array.from([...iv, ...new Uint8Array(data)], (byte) => String.fromCharCode(byte)).join(""));
}

export async function decryptText(key, sealed) {
  const bytes = Uint8Array.from(atob(sealed), (char) => char.charCodeAt(0));
  const box = { iv: bytes.subarray(0, IV_BYTES), data: bytes.subarray(IV_BYTES) };
  return new TextDecoder().decode(await decrypt(key, box));
}
