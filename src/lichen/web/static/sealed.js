// Encrypts the browser's copies of private drafts. Only a signed-in browser gets the key, and holds
// it in memory only, so the text is unreadable after signing out.

import { ask } from "./reach.js";

const IV_BYTES = 12;
let key = null;

// Returns the key, or null. Call it early: it is needed when the peer no longer answers.
export async function fetchKey() {
  if (key) return key;
  const response = await ask("/private/key");
  if (response?.ok) key = await crypto.subtle.importKey("raw", await response.arrayBuffer(), "AES-GCM", false, ["encrypt", "decrypt"]);
  return key;
}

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
