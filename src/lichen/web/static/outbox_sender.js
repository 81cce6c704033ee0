// Sends the items of the outbox, oldest first. One that must wait holds back only the later ones of
// its chat or question, and one that needs a tap holds back none.
//
// Events on the document:
//   "outbox-answer"    {item, result, reason, page}: the peer has taken or stopped an item
//   "outbox-progress"  {item, fraction} of the file that is being uploaded

import { withLock } from "./outbox_lock.js";
import { change, discard, fileOf, lock, owner, queueId, stored, texts, waiting, watch } from "./outbox_store.js";
import { RETRY_MS, ask, isAway, probe } from "./reach.js";
import { prepare, upload } from "./upload.js";

const AGE_MS_MAX = 14 * 86_400_000; // the peer keeps its receipts for longer
const RETRY_MS_MAX = 30_000;
const LOCK_RETRY_MS = 500;

let known = new Set(); // the ids of the waiting items
let posting = Promise.resolve();
let uploading = null;
let isRunning = false;
let isWanted = false;
let retryMs = RETRY_MS;
let retry = null;

// Resolves when no form is on its way.
export const answered = () => posting;

const isWaiting = (item) => item.state === "waiting";
const tell = (name, detail) => document.dispatchEvent(new CustomEvent(name, { detail }));

// The steps below return something true if the item has moved on, and can be looked at again at once.

async function postpone(item, reason = "", epoch = item.epoch) {
  if (!item.isLate || item.reason !== reason || item.epoch !== epoch) {
    await change(item, { isLate: true, reason, epoch });
  }
  return false;
}

// The peer deletes a message's draft only when it publishes that, and would go on listing this one.
function setAside(item, changes) {
  const { draft, continues, was } = item.fields;
  if (draft && !item.isVolatile) {
    ask(`${item.place}/draft`, { method: "POST", body: new URLSearchParams({ draft, continues, was }) });
  }
  return change(item, { state: "refused", ...changes });
}

async function uploadNext(item, signal) {
  const [next, ...files] = item.files;
  const file = await fileOf(item, next, prepare).catch(() => null);
  if (!file) return setAside(item, { files, reason: texts.lost });
  const onProgress = (fraction) => tell("outbox-progress", { item, fraction });
  const options = { id: next.id, isPrivate: true, signal, onProgress };
  const { markdown, located, fault, problem } = await upload(file, options);
  if (["line", "out"].includes(problem)) return signal.aborted || postpone(item);
  if (!markdown) return setAside(item, { reason: fault ?? texts[problem] });
  const fields = { ...item.fields, attached: `${item.fields.attached} ${markdown}` };
  if (located?.length) return setAside(item, { files, fields, reason: texts.located });
  return change(item, { files, fields });
}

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
  if (result === "later") return postpone(item, reason, epoch); // this attempt has certainly failed
  const page = new DOMParser().parseFromString(await response.text().catch(() => ""), "text/html");
  if (result !== "done") await setAside(item, { state: result, reason });
  tell("outbox-answer", { item, result, reason, page });
  if (result === "done") await discard(item.id);
  return true;
}

async function advance(item, signal) {
  if (Date.now() - (item.resentAt ?? item.at) > AGE_MS_MAX) {
    return setAside(item, { state: "doubtful", reason: texts.old });
  }
  // Without this answer nothing is posted, so what was written offline cannot have arrived.
  const sign = await probe();
  if (sign?.status === 401) return lock().then(() => postpone(item, texts.out));
  if (!sign?.ok || signal.aborted) return postpone(item);
  if (item.files.length) return uploadNext(item, untilDiscarded(item, signal));
  const tried = await change(item, { epoch: item.epoch ?? sign.headers.get("outbox-epoch") });
  if (!tried) return true;
  const posted = post(tried, item.epoch ?? null);
  posting = posted.catch(() => null);
  return posted;
}

function untilDiscarded({ id }, signal) {
  const stop = new AbortController();
  signal.addEventListener("abort", () => stop.abort());
  uploading = { id, stop };
  return stop.signal;
}

async function sendAll(signal) {
  const heldPlaces = new Set();
  while (!signal.aborted) {
    await stored();
    const item = (await waiting()).find((each) => isWaiting(each) && !heldPlaces.has(each.place));
    if (!item) return;
    if (!item.revision && !item.isVolatile) continue; // it is being stored
    if (await advance(item, signal)) continue;
    if (isAway) return;
    heldPlaces.add(item.place);
  }
}

async function run() {
  isWanted = isRunning;
  if (isRunning || known.size === 0) return;
  clearTimeout(retry);
  isRunning = true;
  const hasRun = await withLock(sendAll);
  isRunning = false;
  if (isWanted) return run();
  retry = setTimeout(run, hasRun ? retryMs : LOCK_RETRY_MS);
  if (hasRun) retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
}

function runNow() {
  retryMs = RETRY_MS;
  run();
}

if (owner) {
  watch((items) => {
    const ids = items.filter(isWaiting).map(({ id }) => id);
    const isChanged = `${ids}` !== `${[...known]}`;
    known = new Set(ids);
    if (uploading && !known.has(uploading.id)) uploading.stop.abort();
    if (isChanged) runNow();
  });
  document.addEventListener("peer", () => isAway || runNow());
  document.addEventListener("visibilitychange", () => document.hidden || runNow());
  addEventListener("online", runNow);
}
