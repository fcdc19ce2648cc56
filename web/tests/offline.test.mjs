// The offline copy follows updates of the lab, and stands in for a host that fails.

import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { newPage } from './page.mjs';
import { suite } from './suite.mjs';

const on = suite();

// A host in front of the lab. Each version has other file names. Addresses that match `failing` get a 503.
async function changingHost(context) {
  const host = { version: 1, failing: undefined, offline: false };
  const server = createServer(async (request, response) => {
    if (host.offline) return request.socket.destroy();
    if (host.otherProgram) return response.writeHead(200, { 'content-type': 'text/plain' }).end('another program');
    if (host.failing?.test(request.url)) return response.writeHead(503).end('busy');

    try {
      const answer = await fetch(new URL(request.url.replace(/-v\d\./, '.'), on.host.url));
      const type = answer.headers.get('content-type') ?? 'text/plain';
      let body = Buffer.from(await answer.arrayBuffer());
      if (type.includes('html')) body = String(body).replace(/\.[0-9a-f]{16}\./g, `-v${host.version}$&`);
      response.writeHead(answer.status, { 'content-type': type, 'cache-control': 'no-store' }).end(body);
    } catch (error) {
      response.writeHead(502).end(String(error));
    }
  });
  await new Promise((done) => server.listen(0, '127.0.0.1', done));
  context.after(() => server.close().closeAllConnections());
  return Object.assign(host, { url: `http://127.0.0.1:${server.address().port}/` });
}

test('the offline copy is the newest whole version', async (context) => {
  const host = await changingHost(context);
  const page = await newPage(on.browser);
  const open = async (path) => {
    await page.goto('about:blank');
    await page.goto(`${host.url}${path}#/?paused`);
  };
  const versionAt = async (path) => {
    await open(path);
    await page.waitForFunction(() => window.zebuScenarios && document.documentElement.dataset.kept);
    return Number(await page.evaluate(() => window.zebuFiles[0].match(/-v(\d)/)[1]));
  };

  assert.equal(await versionAt('?from=course'), 1);
  host.version = 2;
  assert.equal(await versionAt('index.html'), 2);
  const kept = await page.evaluate(async () => (await (await caches.open('zebu-lab')).keys()).map(({ url }) => url));
  assert.deepEqual(kept.filter((url) => url.includes('-v1')), []);

  Object.assign(host, { version: 3, failing: /\.wasm$/ });
  await open('');
  await page.locator('#loading.failed').waitFor();

  host.failing = /./;
  assert.equal(await versionAt(''), 2);
  host.offline = true;
  assert.equal(await versionAt('index.html?from=course'), 2);
});

test('the next program on the port is not answered for', async (context) => {
  const host = await changingHost(context);
  const page = await newPage(on.browser);
  await page.goto(`${host.url}#/?paused`);
  await page.waitForFunction(() => document.documentElement.dataset.kept);

  for (const path of ['commands/ruok', '']) {
    // After a failed load, a tab goes to the browser's error page in its own time.
    const tab = await page.context().newPage();
    Object.assign(host, { otherProgram: true, offline: false });
    await tab.goto(`${host.url}${path}`);
    assert.equal(await tab.locator('body').textContent(), 'another program');
    const workers = () => tab.evaluate(async () => (await navigator.serviceWorker.getRegistrations()).length);
    while (path === '' && (await workers()) > 0) await tab.waitForTimeout(50);

    host.offline = true;
    await assert.rejects(tab.reload(), /net::ERR/);
  }
  await page.context().close();
});
