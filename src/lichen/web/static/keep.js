// What is typed in a form with data-keep is kept: by the peer, and in this browser while the peer does
// not answer. Without this module it is kept whenever the form is sent.
//
// The form's field "draft" names the place where its words are kept. A window holds a lock on its
// place. One that was given the same words while another still writes there begins anew elsewhere,
// and takes them over when the other is closed, if nothing was typed here until then.

const SAVE_MS = 1000;
const RETRY_MS = 2000;
const LOCK_MS = 300; // a window that is being closed holds its lock for a moment
const OWN_LOCK_MS = 5000; // so does the page before this one, on a busy machine for longer
const PREFIX = "draft ";
const DRAFTS = document.querySelector("[data-drafts]")?.dataset.drafts ?? "/draft";
const DRAFT_BYTES_MAX = 65536;

const wordsOf = (form) => [...form.elements].filter((field) => field.matches("textarea, input:not([type=hidden], [type=file], [data-describes])"));
const textOf = (form) => JSON.stringify(wordsOf(form).map(({ value }) => value));
const isTouched = (form) => wordsOf(form).some(({ value, defaultValue }) => value !== defaultValue);
const isInUse = (form) => isTouched(form) || [...form.elements].some((field) => field.files?.length || field.checked !== field.defaultChecked);
const purposeOf = (place) => place.split(" ")[0];
const keyOf = (form) => `${PREFIX}${form.dataset.keep} ${form.elements.draft.value}`;

function bodyOf(form) {
  const fields = [...new FormData(form)].filter(([, value]) => typeof value === "string");
  return new URLSearchParams(fields).toString();
}

// Gives a draft to the peer. Returns the response, null if the peer does not answer.
const send = (body) => fetch(DRAFTS, { method: "POST", body: new URLSearchParams(body) }).catch(() => null);

// The browser's own memory. It may be full or switched off; then the peer's has to do.

function remember(key, body) {
  try {
    localStorage.setItem(key, body);
    return true;
  } catch {
    return false;
  }
}

function forget(key, body) {
  try {
    if (localStorage.getItem(key) === body) localStorage.removeItem(key);
  } catch {
    // Nothing was remembered.
  }
}

function remembered(form) {
  try {
    return Object.entries(localStorage).filter(([key]) => key.startsWith(`${PREFIX}${form.dataset.keep} `));
  } catch {
    return [];
  }
}

// A page that one goes back to may be as it was, without what was typed since.
const isBack = performance.getEntriesByType("navigation")[0]?.type === "back_forward";

// Gives the peer what earlier pages could not, and returns the form, anew if that belongs in it.
async function catchUp(form, isOld) {
  let isBehind = isOld;
  for (const [key, body] of remembered(form)) {
    const isKept = (await send(body))?.ok;
    if (isKept) forget(key, body);
    const left = new URLSearchParams(body);
    const isShown = wordsOf(form).every(({ name, value }) => value === left.get(name));
    if (isShown || purposeOf(left.get("draft")) !== purposeOf(form.elements.draft.value)) continue;
    if (isKept) isBehind = true;
    else if (!isTouched(form)) fill(form, left); // too long for the peer, say
  }
  if (!isBehind || isInUse(form)) return form;
  // While a page that one goes back to still loads, the browser would answer from its cache.
  const response = await fetch(location.href, { cache: "reload" });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const renewed = page.getElementById(form.id);
  if (!renewed || isInUse(form)) return form;
  replace(form, renewed);
  return renewed;
}

// The focus stays in its field, or the next keys would go nowhere.
function replace(form, renewed) {
  const old = form.contains(document.activeElement) ? document.activeElement : null;
  form.replaceWith(document.adoptNode(renewed));
  renewed.elements.text?.dispatchEvent(new Event("renewed", { bubbles: true }));
  const isAlike = ({ name, type }) => name === old?.name && type === old.type;
  const field = [...renewed.elements].find((each) => isAlike(each) && each.value === old.value) ?? wordsOf(renewed).find(isAlike);
  field?.focus({ preventScroll: true });
  if (!Number.isInteger(field?.selectionStart)) return;
  if (field.value === old.value) field.setSelectionRange(old.selectionStart, old.selectionEnd);
  else field.setSelectionRange(field.value.length, field.value.length);
}

function fill(form, left) {
  for (const field of wordsOf(form)) field.value = left.get(field.name);
  form.elements.draft.value = left.get("draft");
}

// Takes the lock of a place until this page is closed. Tells whether it was free.
function take(place) {
  return new Promise((resolve) => {
    if (!navigator.locks) return resolve(true);
    navigator.locks.request(PREFIX + place, { ifAvailable: true }, (lock) => {
      resolve(lock !== null);
      return lock && new Promise(() => {});
    });
  });
}

