// The composer of a chat, the form #write. It saves its text as a draft, and hands a message to the outbox.
//
// A chat may have no composer. One that edits a message lacks data-drafts-of: it has no drafts, and is sent
// as an ordinary form. chat_drafts.js explains the fields of a draft.

import { catchUp, drop, forget, marksOf, remember, save, saveOnLeaving } from "./chat_drafts.js";
import { goToNewest, inTurn, list, path } from "./chat_lines.js";
import { boxOf, markLocated } from "./file_list.js";
import { missingOf } from "./outbox_list.js";
import { add, discard, fileOf, hasStoredText, needsPage, sentDrafts, stored, texts } from "./outbox_store.js";
import { RETRY_MS } from "./reach.js";
import { addFiles, hasUnfinished, refusedIn, takeUnfinished, uploadsEnded } from "./upload_rows.js";

const SAVE_MS = 500;

const form = document.getElementById("write");
const fields = form?.elements;
const status = form?.querySelector(":scope > [data-draft-state]");
const bar = form?.querySelector("[data-answering]");
export const notices = document.getElementById("chat-notices");
export const hasDrafts = form?.matches("[data-drafts-of]");

const isField = ([name, value]) => name !== "once" && typeof value === "string"; // no files
const bodyOf = () => new URLSearchParams([...new FormData(form)].filter(isField));
export const isEmpty = () => !fields.text.value.trim() && !fields.attached.value.trim();
let isTyped = hasDrafts && fields.text.value !== fields.text.defaultValue; // on a slow line, before this runs
let savedBody = hasDrafts && !isTyped && `${bodyOf()}`;
let isOnPeer = Boolean(fields?.continues?.value); // the peer may have a draft of this text
let timer = null;

// `state` is a result of `save`, or "" for none. Only screen readers are told of success.
function showDraftState(state) {
  status.textContent = status.dataset[state] ?? "";
  status.classList.toggle("vh", !status.textContent || state === "kept");
}

function showQuote({ answer = "", who = "", words: excerpt = "", dir = "auto" } = {}) {
  fields.answers.value = answer;
  bar.hidden = !answer;
  bar.querySelector("[data-who]").textContent = who;
  Object.assign(bar.querySelector("[data-words]"), { textContent: excerpt, dir });
}

// Makes the text a reply to `quoted`, the dataset of a message's Reply link. Without `quoted`, the text is no
// reply.
export function quote(quoted) {
  showQuote(quoted);
  fields.text.focus();
  saveSoon();
}

function setContent(text, attached) {
  fields.text.value = text;
  fields.attached.value = attached;
  form.dispatchEvent(new Event("renewed", { bubbles: true }));
  fitHeight();
}

function fitHeight() {
  if (CSS.supports("field-sizing", "content")) return;
  fields.text.style.blockSize = "auto";
  fields.text.style.blockSize = `${fields.text.scrollHeight + 2}px`;
}

// The field "since" is the length of the owner's feed when a text was begun; the peer looks among the later
// messages for a form that is sent twice. So the field follows the list's data-since only while nothing is
// written. An empty composer has no draft that would have to be saved again for that.
function renewSince() {
  if (!isEmpty()) return;
  const staysSaved = `${bodyOf()}` === savedBody;
  fields.since.value = list.dataset.since;
  if (staysSaved) savedBody = `${bodyOf()}`;
}

function saveSoon(after_ms = SAVE_MS) {
  remember(bodyOf());
  clearTimeout(timer);
  timer = setTimeout(inTurn, after_ms, saveDraft);
}

async function saveDraft() {
  const body = bodyOf();
  if (`${body}` === savedBody) return forget(body.get("draft"));
  isOnPeer = true;
  const state = await save(body);
  if (body.get("draft") !== fields.draft.value) return; // it was sent meanwhile
  if (state === "kept") savedBody = `${body}`;
  if (state === "here") saveSoon(RETRY_MS);
  showDraftState(isEmpty() ? "" : state);
}

