// Saves the text of a form with data-keep as a draft: on the peer, or in this browser while the
// peer does not respond. Without this module the draft is saved when the form is sent. With
// data-sealed the browser's copy is encrypted; data-seals marks a page that may get such a form.
//
// The form's field "draft" is the *draft key* under which the peer stores the draft: its purpose, perhaps
// followed by a space and a random id. A window holds a lock on its draft key. A second window that is given
// the same draft starts a new one, and takes over the original when the first window closes, unless something
// has been typed in the meantime. Locks do not span devices; there the peer keeps the texts apart, by the
// fields "once" and "was".

import { submit } from "./compat.js";
import { markWaiting } from "./leaving.js";
import { RETRY_MS, ask, isAway, withOwner } from "./reach.js";
import { fetchKey, seal, unseal } from "./sealed.js";

const SAVE_MS = 1000;
const LOCK_MS = 300; // a window that is being closed holds its lock for a moment
const OWN_LOCK_MS = 5000; // so does the page before this one, on a busy machine for longer
const PREFIX = "draft ";
const DRAFT_BYTES_MAX = 65536;

const textFieldsOf = (form) =>
  [...form.elements].filter((field) =>
    field.matches(
      "textarea, input:not([type=hidden], [type=file], [type=checkbox], [type=radio], [data-describes], .files-list *)",
    ),
  );
const textOf = (form) => JSON.stringify(textFieldsOf(form).map(({ value }) => value));
const isTouched = (form) => textFieldsOf(form).some(({ value, defaultValue }) => value !== defaultValue);
const isInUse = (form) =>
  isTouched(form) || [...form.elements].some((field) => field.files?.length || field.checked !== field.defaultChecked);
const purposeOf = (draftKey) => draftKey.split(" ")[0];
const keyOf = (form) => `${PREFIX}${form.dataset.keep} ${form.elements.draft.value}`;
const pathOf = (form) => form.dataset.drafts ?? "/draft";
const isSealed = (form) => "sealed" in form.dataset;
const tellRenewed = (form) => form.dispatchEvent(new Event("renewed", { bubbles: true }));

function bodyOf(form) {
  const fields = [...new FormData(form)].filter(([, value]) => typeof value === "string");
  return new URLSearchParams(fields).toString();
}

// Sends a draft to the peer. Returns the response, or null if the peer does not respond.
const send = (form, body) => ask(pathOf(form), { method: "POST", body: new URLSearchParams(body) });

// The browser's storage may be full or disabled; then only the peer has the draft.

function remember(key, body) {
  try {
    localStorage.setItem(key, body);
    return true;
  } catch {
    return false;
  }
}

// Removes a stored copy, unless a newer one has replaced it.
function forget(key, body) {
  try {
    if (localStorage.getItem(key) === body) localStorage.removeItem(key);
  } catch {
    // Nothing was stored.
  }
}

function remembered(form) {
  try {
    return Object.entries(localStorage).filter(([key]) => key.startsWith(`${PREFIX}${form.dataset.keep} `));
  } catch {
    return [];
  }
}

// After going back, the page may be a cached one without what was typed since.
const isBack = performance.getEntriesByType("navigation")[0]?.type === "back_forward";

// Sends the drafts that earlier pages could not. Returns the form, or a newly fetched one that has replaced
// it. The form is fetched if the peer has just taken a draft with its purpose and another text, or with
// `isOld`, but not once it is in use.
async function catchUp(form, isOld) {
  let isBehind = isOld;
  for (const [key, stored] of remembered(form)) {
    const body = isSealed(form) ? await unseal(stored).catch(() => null) : stored;
    if (body === null) continue;
    const isSaved = (await send(form, body))?.ok;
    if (isSaved) forget(key, stored);
    const draftFields = new URLSearchParams(body);
    const isShown = textFieldsOf(form).every(({ name, value }) => value === draftFields.get(name));
    if (isShown || purposeOf(draftFields.get("draft")) !== purposeOf(form.elements.draft.value)) continue;
    if (isSaved) isBehind = true;
    else if (!isTouched(form)) fill(form, draftFields); // for example, too long for the peer
  }
  if (!isBehind || isInUse(form)) return form;
  // While a page that one goes back to still loads, the browser would answer from its cache.
  const response = await ask(location.href, { cache: "reload" });
  const page = new DOMParser().parseFromString((await response?.text().catch(() => null)) ?? "", "text/html");
  const renewed = page.getElementById(form.id);
  if (!renewed || isInUse(form)) return form;
  replace(form, renewed);
  return renewed;
}

