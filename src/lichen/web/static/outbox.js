// The outbox on every page of somebody who is signed in.

import "./outbox_leaving.js";
import "./outbox_list.js";
import "./outbox_sender.js";
import { fetchKey } from "./sealed.js";

if (document.querySelector("meta[name=outbox][data-fetches-key]")) fetchKey();
