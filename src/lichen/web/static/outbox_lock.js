// Lets one page at a time send the outbox.
//
// A frozen page keeps its Web Lock. So the holder gives signs of life, and loses the lock when they
// end. The peer's receipts make it harmless if both pages then send the same item.

import { owner } from "./outbox_store.js";

const BEAT_MS = 1000;
const SILENCE_MS_MAX = 4000;

const name = `outbox ${owner}`;
const beats = new BroadcastChannel(name);
let silentSince = null;

beats.onmessage = () => (silentSince &&= performance.now());

// Runs `work` and gives signs of life, until the work ends or the page is left or frozen.
async function runAsHolder(work, stop) {
  const beat = setInterval(() => beats.postMessage(null), BEAT_MS);
  const stopped = new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
  addEventListener("pagehide", () => stop.abort(), { signal: stop.signal });
  document.addEventListener("freeze", () => stop.abort(), { signal: stop.signal });
  silentSince = null;
  await Promise.race([work(stop.signal).catch(reportError), stopped]);
  clearInterval(beat);
  return true;
}

// Runs `work` with a signal that tells it to stop. Returns false if another page has the lock.
export async function withLock(work) {
  const stop = new AbortController();
  silentSince ??= performance.now();
  const options = performance.now() - silentSince > SILENCE_MS_MAX ? { steal: true } : { ifAvailable: true };
  try {
    return await navigator.locks.request(name, options, (lock) => lock !== null && runAsHolder(work, stop));
  } catch (error) {
    if (error.name === "AbortError") return false; // another page has taken it
    return await runAsHolder(work, stop); // where storage is forbidden, locks are too
  } finally {
    stop.abort();
  }
}
