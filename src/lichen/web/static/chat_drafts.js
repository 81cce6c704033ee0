// The drafts of a chat. The peer stores them encrypted. Until it has confirmed a change, the change is also
// in localStorage, encrypted too: on a silent line, a request takes half a minute to fail.
//
// A `body` holds the composer's fields. "draft" is the id of this page's draft, "continues" the id of the
// draft that the page opened with, and "was" a digest of that draft's text.

import { ask, POLL_PATH, withOwner } from "./reach.js";
import { fetchKey, seal, unseal } from "./sealed.js";

const draftPath = `${location.pathname}/draft`;
const prefix = `private ${document.querySelector("[data-drafts-of]")?.dataset.draftsOf} `;
const copies = new Map(); // by the ids of this page's drafts: their newest fields

// Returns the response, or null if the peer is unreachable. A redirect is not followed.
export const request = (path, body) => ask(path, { method: body ? "POST" : "GET", body, redirect: "manual" });

fetchKey();
// A signed-out browser may still show this page; reloading replaces it with the sign-in page.
addEventListener("pageshow", async () => {
  if ((await ask(POLL_PATH, { method: "HEAD" }))?.status === 401) location.replace(location.pathname);
});

// Saves the fields of a form. Returns where they are: "kept" by the peer, "here", or "lost".
export async function save(body) {
  const isHere = remember(body);
  const response = await request(draftPath, body);
  if (!response || response.status === 401) return (await isHere) ? "here" : "lost";
  if (response.ok && isNewest(body)) forget(body.get("draft"));
  return response.ok ? "kept" : "lost";
}

// Returns the marks of the drafts that a form's text was saved in: their ids. The draft that it continues may
// be changed elsewhere, so its mark has the digest too.
export const marksOf = (body) =>
  [body.get("draft"), body.get("continues") && `${body.get("continues")} ${body.get("was")}`].filter(Boolean);

// Deletes a form's draft, even if the page is left at once. The peer also deletes the draft that the form
// continues, unless another window has changed that one.
export function drop(body) {
  forget(body.get("draft"));
  saveOnLeaving(new URLSearchParams([...body].filter(([name]) => ["draft", "continues", "was"].includes(name))));
}

export const saveOnLeaving = (body) => navigator.sendBeacon(withOwner(draftPath), body);

// localStorage may be full or disabled.

const isNewest = (body) => copies.get(body.get("draft")) === `${body}`;

// Stores the browser's copy of a draft. Returns false if that fails.
export async function remember(body) {
  copies.set(body.get("draft"), `${body}`);
  try {
    const sealed = await seal(JSON.stringify([draftPath, `${body}`]));
    if (isNewest(body)) localStorage.setItem(prefix + body.get("draft"), sealed);
    return true;
  } catch {
    return false;
  }
}

export function forget(draftId) {
  copies.delete(draftId);
  try {
    localStorage.removeItem(prefix + draftId);
  } catch {
    // Then nothing was stored either.
  }
}

// Hands the peer the drafts that earlier pages left in localStorage, except the sent ones.
// Returns the fields of one that belongs to this chat, or null.
export async function catchUp(sentMarks) {
  sentMarks.forEach(forget);
  let ownDraft = null;
  for (const [name, sealed] of Object.entries(localStorage).filter(([name]) => name.startsWith(prefix))) {
    const [path, body] = JSON.parse(await unseal(sealed));
    if (!(await request(path, new URLSearchParams(body)))?.ok) continue;
    if (localStorage.getItem(name) === sealed) localStorage.removeItem(name); // an open page may have changed it
    if (path === draftPath) ownDraft = new URLSearchParams(body);
  }
  return ownDraft;
}
