// Keeps the lab for the time without a network: what was loaded once is there again. Names with a hash of their content
// never change; everything else is asked for first and taken from the store only when the host fails.
const STORE = 'zebu-lab';
const HASHED = /\.[0-9a-f]{16}\.(js|wasm|css|txt)$/;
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
  const store = await caches.open(STORE);
  const name = nameOf(request);
  const copy = await store.match(name);
  const asked = fetch(request).then(async (answer) => {
    // The page stores itself once all its files are there. A full store must not cost the answer.
    if (answer.ok && name !== PAGE) await store.put(name, answer.clone()).catch(console.warn);
    return answer;
  });
  if (!copy) return asked;

  const silence = new Promise((done) => setTimeout(done, PATIENCE_MS, copy));
  const answer = await Promise.race([asked, silence]).catch(() => copy);
  return answer.status >= 500 || [408, 429].includes(answer.status) ? copy : answer;
}

async function kept(request) {
  return (await (await caches.open(STORE)).match(request)) ?? fresh(request);
}

self.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = new URL(request.url);
  if (request.method !== 'GET' || url.origin !== self.location.origin) return;
  // The events of real servers are never kept.
  if (request.headers.has('zebu-lab')) return;
  event.respondWith(HASHED.test(url.pathname) ? kept(request) : fresh(request));
});
