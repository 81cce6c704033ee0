// Saves private drafts to the peer while they are typed; the peer stores them encrypted. Without
// this module a draft is saved only when its form is submitted.
//
// While the peer is unreachable, the text goes to localStorage, encrypted. Only a signed-in browser
// gets the key, and holds it in memory only, so the text is unreadable after signing out.

const SAVE_MS = 500;
const RETRY_MS = 2000;
const IV_BYTES = 12;

const form = document.querySelector("form[data-private]");
const { text } = form?.elements ?? {};
const state = form?.querySelector("[data-draft-state]");
const place = `${location.pathname}/draft`;
const prefix = `private ${form?.dataset.private} `;

const isField = ([name, value]) => name !== "once" && typeof value === "string"; // no files
const bodyOf = () => new URLSearchParams([...new FormData(form)].filter(isField)).toString();

async function fetchKey() {
  const response = await fetch("/private/key").catch(() => null);
  // A signed-out browser may still show this page; reloading replaces it with the sign-in page.
  if (response?.status === 401) location.replace(location.pathname);
  if (!response?.ok) return null;
  return crypto.subtle.importKey("raw", await response.arrayBuffer(), "AES-GCM", false, ["encrypt", "decrypt"]);
}

// Sends a draft to the peer. Returns whether it was saved, or null if the peer is unreachable.
async function send(to, body) {
  try {
    return (await fetch(to, { method: "POST", body: new URLSearchParams(body) })).ok;
  } catch {
    return null;
  }
}

// localStorage may be full or disabled.

async function remember(body) {
  try {
    const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
    const plain = new TextEncoder().encode(JSON.stringify([place, body]));
    const sealed = new Uint8Array(await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await key, plain));
    const bytes = Array.from([...iv, ...sealed], (byte) => String.fromCharCode(byte));
    localStorage.setItem(prefix + form.elements.draft.value, btoa(bytes.join("")));
    return true;
  } catch {
    return false;
  }
}

function forget(name) {
  try {
    localStorage.removeItem(name);
  } catch {
    // Then nothing was stored either.
  }
}

async function recall(sealed) {
  const bytes = Uint8Array.from(atob(sealed), (char) => char.charCodeAt(0));
  const [iv, data] = [bytes.subarray(0, IV_BYTES), bytes.subarray(IV_BYTES)];
  const plain = await crypto.subtle.decrypt({ name: "AES-GCM", iv }, await key, data);
  return JSON.parse(new TextDecoder().decode(plain));
}

// Sends the drafts that earlier pages left in localStorage.
async function catchUp() {
  const left = Object.entries(localStorage).filter(([name]) => name.startsWith(prefix));
  let found = null;
  for (const [name, sealed] of left) {
    const [to, body] = await recall(sealed);
    if (!(await send(to, body))) continue;
    forget(name);
    if (to === place) found = name.slice(prefix.length);
  }
  if (found && text.value === text.defaultValue) location.replace(`${location.pathname}?draft=${found}`);
}

let timer = null;
let saved = form && bodyOf();
let isSent = false;
let isLeaving = false; // a request aborted by navigation does not mean that the peer is down
let last = Promise.resolve(); // saves run one at a time

const inTurn = (step) => (last = last.then(step));

function soon(after_ms) {
  clearTimeout(timer);
  timer = setTimeout(() => inTurn(save), after_ms);
}

async function save() {
  const body = bodyOf();
  if (isSent || body === saved) return;
  const isSaved = await send(place, body);
  if (isLeaving) return;
  const isHere = isSaved === null && (await remember(body));
  if (isSaved) {
    saved = body;
    forget(prefix + form.elements.draft.value);
  }
  state.textContent = !text.value.trim() ? "" : isSaved ? state.dataset.kept : isHere ? state.dataset.here : state.dataset.lost;
  if (isSaved === null) soon(RETRY_MS);
  return isSaved;
}

// Submits the form only once the peer has the draft, so that a lost response loses no text.
async function submitWhenSaved(event) {
  if (isSent || bodyOf() === saved) return;
  event.preventDefault();
  const button = event.submitter;
  clearTimeout(timer);
  if ((await inTurn(save)) === null) {
    state.textContent = state.dataset.held;
    return;
  }
  isSent = true;
  form.requestSubmit(button);
}

let key = fetchKey();
if (form) {
  text.addEventListener("input", () => {
    isSent = false;
    soon(SAVE_MS);
  });
  form.addEventListener("submit", submitWhenSaved);
  addEventListener("pagehide", () => {
    isLeaving = true;
    if (!isSent && bodyOf() !== saved) navigator.sendBeacon(place, new URLSearchParams(bodyOf()));
  });
  catchUp().catch(() => null); // ignore drafts that are damaged or use another key
}
// The page was restored from the back/forward cache.
addEventListener("pageshow", ({ persisted }) => {
  if (!persisted) return;
  isSent = isLeaving = false;
  key = fetchKey();
});
