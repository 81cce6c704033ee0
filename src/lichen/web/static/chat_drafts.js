// The drafts of a chat. The peer stores them encrypted.
//
// While the peer is unreachable, they go to localStorage, encrypted too. Only a signed-in browser
// gets the key, and holds it in memory only, so the text is unreadable after signing out.

const IV_BYTES = 12;
const PATIENCE_MS = 20_000;
const PROXY_ERRORS = [502, 503, 504];

const place = `${location.pathname}/draft`;
const prefix = `private ${document.querySelector("[data-drafts-of]")?.dataset.draftsOf} `;

// Returns the response, or null if the peer is unreachable. A redirect is not followed.
export async function ask(to, body) {
  const options = { method: body ? "POST" : "GET", body, redirect: "manual", signal: AbortSignal.timeout(PATIENCE_MS) };
  const response = await fetch(to, options).catch(() => null);
  return PROXY_ERRORS.includes(response?.status) ? null : response;
}

async function fetchKey() {
  const response = await ask("/private/key");
  // A signed-out browser may still show this page; reloading replaces it with the sign-in page.
  if (response?.status === 401) location.replace(location.pathname);
  if (!response?.ok) return null;
  return crypto.subtle.importKey("raw", await response.arrayBuffer(), "AES-GCM", false, ["encrypt", "decrypt"]);
}

let key = fetchKey();
addEventListener("pageshow", ({ persisted }) => persisted && (key = fetchKey()));

// Saves the fields of a form. Returns where they are: "kept" by the peer, "here", or "lost".
export async function save(body) {
  const response = await ask(place, body);
  if (!response?.ok) return (await remember(body)) ? "here" : "lost";
  forget(body.get("draft"));
  return "kept";
}

export const saveOnLeaving = (body) => navigator.sendBeacon(place, body);

// localStorage may be full or disabled.

export async function remember(body) {
  try {
    const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
    const plain = new TextEncoder().encode(JSON.stringify([place, `${body}`]));
    const sealed = new Uint8Array(await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await key, plain));
    const bytes = Array.from([...iv, ...sealed], (byte) => String.fromCharCode(byte));
    localStorage.setItem(prefix + body.get("draft"), btoa(bytes.join("")));
    return true;
  } catch {
    return false;
  }
}

export function forget(word) {
  try {
    localStorage.removeItem(prefix + word);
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

// Hands the peer the drafts that earlier pages left in localStorage. Returns the id of one for this chat.
export async function catchUp() {
  let found = null;
  for (const [name, sealed] of Object.entries(localStorage).filter(([name]) => name.startsWith(prefix))) {
    const [to, body] = await recall(sealed);
    if (!(await ask(to, new URLSearchParams(body)))?.ok) continue;
    forget(name.slice(prefix.length));
    if (to === place) found = name.slice(prefix.length);
  }
  return found;
}
