// The part of the service worker that shows notifications and opens their pages.

// Browsers end a subscription whose messages show nothing, so an unreadable one is shown too.
function readPush(data) {
  try {
    return data.json() ?? {};
  } catch {
    return {};
  }
}

addEventListener("push", (event) => {
  const { title = "Lichen", body = "", path = "/", tag = "lichen" } = readPush(event.data);
  const options = { body, tag, renotify: true, icon: "icon-192.png", data: path };
  event.waitUntil(self.registration.showNotification(title, options));
});

// A window with another page is left alone: somebody may be writing in it.
async function openNotifiedPage(path) {
  const url = new URL(path, location.origin);
  if (url.origin !== location.origin) return;
  const windows = await self.clients.matchAll({ type: "window", includeUncontrolled: true });
  const openWindow = windows.find((client) => client.url === url.href);
  await (openWindow ? openWindow.focus() : self.clients.openWindow(url.href));
}

addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(openNotifiedPage(event.notification.data));
});
