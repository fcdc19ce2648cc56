// Time travel and sharing in the lab, driven through the names that a screen reader reads.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

// What a person would press before the keyboard is tried.
const blur = (lab) => lab.page.evaluate(() => document.activeElement?.blur());
const moment = async (lab) => Number(/event (\d+) of/.exec(await lab.page.locator('.run-position').textContent())[1]);

const elected = () => fresh(on, { hash: ELECTED });

async function link(lab) {
  await lab.press('Share');
  const address = await lab.page.getByTestId('share-link').inputValue();
  await lab.page.keyboard.press('Escape');
  return address;
}

test('Space plays and pauses; paused, simulated time stands still for five seconds', async () => {
  const lab = await elected();
  await lab.page.keyboard.press('Space');
  await lab.button('Pause').first().waitFor({ state: 'attached' });
  await lab.page.keyboard.press('Space');
  await lab.button('Play').first().waitFor({ state: 'attached' });
  const time = await lab.text('time');
  await lab.page.waitForTimeout(5000);
  assert.equal(await lab.text('time'), time);
});

test('a step executes exactly one event, and it was named before', async () => {
  const lab = await elected();
  await lab.panel('timeline');
  for (let step = 0; step < 5; step += 1) {
    const before = await moment(lab);
    const named = await lab.page.locator('.next-event').textContent();
    assert.match(named, /next: \S+/);
    await lab.page.keyboard.press('ArrowRight');
    await lab.page.waitForFunction((n) => document.querySelector('.run-position').textContent.includes(`event ${n} `), before + 1);
  }
});

test('Alt and the right arrow stop when the next client request has its response', async () => {
  const lab = await elected();
  await lab.send('create /a 1', 1);
  await blur(lab);
  await lab.key('Alt+ArrowRight');
  await lab.page.locator('.talk .answer', { hasText: '/a' }).first().waitFor({ state: 'attached' });
  assert.equal(await lab.page.locator('.talk .wait').count(), 0);
});

test('quiet time is skipped and a badge says how much', async () => {
  const lab = await elected();
  await lab.play();
  // The badge comes and goes, so it is read in the frame in which it is found.
  const badge = await lab.page.waitForFunction(() => document.querySelector('[data-testid="skipped"]')?.textContent);
  assert.match(await badge.jsonValue(), /\d/);
});

test('a command in the past starts a new branch, and the old one is one press away', async () => {
  const lab = await elected();
  await lab.panel('timeline');
  const end = await moment(lab);
  const digest = await lab.text('digest');
  for (let i = 0; i < 30; i += 1) await lab.page.keyboard.press('ArrowLeft');
  await lab.press('Stop server 2');
  const lines = lab.page.getByTestId('lines').locator('.line');
  assert.equal(await lines.count(), 2);
  assert.match(await lines.nth(1).getAttribute('aria-label'), new RegExp(`Branch 2, starts at event ${end - 30}, .*Server 2|kill`, 'i'));
  await lines.first().dispatchEvent('click');
  await lab.page.waitForFunction((d) => document.querySelector('[data-testid="digest"]').textContent === d, digest);
  assert.equal(await moment(lab), end);
});

