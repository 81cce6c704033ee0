// Starts the outbox on every page of somebody who is signed in; see web/outbox.html. The outbox holds the
// messages and answers that the peer has not confirmed. outbox_store.js describes its items.

import "./outbox_leaving.js";
import "./outbox_list.js";
import "./outbox_sender.js";
import { fetchKey } from "./sealed.js";

if (document.querySelector("meta[name=outbox][data-fetches-key]")) fetchKey();
