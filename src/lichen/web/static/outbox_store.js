// What the user has sent and the peer has not confirmed. This module needs no network.
//
// Items are encrypted with their owner's key, which is stored only while the owner is signed in.
// An item that cannot be stored stays in this page's memory.
// An item has these fields:
//
//   id, at          its id for the peer's receipt, and the time that orders it
//   path, fields    the form to post
//   files           [{id, name, type, isPrepared}] to upload first
//   fileCount       how many it has, with those that are uploaded
//   lostCount       how many of them are lost; it is sent only if the user agrees to that
//   lostNames       the names of the lost ones
//   drafts          marks of the drafts that it was written in
//   place, title    the path and the name of its chat or question
//   label           its text for the user
//   choice          what the card of its question announces once it is sent
//   state           "waiting"; or "refused" or "doubtful", which need a tap
//   question        if the reason asks for a decision, its name; see `askAbout`
//   consent         if the reason is a question or a warning, the label of the button that accepts it
//   located         the Markdown of its uploaded files that say where they were made
//   reason          why it is not sent
//   isLate          an attempt has failed
//   isPutOff        the peer has answered "later", and no answer has been lost before or since
//   isVolatile      it could not be stored
//   epoch           the peer's epoch at the first attempt that may have arrived
//   pairing         on a paired device, its id when the user sent the item
//   wasDoubtful     it was sent again although it may have arrived
//   row, isAlone    for a tap: the selector of its button, and whether it replaces the taps on other rows
//   isFinal         it was refused for good: a tap without a question, or a message to a closed chat
//   quoted          for a chat's message: the {answer, who, words} of the message that it replies to
//   isForm          it is a form with data-tap; see outbox_taps.js
//   revision        grows with each write to the database; 0 until it is stored
//   resentAt        when the user last sent it again

import { deleteCopy, readCopies, writeCopy } from "./outbox_copies.js";
import { askToPersist, decrypt, encrypt, importKey, read, resultOf, transact } from "./outbox_database.js";
import { beginNote, endNote } from "./unsent_notes.js";

const AWAITED_FILES_MAX = 3;
const MARKS_MAX = 200; // of sent drafts, and of stored items
const CHOSEN_BYTES_MAX = 20_000_000; // a larger file is probably refused, and is not read in advance

const page = document.querySelector("meta[name=outbox]")?.dataset ?? {};
// Empty on the pages for the signed-out. The offline page has none, and uses the stored key's.
export const { owner } = page;
// Somebody who is no longer hosted can only read and discard their items.
export const hasLeft = "hasLeft" in page;
export const canSend = Boolean(owner) && !hasLeft;
// The id of a paired device. It changes when the device is paired again.
export const { pairing } = page;
export const texts = document.getElementById("outbox-parts")?.dataset ?? {};

const inMemory = new Map(); // by id; these take the place of stored ones, and null hides one
const filesInMemory = new Map();
const noteKeys = new Map(); // by the ids of the items that only this page has
const insertedIds = new Set(); // of the items that this page has written to the database
const listeners = [];
const otherPages = new BroadcastChannel("outbox");
const ignore = () => null;
let storing = Promise.resolve();
let showing = Promise.resolve();
let newestAt = 0;
let queue = null;
let nextId = null; // of the item to which the files in the composer will belong
let choosing = Promise.resolve();

// The key

const storedKey = () => read("notes", "key").catch(ignore);
let ownKey = findKey();
// The {owner, key} of whoever is signed in.
const findUser = async () => (owner === undefined ? storedKey() : { owner, key: await ownKey });

// Deletes the stored key if `isMeant` accepts its owner.
async function deleteKey(isMeant) {
  const isDeleted = await transact("readwrite", async ({ notes }) => {
    const stored = await resultOf(notes.get("key"));
    return stored && isMeant(stored.owner) && notes.delete("key");
  }).catch(ignore);
  if (isDeleted) otherPages.postMessage(null);
}

// Returns the owner's key, from the database or else from the page, or null. Deletes a key of somebody else.
async function findKey() {
  if (owner === undefined) return null;
  const stored = await storedKey();
  if (stored?.owner === owner) return stored.key;
  if (stored) await deleteKey((keyOwner) => keyOwner !== owner);
  return page.key ? storeKey(Uint8Array.from(page.key.match(/../g), (hex) => parseInt(hex, 16))) : null;
}

