// The chat of web/chat.html. Without this module every form of it loads the page again.
//
// The peer renders all lines. When they may have changed they are fetched again, from one page above
// the first visible message; the peer leaves out those that are the same. Requests run one at a time,
// so a draft is never saved after its message, and an older answer never replaces a newer one.

import { catchUp, forget, remember, request, save, saveOnLeaving } from "./chat_drafts.js";
import { RETRY_MS } from "./reach.js";
import { keepSteady, steadyInUse } from "./steady.js";

const SAVE_MS = 500;
const FOUND_MS = 2000;
const END_PX = 40;

const find = (selector) => document.querySelector(selector);
const [scroller, list, down, pending] = [".chat-scroll", "#chat-lines", "[data-down]", "[data-outbox]"].map(find);
const [form, status, fresh] = ["#write", ".chat-composer > [data-draft-state]", "[data-down] [data-fresh]"].map(find);
const fields = form?.elements;
const hasDrafts = form?.matches("[data-drafts-of]");
const { path, page, most, read } = scroller.dataset;
let { before } = scroller.dataset;

const revealed = new URLSearchParams(location.search).getAll("show"); // hidden messages that the reader has opened

let last = Promise.resolve();
const inTurn = (step) => (last = last.then(step).catch(reportError));
const parse = async (response) => new DOMParser().parseFromString(await response.text().catch(() => ""), "text/html");

// The lines

const byId = (lines) => new Map([...lines.children].map((each) => [each.id, each]));
// As the peer sent them, before other scripts changed them. A document without a window loads no pictures.
let rendered = byId(document.implementation.createHTMLDocument().importNode(list, true));
const current = list.dataset;
let wanted = current.version;
let isUnseen = false; // the peer has not been told that the newest message was in view
let wasHidden = false;

const isAtEnd = () => scroller.scrollTop > -END_PX;
const isWatched = () => isAtEnd() && !document.hidden && !steadyInUse();
const topOf = (element) => element.getBoundingClientRect().top;
const articles = () => [...list.querySelectorAll(":scope > article")];
const isAbove = (element) => element.getBoundingClientRect().bottom < topOf(scroller);

// Returns whether the peer has answered. `then` runs in the same frame as the change.
async function refresh(then, size = current.size - articles().filter(isAbove).length + Number(page)) {
  const [isSeen, keepsMark] = [isWatched(), isWatched() && !wasHidden];
  wasHidden = false;
  const has = [...rendered.values()].flatMap(({ dataset }) => dataset.stamp || []).join(".");
  const quoted = fields?.answers?.value;
  const answer = quoted?.slice(1, 44).replaceAll("+", "-").replaceAll("/", "_");
  const query = new URLSearchParams({ part: 1, size, read, before, ...(answer && { answer }), ...(isSeen && { seen: 1 }) });
  if (revealed.length) query.set("show", revealed.join("."));
  const response = await request(`${path}?${query}`, new URLSearchParams({ act: "lines", has, once: crypto.randomUUID() }));
  const lines = response?.ok && (await parse(response)).getElementById(list.id);
  if (!lines) return false;
  const anchor = !isAtEnd() && articles().find((each) => !isAbove(each));
  if (anchor && !lines.children.namedItem(anchor.id) && size < most) return refresh(then, Number(most));
  const [newest, top] = [articles().at(-1), anchor && topOf(anchor)];
  // The message that is being answered may have been edited or deleted.
  if (quoted && quoted === fields.answers.value) form.querySelector("[data-words]").textContent = lines.dataset.quoted ?? "";
  delete lines.dataset.quoted;
  // A short chat needs the space above its lines, to scroll along with a card that is in use.
  const space = topOf(list) - topOf(scroller);
  if (space > 0) list.style.marginBlockStart = steadyInUse() || anchor ? `${space}px` : "";
  let isChanged;
  keepSteady(() => {
    renewHead(lines.ownerDocument);
    isChanged = show(lines, keepsMark);
    then?.();
    if (anchor) scroller.scrollTop += topOf(document.getElementById(anchor.id) ?? list) - top;
    else scroller.scrollTop = 0;
  }, scroller);
  // New lines may have states of delivery, missing files and cards.
  if (isChanged) list.dispatchEvent(new Event("inserted", { bubbles: true }));
  isUnseen = !isSeen;
  if (!isAtEnd() && articles().at(-1)?.id !== newest?.id) fresh.hidden = false;
  if (hasDrafts && !outbox.length && isEmpty()) renewSince();
  return true;
}

