// Sends one file to the peer, which stores it and returns its Markdown.

import { noteProgress, withOwner } from "./reach.js";

export { shrinkPhoto as prepare } from "./photo_scaler.js";

const STALL_MS = 30_000; // without progress for this long, the connection counts as lost
const ANSWER_MS = 180_000; // the peer may scale other pictures first
const PROBLEMS = {
  0: "line",
  401: "out",
  408: "line",
  413: "large",
  502: "line",
  503: "line",
  504: "line",
  507: "full",
};

const transfers = new Map(); // by id: those that are under way or have succeeded

// Returns the peer's answer, {markdown, located} or {fault, consent}, or else {problem}: one of
// PROBLEMS, or "failed". "line" means that the connection failed, and "out" that the session has ended. A
// second call with the same `id` joins the first, so that a file is sent once although it passes from a
// composer to the outbox.
export async function upload(file, { id = Symbol(), signal, onProgress, ...options } = {}) {
  if (signal?.aborted) return { problem: "line" };
  const transfer = transfers.get(id) ?? start(bodyOf(file, options));
  transfers.set(id, transfer);
  transfer.onProgress = onProgress;
  signal?.addEventListener("abort", transfer.abort);
  const answer = await transfer.answer;
  signal?.removeEventListener("abort", transfer.abort);
  if (answer.markdown) transfers.set(id, { answer });
  else transfers.delete(id);
  return answer;
}

function bodyOf(file, { isPrivate, isPicture, hasConsent }) {
  const body = new FormData();
  body.append("files", file);
  if (isPicture) body.append("picture", "1");
  if (isPrivate) body.append("private", "1");
  if (hasConsent) body.append("in-public", "yes");
  return body;
}

// Only XMLHttpRequest reports the progress of an upload.
function start(body) {
  const request = new XMLHttpRequest();
  const transfer = { abort: () => request.abort() };
  let timer;
  const abortAfter = (duration_ms) => {
    clearTimeout(timer);
    timer = setTimeout(transfer.abort, duration_ms);
  };
  request.upload.onprogress = ({ loaded, total }) => {
    noteProgress();
    abortAfter(loaded < total ? STALL_MS : ANSWER_MS);
    if (total) transfer.onProgress?.(loaded / total);
  };
  request.upload.onload = () => abortAfter(ANSWER_MS);
  transfer.answer = new Promise((resolve) => {
    request.onloadend = () => {
      clearTimeout(timer);
      const { response, status } = request;
      resolve(response?.markdown || response?.fault ? response : { problem: PROBLEMS[status] ?? "failed" });
    };
  });
  request.open("POST", withOwner("/files"));
  request.responseType = "json";
  request.send(body);
  abortAfter(STALL_MS);
  return transfer;
}