test('two branches are compared from the list of branches, by keyboard; the first different event is named and one press away', async () => {
  const lab = await elected();
  await lab.panel('timeline');
  await lab.send('create /x here', 1);
  await blur(lab);
  await lab.key('Alt+ArrowRight');
  for (let i = 0; i < 40; i += 1) await lab.page.keyboard.press('ArrowLeft');
  const parting = await moment(lab);
  await lab.press('Stop server 2');
  await blur(lab);
  for (let i = 0; i < 30; i += 1) await lab.page.keyboard.press('ArrowRight');
  const compare = lab.button('Compare with branch 1').first();
  await compare.focus();
  await lab.page.keyboard.press('Enter');
  const dialog = lab.page.getByRole('dialog', { name: 'Branches 2 and 1 compared' });
  await dialog.waitFor();
  assert.match(await dialog.textContent(), new RegExp(`the same up to event ${parting}\\.`));
  const rows = await dialog.locator('tbody tr').evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
  const row = (name) => rows.find((cells) => cells[0] === name);
  assert.match(row('First different event')[1], /2/);
  assert.notEqual(row('First different event')[1], row('First different event')[2]);
  assert.match(row('Leader')[2], /server \d, epoch \d/);
  assert.match(row('Last committed')[2], /^\d+:\d+$/);
  await dialog.getByRole('button', { name: `Go to event ${parting + 1} of branch 1` }).click();
  await dialog.waitFor({ state: 'detached' });
  assert.equal(await moment(lab), parting + 1);
  assert.notEqual((await lab.servers())[1].state, 'down', 'in line 1 nobody killed it');
  await lab.button('Compare with branch 2').first().click();
  await lab.page.getByRole('dialog').getByRole('button', { name: `Go to event ${parting} of branch 2` }).click();
  assert.equal((await lab.servers())[1].state, 'down');
});

test('the timeline names outcomes, and the slider passes each event up to the end of the run', async () => {
  const lab = await fresh(on, { hash: '#/free', viewport: { width: 1280, height: 720 } });
  await lab.pause();
  await lab.pressOften('One event forward', 40);
  const end = await moment(lab);

  await lab.button('Go to: /price=10 committed').click();
  const commit = await moment(lab);
  const place = Number(await lab.page.locator('.scrub').inputValue());
  assert.ok(commit < end && place > 500 && place < 950, `event ${commit} of ${end} is at ${place}`);

  await lab.page.locator('.scrub').press('ArrowRight');
  assert.equal(await moment(lab), commit + 1);
  await lab.page.locator('.scrub').press('End');
  assert.equal(await moment(lab), end);
});

test('the pointer over the timeline shows that moment in small', async () => {
  const lab = await elected();
  const before = await lab.text('digest');
  const box = await lab.page.locator('.scrub').boundingBox();
  await lab.page.mouse.move(box.x + box.width * 0.3, box.y + box.height / 2);
  const preview = lab.page.getByTestId('preview');
  await preview.waitFor();
  assert.match(await preview.textContent(), /Event \d+, \d/);
  assert.equal(await lab.text('digest'), before, 'nothing moved');
  await lab.page.mouse.move(box.x, box.y - 300);
  await preview.waitFor({ state: 'detached' });
});

test('the next events are listed with time and target; a press runs until one', async () => {
  const lab = await elected();
  await lab.panel('timeline');
  const coming = lab.page.getByTestId('future').getByRole('button');
  const count = await coming.count();
  assert.ok(count >= 3 && count <= 8, `${count} events`);
  const before = await moment(lab);
  await coming.nth(2).dispatchEvent('click');
  await lab.arrived();
  const now = await moment(lab);
  assert.ok(now > before && now <= before + 200, `${before} to ${now}`);
});

test('run until a new leader, a zxid on a server, a violated invariant', async () => {
  const lab = await elected();
  const leader = await lab.leader();
  await lab.panel('timeline');
  await lab.press(`Stop server ${leader.id}`);
  await lab.press('a new leader');
  const second = await lab.leader({ after: leader.epoch });
  await lab.pause();
  await lab.send('create /a 1', second.id);
  const other = (await lab.servers()).find((server) => server.state === 'following').id;
  await lab.page.getByLabel('zxid, like 1:4', { exact: true }).fill(`${second.epoch}:2`, { force: true });
  await lab.page.getByLabel('server', { exact: true }).selectOption(String(other), { force: true });
  await lab.press('Run');
  assert.equal((await lab.servers())[other - 1].committed, `${second.epoch}:2`);
  await lab.page.getByLabel('zxid, like 1:4', { exact: true }).fill('nonsense', { force: true });
  await lab.press('Run');
  assert.match(await lab.text('notice'), /nonsense/);
});