async function storeKey(bytes) {
  const key = await importKey(bytes);
  await transact("readwrite", ({ notes }) => notes.put({ owner, key }, "key")).catch(ignore);
  return key;
}

// Returns the key of the page's owner, or null. If it is missing, `fetchBytes` is asked for it.
export function unlock(fetchBytes) {
  const fetchKey = async () => {
    const key = await storeKey(await fetchBytes());
    show();
    return key;
  };
  ownKey = ownKey.then((key) => key ?? fetchKey()).catch(ignore);
  return ownKey;
}

// Deletes the stored key, unless it is already that of the browser's next user.
export async function lock() {
  await Promise.all([ownKey, storing]);
  await deleteKey((keyOwner) => !owner || keyOwner === owner);
}

// Reading

// Each repeat of an item that is put off has an epoch while it is on its way. That alone is no doubt, or the
// item's status would change back and forth for as long as the peer is paused.
export function mayHaveArrived(item) {
  const isRepeating = item.state === "waiting" && item.isPutOff;
  return Boolean(item.wasDoubtful || (item.epoch && !isRepeating));
}

// Whether an item is sent only after an earlier one. A text does not wait for a long series of files.
export function waitsFor(item, earlier) {
  return earlier.place === item.place && (item.files.length > 0 || earlier.files.length <= AWAITED_FILES_MAX);
}

// Whether a tap makes an earlier one pointless.
export function supersedes(item, old) {
  return Boolean(item.row) && old.place === item.place && old.at < item.at && (item.isAlone || old.row === item.row);
}

const rows = () => transact("readonly", ({ items }) => resultOf(items.getAll())).catch(() => []);

async function itemOf({ box, revision }, key) {
  return { ...JSON.parse(new TextDecoder().decode(await decrypt(key, box))), revision };
}

// Returns the items of whoever is signed in, oldest first.
export async function waiting() {
  const user = await findUser();
  const unstored = [...inMemory]; // one may be stored while the rows are decrypted
  const own = (await rows()).filter((row) => row.owner === user?.owner);
  const stored = await Promise.all(own.map(async (row) => [row.id, await itemOf(row, user.key).catch(ignore)]));
  const items = [...new Map([...stored, ...unstored, ...inMemory]).values()].filter(Boolean);
  newestAt = Math.max(newestAt, ...items.map(({ at }) => at));
  return items.sort((first, second) => first.at - second.at);
}

export const ownersWithItems = async () => new Set((await rows()).map((row) => row.owner));

// Returns the marks of the drafts whose text has gone into the outbox; see `marksOf` in chat_drafts.js.
export async function sentDrafts() {
  await storing;
  return (await read("notes", `drafts ${owner}`).catch(ignore)) ?? [];
}

// Resolves to the id of this outbox, by which the peer knows that one tap follows another of the same
// browser.
export function queueId() {
  queue ??= transact("readwrite", async ({ notes }) => {
    const storedId = await resultOf(notes.get("queue"));
    const id = storedId ?? crypto.randomUUID();
    if (!storedId) notes.put(id, "queue");
    return id;
  }).catch(() => crypto.randomUUID());
  return queue;
}

// Rejects if the file is not there. `prepare` is for one that was stored before it was made small.
export async function fileOf(item, { id, name, type, isPrepared }, prepare = (file) => file) {
  if (filesInMemory.has(item.id)) return filesInMemory.get(item.id).get(id);
  const file = new File([await decrypt(await ownKey, await read("files", [item.id, id]))], name, { type });
  return isPrepared ? file : prepare(file);
}

// Whether leaving the page would lose something. After `stored()`, that means that storing has failed.
export const needsPage = () => [...inMemory.values()].some((item) => item && (item.isVolatile || !item.revision));
// Whether the database has the text of an item that this page has added. Its files may still be missing.
export const hasStoredText = (item) => insertedIds.has(item.id);
// Resolves when the items that were added so far are stored, or have failed to be.
export const stored = () => storing;

// Calls the listener with the items, now and whenever any page changes them.
export function watch(listener) {
  listeners.push(listener);
  show([listener]);
}

function show(recipients = listeners) {
  showing = showing
    .then(waiting)
    .then((items) => recipients.forEach((listener) => listener(items)))
    .catch(reportError);
  return showing;
}

// Tells the listeners of this page and of all others that the items have changed.
function announce() {
  otherPages.postMessage(null);
  return show();
}

otherPages.onmessage = () => show();
addEventListener("pageshow", ({ persisted }) => persisted && show());
document.addEventListener("visibilitychange", () => document.hidden || show());