// Delays a notice's link to this same page until the draft is saved. A draft that is saved on leaving arrives
// after the peer has rendered the next page.
async function saveBeforeReload(event) {
  const link = event.target.closest(".notice a");
  if (!event.isTrusted || link?.pathname !== location.pathname || `${bodyOf()}` === savedBody) return;
  event.preventDefault();
  await inTurn(saveDraft);
  link.click();
}

function beginAnew() {
  fields.draft.value = crypto.randomUUID();
  fields.continues.value = "";
  setContent("", "");
  showQuote();
  savedBody = `${bodyOf()}`;
  isOnPeer = false;
}

// Puts a form of this chat into the outbox, and returns the item. `content` has further fields of the item;
// see outbox_store.js.
export function enqueue(body, content, uploads) {
  const title = document.getElementById("chat-title").textContent.trim();
  return add({ path: `${path}?part=1`, fields: Object.fromEntries(body), place: path, title, ...content }, uploads);
}

// Returns a name for each attached or unfinished file. An uploaded picture has none unless it is described.
function fileNames(uploads) {
  const added = [...form.querySelector("[data-list]").children].map((row) => row.querySelector("[data-which]"));
  return [...added.map((name) => name?.textContent), ...uploads.map(({ name }) => name)];
}

function labelOf(names) {
  const name = names.find(Boolean) ?? document.querySelector("[data-outbox]").dataset.attachment;
  const more = names.length > 1 ? ` +${names.length - 1}` : "";
  return [fields.text.value.trim(), names.length && `📎 ${name}${more}`].filter(Boolean).join("\n");
}

function warn(text) {
  const alert = document.createElement("p");
  alert.className = "unsent";
  alert.setAttribute("role", "alert");
  alert.textContent = text;
  notices.replaceChildren(alert);
  return alert;
}

// Points to the button that removes a refused file. The text is not sent without that step, because a caption
// may make no sense without its file.
function askToRemove(button) {
  const alert = warn(`${texts.failed} ${texts.rest}`);
  button.addEventListener("click", () => alert.remove());
  button.scrollIntoView({ block: "nearest" });
}

// If the page closes before a message is in the outbox, its text remains as a draft. If only files are
// missing by then, a draft would show the text twice.
function keepUntilStored(body, item) {
  const keep = () => (hasStoredText(item) ? drop(body) : saveOnLeaving(body));
  addEventListener("pagehide", keep);
  stored().then(() => {
    removeEventListener("pagehide", keep);
    if (!needsPage()) forget(body.get("draft"));
  });
}

function send() {
  if (isEmpty() && !hasUnfinished(form)) return;
  if (refusedIn(form)) return askToRemove(refusedIn(form));
  const body = bodyOf();
  const hadDraft = isOnPeer;
  const [who, excerpt] = ["[data-who]", "[data-words]"].map((selector) => bar.querySelector(selector).textContent);
  const quoted = { answer: fields.answers.value, who, words: excerpt };
  const uploads = takeUnfinished(form);
  const names = fileNames(uploads);
  const item = enqueue(
    body,
    { label: labelOf(names), fileCount: names.length, quoted, drafts: marksOf(body) },
    uploads,
  );
  keepUntilStored(body, item);
  beginAnew();
  showDraftState("");
  fields.text.focus();
  notices.replaceChildren();
  goToNewest();
  // In turn, so that it follows a save that is on its way.
  if (hadDraft) inTurn(() => stored().then(() => needsPage() || drop(body)));
}

// Moves a message from the outbox back into the composer.
export async function takeBack(item) {
  const files = await Promise.all(item.files.map((file) => fileOf(item, file).catch(() => null)));
  const joined = (name, between) => [item.fields[name], fields[name].value].filter(Boolean).join(between);
  if (item.located) markLocated(boxOf(form), item.located);
  setContent(joined("text", "\n"), joined("attached", " "));
  addFiles(form, files.filter(Boolean));
  if (item.lostCount) warn(`${item.reason} ${missingOf(item)}`);
  else if (!files.every(Boolean)) warn(texts.lost);
  if (item.quoted.answer) showQuote(item.quoted);
  fields.text.focus();
  inTurn(saveDraft);
  await discard(item.id);
}

