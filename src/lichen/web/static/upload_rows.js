// The files of a composer that are on their way to the peer, each with a row that shows its state.
//
// They are sent one at a time, in the order in which they were chosen. A file is unfinished until it
// is added, refused or removed, or the outbox takes it. Until then leaving the page asks first, and
// its form can be sent only by a button with data-send, whose script takes care of the file.

import { attach, boxOf, copyTemplate, isSingle, pickerOf, showCount, showName } from "./file_list.js";
import { askBeforeLeaving } from "./leaving.js";
import { dropChosen, keepChosen, stored } from "./outbox_store.js";
import { RETRY_MS, probe } from "./reach.js";
import { prepare, upload } from "./upload.js";
import { fill, refusalOf } from "./upload_checks.js";

const TIMED_RETRIES_MAX = 5; // each costs mobile data; later ones need a tap, or a line that is back

const unfinished = new Set();
let lastUpload = Promise.resolve();
let lastPrepared = Promise.resolve();

const unfinishedIn = (form) => [...unfinished].filter((row) => row.form === form);
export const hasUnfinished = (form) => unfinishedIn(form).length > 0;

// Returns the button that removes a form's first refused file, if it has one.
export const refusedIn = (form) => form.querySelector("[data-uploads] > [data-refused] [data-remove]");

export function addFiles(form, files) {
  const box = boxOf(form);
  if (isSingle(box) && files.length) {
    for (const row of unfinishedIn(form)) row.cancel();
    box.querySelector("[data-uploads]").replaceChildren();
  }
  for (const file of isSingle(box) ? files.slice(0, 1) : files) new Row(box, file).start();
}

// Removes a form's unfinished files, and returns them. `file` is the original unless `isPrepared`,
// and `ready` the promise of the prepared one. A transfer that is under way goes on, and
// upload() joins it by `id`.
export function takeUnfinished(form) {
  return unfinishedIn(form).map((row) => {
    row.remove();
    return { id: row.id, name: row.file.name, file: row.file, isPrepared: row.isPrepared, ready: row.ready };
  });
}

// Waits for a form's files. Returns whether all were added, and none needs a look from the user.
export async function uploadsEnded(form) {
  return (await Promise.all(unfinishedIn(form).map((row) => row.ended))).every(Boolean);
}

// Disables the submit buttons without data-send while files are unfinished, and enables the same ones
// afterwards.
function holdButtons(form) {
  for (const button of form.querySelectorAll("button:not([type=button], [disabled], [data-send]), [data-waits]")) {
    button.disabled = button.toggleAttribute("data-waits", hasUnfinished(form));
  }
}

// Stores a row's file for the outbox, and resolves to its shrunk version. Scaling keeps the page busy, so
// each photo waits until the outbox has nothing left to store.
function keepAndPrepare(row) {
  lastPrepared = Promise.all([keepChosen(row), lastPrepared])
    .then(stored)
    .then(() => prepare(row.file));
  return lastPrepared;
}

class Row {
  constructor(box, file, hasConsent = false) {
    this.box = box;
    this.form = box.closest("form");
    this.hasOutbox = this.form.matches("[data-drafts-of]");
    this.file = file;
    this.isPrepared = false;
    this.hasConsent = hasConsent;
    this.id = crypto.getRandomValues(new Uint32Array(4)).join("-");
    this.controller = new AbortController();
    this.ended = new Promise((resolve) => (this.resolveEnded = resolve));
    this.item = copyTemplate(box, "[data-upload]");
    this.bar = this.item.querySelector("progress");
    this.retryButton = this.item.querySelector("[data-retry]");
    this.removeButton = this.item.querySelector("[data-remove]");
  }

