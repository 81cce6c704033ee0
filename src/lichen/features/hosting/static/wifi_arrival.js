// Moves the ticket that signs a member in on the Wi-Fi from the address into the form #arrival, so that it
// stays in no address bar or bookmark.

const form = document.getElementById("arrival");
form.elements.ticket.value = location.hash.slice(1);
history.replaceState(null, "", location.pathname);
// Only a visitor from the host's own sites is expected. A link from elsewhere may have somebody else's
// ticket.
if ("expected" in form.dataset && form.elements.ticket.value) form.submit();