// Deletes the drafts of messages that are in the outbox or have left it, and returns their marks. The peer
// may still have the draft of a message that went into the outbox while it was unreachable.
async function dropSentDrafts() {
  const sentMarks = await sentDrafts();
  const isSent = (draftId, digest) => sentMarks.includes(draftId) || sentMarks.includes(`${draftId} ${digest}`);
  for (const link of form.querySelectorAll("[data-draft]")) {
    const { draft, was: digest } = link.dataset;
    if (!isSent(draft, digest)) continue;
    drop(new URLSearchParams({ draft }));
    (link.parentElement.childElementCount === 1 ? link.parentElement : link).remove();
  }
  if (isSent(fields.continues.value, fields.was.value) && fields.text.value === fields.text.defaultValue) {
    drop(bodyOf());
    beginAnew();
  }
  return sentMarks;
}

// Reloads the chat with a draft that `catchUp` has just delivered, unless the user has typed. The page
// already shows a draft that reached the peer when its own page was left.
function showDraft(body) {
  const isShown = ["text", "attached", "answers"].every((name) => body.get(name).trim() === fields[name].value.trim());
  if (!isShown && !isTyped) location.replace(`${path}?draft=${body.get("draft")}`);
}

if (form) {
  const button = form.querySelector("[data-send]");
  const hasKeyboard = () => !matchMedia("(pointer: coarse)").matches;
  // On the window, so that the list of suggestions gets the key first.
  addEventListener("keydown", (event) => {
    const isComposing = event.isComposing || event.keyCode === 229;
    if (event.target !== fields.text || event.defaultPrevented || isComposing) return;
    if (event.key === "Escape") form.querySelector(".chat-answer:not([hidden]) button")?.click();
    if (event.key !== "Enter" || event.shiftKey || event.altKey || !hasKeyboard()) return;
    event.preventDefault();
    button.click();
  });
  button.addEventListener("mousedown", (event) => event.preventDefault()); // a phone's keyboard stays open
  fields.text.addEventListener("input", fitHeight);
  fields.text.selectionStart = fields.text.value.length;
  const focus = () =>
    (hasKeyboard() || !hasDrafts) &&
    document.activeElement === document.body &&
    fields.text.focus({ preventScroll: true });
  focus();
  addEventListener("load", () => setTimeout(focus)); // going to the fragment of the address takes the focus away
  fitHeight();
  document.addEventListener("peer", ({ detail }) => detail.isAway || showDraftState(""));
}

// An edit loads the page again, so it is submitted after its files have arrived.
if (form && !hasDrafts) {
  form.addEventListener("submit", async (event) => {
    if (!hasUnfinished(form)) return;
    event.preventDefault();
    if (await uploadsEnded(form)) event.submitter.click();
  });
}

if (hasDrafts) {
  fields.text.addEventListener("input", () => {
    isTyped = true;
    saveSoon();
  });
  form.addEventListener("submit", (event) => {
    const act = event.submitter?.value;
    if (act === "preview") return;
    if (act === "unanswer") quote();
    else send();
    event.preventDefault();
  });
  if (isTyped) saveSoon();
  document.addEventListener("click", saveBeforeReload);
  list.addEventListener("refreshed", renewSince);
  addEventListener("pagehide", () => `${bodyOf()}` !== savedBody && saveOnLeaving(bodyOf()));
  // Leaving a page interrupts its last save. The form that it sent is newer than that copy.
  if ("submitted" in form.dataset) forget(fields.continues.value);
  dropSentDrafts()
    .then(catchUp)
    .then((body) => body && showDraft(body))
    .catch(() => null); // ignore drafts that are damaged or use another key
}