// Chosen files
//
// Many photos take seconds to store, and a page may close right after Send. So they are stored when
// they are chosen. Nothing relies on that: `store` writes those that it does not find.

const boxOf = async (file) => encrypt(await ownKey, await file.arrayBuffer());
const fileKeysOf = (id) => IDBKeyRange.bound([id], [id, []]);

// Runs `work` in its turn, unless the files have become an item's by then.
function changeChosen(work) {
  nextId ??= crypto.randomUUID();
  const itemId = nextId;
  choosing = choosing.then(() => itemId === nextId && work(itemId)).catch(ignore);
}

// Resolves when all files that were chosen together are stored, or cannot be.
export function keepChosen({ id, file }) {
  changeChosen(async (itemId) => {
    if (file.size > CHOSEN_BYTES_MAX) return;
    const box = await boxOf(file);
    await transact("readwrite", ({ files }) => itemId === nextId && files.put(box, [itemId, id]));
  });
  return choosing.then(() => choosing);
}

export function dropChosen({ id }) {
  changeChosen((itemId) => transact("readwrite", ({ files }) => files.delete([itemId, id])));
}

async function dropFilesWithoutItem({ items, files }) {
  const ids = await resultOf(items.getAllKeys());
  for (const key of await resultOf(files.getAllKeys())) if (![...ids, nextId].includes(key[0])) files.delete(key);
}

// Writing

async function rowOf(item) {
  const user = await findUser();
  const box = await encrypt(user.key, new TextEncoder().encode(JSON.stringify(item)));
  return { id: item.id, owner: user.owner, revision: item.revision + 1, box };
}

function endNoteOf(id) {
  endNote(noteKeys.get(id));
  noteKeys.delete(id);
}

// Appends to the list with this name in the table "notes". Returns the entries that were there before.
async function addMarks(notes, name, added) {
  const marks = (await resultOf(notes.get(name))) ?? [];
  notes.put([...marks, ...added].slice(-MARKS_MAX), name);
  return marks;
}

// Writes an item and the `boxes` of its files. `isCopy` is for an item from outbox_copies.js: a copy may
// outlast its item, and must not bring back what was sent or discarded.
async function insert(item, { boxes = [], isCopy = false } = {}) {
  const row = await rowOf(item);
  await transact("readwrite", async ({ items, files, notes }) => {
    const storedIds = await addMarks(notes, `stored ${row.owner}`, [item.id]);
    if (isCopy && storedIds.includes(item.id)) return;
    for (const [id, box] of boxes) files.put(box, [item.id, id]);
    items.put(row, item.id);
    await addMarks(notes, `drafts ${row.owner}`, item.drafts);
  });
  insertedIds.add(item.id);
  deleteCopy(row.owner, item.id);
  endNoteOf(item.id);
}

// Returns the changes that stop an item of which only these files remain.
export function lossOf(item, files, reason) {
  const lostNames = item.files.filter(({ id }) => !files.some((file) => file.id === id)).map(({ name }) => name);
  return { files, lostCount: lostNames.length, lostNames, state: "refused", reason };
}

// Returns the files of a new item that were stored when they were chosen.
async function chosenFilesOf(item) {
  if (item.files.length === 0) return [];
  const keys = await transact("readonly", ({ files }) => resultOf(files.getAllKeys(fileKeysOf(item.id))));
  const isStored = ({ id }) => keys.some((key) => key[1] === id);
  return item.files.filter(isStored).map((file) => ({ ...file, isPrepared: false }));
}

async function store(item, uploads) {
  await writeCopy(await findUser(), item).then(() => endNoteOf(item.id), ignore);
  const chosen = await chosenFilesOf(item);
  const asChosen = ({ id }) => chosen.find((file) => file.id === id);
  const files = item.files.map((file) => asChosen(file) ?? file);
  const missing = uploads.filter((upload) => !asChosen(upload));
  // Files take longer, and may not fit. If the page closes first, the rest remains and says so.
  if (missing.length) await insert({ ...item, ...lossOf(item, chosen, texts.interrupted) });
  const boxes = [];
  for (const { id, file } of missing) boxes.push([id, await boxOf(file)]);
  await insert({ ...item, files, revision: 1 }, { boxes });
  inMemory.delete(item.id);
}

