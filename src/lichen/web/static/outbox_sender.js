// Sends the items of the outbox, oldest first. One that must wait holds back only the later ones of
// its chat or question, as `waitsFor` decides. One that needs a tap holds back none.
// web/items.py describes the headers, and the results that the peer can give.
//
// Events on the document:
//   "outbox-answer"    {item, result, reason, page}: the peer has taken or stopped an item
//   "outbox-progress"  {item, fraction} of all its files; null when it is no longer on its way

import { withLock } from "./outbox_lock.js";
import {
  askAbout,
  canSend,
  change,
  discard,
  fileOf,
  lock,
  lossOf,
  owner,
  pairing,
  queueId,
  stored,
  supersedes,
  texts,
  waiting,
  waitsFor,
  watch,
} from "./outbox_store.js";
import { RETRY_MS, ask, isAway, probe } from "./reach.js";
import { prepare, upload } from "./upload.js";

const AGE_MS_MAX = 14 * 86_400_000; // the peer keeps its receipts for longer
const RETRY_MS_MAX = 30_000;
const LOCK_RETRY_MS = 500;

const uploads = new Map(); // {id, stop} by place
const heldIds = new Set(); // of the items that wait until the next retry
let waitingIds = new Set(); // the ids of the waiting items
let posting = Promise.resolve();
let wake = null;
let isRunning = false;
let isWanted = false;
let retryMs = RETRY_MS;
let retry = null;

// Resolves when no form is on its way.
export const answered = () => posting;

const isWaiting = (item) => item.state === "waiting";
const dispatch = (name, detail) => document.dispatchEvent(new CustomEvent(name, { detail }));
const tellProgress = (item, fraction) => dispatch("outbox-progress", { item, fraction });

// The steps below return something true if the item has moved on, and can be looked at again at once.

// Leaves an item waiting after a failed attempt.
async function postpone(item, { reason = "", epoch = item.epoch, isPutOff = false } = {}) {
  tellProgress(item, null);
  const changes = { isLate: true, reason, epoch, isPutOff };
  if (Object.keys(changes).some((name) => item[name] !== changes[name])) await change(item, changes);
  return false;
}

// Stops an item until the user decides, and deletes its draft. The peer deletes a message's draft only when
// it publishes the message, and would go on listing this one.
function setAside(item, changes) {
  tellProgress(item, null);
  const { draft, continues, was } = item.fields;
  // An item that could not be stored needs its draft, which outlasts this page.
  if (draft && !item.isVolatile) {
    ask(`${item.place}/draft`, { method: "POST", body: new URLSearchParams({ draft, continues, was }) });
  }
  return change(item, { state: "refused", ...changes });
}

async function uploadNext(item, signal) {
  const [next, ...files] = item.files;
  const file = await fileOf(item, next, prepare).catch(() => null);
  if (!file) return setAside(item, lossOf(item, files, texts.lost));
  const onProgress = (fraction) => tellProgress(item, 1 - (item.files.length - fraction) / item.fileCount);
  onProgress(0);
  const options = { id: next.id, isPrivate: true, signal, onProgress };
  const { markdown, located, fault: refusal, problem } = await upload(file, options);
  if (["line", "out"].includes(problem)) return signal.aborted || postpone(item);
  if (!markdown) return setAside(item, { reason: refusal ?? texts[problem] });
  const fields = { ...item.fields, attached: `${item.fields.attached} ${markdown}` };
  if (!located?.length) return change(item, { files, fields });
  const changes = { files, fields, located: `${item.located ?? ""} ${markdown}` };
  return setAside(item, { ...changes, ...askAbout("location", texts.located) });
}

// Uploads an item's next file in the background, and wakes `sendAll` when that has ended.
function startUpload(item, signal) {
  const stop = new AbortController();
  signal.addEventListener("abort", () => stop.abort());
  uploads.set(item.place, { id: item.id, stop });
  uploadNext(item, stop.signal)
    .catch(reportError)
    .then((hasMoved) => {
      if (stop.signal.aborted) tellProgress(item, null);
      if (!hasMoved) heldIds.add(item.id);
      uploads.delete(item.place);
      wake();
    });
  return true;
}

// Discards the stopped taps that `item`, which the peer has just answered with `result`, makes pointless.
async function discardSuperseded(item, result) {
  const stopped = (await waiting()).filter(({ state }) => state === "refused" || state === result);
  for (const old of stopped) if (supersedes(item, old)) await discard(old.id);
}

// Returns the {reason, consent} of the warning before the first message after a restore or import of the
// identity: its text, and the label of the button that accepts it. Both are absent if `page` is not that
// warning.
function warningOf(page) {
  const button = page.querySelector("#consent button[name=first-message][value=yes]");
  if (!button) return {};
  const lines = [...button.form.querySelectorAll(".notice p")].map((line) => line.textContent.trim());
  return { reason: lines.join("\n"), consent: button.textContent };
}