  start() {
    showName(this.item, this.file.name);
    this.removeButton.onclick = () => this.cancel();
    this.retryButton.onclick = () => this.resume();
    this.box.querySelector("[data-uploads]").append(this.item);
    this.allowLeaving = askBeforeLeaving();
    unfinished.add(this);
    holdButtons(this.form);
    showCount(this.box);
    this.ready = this.hasOutbox ? keepAndPrepare(this) : prepare(this.file);
    this.ready.then((file) => Object.assign(this, { file, isPrepared: true }));
    const checked = refusalOf(this.file, this.ready, this.box.dataset).then(
      (refusal) => refusal && this.refuse({ fault: refusal }),
    );
    lastUpload = Promise.all([checked, lastUpload])
      .then(() => this.send())
      .catch((error) => {
        this.refuse({ fault: this.box.dataset.failed });
        reportError(error);
      });
  }

  async send() {
    const file = await this.ready;
    for (let retries = 0; unfinished.has(this); retries += 1) {
      const answer = await this.attempt(file);
      if (!unfinished.has(this)) return;
      if (answer.markdown) this.accept(answer);
      else if (answer.fault) this.refuse(answer);
      else if (answer.problem === "large") this.refuse({ fault: this.box.dataset.large });
      else await this.pause(answer.problem, retries);
    }
  }

  attempt(file) {
    this.showFault("");
    this.announce(fill(this.box.dataset.adding, { name: file.name }));
    return upload(file, {
      id: this.id,
      isPrivate: "private" in this.box.dataset,
      isPicture: isSingle(this.box),
      hasConsent: this.hasConsent,
      signal: this.controller.signal,
      onProgress: (fraction) =>
        fraction < 1 ? this.bar.setAttribute("value", fraction) : this.bar.removeAttribute("value"),
    });
  }

  // Says what went wrong, and waits until another attempt is due.
  async pause(problem, retries) {
    const resumed = new Promise((resolve) => (this.resume = resolve));
    this.showFault(this.box.dataset[problem], { mayRetry: true });
    if (problem === "line") {
      probe(); // without an answer it keeps asking, and reports when the peer is back
      if (retries < TIMED_RETRIES_MAX) setTimeout(this.resume, RETRY_MS * 2 ** retries);
    }
    await resumed;
  }

  accept(answer) {
    const { added, asks } = this.box.dataset;
    attach(this.box, answer);
    this.resolveEnded(!answer.located);
    this.remove();
    this.announce(answer.markdown.startsWith("![](") && !isSingle(this.box) ? `${added} ${asks}` : added);
  }

  // Shows why the file is refused. `consent` is the label of a button that uploads it anyway.
  refuse({ fault: refusal, consent }) {
    if (!unfinished.has(this)) return;
    this.end();
    this.item.toggleAttribute("data-refused", true);
    this.showFault(refusal, { mayRetry: Boolean(consent) });
    if (!consent) return;
    this.retryButton.textContent = consent;
    this.retryButton.onclick = () => {
      this.remove();
      new Row(this.box, this.file, true).start();
    };
  }

  cancel() {
    this.controller.abort();
    this.remove();
  }

  remove() {
    if (this.item.contains(document.activeElement)) pickerOf(this.box).focus();
    this.item.remove();
    this.end();
    showCount(this.box);
  }

  // Ends the file's time as unfinished. Its row stays in the list.
  end() {
    unfinished.delete(this);
    if (this.hasOutbox) dropChosen(this);
    this.allowLeaving();
    this.resolveEnded(false);
    this.resume?.();
    this.announce("");
    holdButtons(this.form);
  }

  showFault(text, { mayRetry = false } = {}) {
    if (this.retryButton === document.activeElement) this.removeButton.focus();
    this.item.querySelector("[data-why]").textContent = text;
    this.item.classList.toggle("files-fault", Boolean(text));
    this.retryButton.hidden = !mayRetry;
    this.bar.hidden = Boolean(text);
    this.bar.value = 0;
    // A chat's composer has room for only a part of its files.
    if (text && this.box.matches(".compact")) this.item.scrollIntoView({ block: "nearest" });
  }

  announce(text) {
    this.box.querySelector("[data-state]").textContent = text;
  }
}

const resumeAll = () => unfinished.forEach((row) => row.resume?.());
addEventListener("online", resumeAll);
document.addEventListener("peer", ({ detail }) => detail.isAway || resumeAll());