// Keeps an item that could not be stored. The user is told that it is lost with its page, so no later page
// may send it.
async function keepInMemory(item) {
  deleteCopy(owner, item.id);
  endNoteOf(item.id);
  const isListed = await read("items", item.id).catch(ignore); // without the files that did not fit
  if (!isListed) noteKeys.set(item.id, beginNote({ wasPosted: true }, { title: item.title, label: item.label }));
  inMemory.set(item.id, { ...item, isVolatile: true });
  // The stored item blames a closed page for its missing files.
  if (isListed) await insert({ ...item, ...lossOf(item, await chosenFilesOf(item), texts.lost) });
}

// Stores the items whose page was closed first.
async function recover() {
  const copies = await readCopies(await findUser());
  for (const item of copies) {
    const files = await chosenFilesOf(item);
    const changes = files.length < item.files.length ? lossOf(item, files, texts.interrupted) : { files };
    await insert({ ...item, ...changes }, { isCopy: true });
  }
  if (copies.length) announce();
}

storing = recover().catch(ignore);
storing.then(() => transact("readwrite", dropFilesWithoutItem)).catch(ignore);

// Adds an item, and returns it. `uploads` are the unfinished files of a composer.
export function add(content, uploads = []) {
  newestAt = Math.max(Date.now(), newestAt + 1); // the clock may have been set back
  const item = {
    id: (uploads.length && nextId) || crypto.randomUUID(),
    at: newestAt,
    state: "waiting",
    pairing,
    revision: 0,
    drafts: [],
    files: uploads.map(({ id, file, isPrepared }) => ({ id, name: file.name, type: file.type, isPrepared })),
    fileCount: uploads.length,
    ...content,
  };
  if (uploads.length) nextId = null;
  inMemory.set(item.id, item);
  noteKeys.set(item.id, beginNote({ wasPosted: false }));
  filesInMemory.set(item.id, new Map(uploads.map(({ id, ready }) => [id, ready])));
  askToPersist();
  const written = store(item, uploads)
    .catch(() => keepInMemory(item))
    .catch(ignore);
  storing = Promise.all([storing, written]).then(announce);
  show();
  return item;
}

// Stores a changed item, and returns it. Returns null if the stored one has another revision, or is gone.
async function replace(item) {
  const row = await rowOf(item);
  return transact("readwrite", async ({ items }) => {
    if ((await resultOf(items.get(item.id)))?.revision !== item.revision) return null;
    items.put(row, item.id);
    return { ...item, revision: row.revision };
  });
}

function replaceInMemory(item) {
  if (inMemory.get(item.id) === null) return null;
  inMemory.set(item.id, item);
  return item;
}

// Returns the changed item, or null if it was changed or discarded since it was read.
export async function change(item, changes) {
  const updated = { ...item, ...changes };
  const changed = inMemory.has(item.id)
    ? replaceInMemory(updated)
    : await replace(updated).catch(() => replaceInMemory(updated));
  await announce();
  return changed;
}

// Returns the changes for an item that is stopped by a question: "location", "age", "pairing" or "replace".
// "Send again" looks like a cure for a bad line, so it must never be a yes. Such an item has only a button
// that names the choice.
export function askAbout(question, reason) {
  const labels = { location: texts.withLocation, age: texts.anyway, pairing: texts.anyway, replace: texts.replace };
  return { question, reason, consent: labels[question] };
}

// Lets a stopped item be sent again. The id stays, so an item that has arrived after all is still published
// once. `hasConsent` is a yes to its question, or else to the warning before a first message. Whatever else
// the peer has asked, it asks again.
export function resend(item, { hasConsent = false } = {}) {
  const fields = { ...item.fields };
  delete fields["first-message"];
  if (hasConsent && !item.question) fields["first-message"] = "yes";
  if (hasConsent && item.question === "replace") delete fields["outbox-replaces"];
  const wasDoubtful = mayHaveArrived(item);
  const resentAt = Date.now();
  const counts = { fileCount: item.fileCount - (item.lostCount ?? 0), lostCount: 0, lostNames: [] };
  const afresh = { state: "waiting", reason: "", question: "", consent: "", epoch: null, isPutOff: false };
  return change(item, { ...counts, ...afresh, fields, pairing, wasDoubtful, resentAt });
}

export async function discard(id) {
  await storing;
  inMemory.set(id, null);
  filesInMemory.delete(id);
  endNoteOf(id);
  await transact("readwrite", ({ items, files }) => {
    items.delete(id);
    files.delete(fileKeysOf(id));
  }).catch(ignore);
  await announce();
}
