// Changing the picture by hand, from the first screen: with a mouse, with a finger and with the keyboard.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { fingerStroke } from './strokes.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

const LAPTOP = { viewport: { width: 1366, height: 768 } };
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true };

// Each presses at the first point, moves through the others, and lets go.
async function mouse(lab, [first, ...rest]) {
  await lab.page.mouse.move(first.x, first.y);
  await lab.page.mouse.down();
  for (const { x, y } of rest) await lab.page.mouse.move(x, y);
  await lab.page.mouse.up();
}

function finger(lab, points) {
  return points.length > 1 ? fingerStroke(lab.page, points) : lab.page.touchscreen.tap(points[0].x, points[0].y);
}

const between = (a, b, share = 0.5) => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });
const line = (from, to) => [0, 0.25, 0.5, 0.75, 1].map((share) => between(from, to, share));

async function middle(lab, selector) {
  await painted(lab.page);
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  const box = await lab.page.locator(selector).boundingBox();
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

const disc = (lab, id) => middle(lab, `.server[data-key="${id}"] .server-frame`);

// Waits for islands with these numbers of running servers.
const islands = (lab, counts) => lab.page.waitForFunction(
  (wanted) => [...document.querySelectorAll('.island-count')].map((title) => title.textContent[0]).filter(Number).join('|') === wanted,
  counts,
);

const znode = (path) => `.tree-znode[data-key="${path}"]`;
const client = (name) => `.drawing .client[data-key="${name}"]`;
const written = (lab, path, value) => lab.page.locator(znode(path), { hasText: value });

async function assertOnOneIsland(lab, name, server) {
  const places = [await middle(lab, `${client(name)} .client-face`), await disc(lab, server)];
  const grounds = await lab.page.locator('.island-ground').evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON()));
  const holdsBoth = (box) => places.every(({ x, y }) => x > box.left && x < box.right && y > box.top && y < box.bottom);
  assert.ok(grounds.length > 1 && grounds.some(holdsBoth), `client ${name} is on the side of server ${server}`);
}

// Opens a menu and chooses from it with the keyboard alone.
async function choose(lab, selector, ...names) {
  await lab.page.locator(selector).press('Enter');
  for (const name of names) {
    await lab.page.locator('.menu :focus').waitFor();
    await lab.page.locator('.menu').getByRole('button', { name, exact: true }).first().press('Enter');
  }
}

// Free mode, paused while the proposals of a write are in transit.
async function proposing(options) {
  const lab = await fresh(on, { hash: ELECTED, ...options });
  await choose(lab, '.server[data-key="5"]', 'Connect a new client here');
  await lab.key('Escape');
  await choose(lab, client('A'), 'Write');
  await lab.stepUntil('proposals', (servers) => servers[4].logged === '1:2');
  await lab.still();
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  const id = await lab.page.locator('.packet').last().getAttribute('data-key');
  return { lab, message: `.packet[data-key="${id}"]` };
}

async function paused(hash, options) {
  const lab = await fresh(on, { hash, ...options });
  await lab.pause();
  return lab;
}

for (const [press, options] of [[mouse, LAPTOP], [finger, PHONE]]) {
  const firstScreen = () => paused('', options);
  // On the first screen a finger only taps and scrolls.
  const stageForStrokes = () => paused(press === finger ? '#/free' : '', options);

  test(`with a ${press.name}, two presses write a value and one stops the leader`, async () => {
    const lab = await firstScreen();
    await press(lab, [await middle(lab, '.client-face')]);
    const value = await lab.page.locator('.write-form').getByLabel('Value').inputValue();
    await press(lab, [await middle(lab, '.write-form .primary')]);
    await written(lab, '/price', value).waitFor();

    await lab.pause();
    await press(lab, [await middle(lab, '[aria-label="Stop server 5"] .power-face')]);
    await lab.until('server 5 is down', (servers) => servers[4].state === 'down');
    assert.equal(await lab.page.locator('.menu').count(), 0);
  });

  test(`with a ${press.name}, one stroke makes a partition, and servers are dragged between islands`, async () => {
    const lab = await stageForStrokes();
    const [top, bottom] = [between(await disc(lab, 5), await disc(lab, 1)), between(await disc(lab, 4), await disc(lab, 3))];
    await press(lab, line(between(bottom, top, -0.1), between(top, bottom, -0.1)));
    await islands(lab, '2|3');

    await lab.pause();
    await press(lab, line(await disc(lab, 3), await disc(lab, 4)));
    await islands(lab, '3|2');

    await lab.press('End the partition');
    await islands(lab, '5');
    await lab.pause();
    await press(lab, line(await disc(lab, 5), await middle(lab, '.island-count')));
    await islands(lab, '1|4');
    assert.equal(await lab.page.locator('.menu').count(), 0);
  });

  test(`with a ${press.name}, a znode of the stage is written`, async () => {
    const lab = await firstScreen();
    await lab.page.locator(znode('/price')).scrollIntoViewIfNeeded();
    await press(lab, [await middle(lab, znode('/price'))]);
    await lab.page.getByLabel('New value').fill('mine');
    await press(lab, [await middle(lab, '.znode-popover button:text-is("Set")')]);
    await written(lab, '/price', 'mine').waitFor();
  });

  test(`with a ${press.name}, a stroke that begins over the logs cuts nothing`, async () => {
    const lab = await stageForStrokes();
    await press(lab, line(await middle(lab, '.stage-logs'), between(await disc(lab, 5), await disc(lab, 1))));
    await painted(lab.page);
    await islands(lab, '5');
    assert.equal(await lab.page.locator('.link.cut').count(), 0);
  });

  test(`with a ${press.name}, one press follows a message, and the next one offers to drop it`, async () => {
    const { lab, message } = await proposing(options);
    await press(lab, [await middle(lab, `${message} [data-key="sign"]`)]);
    await lab.button('Stop following').first().waitFor();
    assert.equal(await lab.page.locator('.menu').count(), 0);

    // It is moving now.
    await lab.page.locator(message).dispatchEvent('click');
    await press(lab, [await middle(lab, '.menu [aria-label="Drop"]')]);
    await lab.page.locator(message).waitFor({ state: 'detached' });
  });
}