test('a link opens at the same digest, with branches and bookmarks', async () => {
  const lab = await elected();
  await lab.page.keyboard.press('b');
  for (let i = 0; i < 20; i += 1) await lab.page.keyboard.press('ArrowLeft');
  await lab.press('Stop server 2');
  await blur(lab);
  for (let i = 0; i < 15; i += 1) await lab.page.keyboard.press('ArrowRight');
  const [digest, events] = [await lab.text('digest'), await lab.text('events')];
  const other = await fresh(on, { address: await link(lab) });
  assert.deepEqual([await other.text('digest'), await other.text('events')], [digest, events]);
  await other.panel('timeline');
  assert.equal(await other.page.getByTestId('lines').locator('.line').count(), 2);
  assert.equal(await other.page.getByTestId('bookmarks').locator('li').count(), 1);
});

test('whatever stands in the address, there is a message and a stage', async () => {
  const good = new URL(await link(await elected())).hash;
  const json = JSON.parse(Buffer.from(good.slice(4), 'base64url'));
  const run = (changes) => `#/r/${Buffer.from(JSON.stringify({ ...json, ...changes })).toString('base64url')}`;
  const lab = await fresh(on);
  for (const hash of [
    '#/r/', '#/r/%00%00', `#/r/${'A'.repeat(59_000)}`, good.slice(0, 60), run({ v: 99, s: 'leader-crash' }), run({ s: 'no-such-scenario' }),
    run({ w: { servers: 100000000 } }), run({ w: { tick_ms: 0 } }), run({ l: [{ e: 999999999 }], b: 0, m: 999999999 }),
    run({ l: [{ e: 10, c: [[0, { kill: { server: 77 } }]] }], b: 0, m: 10 }), '#/s/no-such-scenario', '#/?servers=900', '#/nowhere',
  ]) {
    const begun = Date.now();
    await lab.go('#/?');
    await lab.go(hash);
    await lab.page.getByTestId('notice').waitFor();
    assert.ok((await lab.servers()).length >= 3, hash.slice(0, 40));
    assert.ok((await lab.text('notice')).length > 20);
    console.log(`${hash.slice(0, 30)}: ${Date.now() - begun} ms: ${(await lab.text('notice')).slice(0, 90)}`);
    await lab.press('Close');
    await lab.page.getByTestId('notice').waitFor({ state: 'detached' });
  }
  // A long run is made in parts: the page stays responsive, and the run can be stopped.
  const far = await fresh(on, { hash: '#/?step=200000', wait: false });
  await far.page.getByTestId('travel').waitFor();
  await far.press('Stop here');
  assert.ok((await moment(far)) < 200000);
});

test('dragged servers are in the link', async () => {
  const lab = await elected();
  await painted(lab.page);
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  const box = await lab.page.locator('.server[data-key="2"] .server-frame').boundingBox();
  await lab.page.mouse.move(box.x + box.width / 2, box.y + 12);
  await lab.page.mouse.down();
  await lab.page.mouse.move(box.x + box.width / 2 - 60, box.y + 60, { steps: 4 });
  await lab.page.mouse.up();
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  const places = (page) => page.page.locator('.server-place').evaluateAll((all) => all.map((s) => s.getAttribute('transform').match(/[\d.]+/g).map((n) => Math.round(Number(n) / 4))));
  const address = await link(lab);
  const other = await fresh(on, { address });
  await painted(other.page);
  assert.deepEqual(await places(other), await places(lab));
  const json = JSON.parse(Buffer.from(new URL(address).hash.slice(4), 'base64url'));
  assert.equal(json.p.length, 1);
  const wild = Buffer.from(JSON.stringify({ ...json, p: [[2, 4e9, 7]] })).toString('base64url');
  await other.go(`#/r/${wild}`);
  await other.page.getByTestId('notice').waitFor();
  assert.match(await other.text('notice'), /p\b/);
});

