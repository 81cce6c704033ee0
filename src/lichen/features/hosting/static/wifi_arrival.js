// Moves the ticket that signs a member in on the Wi-Fi from the address into the form #arrival, so that it
// stays in no address bar or bookmark.

const form = document.getElementById("arrival");
form.elements.ticket.value = location.hash.slice(1);
history.replaceState(null, "", location.pathname);
// The form has data-expected if the visitor comes from one of the host's own sites. Any other must press its
// button, since a link from elsewhere may have somebody else's ticket.
if ("expected" in form.dataset && form.elements.ticket.value) form.submit();