function renewHead(part) {
  for (const renewed of part.querySelectorAll("[data-renews]")) {
    const shown = document.getElementById(renewed.id);
    if (shown && shown.textContent !== renewed.textContent) shown.replaceChildren(...renewed.childNodes);
  }
}

// Returns whether a line is new or changed. The read mark stays while somebody watches the messages arrive.
function show(lines, keepsMark) {
  const [shown, old, mark] = [byId(list), rendered, lines.children.namedItem("new")];
  if (keepsMark || !mark) {
    mark?.remove();
    if (shown.has("new")) lines.children.namedItem(shown.get("new").nextElementSibling?.id)?.before(old.get("new"));
  }
  rendered = new Map([...lines.children].map((each) => [each.id, "same" in each.dataset ? old.get(each.id) : each]));
  Object.assign(current, lines.dataset);
  for (const [id, element] of shown) if (!rendered.has(id)) element.remove();
  let next = list.firstElementChild;
  let isChanged = false;
  for (const [id, element] of rendered) {
    if (next?.id !== id) list.insertBefore(shown.get(id) ?? document.importNode(element, true), next);
    else next = next.nextElementSibling;
    if (shown.has(id) && (old.get(id) === element || old.get(id).isEqualNode(element))) continue;
    if (shown.has(id)) patch(shown.get(id), old.get(id), element);
    isChanged = true;
  }
  return isChanged;
}

// Keeps the parts that are the same, so that a recording goes on playing when somebody reacts.
function patch(shown, old, renewed) {
  if (old.isEqualNode(renewed)) return;
  if ([shown, renewed].every((each) => each.querySelector(":scope > [data-steady]"))) return; // it renews itself
  if (!("parts" in shown.dataset) || shown.childElementCount !== renewed.childElementCount) {
    return shown.replaceWith(document.importNode(renewed, true));
  }
  shown.className = renewed.className;
  [...shown.children].forEach((part, place) => patch(part, old.children[place], renewed.children[place]));
}

const mayGrow = () => list.querySelector(":scope > #earlier") && Number(current.size) < most;
const isNearTop = () => topOf(list) > topOf(scroller) - scroller.clientHeight;
const isDue = () => !document.hidden && (wanted !== current.version || (isUnseen && isAtEnd()) || (!isAtEnd() && isNearTop() && mayGrow()));

let isQueued = false;
function update() {
  if (isQueued || !isDue()) return;
  isQueued = true;
  inTurn(async () => {
    isQueued = false;
    const version = wanted;
    if (!isDue()) return;
    if (!(await refresh())) setTimeout(update, RETRY_MS);
    else if (wanted === version) wanted = current.version;
  });
}

scroller.addEventListener("answer", ({ target, detail }) => {
  if (target !== scroller) return;
  wanted = detail.version;
  update();
});
scroller.addEventListener("scroll", () => {
  down.hidden = isAtEnd();
  fresh.hidden ||= isAtEnd();
  update();
});
document.addEventListener("visibilitychange", () => {
  wasHidden = true;
  update();
});
down.addEventListener("click", () => (scroller.scrollTop = 0));

list.addEventListener("click", (event) => {
  const link = event.target.closest("a");
  const quoted = link?.dataset.to && document.getElementById(link.dataset.to);
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (quoted) {
    quoted.scrollIntoView({ block: "center" });
    quoted.classList.add("found");
    setTimeout(() => quoted.classList.remove("found"), FOUND_MS);
  } else if (link.dataset.answer && hasDrafts) {
    link.closest("[popover]").togglePopover(false);
    quote(link.dataset);
  } else if (link.dataset.reveal) {
    revealed.push(link.dataset.reveal);
    const focus = () => find(`#m-${link.dataset.reveal} .chat-more`)?.focus({ preventScroll: true });
    inTurn(async () => (await refresh(focus)) || location.assign(link.href));
  } else if (link.closest("#earlier") && mayGrow()) inTurn(() => refresh());
  else return;
  event.preventDefault();
});

