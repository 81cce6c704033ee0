// After an update of the peer, its markup may not suit the scripts and styles of an open page.
// The page then loads again if nothing would be lost, and otherwise asks the user to do so.
// requests.js notices the update, and sends the event "outdated".

import { unlessLeaving } from "./navigation.js";
import { keepSteady } from "./steady.js";

const all = (selector) => [...document.querySelectorAll(selector)];

export const isEdited = (field) =>
  ["checkbox", "radio"].includes(field.type)
    ? field.checked !== field.defaultChecked
    : field.value !== field.defaultValue;

const isChosen = (option) => option.index > 0 && option.selected !== option.defaultSelected;

// Whether reloading would lose or interrupt something, or send a form again (data-answers-form).
export const wouldLose = () =>
  all("[data-answers-form], dialog[open], .files-list > li").length > 0 ||
  all("input, textarea").some(isEdited) ||
  all("option").some(isChosen) ||
  all("audio, video").some((player) => !player.paused) ||
  !dispatchEvent(new Event("beforeunload", { cancelable: true })); // a module holds something unsent

function renew() {
  if (!wouldLose()) return location.reload();
  keepSteady(() => document.querySelector("main").prepend(document.getElementById("outdated").content));
}

document.addEventListener("outdated", () => unlessLeaving(renew), { once: true });