// Replaces a form. The focus stays in its field, or the next keys would go nowhere.
function replace(form, renewed) {
  const old = form.contains(document.activeElement) ? document.activeElement : null;
  form.replaceWith(document.adoptNode(renewed));
  tellRenewed(renewed);
  const isAlike = ({ name, type }) => name === old?.name && type === old.type;
  const field =
    [...renewed.elements].find((candidate) => isAlike(candidate) && candidate.value === old.value) ??
    textFieldsOf(renewed).find(isAlike);
  field?.focus({ preventScroll: true });
  if (!Number.isInteger(field?.selectionStart)) return;
  if (field.value === old.value) field.setSelectionRange(old.selectionStart, old.selectionEnd);
  else field.setSelectionRange(field.value.length, field.value.length);
}

function fill(form, draftFields) {
  for (const field of textFieldsOf(form)) field.value = draftFields.get(field.name);
  form.elements.draft.value = draftFields.get("draft");
  tellRenewed(form);
}

const lockedKeys = new Set();

// Takes the lock of a draft key until this page is closed. Returns whether it was free.
function tryLock(draftKey) {
  return new Promise((resolve) => {
    if (!navigator.locks || lockedKeys.has(draftKey)) return resolve(true);
    navigator.locks.request(PREFIX + draftKey, { ifAvailable: true }, (lock) => {
      if (lock) lockedKeys.add(draftKey);
      resolve(lock !== null);
      return lock && new Promise(() => {});
    });
  });
}

// Waits for the lock of a draft key, and holds it until this page is closed if it is still wanted then.
const awaitLock = (draftKey, isWanted) =>
  navigator.locks.request(PREFIX + draftKey, () => isWanted() && new Promise(() => {}));

// Records this tab's draft key, and returns whether the tab's previous page had the same one.
function isOfThisTab(draftKey) {
  try {
    const previousKey = sessionStorage.getItem(PREFIX);
    sessionStorage.setItem(PREFIX, draftKey);
    return previousKey === draftKey;
  } catch {
    return false;
  }
}

// Gives the form a new draft key with the same purpose, so that it overwrites no other window's draft.
function useNewKey(form) {
  const randomId = [...crypto.getRandomValues(new Uint8Array(8))]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");
  form.elements.draft.value = `${purposeOf(form.elements.draft.value)} ${randomId}`;
  isOfThisTab(form.elements.draft.value);
  tryLock(form.elements.draft.value);
}

const watchedForms = new WeakSet();

