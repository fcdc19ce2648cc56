// Changing the picture by hand, from the first screen: with a mouse, with a finger and with the keyboard.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

// Each presses at the first point, moves through the others, and lets go.
async function mouse(lab, [first, ...rest]) {
  await lab.page.mouse.move(first.x, first.y);
  await lab.page.mouse.down();
  for (const { x, y } of rest) await lab.page.mouse.move(x, y);
  await lab.page.mouse.up();
}

async function finger(lab, [first, ...rest]) {
  if (!rest.length) return lab.page.touchscreen.tap(first.x, first.y);
  const devtools = await lab.context.newCDPSession(lab.page);
  const touch = (type, ...touchPoints) => devtools.send('Input.dispatchTouchEvent', { type, touchPoints });
  await touch('touchStart', first);
  for (const point of rest) await touch('touchMove', point);
  await touch('touchEnd');
}

const between = (a, b, share = 0.5) => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });
const line = (from, to) => [0, 0.25, 0.5, 0.75, 1].map((share) => between(from, to, share));

async function middle(lab, selector) {
  await painted(lab.page);
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  const box = await lab.page.locator(selector).boundingBox();
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

const card = (lab, id) => middle(lab, `.server[data-key="${id}"] .server-frame`);

// Waits for islands with these numbers of running servers.
const islands = (lab, counts) => lab.page.waitForFunction(
  (wanted) => [...document.querySelectorAll('.island-count')].map((title) => title.textContent[0]).join('|') === wanted,
  counts,
);

for (const [press, options] of [[mouse, { viewport: { width: 1366, height: 768 } }], [finger, { viewport: { width: 390, height: 844 }, hasTouch: true }]]) {
  const firstScreen = async () => {
    const lab = await fresh(on, { hash: '', ...options });
    await lab.pause();
    return lab;
  };

  test(`with a ${press.name}, two presses write a value and one stops the leader`, async () => {
    const lab = await firstScreen();
    await press(lab, [await middle(lab, '.client-face')]);
    await press(lab, [await middle(lab, '.write-form .primary')]);
    await lab.page.locator('.server', { hasText: 'apple' }).nth(4).waitFor();

    await lab.pause();
    await press(lab, [await middle(lab, '[aria-label="Stop server 5"] .power-face')]);
    await lab.until('server 5 is down', (servers) => servers[4].state === 'down');
    assert.equal(await lab.page.locator('.menu').count(), 0);
  });

  test(`with a ${press.name}, one stroke makes a partition, and servers are dragged between islands`, async () => {
    const lab = await firstScreen();
    const [top, bottom] = [between(await card(lab, 5), await card(lab, 1)), between(await card(lab, 4), await card(lab, 3))];
    await press(lab, line(between(bottom, top, -0.1), between(top, bottom, -0.1)));
    await islands(lab, '2|3');

    await lab.pause();
    await press(lab, line(await card(lab, 3), await card(lab, 4)));
    await islands(lab, '3|2');

    await lab.press('End the partition');
    await islands(lab, '5');
    await lab.pause();
    await press(lab, line(await card(lab, 5), await middle(lab, '.island-count')));
    await islands(lab, '1|4');
    assert.equal(await lab.page.locator('.menu').count(), 0);
  });
}

test('a client that stands on the side of the minority writes there, and gets too few ACKs', async () => {
  const lab = await fresh(on, { hash: ELECTED });
  await lab.page.locator('.server[data-key="4"]').press('Enter');
  await lab.press('Connect a new client here');
  await lab.stepUntil('a session', () => lab.page.locator('.client-tether').count());
  await lab.cut([4, 5], [1, 2, 3]);

  await lab.page.locator('.drawing .client').press('Enter');
  assert.equal(await lab.page.locator('.write-form select').inputValue(), '4');
  await lab.press('Write');
  await lab.stepUntil('two ACKs', () => lab.page.locator('.quorum [aria-label="/x=apple has 2 of 3 needed ACKs"]').count());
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
  await lab.page.locator('.write-form').getByLabel('Value').fill('<b>粗</b>');
  await lab.key('Enter');
  assert.match(await lab.page.locator('.drawing .client').getAttribute('aria-label'), /create \/x <b>粗<\/b>: waiting/);
  assert.equal(await lab.page.locator('.drawing b').count(), 0);
});
