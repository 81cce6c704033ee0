// Notes of what only an open page holds: a form until its answer has come, and an item until it is
// copied. iOS never asks before Back or closing, so a later page lists the notes that are left.
//
// The page holds a lock with the note's key; a note whose lock is free has lost its page. Each note
// is written twice. localStorage has its path at once, but a killed browser loses its last seconds.
// The database takes a moment, is durable, and has the note's texts, encrypted.

import { decrypt, encrypt, read, resultOf, transact } from "./outbox_database.js";

const ENDED = "ended"; // in localStorage, until the database has deleted the note
const UNPOSTED = "-unposted"; // ends the key of what cannot have arrived
const FNV_PRIME = 16_777_619;

const pageOwner = document.querySelector("meta[name=outbox]")?.dataset.owner;
const prefixOf = (owner) => `unsent ${owner} `;
const ignore = () => null; // the storage is full or forbidden
const unlockers = new Map(); // by the keys of this page's notes
const lostNotes = new Map();
let listener = null;

async function write(key, pagePath, texts) {
  const unlocked = new Promise((resolve) => unlockers.set(key, resolve));
  navigator.locks.request(key, () => unlocked).catch(ignore);
  localStorage.setItem(key, pagePath);
  const user = texts && (await read("notes", "key"));
  if (user?.owner !== pageOwner) return;
  const box = await encrypt(user.key, new TextEncoder().encode(JSON.stringify({ place: pagePath, ...texts })));
  await transact("readwrite", ({ notes }) => localStorage.getItem(key) === pagePath && notes.put(box, key));
}

// Returns the key of a new note. `texts` are {title, label}.
export function beginNote({ wasPosted }, texts) {
  const id = `${Date.now()}-${crypto.getRandomValues(new Uint32Array(1))}`; // sorts by age
  const key = prefixOf(pageOwner) + id + (wasPosted ? "" : UNPOSTED);
  write(key, location.pathname + location.search, texts).catch(ignore);
  return key;
}

async function erase(key) {
  localStorage.setItem(key, ENDED);
  await transact("readwrite", ({ notes }) => notes.delete(key)).catch(ignore);
  localStorage.removeItem(key);
}

export function endNote(key) {
  if (!key) return;
  erase(key)
    .catch(ignore)
    .then(() => {
      unlockers.get(key)?.();
      unlockers.delete(key);
    });
  unlist(key);
}

function unlist(key) {
  if (lostNotes.delete(key)) listener?.([...lostNotes.values()]);
}

// Returns a note from both of its copies. Falsy if it has ended.
async function noteOf(key, user) {
  const box = await read("notes", key).catch(ignore);
  const note = box && JSON.parse(new TextDecoder().decode(await decrypt(user.key, box)));
  const pagePath = localStorage.getItem(key);
  if (pagePath === ENDED) return erase(key);
  return (note || pagePath) && { key, place: pagePath, wasPosted: !key.endsWith(UNPOSTED), ...note };
}

// Calls `visit` with each of the present notes of other pages, once it has lost its page.
async function visitLost(visit) {
  const user = await read("notes", "key").catch(ignore);
  const stored = await transact("readonly", ({ notes }) => resultOf(notes.getAllKeys())).catch(() => []);
  for (const key of new Set([...stored, ...Object.keys(localStorage)])) {
    if (!key.startsWith(prefixOf(pageOwner ?? user?.owner)) || unlockers.has(key)) continue;
    navigator.locks.request(key, () => noteOf(key, user)).then((note) => note && visit(note), ignore);
  }
}

// Returns a number that stands for a note's texts, which may be private and are stored only encrypted.
export function checksumOf({ title, label }) {
  const add = (checksum, character) => Math.imul(checksum ^ character.codePointAt(0), FNV_PRIME);
  return [...`${title}\n${label}`].reduce(add, 0);
}

// Ends the notes that are older than the one with `key`, and whose texts have the same checksum.
export function endRepeated({ key, checksum }) {
  visitLost((note) => note.key < key && checksumOf(note) === checksum && endNote(note.key)).catch(ignore);
}

// The peer knows a form by this part of its note's key.
export const idOf = (key) => key.split(" ").pop();

// Ends the notes whose ids `hasArrived` confirms.
export function endArrived(hasArrived) {
  visitLost(async ({ key }) => (await hasArrived(idOf(key))) && endNote(key)).catch(ignore);
}

// Calls the listener with the notes that have lost their page, whenever they change.
export function watchLost(onChange) {
  const list = (note) => onChange([...lostNotes.set(note.key, note).values()]);
  const find = () => {
    [...lostNotes.keys()].forEach(unlist);
    visitLost(list).catch(ignore);
  };
  listener = onChange;
  addEventListener("storage", ({ key, newValue }) => newValue === ENDED && unlist(key));
  addEventListener("pageshow", ({ persisted }) => persisted && find());
  find();
}

addEventListener("pagehide", () => {
  unlockers.forEach((unlock) => unlock());
  unlockers.clear();
});
