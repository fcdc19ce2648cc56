// Keeps the lab for the time without a network. The page stores its files; this script only answers with them. Names with
// a hash of their content never change. The page and its fonts are taken from the store only when the host fails.
const STORE = 'zebu-lab';
const HASHED = /^[\w-]+\.[0-9a-f]{16}\.(js|wasm|css|txt)$/;
const FONT = /^fonts\/[\w-]+\.woff2$/;
const PAGE = self.registration.scope;
// How long a host may be silent before the kept file is used.
const PATIENCE_MS = 5000;

self.addEventListener('install', (event) => event.waitUntil(self.skipWaiting()));
self.addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));

// A file has one entry, whatever address led to it.
function nameOf(request) {
  const { origin, pathname } = new URL(request.url);
  return origin + pathname.replace(/\/index\.html$/, '/');
}

async function fresh(request) {
  const copy = await (await caches.open(STORE)).match(nameOf(request));
  const asked = fetch(request);
  if (!copy) return asked;

  const silence = new Promise((done) => setTimeout(done, PATIENCE_MS, copy));
  const answer = await Promise.race([asked, silence]).catch(() => copy);
  return answer.status >= 500 || [408, 429].includes(answer.status) ? copy : answer;
}

async function kept(request) {
  return (await (await caches.open(STORE)).match(request)) ?? fetch(request);
}

// On this machine, another page at the lab's address means that another program has the port now.
async function leaveIfReplaced(answer) {
  if (!['localhost', '127.0.0.1', '[::1]'].includes(self.location.hostname)) return;
  if ((await answer.clone().text()).includes(`'${STORE}'`)) return;
  await caches.open(STORE).then((store) => store.delete(PAGE));
  await self.registration.unregister();
}

self.addEventListener('fetch', (event) => {
  const { request } = event;
  const name = nameOf(request);
  if (request.method !== 'GET' || !name.startsWith(PAGE)) return;

  // All other addresses belong to real servers, or to the next program on this port.
  const file = name.slice(PAGE.length);
  if (HASHED.test(file)) event.respondWith(kept(request));
  if (FONT.test(file)) event.respondWith(fresh(request));
  if (file === '') {
    const answer = fresh(request);
    event.waitUntil(answer.then(leaveIfReplaced));
    event.respondWith(answer);
  }
});
