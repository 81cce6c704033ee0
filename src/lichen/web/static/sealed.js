// Encrypts the browser's copies of private drafts, with the key of the outbox. The browser has that
// only while it is signed in, so the text is unreadable after signing out.

import { owner, unlock } from "./outbox_store.js";
import { ask } from "./reach.js";

const IV_BYTES = 12;

// A device gets the key with each page. The pages of the peer's own computer may be cached, and lack it.
async function fetchBytes() {
  const response = await ask("/private/key", { headers: { "page-owner": owner } });
  if (!response?.ok) throw new Error("The peer has not sent the key");
  return response.arrayBuffer();
}

// Returns the key, or null. Call it early: it is needed when the peer no longer answers.
export const fetchKey = () => unlock(fetchBytes);

// These two reject if there is no key, or if it does not fit.

export async function seal(text) {
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
  const box = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await fetchKey(), new TextEncoder().encode(text));
  return btoa(Array.from([...iv, ...new Uint8Array(box)], (byte) => String.fromCharCode(byte)).join(""));
}

export async function unseal(sealed) {
  const bytes = Uint8Array.from(atob(sealed), (char) => char.charCodeAt(0));
  const [iv, box] = [bytes.subarray(0, IV_BYTES), bytes.subarray(IV_BYTES)];
  return new TextDecoder().decode(await crypto.subtle.decrypt({ name: "AES-GCM", iv }, await fetchKey(), box));
}