// Waits for the lock of a place, and holds it until this page is closed if it is still wanted then.
const hold = (place, isWanted) => navigator.locks.request(PREFIX + place, () => isWanted() && new Promise(() => {}));

// Notes the place that this tab writes to; tells whether its page before this one did.
function isOfThisTab(place) {
  try {
    const before = sessionStorage.getItem(PREFIX);
    sessionStorage.setItem(PREFIX, place);
    return before === place;
  } catch {
    return false;
  }
}

function moveAway(form) {
  const word = [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  form.elements.draft.value = `${purposeOf(form.elements.draft.value)} ${word}`;
  isOfThisTab(form.elements.draft.value);
  take(form.elements.draft.value);
}

function keep(form) {
  const state = form.querySelector("[data-draft-state]");
  const notice = form.querySelector("[data-held]");
  let kept = JSON.stringify(wordsOf(form).map(({ defaultValue }) => defaultValue));
  let timer = null;
  let isSettled = false;
  let isSent = false;
  let held = null; // the button of a form that waits for the peer
  let last = settle(); // one step after the other

  async function settle() {
    form.elements.was?.remove();
    const place = form.elements.draft.value;
    const isOwn = isOfThisTab(place);
    // A busy browser is slow to grant a free lock, so time alone does not tell that it is held.
    if (await take(place)) return (isSettled = true);
    return new Promise((resolve) => {
      const late = setTimeout(() => resolve(beginAnew(isOwn)), isOwn ? OWN_LOCK_MS : LOCK_MS);
      hold(place, () => {
        clearTimeout(late);
        resolve();
        if (!isSettled) return (isSettled = true);
        catchUp(form, true).then((renewed) => renewed === form || keep(renewed));
        return false;
      });
    });
  }

  function beginAnew(isOwn) {
    // Where empty means "no name", and in a tab that was doubled, what is shown stays.
    const isNew = form.elements.text && !form.dataset.drafts && !isOwn && !isTouched(form);
    if (isNew) for (const field of wordsOf(form)) field.value = field.defaultValue = "";
    kept = isTouched(form) ? null : textOf(form);
    isSettled = true;
    moveAway(form);
  }

  const inTurn = (step) => (last = last.then(step));
  const soon = (step, after_ms) => (timer ??= setTimeout(() => ((timer = null), inTurn(step)), after_ms));

  async function give() {
    const [text, body, key] = [textOf(form), bodyOf(form), keyOf(form)];
    const isHere = remember(key, body);
    const response = await send(body);
    const isKept = response && response.ok;
    if (isKept) {
      kept = text;
      forget(key, body);
    }
    const why = response?.status === 401 ? "out" : response && new Blob([text]).size > DRAFT_BYTES_MAX ? "long" : "here";
    if (state) state.textContent = isKept ? state.dataset.kept : isHere ? state.dataset[why] : state.dataset.lost;
    return isKept;
  }

  async function save() {
    if (!isSent && textOf(form) !== kept && (await give()) === null) soon(save, RETRY_MS);
  }

  // A form goes out once the peer has its words: then nothing hangs on whether its answer arrives.
  async function pass() {
    if (isSent) return;
    if (held === null) return save();
    const isAway = (await give()) === null;
    if (held === null) return;
    notice.hidden = !isAway;
    if (isAway) return soon(pass, RETRY_MS);
    isSent = true;
    form.requestSubmit(held.button);
  }

  function release() {
    held = null;
    notice.hidden = true;
  }

  form.addEventListener("input", () => {
    isSent = false;
    release();
    soon(save, SAVE_MS);
  });
  form.addEventListener("submit", (event) => {
    if (isSent) return;
    event.preventDefault();
    clearTimeout(timer);
    timer = null;
    held = { button: event.submitter };
    inTurn(pass);
  });
  notice.querySelector("[data-release]").addEventListener("click", release);

  document.addEventListener("visibilitychange", () => document.hidden && inTurn(save));
  addEventListener("pagehide", () => {
    if (isSent || textOf(form) === kept) return;
    if (!isSettled) moveAway(form);
    remember(keyOf(form), bodyOf(form));
    navigator.sendBeacon(DRAFTS, new URLSearchParams(bodyOf(form)));
  });
  addEventListener("pageshow", ({ persisted }) => {
    if (!persisted) return;
    // Somebody has gone back to this very page, and may have written on at its place in the meantime.
    isSent = false;
    moveAway(form);
  });
  if (isTouched(form)) soon(save, SAVE_MS);
}

for (const form of document.querySelectorAll("form[data-keep]")) {
  if (isBack || remembered(form).length) catchUp(form, isBack).then(keep);
  else keep(form);
}