test('a trace is saved and opened again as the same; ShiViz, Mermaid and pictures are saved', async () => {
  const lab = await elected();
  await lab.press('Stop server 2');
  await blur(lab);
  for (let i = 0; i < 9; i += 1) await lab.page.keyboard.press('ArrowRight');
  const digest = await lab.text('digest');
  const saved = async (page, name) => {
    const [download] = await Promise.all([page.page.waitForEvent('download'), page.press(name)]);
    return readFile(await download.path(), 'utf8');
  };
  await lab.press('Share');
  const trace = await saved(lab, 'Trace (JSON)');
  const parser = /(?<host>\S*) (?<clock>{.*})\n(?<event>.*)/g;
  const shiviz = await saved(lab, 'ShiViz log');
  const events = [...shiviz.matchAll(parser)];
  assert.equal(events.length, shiviz.trim().split('\n').length / 2);
  for (const { groups } of events) assert.ok(JSON.parse(groups.clock)[groups.host] >= 1);
  assert.match(await saved(lab, 'Mermaid diagram'), /^sequenceDiagram\n/);
  assert.match(await saved(lab, 'Picture (SVG)'), /^<svg [^]*<style[^]*server/i);
  assert.match(await saved(lab, 'Picture (PNG)'), /^.PNG/);

  const other = await fresh(on);
  await other.press('Share');
  await other.page.getByLabel('From a file', { exact: true }).setInputFiles({ name: 'run.json', mimeType: 'application/json', buffer: Buffer.from(trace) });
  await other.page.locator('.dialog').waitFor({ state: 'detached' });
  await other.arrived();
  assert.equal(await other.text('digest'), digest);
  await other.press('Share');
  assert.equal(await saved(other, 'Trace (JSON)'), trace);
  await other.page.getByLabel('Paste a trace, or choose a file').fill('{"format":"something else"}');
  await other.press('Open');
  assert.match(await other.text('notice'), /not a run of the lab/);
});

test('a film is WebM, as long as what it shows, and there is something on its pictures; it can be cut short or dropped', async () => {
  const lab = await elected();
  await lab.hurry();
  const film = async (seconds) => {
    await lab.press('Share');
    await lab.page.getByLabel('Seconds').fill(String(seconds));
    await lab.press('Make a film (WebM)');
  };
  const saved = async (act) => {
    const [download] = await Promise.all([lab.page.waitForEvent('download', { timeout: 120_000 }), act()]);
    assert.equal(download.suggestedFilename(), 'zebu.webm');
    await lab.page.getByTestId('filming').waitFor({ state: 'detached' });
    return readFile(await download.path());
  };
  const whole = await saved(() => film(3));
  assert.match(await lab.text('notice'), /3\.0 s/);
  assert.equal(await lab.button('Play').count(), 1, 'after the film the show stands still');
  assert.equal(whole.readUInt32BE(0), 0x1a45dfa3);
  const played = await lab.page.evaluate(async (base64) => {
    const video = document.createElement('video');
    const told = (name) => new Promise((done, failed) => {
      video.addEventListener(name, done, { once: true });
      video.addEventListener('error', () => failed(new Error(video.error.message)), { once: true });
    });
    video.src = `data:video/webm;base64,${base64}`;
    await told('loadeddata');
    const canvas = document.createElement('canvas');
    [canvas.width, canvas.height] = [video.videoWidth, video.videoHeight];
    const context = canvas.getContext('2d', { willReadFrequently: true });
    const pictures = [];
    for (const at of [0.1, 1.5, 2.9]) {
      video.currentTime = at;
      await told('seeked');
      context.drawImage(video, 0, 0);
      const { data } = context.getImageData(0, 0, canvas.width, canvas.height);
      let [light, dark] = [0, 0];
      for (let i = 0; i < data.length; i += 4) {
        const grey = (data[i] + data[i + 1] + data[i + 2]) / 3;
        if (grey > 200) light += 1;
        else if (grey < 100) dark += 1;
      }
      pictures.push({ light: light / (data.length / 4), dark: dark / (data.length / 4), sum: data.reduce((sum, n) => sum + n, 0) });
    }
    return { length: video.duration, pictures };
  }, whole.toString('base64'));
  assert.ok(Math.abs(played.length - 3) < 0.3, `${played.length} s`);
  for (const { light, dark } of played.pictures) assert.ok(light > 0.5 && dark > 0.002, `${light} light, ${dark} dark`);
  assert.ok(new Set(played.pictures.map(({ sum }) => sum)).size > 1, 'something moves');

  await film(60);
  // The page presses the button itself, since the film would grow until a press from here arrives.
  const save = await lab.button('Save now').elementHandle();
  const short = await saved(() => lab.page.waitForFunction((button) => {
    if (document.querySelector('[data-testid="filming"] progress').value < 0.2) return false;
    button.click();
    return true;
  }, save));
  assert.ok(short.length < whole.length);
  await film(60);
  await lab.page.getByTestId('filming').waitFor();
  await lab.press('Cancel film');
  await lab.page.getByTestId('filming').waitFor({ state: 'detached' });
  // Without a video encoder, each frame is a WebP picture. A browser that can't write these either says so.
  await lab.page.evaluate(() => { delete window.VideoEncoder; });
  assert.ok((await saved(() => film(1))).length > 10_000);
  await lab.page.evaluate(() => { HTMLCanvasElement.prototype.toBlob = function toBlob(then) { then(new Blob(['none'])); }; });
  await lab.press('Share');
  await lab.press('Make a film (WebM)');
  await lab.page.getByTestId('notice').filter({ hasText: 'image/webp' }).waitFor();
});

