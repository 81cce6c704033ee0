// The chat of web/chat.html, and the actions on its messages. Without this module every form of it
// loads the page again.
//
// chat_lines.js keeps the messages up to date, chat_composer.js and chat_drafts.js handle what is typed, and
// chat_outbox.js shows what is not sent yet.

import { enqueue, hasDrafts, quote } from "./chat_composer.js";
import { inTurn, list, mayGrow, refresh, revealed } from "./chat_lines.js";
import "./chat_outbox.js";
import { formData } from "./compat.js";
import { texts } from "./outbox_store.js";
import { closePopup } from "./popups.js";

const FOUND_MS = 2000;

// Handles the links that jump to a quoted message, begin a reply, reveal a hidden message, or load earlier
// ones.
list.addEventListener("click", (event) => {
  const link = event.target.closest("a");
  const quoted = link?.dataset.to && document.getElementById(link.dataset.to);
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (quoted) {
    quoted.scrollIntoView({ block: "center" });
    quoted.classList.add("found");
    setTimeout(() => quoted.classList.remove("found"), FOUND_MS);
  } else if (link.dataset.answer && hasDrafts) {
    closePopup();
    quote(link.dataset);
  } else if (link.dataset.reveal) {
    revealed.push(link.dataset.reveal);
    const focus = () => list.querySelector(`#m-${link.dataset.reveal} .chat-more`)?.focus({ preventScroll: true });
    inTurn(async () => (await refresh(focus)) || location.assign(link.href));
  } else if (link.closest("#earlier") && mayGrow()) inTurn(() => refresh());
  else return;
  event.preventDefault();
});

// Returns the text by which the outbox lists a reaction or a deletion.
function actionOf(body, button) {
  if (body.get("act") === "delete") return button.textContent;
  const { reacts } = document.querySelector("[data-outbox]").dataset;
  const text = body.has("expression") ? reacts : texts.withdraws;
  return text.replace("{choice}", () => button.querySelector("bdi").textContent);
}

function summaryOf(line) {
  const reply = line.querySelector("[data-answer]")?.dataset;
  return reply ? `${reply.who}: ${reply.words}` : "";
}

// Reactions and deletions. The forms in the messages of other apps are not ours.
list.addEventListener("submit", (event) => {
  if (!event.target.closest(".chat-menu, .chat-reactions")) return;
  const body = new URLSearchParams(formData(event.target, event.submitter));
  const line = event.target.closest("article");
  closePopup();
  if (line.contains(document.activeElement)) line.querySelector(".chat-more").focus({ preventScroll: true });
  enqueue(body, { label: `${actionOf(body, event.submitter)}\n${summaryOf(line)}`.trim() });
  event.preventDefault();
});

// Safari does not shrink the page for its keyboard.
visualViewport.addEventListener("resize", () => {
  // Zooming changes the viewport's size too.
  if (Math.abs(visualViewport.scale - 1) > 0.01) return;
  document.body.style.setProperty("--visible", `${visualViewport.height}px`);
  scrollTo(0, 0);
});
