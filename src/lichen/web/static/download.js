// Downloads in the home-screen app of iOS, which would show a file in place of the page, with no way back.
//
// A link or form is a download if it has `download`, or its path is a blob's or ends like a file's
// name. The page fetches the file and gives it to the share sheet. Only the sheet's success closes
// the dialog; every other outcome says that the file is not saved.
//
// The sheet has no Calendar. So a calendar opens in a window above the app, in which iOS offers to add
// its events. The page cannot see whether that has worked, so the dialog offers the way through Mail.
// The dialog is the template #download. Its parts with data-during are shown in the states that they list.

import { formData } from "./compat.js";

const FILE_PATH = /^\/blob\/|\.[a-z\d]{1,5}$/i;
const CALENDAR_PATH = /\.ics$/;
const FILE_BYTES_MAX = 500e6; // the file is held in memory, and iOS ends an app that takes too much
const SUFFIXES = { "image/jpeg": "jpg", "audio/mpeg": "mp3", "audio/mp4": "m4a", "video/quicktime": "mov" };

const typeOf = (response) => (response.headers.get("content-type") ?? "").split(";")[0];
const isPage = (response) => typeOf(response) === "text/html" && !response.headers.has("content-disposition");

// Returns a name for the file, if possible with a suffix, by which the share sheet chooses what it offers.
function nameOf(response, linkName) {
  const nameInHeader = /filename\*=UTF-8''([^;]+)/.exec(response.headers.get("content-disposition") ?? "")?.[1];
  const name = linkName || decodeURIComponent(nameInHeader ?? new URL(response.url).pathname.split("/").pop());
  const suffix = SUFFIXES[typeOf(response)] ?? /\/(\w{2,4})$/.exec(typeOf(response))?.[1];
  return suffix && !name.includes(".") ? `${name}.${suffix}` : name;
}

// Returns null if the file is too large. Throws if it arrives only in part.
async function readFile(response, name, progress) {
  const total = Number(response.headers.get("content-length"));
  const reader = response.body.getReader();
  const pieces = [];
  let size = 0;
  while (Math.max(size, total) <= FILE_BYTES_MAX) {
    const { done, value } = await reader.read();
    if (done) return new File(pieces, name, { type: typeOf(response) });
    pieces.push(new Blob([value]));
    size += value.length;
    if (total) progress.value = size / total;
  }
  await reader.cancel();
  return null;
}

// Returns the error that a response page shows, or undefined.
async function reasonIn(response) {
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  return page.querySelector("main .bad[role=alert]")?.textContent;
}

class Download {
  constructor(url, name, options = {}) {
    const controller = new AbortController();
    this.url = url;
    this.name = name;
    this.options = { ...options, signal: controller.signal };
    this.file = null;
    this.dialog = document.importNode(document.getElementById("download").content.firstElementChild, true);
    this.part("save").addEventListener("click", () => this.share({ isTapped: true }));
    this.part("retry").addEventListener("click", () => this.start());
    this.part("send").addEventListener("click", () => this.start());
    this.part("close").addEventListener("click", () => this.dialog.close());
    this.dialog.addEventListener("close", () => {
      controller.abort();
      this.dialog.remove();
    });
    document.body.appendChild(this.dialog).showModal();
  }

  part(name) {
    return this.dialog.querySelector(`[data-${name}]`);
  }

  show(state) {
    for (const part of this.dialog.querySelectorAll("[data-during]")) {
      part.hidden = !part.dataset.during.split(" ").includes(state);
    }
    this.dialog.querySelector("button:not([hidden])").focus();
  }

  fail(reason) {
    this.part("reason").textContent = reason ?? this.part("reason").dataset.reason;
    this.show("failed");
  }

  start() {
    this.show("loading");
    this.load().catch(() => this.fail());
  }

  openCalendar() {
    this.show("calendar");
    window.open(this.url);
  }

  async load() {
    const progress = this.dialog.querySelector("progress");
    progress.removeAttribute("value");
    const response = await fetch(this.url, this.options);
    const canBeOpened = response.redirected || !this.options.body;
    if (isPage(response) && canBeOpened && (response.ok || response.status === 401)) {
      this.dialog.close();
      return location.assign(response.redirected ? response.url : this.url);
    }
    if (!response.ok || isPage(response)) return this.fail(await reasonIn(response));
    this.file = await readFile(response, nameOf(response, this.name), progress);
    if (!this.file || !navigator.canShare?.({ files: [this.file] })) return this.show("unable");
    this.part("name").textContent = this.file.name;
    return this.share({ isTapped: false });
  }

  async share({ isTapped }) {
    this.show("ready");
    try {
      await navigator.share({ files: [this.file] }); // with a title, iOS would save a text file too
      this.dialog.close();
    } catch ({ name }) {
      // A tap opens the sheet only for a few seconds, so a slow file needs another.
      if (name === "NotAllowedError") this.show(isTapped ? "unable" : "ready");
      else this.show("unsaved");
    }
  }
}

function onClick(event) {
  const link = event.target.closest("a[href]:not([href^='#'])");
  if (event.defaultPrevented || link?.origin !== location.origin) return;
  if (!link.hasAttribute("download") && !FILE_PATH.test(link.pathname)) return;
  const download = new Download(link.href, link.download);
  if (CALENDAR_PATH.test(link.pathname)) download.openCalendar();
  else download.start();
  event.preventDefault();
}

function onSubmit(event) {
  const { target: form, submitter } = event;
  const attribute = (name) => submitter?.getAttribute(`form${name}`) ?? form.getAttribute(name) ?? "";
  const url = new URL(attribute("action"), location.href);
  if (event.defaultPrevented || url.origin !== location.origin || !FILE_PATH.test(url.pathname)) return;
  const data = formData(form, submitter);
  const body = attribute("enctype") === "multipart/form-data" ? data : new URLSearchParams(data);
  const isPost = attribute("method") === "post";
  if (!isPost) url.search = body;
  new Download(url.href, "", isPost ? { method: "POST", body } : {}).start();
  event.preventDefault();
}

// An app in a Mac's Dock is standalone too, and downloads as Safari does.
if (navigator.standalone && navigator.maxTouchPoints > 0 && "share" in navigator) {
  addEventListener("click", onClick); // after the viewer of pictures
  document.addEventListener("submit", onSubmit); // before reach.js holds the form
}
