// The two ways in which the results of watches reach a page: a stream of events, and polling for
// where a proxy refuses streams or holds them back.
//
// Watches travel in the bodies of requests. They grow with the page and hold the keys of files, and
// proxies limit and log URLs.
//
// Both ways take {takeWatches, hear, lose}: they get the page's watches from the first, pass each
// {watch, answer} to the second, and call the third if they fail, with true if the peer may be
// reachable but no stream gets through. Both return {renew, close}; `renew` is for changed watches.

import { POLL_PATH, ask, withOwner } from "./reach.js";

const GREETING_MS = 5000; // the peer sends the first "ping" at once
const SILENCE_MS = 40_000; // and another every 30 s; it answers a poll after 20 s
const PAUSE_MS = 1000; // between polls
const IDLE_PAUSE_MS = 5000; // between the starts of polls without news: a peer at its limit does not wait

const post = (path, value, options) =>
  ask(path, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(value),
    ...options,
  });

// The stream opens without watches. They are posted to its path once the peer's first "ping" has come.
export function openStream({ takeWatches, hear, lose }) {
  const path = `/live?stream=${crypto.randomUUID()}`;
  const source = new EventSource(withOwner(path));
  let silence = setTimeout(lose, GREETING_MS, true);
  let subscribed = "";
  let isReady = false; // the greeting has come, and no request is under way
  let hasAnswered = false;
  let isClosed = false;

  // One request at a time, so that the last wins.
  async function renew() {
    if (!isReady) return;
    const watches = takeWatches();
    if (`${watches}` === subscribed) return;
    subscribed = `${watches}`;
    isReady = false;
    const response = await post(path, { watches });
    if (isClosed) return;
    if (!response?.ok) return lose(!hasAnswered);
    isReady = true;
    renew();
  }

  function expectMore() {
    clearTimeout(silence);
    silence = setTimeout(lose, SILENCE_MS, true);
  }

  // The greeting is too small to fill a buffer, so it shows that nothing on the way has one.
  function greet() {
    isReady = true;
    renew();
  }

  function close() {
    isClosed = true;
    clearTimeout(silence);
    source.close();
  }

  for (const name of ["message", "ping"]) source.addEventListener(name, expectMore);
  source.addEventListener("ping", greet, { once: true });
  source.addEventListener("message", (event) => {
    hasAnswered = true;
    hear(JSON.parse(event.data));
  });
  source.addEventListener("error", () => lose(!hasAnswered));
  return { renew, close };
}

// Returns a list of {watch, answer, digest}, or null if the request fails.
export async function poll(body, options) {
  const response = await post(POLL_PATH, body, options);
  return response?.ok ? response.json().catch(() => null) : null;
}

export function startPolling({ takeWatches, hear, lose }) {
  let watches = [];
  let digests = {}; // of the last results, which the peer does not send again
  let request = null;
  let timer = null;

  function readWatches() {
    watches = takeWatches();
    digests = Object.fromEntries(watches.filter((watch) => watch in digests).map((watch) => [watch, digests[watch]]));
  }

  async function pollOnce() {
    readWatches();
    const controller = new AbortController();
    const started = performance.now();
    request = controller;
    const updates = await poll(
      { watches, digests, waits: true },
      { signal: controller.signal, patience_ms: SILENCE_MS },
    );
    if (controller.signal.aborted) return;
    if (!updates) return lose(false);
    pause(updates.length > 0 ? PAUSE_MS : Math.max(PAUSE_MS, started + IDLE_PAUSE_MS - performance.now()));
    for (const update of updates) {
      digests[update.watch] = update.digest;
      hear(update);
    }
  }

  function pause(duration_ms) {
    close();
    timer = setTimeout(pollOnce, duration_ms);
  }

  function renew() {
    const before = `${watches}`;
    readWatches();
    if (request && `${watches}` !== before) pause(PAUSE_MS);
  }

  function close() {
    clearTimeout(timer);
    request?.abort();
    request = null;
  }

  pollOnce();
  return { renew, close };
}