// Reactions and deletions. The forms in the messages of other apps are not ours.
list.addEventListener("submit", (event) => {
  if (!event.target.closest(".chat-menu, .chat-reactions")) return;
  event.preventDefault();
  const body = new URLSearchParams(new FormData(event.target, event.submitter));
  const line = event.target.closest("article");
  event.target.closest("[popover]")?.togglePopover(false);
  if (line.contains(document.activeElement)) line.querySelector(".chat-more").focus({ preventScroll: true });
  inTurn(async () => {
    const response = await request(`${path}?part=1`, body);
    if (!response) return tell("failed");
    if (!(await explain(response))) find("#chat-notices").replaceChildren();
    await refresh();
  });
});

// The composer

const outbox = []; // messages that the peer has not confirmed, oldest first
const isField = ([name, value]) => name !== "once" && typeof value === "string"; // no files
const bodyOf = () => new URLSearchParams([...new FormData(form)].filter(isField));
const isEmpty = () => !fields.text.value.trim() && !fields.attached.value.trim();
const make = (tag, className, ...children) => {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
};
let saved = hasDrafts && `${bodyOf()}`;
let isTyped = false;
let timer = null;
let retry = null;

function tell(state) {
  status.textContent = status.dataset[state] ?? "";
  status.classList.toggle("vh", !status.textContent || state === "kept");
}

// Shows why the peer has not accepted a form, and returns whether there was a reason.
async function explain(response) {
  if (response.type === "opaqueredirect") return false; // the reason for an earlier message stays
  const answer = await parse(response);
  const notices = answer.getElementById("chat-notices")?.childNodes;
  // Any other page says what is wrong in its first lines, such as that the session has ended.
  const other = answer.querySelector("main :is(.notice, .lede)")?.textContent;
  const alert = Object.assign(make("p", "unsent", other || status.dataset.failed), { role: "alert" });
  find("#chat-notices").replaceChildren(...(notices ?? [alert]));
  return true;
}

function quote({ answer = "", who = "", words = "", dir = "auto" } = {}) {
  const bar = form.querySelector("[data-answering]");
  [fields.answers.value, bar.hidden] = [answer, !answer];
  bar.querySelector("[data-who]").textContent = who;
  Object.assign(bar.querySelector("[data-words]"), { textContent: words, dir });
  fields.text.focus();
  saveSoon();
}

function fill(text, attached) {
  [fields.text.value, fields.attached.value] = [text, attached];
  form.dispatchEvent(new Event("renewed", { bubbles: true }));
  grow();
}

function grow() {
  if (CSS.supports("field-sizing", "content")) return;
  fields.text.style.blockSize = "auto";
  fields.text.style.blockSize = `${fields.text.scrollHeight + 2}px`;
}

// An empty composer has no draft that would have to be saved again.
function renewSince() {
  const staysSaved = isEmpty() && `${bodyOf()}` === saved;
  fields.since.value = current.since;
  if (staysSaved) saved = `${bodyOf()}`;
}

function saveSoon(after_ms = SAVE_MS) {
  clearTimeout(timer);
  timer = setTimeout(inTurn, after_ms, saveDraft);
}

async function saveDraft() {
  const body = bodyOf();
  if (`${body}` === saved) return;
  const state = await save(body);
  if (state === "kept") saved = `${body}`;
  if (state === "here") saveSoon(RETRY_MS);
  tell(isEmpty() ? "" : state);
}

const newUploads = () => [...form.querySelectorAll("[data-uploads] progress:not([hidden], [data-awaited])")];

function afterUpload(upload, listener) {
  upload.toggleAttribute("data-awaited", true);
  upload.addEventListener("uploaded", listener, { once: true });
}

// Adds a file to the message that waits for it. Without the file, the message returns to the composer.
function complete(message, event) {
  const { body, kept } = message;
  if (event.detail) {
    event.preventDefault();
    body.set("attached", `${body.get("attached")} ${event.detail}`);
    message.kept = kept.then(() => remember(body));
  } else message.lacksFile = true;
  if (--message.uploading === 0) inTurn(deliver);
}

