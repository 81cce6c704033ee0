// Moves the ticket from the address into the form, so that it stays in no address bar or bookmark.

const form = document.getElementById("arrival");
form.elements.ticket.value = location.hash.slice(1);
history.replaceState(null, "", location.pathname);
if ("expected" in form.dataset && form.elements.ticket.value) form.submit();