test('inside another page it plays, steps and seeks when asked, and leaves the focus alone', async (context) => {
  const lab = await fresh(on);
  // The page around comes from somewhere else, as it will.
  const around = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(
    `<!doctype html><link rel="icon" href="data:,"><input id="own" autofocus>
      <iframe src="${on.host.url}?embed=1&scenario=leader-crash" width="900" height="600"></iframe>
      <script>addEventListener('message', (event) => { window.told = event.data; });</script>`,
  ));
  await new Promise((done) => around.listen(0, '127.0.0.1', done));
  context.after(() => around.close());
  await lab.page.goto(`http://127.0.0.1:${around.address().port}/`);
  const frame = lab.page.frameLocator('iframe');
  await frame.getByTestId('servers').locator('[data-server]').first().waitFor({ state: 'attached' });
  await frame.getByTestId('travel').waitFor({ state: 'detached' });
  await painted(lab.page, 500);
  assert.equal(await lab.page.evaluate(() => document.activeElement.id), 'own');
  const ask = (message) => lab.page.evaluate((m) => document.querySelector('iframe').contentWindow.postMessage(m, '*'), message);
  await ask({ zebu: 'pause' });
  await lab.page.waitForFunction(() => window.told && window.told.playing === false);
  const before = await lab.page.evaluate(() => window.told.moment);
  await ask({ zebu: 'step' });
  await lab.page.waitForFunction((n) => window.told.moment === n + 1, before);
  await ask({ zebu: 'seek', to: 0 });
  await lab.page.waitForFunction(() => window.told.moment === 0);
  await ask({ zebu: 'play' });
  await lab.page.waitForFunction(() => window.told.playing === true);
  assert.equal(await frame.locator('.head').isVisible(), false);
  assert.equal(await lab.page.evaluate(() => document.activeElement.id), 'own');
});

test('after one visit it works without a network', async () => {
  const lab = await fresh(on);
  await lab.page.waitForFunction(() => document.documentElement.dataset.kept === 'true');
  await lab.context.setOffline(true);
  await lab.page.reload();
  await lab.page.getByTestId('servers').locator('[data-server]').first().waitFor({ state: 'attached' });
  await lab.hurry();
  await lab.leader();
  await lab.context.setOffline(false);
});
