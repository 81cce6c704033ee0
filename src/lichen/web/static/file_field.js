// Checks and shrinks a picture that is sent with its form, such as a profile photo. The macro
// `picture_checks` in web/files.html names the field, which gets the event "chosen" afterwards.

import { submit } from "./compat.js";
import { shrinkPhoto } from "./photo_scaler.js";
import { refusalOf } from "./upload_checks.js";

const preparing = new Map(); // by form: the promise of whether its picture can be sent

// Replaces the field's picture with its shrunk version, or refuses it in `notice`. Returns whether the form
// may be sent.
async function prepareField(field, notice) {
  const [file] = field.files;
  const ready = file && shrinkPhoto(file);
  const refusal = file ? await refusalOf(file, ready, notice.dataset) : "";
  const shrunk = await ready;
  if (field.files[0] !== file) return false; // another was chosen meanwhile
  notice.textContent = refusal;
  notice.hidden = !refusal;
  if (refusal) field.value = "";
  else if (shrunk !== file) {
    const transfer = new DataTransfer();
    transfer.items.add(shrunk);
    field.files = transfer.files;
  }
  return !refusal;
}

document.addEventListener("change", async ({ target }) => {
  const notice = target.form?.querySelector("[data-checks]");
  if (!notice || notice.dataset.checks !== target.id) return;
  const prepared = prepareField(target, notice).catch(() => true); // the original is sent
  preparing.set(target.form, prepared);
  await prepared;
  if (preparing.get(target.form) !== prepared) return;
  preparing.delete(target.form);
  target.dispatchEvent(new Event("chosen"));
});

async function waitForPicture(event) {
  const { target, submitter } = event;
  if (!preparing.has(target)) return;
  event.preventDefault();
  event.stopPropagation();
  if (await preparing.get(target)) submit(target, submitter);
}

document.addEventListener("submit", waitForPicture, true);
