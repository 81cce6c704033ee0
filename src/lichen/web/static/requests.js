// Requests on a line that may be slow. They have no deadline: one is given up only when nothing has
// moved for a while, neither its own answer nor a file behind which it may be waiting.

export const PATIENCE_MS = 30_000;
export const POLL_PATH = "/-/poll"; // not that of the stream, which a proxy may refuse

// At the names of Lichen's own listeners the browser warns of the certificate, and does so again one day.
export const isSelfSigned = /\.local$|^[\d.]+$|:/.test(location.hostname);

const running = new Set(); // for each request, the function that restarts its wait

// To be called when a part of a file has been sent or received.
export function noteProgress() {
  for (const restart of running) restart();
}

document.addEventListener("load", noteProgress, true); // of a picture

// Whether a response is a proxy's error. Lichen's own errors have the header "answered-by".
export const isFromProxy = (response) => response.status >= 500 && !response.headers.has("answered-by");
export const failureState = () => (navigator.onLine ? "gone" : "offline");

// Tells outdated.js if the peer has other static files than this page.
function compareFiles(response) {
  const folder = response.headers.get("static-folder");
  if (folder && !import.meta.url.includes(folder)) document.dispatchEvent(new Event("outdated"));
}

// Like fetch, but returns the response once all of it has arrived, or else null.
export async function request(path, { signal, patience_ms = PATIENCE_MS, ...options } = {}) {
  if (signal?.aborted) return null;
  const controller = new AbortController();
  const abort = () => controller.abort();
  let timer = null;

  function restart() {
    clearTimeout(timer);
    timer = setTimeout(abort, patience_ms);
  }

  restart();
  running.add(restart);
  signal?.addEventListener("abort", abort);
  try {
    const response = await fetch(path, { ...options, signal: controller.signal });
    const reader = response.clone().body?.getReader();
    restart();
    while (reader && !(await reader.read()).done) restart();
    compareFiles(response);
    return response;
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
    running.delete(restart);
    signal?.removeEventListener("abort", abort);
  }
}
