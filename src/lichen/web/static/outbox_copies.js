// Encrypted copies of the items that are being stored, from which a later page recovers them.
//
// The database takes a moment, and seconds while it writes photos. The browser may be closed
// meanwhile. localStorage is written at once, but a killed browser loses its last seconds.

import { decryptText, encryptText } from "./outbox_database.js";

const prefixOf = (owner) => `storing ${owner} `;

// Rejects if there is no key, or if the storage is full or forbidden.
export async function writeCopy({ owner, key }, item) {
  localStorage.setItem(prefixOf(owner) + item.id, await encryptText(key, JSON.stringify(item)));
}

export function deleteCopy(owner, id) {
  try {
    localStorage.removeItem(prefixOf(owner) + id);
  } catch {
    // The storage is forbidden, so it has none.
  }
}

// Leaves out the copies that cannot be decrypted. Rejects if the storage is forbidden.
export async function readCopies({ owner, key }) {
  const entries = Object.entries(localStorage).filter(([name]) => name.startsWith(prefixOf(owner)));
  const texts = await Promise.all(entries.map(([, sealed]) => decryptText(key, sealed).catch(() => null)));
  return texts.filter(Boolean).map((text) => JSON.parse(text));
}