// Posts an item's form. `epoch` is that of an earlier attempt that may have arrived, or null.
async function post(item, epoch) {
  const response = await ask(item.path, {
    method: "POST",
    body: new URLSearchParams(item.fields),
    headers: {
      "page-owner": owner,
      "outbox-item": item.id,
      "outbox-order": `${await queueId()}.${item.at}`,
      ...(epoch && { "outbox-epoch": epoch }),
    },
  });
  const result = response?.headers.get("outbox-result");
  const reason = decodeURIComponent(response?.headers.get("outbox-reason") ?? "");
  if (!result) return postpone(item);
  // This attempt has certainly failed. An item that is put off has an epoch if its page closed during a repeat.
  if (result === "later") return postpone(item, { reason, epoch, isPutOff: !epoch || Boolean(item.isPutOff) });
  const page = new DOMParser().parseFromString(await response.text().catch(() => ""), "text/html");
  if (item.row) await discardSuperseded(item, result);
  const question = response.headers.get("outbox-question");
  const asked = question ? askAbout(question, reason) : warningOf(page);
  // The same tap would be refused again, unless the peer has asked something that a button or its card can answer.
  const canBeAnswered = asked.consent || (item.row && page.getElementById("consent"));
  const isFinal = Boolean(item.row || item.isForm ? !canBeAnswered : page.querySelector("[data-closed-chat]"));
  if (result === "refused") await setAside(item, { reason, isFinal, epoch: null, ...asked });
  if (result === "doubtful") await setAside(item, { state: result, reason });
  dispatch("outbox-answer", { item, result, reason, page });
  if (result === "done") await discard(item.id);
  return true;
}

// Takes an item's next step: sets it aside, uploads one of its files, or posts it.
async function advance(item, signal) {
  if (Date.now() - (item.resentAt ?? item.at) > AGE_MS_MAX) {
    return setAside(item, { state: "doubtful", ...askAbout("age", texts.old) });
  }
  // The device may have been revoked because somebody else had it.
  if (item.pairing !== pairing) return setAside(item, askAbout("pairing", texts.unpaired));
  // Without this answer nothing is posted, so what was written offline cannot have arrived.
  const signOfLife = await probe();
  if (signOfLife?.status === 401) return lock().then(() => postpone(item, { reason: texts.out }));
  if (!signOfLife?.ok || signal.aborted) return postpone(item);
  if (item.files.length) return startUpload(item, signal);
  // The epoch is stored before posting, so that a repeat has it even if this page closes meanwhile.
  const tried = await change(item, { epoch: item.epoch ?? signOfLife.headers.get("outbox-epoch") });
  if (!tried) return true;
  const posted = post(tried, item.epoch ?? null);
  posting = posted.catch(() => null);
  return posted;
}

// Returns the oldest item that can be sent now. `busy` has the `place` of each item with an upload under way.
function nextOf(items, busy) {
  const isReady = (item) => !heldIds.has(item.id) && !(item.files.length > 0 && busy.has(item.place));
  return items.find(
    (item, index) => isReady(item) && !items.slice(0, index).some((earlier) => waitsFor(item, earlier)),
  );
}

async function sendAll(signal) {
  while (!signal.aborted) {
    const woken = new Promise((resolve) => (wake = resolve));
    await stored();
    const busy = new Set(uploads.keys()); // an upload may end while the items are read
    const item = nextOf((await waiting()).filter(isWaiting), busy);
    if (!item) {
      if (busy.size === 0) return;
      if (heldIds.size) retryLater();
      await woken;
      continue;
    }
    if (!item.revision && !item.isVolatile) continue; // it is being stored
    if (await advance(item, signal)) continue;
    if (isAway && uploads.size === 0) return;
    heldIds.add(item.id);
  }
}

function retryLater() {
  if (retry) return;
  retry = setTimeout(run, retryMs);
  retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
}

// Sends what waits, under the lock, and plans the next attempt. A call during a run causes another run after
// it.
async function run() {
  clearTimeout(retry);
  retry = null;
  heldIds.clear();
  wake?.();
  isWanted = isRunning;
  if (isRunning || waitingIds.size === 0) return;
  isRunning = true;
  const hasRun = await withLock(sendAll);
  isRunning = false;
  if (isWanted) return run();
  if (hasRun) retryLater();
  else retry ??= setTimeout(run, LOCK_RETRY_MS);
}

function runNow() {
  retryMs = RETRY_MS;
  run();
}

if (canSend) {
  watch((items) => {
    const ids = items.filter(isWaiting).map(({ id }) => id);
    const isChanged = `${ids}` !== `${[...waitingIds]}`;
    waitingIds = new Set(ids);
    for (const { id, stop } of uploads.values()) if (!waitingIds.has(id)) stop.abort();
    if (isChanged) runNow();
  });
  document.addEventListener("peer", () => isAway || runNow());
  document.addEventListener("visibilitychange", () => document.hidden || runNow());
  addEventListener("online", runNow);
}