// Begins to save a form's drafts, and to hold the form back until the peer answers.
function keep(form) {
  if (watchedForms.has(form)) return;
  watchedForms.add(form);
  const state = form.querySelector("[data-draft-state]");
  const notice = form.querySelector("[data-held]");
  let savedText = JSON.stringify(textFieldsOf(form).map(({ defaultValue }) => defaultValue));
  let timer = null;
  let isSettled = false;
  let isSent = false;
  let isSendingDraft = false;
  let held = null; // {button, unmark} while the form waits for the peer
  let lastStep = claimDraft(); // steps run one at a time

  // Resolves once this window has the lock of its draft, or has given up waiting and begun a new draft.
  async function claimDraft() {
    const draftKey = form.elements.draft.value;
    const isOwn = isOfThisTab(draftKey);
    // A busy browser is slow to grant a free lock, so a timeout does not prove that it is held.
    if (await tryLock(draftKey)) return (isSettled = true);
    return new Promise((resolve) => {
      const late = setTimeout(() => resolve(beginAnew(isOwn)), isOwn ? OWN_LOCK_MS : LOCK_MS);
      awaitLock(draftKey, () => {
        clearTimeout(late);
        resolve();
        if (!isSettled) return (isSettled = true);
        catchUp(form, true).then((renewed) => renewed === form || keep(renewed));
        return false;
      });
    });
  }

  function beginAnew(isOwn) {
    // The text stays where empty would mean "no name", and in a duplicated tab.
    const isNew = form.elements.text && !form.dataset.drafts && !isOwn && !isTouched(form);
    if (isNew) for (const field of textFieldsOf(form)) field.value = field.defaultValue = "";
    tellRenewed(form);
    savedText = isTouched(form) ? null : textOf(form);
    isSettled = true;
    useNewKey(form);
  }

  // If a step fails, a form that waits is sent as it would be without this module.
  const inTurn = (step) => (lastStep = lastStep.then(step).catch(() => setTimeout(sendHeld)));
  const soon = (step, after_ms) => (timer ??= setTimeout(() => ((timer = null), inTurn(step)), after_ms));

  async function storeCopy() {
    const [text, body, key] = [textOf(form), bodyOf(form), keyOf(form)];
    const stored = isSealed(form) ? await seal(body).catch(() => null) : body;
    const isHere = stored !== null && remember(key, stored);
    return { text, body, key, stored, isHere };
  }

  // Saves the draft and shows its state. Returns whether the peer has accepted it, or null if it does not
  // respond.
  async function sendDraft() {
    isSendingDraft = true;
    const { text, body, key, stored, isHere } = await storeCopy();
    const response = isAway ? null : await send(form, body);
    isSendingDraft = false;
    const isSaved = response && response.ok;
    if (isSaved) {
      savedText = text;
      forget(key, stored);
    }
    const reason =
      response?.status === 401 ? "out" : response && new Blob([text]).size > DRAFT_BYTES_MAX ? "long" : "here";
    if (state) state.textContent = isSaved ? state.dataset.kept : isHere ? state.dataset[reason] : state.dataset.lost;
    return isSaved;
  }

  async function save() {
    if (!isSent && textOf(form) !== savedText && (await sendDraft()) === null) soon(save, RETRY_MS);
  }

  // Sends the form once the peer has the draft, so that a lost response loses nothing.
  async function sendWhenSaved() {
    if (isSent) return;
    if (held === null) return save();
    const isUnsent = (await sendDraft()) === null;
    if (held === null) return;
    const isNews = isUnsent && notice.hidden;
    notice.hidden = !isUnsent;
    if (isNews) notice.scrollIntoView({ block: "center" });
    if (isUnsent) return soon(sendWhenSaved, RETRY_MS);
    sendHeld();
  }

  function sendHeld() {
    if (held === null) return;
    isSent = true;
    const { button } = held;
    release();
    submit(form, button);
  }

  function release() {
    held?.unmark();
    held = null;
    notice.hidden = true;
  }

  form.addEventListener("input", ({ target }) => {
    if (target.matches("select, [type=checkbox], [type=radio]")) savedText = null;
    isSent = false;
    release();
    if (isSendingDraft) storeCopy(); // on a silent line, the next turn is half a minute away
    soon(save, SAVE_MS);
  });
  form.addEventListener("submit", (event) => {
    if (isSent) return;
    event.preventDefault();
    clearTimeout(timer);
    timer = null;
    held?.unmark();
    held = { button: event.submitter, unmark: markWaiting(form, event.submitter, release) };
    inTurn(sendWhenSaved);
  });
  notice.querySelector("[data-release]").addEventListener("click", release);

  document.addEventListener("visibilitychange", () => document.hidden && inTurn(save));
  addEventListener("pagehide", () => {
    if (isSent || textOf(form) === savedText) return;
    if (!isSettled) useNewKey(form);
    if (!isSealed(form)) remember(keyOf(form), bodyOf(form));
    navigator.sendBeacon(withOwner(pathOf(form)), new URLSearchParams(bodyOf(form)));
  });
  addEventListener("pageshow", ({ persisted }) => {
    if (!persisted) return;
    // The user has come back to this page, and may have continued its draft elsewhere meanwhile.
    isSent = false;
    useNewKey(form);
  });
  if (isTouched(form)) soon(save, SAVE_MS);
}

for (const form of document.querySelectorAll("form[data-keep]")) {
  if (isBack || remembered(form).length) catchUp(form, isBack).then(keep);
  else keep(form);
}
// A form that live.js has put into the page is kept from its first input.
document.addEventListener("input", ({ target: { form } }) => form?.dataset.keep && keep(form), true);
if (document.querySelector("form[data-sealed], [data-seals]")) fetchKey();