// The composer is free for the next message at once. Until the peer has this one, the browser keeps it.
function send() {
  const uploads = newUploads();
  if (isEmpty() && !uploads.length) return;
  const [body, bar] = [bodyOf(), form.querySelector("[data-answering]")];
  const text = Object.assign(make("div", "voice", fields.text.value.trim() || pending.dataset.attachment), { dir: "auto" });
  const note = make("footer", "", pending.dataset.sending);
  const line = make("div", "chat-line mine", make("div", "chat-bubble", make("div", "chat-text", text), note));
  const [who, words] = ["[data-who]", "[data-words]"].map((part) => bar.querySelector(part).textContent);
  const message = { body, line, note, quoted: { answer: fields.answers.value, who, words }, kept: remember(body), uploading: uploads.length };
  for (const each of uploads) afterUpload(each, (event) => complete(message, event));
  outbox.push(message);
  pending.append(line);
  history.replaceState(null, "", path);
  [fields.draft.value, fields.continues.value, before] = [crypto.randomUUID(), "", ""];
  fill("", "");
  quote();
  find("#chat-notices").replaceChildren();
  list.querySelector(":scope > #new")?.remove();
  scroller.scrollTop = 0;
  saved = `${bodyOf()}`;
  inTurn(deliver);
}

// A message leaves the outbox together with a newer `since`. Sending it again before that publishes
// it once; the next message, even with the same text, is published too.
async function deliver() {
  while (outbox.length && !outbox[0].uploading) {
    const { body, line, quoted, kept, lacksFile } = outbox[0];
    const response = !lacksFile && (await request(`${path}?part=1`, body));
    const isRefused = lacksFile || (response && (await explain(response)));
    if (!isRefused && !(response && (await refresh(() => line.remove())))) {
      for (const { note } of outbox) note.textContent = pending.dataset.held;
      clearTimeout(retry);
      return (retry = setTimeout(inTurn, RETRY_MS, deliver));
    }
    outbox.shift();
    await kept;
    if (isRefused) await takeBack(body, line, quoted);
    else {
      renewSince();
      for (const each of outbox) each.body.set("since", fields.since.value);
    }
    forget(body.get("draft"));
  }
}

// Puts a refused message back into the composer, whose draft replaces its own.
async function takeBack(body, line, quoted) {
  const both = (name, between) => [body.get(name), fields[name].value].filter(Boolean).join(between);
  line.remove();
  fill(both("text", "\n"), both("attached", " "));
  if (quoted.answer) quote(quoted);
  await saveDraft();
  await request(`${path}/draft`, new URLSearchParams({ draft: body.get("draft") }));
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
  fields.text.addEventListener("input", grow);
  fields.text.selectionStart = fields.text.value.length;
  const focus = () => (hasKeyboard() || !hasDrafts) && document.activeElement === document.body && fields.text.focus({ preventScroll: true });
  focus();
  addEventListener("load", () => setTimeout(focus)); // going to the fragment of the address takes the focus away
  grow();
}

// An edit loads the page again, so it is submitted after its files have arrived.
if (form && !hasDrafts) {
  form.addEventListener("submit", async (event) => {
    if (!form.querySelector("[data-uploads] progress:not([hidden])")) return;
    event.preventDefault();
    const ended = await Promise.all(newUploads().map((each) => new Promise((done) => afterUpload(each, done))));
    if (ended.length && ended.every(({ detail }) => detail)) event.submitter.click();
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
    event.preventDefault();
    if (act === "unanswer") quote();
    else send();
  });
  addEventListener("pagehide", () => `${bodyOf()}` !== saved && saveOnLeaving(bodyOf()));
  // Leaving a page interrupts its last save. The form that it sent is newer than that copy.
  if ("submitted" in form.dataset) forget(fields.continues.value);
  catchUp()
    .then((word) => word && !isTyped && location.replace(`${path}?draft=${word}`))
    .catch(() => null); // ignore drafts that are damaged or use another key
}

// The peer counts versions from its start, and may have missed a message.
document.addEventListener("peer", ({ detail }) => {
  if (detail.isAway) return;
  if (form) tell("");
  inTurn(deliver);
  inTurn(() => refresh());
});

// Safari does not shrink the page for its keyboard.
visualViewport.addEventListener("resize", () => {
  if (Math.abs(visualViewport.scale - 1) > 0.01) return;
  document.body.style.setProperty("--visible", `${visualViewport.height}px`);
  scrollTo(0, 0);
});