test('with a mouse, a client that waits behind a wall is dragged over, and writes again', async () => {
  const lab = await paused('', LAPTOP);
  await choose(lab, '.server[data-key="1"]', 'Cut it off from the others');
  await lab.page.locator(client('B')).waitFor();
  await written(lab, '/price', /60|95|40|75/).waitFor();
  await lab.pause();
  await assertOnOneIsland(lab, 'A', 1);

  await mouse(lab, line(await middle(lab, `${client('A')} .client-face`), await disc(lab, 3)));
  await lab.page.locator(`${client('A')}[aria-label*="done"]`).waitFor();
  await islands(lab, '4|1');
});

test('with a finger, a client is dragged over a wall in free mode', async () => {
  const lab = await paused('#/free', PHONE);
  await choose(lab, '.server[data-key="1"]', 'Cut it off from the others');
  await lab.pause();
  await assertOnOneIsland(lab, 'A', 5);

  await finger(lab, line(await middle(lab, `${client('A')} .client-face`), await disc(lab, 1)));
  await assertOnOneIsland(lab, 'A', 1);
});

test('a right click opens the menu of a message', async () => {
  const { lab, message } = await proposing();
  const { x, y } = await middle(lab, `${message} [data-key="sign"]`);
  await lab.page.mouse.click(x, y, { button: 'right' });
  await lab.button('Drop').click();
  await lab.page.locator(message).waitFor({ state: 'detached' });
});

test('a client that stands on the side of the minority writes there, and gets too few ACKs', async () => {
  const lab = await fresh(on, { hash: ELECTED });
  await lab.page.locator('.server[data-key="4"]').press('Enter');
  await lab.press('Connect a new client here');
  await lab.stepUntil('a session', () => lab.page.locator('.client-tether').count());
  await lab.cut([4, 5], [1, 2, 3]);

  await lab.page.locator('.drawing .client').press('Enter');
  assert.equal(await lab.page.locator('.write-form select').inputValue(), '4');
  await lab.press('Write');
  await lab.stepUntil('two ACKs', () => lab.page.locator('.quorum [aria-label$="/x=apple has 2 of 3 needed ACKs"]').count());
});

test('the keyboard makes a partition and writes a value', async () => {
  const lab = await fresh(on, { hash: ELECTED });
  for (const [id, choice, counts] of [[5, 'Cut it off from the others', '1|4'], [4, 'Move to server 5', '2|3']]) {
    await lab.page.locator(`.server[data-key="${id}"]`).press('Enter');
    await lab.button(choice).press('Enter');
    await islands(lab, counts);
    await lab.page.locator(`.server[data-key="${id}"]:focus`).waitFor();
  }

  await lab.button('Write a value').press('Enter');
  assert.equal(await lab.page.locator('.write-form select').inputValue(), '4', 'a new client begins on the side of its button');
  await lab.page.locator('.write-form').getByLabel('Value').fill('<b>粗</b>');
  await lab.key('Enter');
  assert.match(await lab.page.locator('.drawing .client').getAttribute('aria-label'), /create \/x <b>粗<\/b>: waiting/);
  assert.equal(await lab.page.locator('.drawing b').count(), 0);
});

test('the keyboard drops a message, cuts its link and stops a server, and the focus comes back', async () => {
  const { lab } = await proposing();
  const link = '.link[data-key="1-5"]';
  await choose(lab, link, /^Actions for/, 'Drop');
  await lab.page.locator(`${link}:focus`).waitFor();

  await choose(lab, link, 'Cut link 1–5');
  await lab.key('Escape');
  await lab.page.locator(`${link}.cut:focus`).waitFor();

  await choose(lab, '.server[data-key="2"]', 'Stop server 2');
  await lab.key('Escape');
  await lab.page.locator('.server[data-key="2"]:focus').waitFor();
  assert.equal((await lab.servers())[1].state, 'down');
});

test('the keyboard creates the first znode without a client, and moves the new client over a wall', async () => {
  const lab = await fresh(on, { hash: ELECTED });
  await choose(lab, '.server[data-key="2"]', 'Show its znodes');
  await lab.page.locator(znode('/')).press('Enter');
  await lab.page.locator('.znode-popover:focus').waitFor();
  await lab.page.getByLabel("Child's name").fill('first');
  await lab.key('Enter');
  await lab.page.locator(`${znode('/')}:focus`).waitFor();
  await lab.stepUntil('the znode', () => lab.page.locator(znode('/first')).count());

  await choose(lab, '.server[data-key="2"]', 'Cut it off from the others');
  await assertOnOneIsland(lab, 'A', 2);
  await choose(lab, client('A'), /^Move to servers/);
  await lab.page.locator(`${client('A')}:focus`).waitFor();
  await assertOnOneIsland(lab, 'A', 5);
});
