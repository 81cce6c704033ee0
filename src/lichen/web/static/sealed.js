// Encrypts the browser's copies of private drafts, with the key of the outbox. The browser has that
// only while it is signed in, so the text is unreadable after signing out.

import { decryptText, encryptText } from "./outbox_database.js";
import { owner, unlock } from "./outbox_store.js";
import { ask } from "./reach.js";

// A device gets the key with each page. The pages of the peer's own computer may be cached, and lack it.
async function fetchBytes() {
  const response = await ask("/private/key", { headers: { "page-owner": owner } });
  if (!response?.ok) throw new Error("The peer has not sent the key");
  return response.arrayBuffer();
}

// Returns the key, or null. Call it early: it is needed when the peer no longer answers.
export const fetchKey = () => unlock(fetchBytes);

// `seal` and `unseal` reject if there is no key, and `unseal` also if the key does not fit.

export const seal = async (text) => encryptText(await fetchKey(), text);
export const unseal = async (sealed) => decryptText(await fetchKey(), sealed);
