// Tells later pages that a page was closed while it alone held something unsent. iOS never asks
// before Back or closing, and a browser can be killed.
//
// The page writes a note with its path, and holds a lock of the same name. A note whose lock is free
// has lost its page. Notes hold no text of the user's.

const PREFIX = `unsent ${document.querySelector("meta[name=outbox]")?.dataset.owner} `;

// Returns the result of a step, or null if the storage is full or forbidden.
function attempt(step) {
  try {
    return step();
  } catch {
    return null;
  }
}

const whileLocked = (key, step) => navigator.locks.request(key, step).catch(() => null);
const remove = (key) => attempt(() => localStorage.removeItem(key));

// Returns the function to call once the thing is stored, sent or discarded.
export function noteUnsent() {
  const key = PREFIX + crypto.getRandomValues(new Uint32Array(2)).join("-");
  let unlock;
  const ended = new Promise((resolve) => (unlock = resolve));
  attempt(() => {
    whileLocked(key, () => ended);
    localStorage.setItem(key, location.pathname + location.search);
  });
  return ({ isLost = false } = {}) => {
    if (!isLost) remove(key);
    unlock();
  };
}

// Calls `report` with {path, dismiss} for each of the present notes, if it loses or has lost its page.
export function findLost(report) {
  const check = (key) => {
    const path = localStorage.getItem(key);
    if (path) report({ path, dismiss: () => remove(key) });
  };
  attempt(() => {
    for (const key of Object.keys(localStorage)) if (key.startsWith(PREFIX)) whileLocked(key, () => check(key));
  });
}
