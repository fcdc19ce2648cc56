// The article below the first screen: before the program has loaded, by keyboard, on paper, and in both languages.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAccessible } from './accessible.mjs';
import { inTime, newPage, painted } from './page.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

const FIGURES = 13;
const LAPTOP = { width: 1280, height: 720 };
const PHONE = { width: 390, height: 844 };
const SMALL_PHONE = { width: 360, height: 640 };
const SIDEWAYS = { width: 844, height: 390 };

// Stands for the switch of a figure's rule.
const RULE = 'the switch';

const figure = (page, name) => page.locator(`[data-figure="${name}"]`);
const caption = (page, name, words) => figure(page, name).locator('.figure-caption', { hasText: words }).waitFor();
const button = (page, name, label) => figure(page, name).getByRole('button', { name: label, exact: true });
const isInWindow = (locator) => locator.evaluate((element) => {
  const { top, bottom } = element.getBoundingClientRect();
  return bottom > 0 && top < innerHeight;
});

async function withoutProgram(context, address, options) {
  const page = await newPage(on.browser, { serviceWorkers: 'block', viewport: LAPTOP, ...options });
  context.after(() => page.context().close());
  await page.route(/\.wasm$/, (route) => route.abort());
  await page.goto(on.host.url + address);
  return page;
}

// Returns how many windows the page has scrolled when it stands still again. Chromium ignores a key that comes between
// the last frame of a scroll and its end, on any page.
async function scrollWith(lab, key) {
  await lab.page.evaluate(() => {
    window.scrolled = new Promise((done) => addEventListener('scrollend', () => done(scrollY / innerHeight), { once: true }));
  });
  await lab.key(key);
  return inTime(`the scroll by ${key}`, lab.page.evaluate(() => window.scrolled));
}

test('without the program, the text is there, with a note for each figure', async (context) => {
  const page = await withoutProgram(context, '#/article/epochs');
  await page.getByText('The lab could not start.').waitFor();

  assert.ok(await isInWindow(page.getByRole('heading', { name: 'Epochs shut out an old leader' })));
  assert.equal(await page.locator('.figure-note:visible').count(), FIGURES);
  assert.match(await figure(page, 'write').locator('.figure-note:visible').textContent(), /only copy of a write.*program has loaded/s);

  const chinese = await withoutProgram(context, '', { locale: 'zh-CN' });
  await chinese.getByRole('heading', { name: 'ZooKeeper 是怎样工作的' }).waitFor();

  const plain = await withoutProgram(context, '', { javaScriptEnabled: false });
  assert.ok(await plain.getByRole('heading', { name: 'How ZooKeeper works' }).isVisible());
});

test('the first screen leads to it, and only figures in the window move', async () => {
  const { page } = await fresh(on, { hash: '', viewport: LAPTOP });
  assert.equal(await page.locator('.article svg').count(), 0);

  await page.getByRole('link', { name: 'Read how ZooKeeper works' }).click();
  assert.ok(await isInWindow(page.getByRole('heading', { name: 'How ZooKeeper works', exact: true })));

  await figure(page, 'epochs').scrollIntoViewIfNeeded();
  await figure(page, 'epochs').locator('svg').waitFor();
  await button(page, 'epochs', 'Wake server 3').click();
  await figure(page, 'epochs').locator('[data-playing]').waitFor();
  await page.locator('.stage-box [data-moving]').waitFor({ state: 'detached' });
  const firstScreen = await page.locator('.stage-box').innerHTML();

  await page.locator('[id="/article/your-turn"]').evaluate((section) => section.scrollIntoView());
  await painted(page, 1000);
  assert.equal(await figure(page, 'epochs').locator('[data-playing]').count(), 0);
  assert.equal(await page.locator('.stage-box').innerHTML(), firstScreen);

  await figure(page, 'epochs').scrollIntoViewIfNeeded();
  await caption(page, 'epochs', 'found no follower');
});

// The moves that reach each goal, or that show why it can't be reached.
const WAYS = {
  'one-server': ['Reached', 'Stop server 1', 'B buys'],
  'two-copies': ['Reached', 'Cut the cable between 1 and 2', 'A buys', 'B buys'],
  majority: ['Prevented', 'Cut the cable between 1 and 2', 'A buys', 'B buys'],
  write: ['Reached', RULE, 'A writes', 'Cut the cable between 1 and 3', 'Cut the cable between 2 and 3', 'A writes', 'Let time pass'],
  disks: ['Reached', RULE, 'A writes', 'Cut all power'],
  failures: ['Reached', 'A writes', 'Stop server 1', 'Stop server 3', 'Stop server 5', 'A writes'],
  election: ['Prevented', 'Stop server 3', 'Start server 2'],
  epochs: ['Reached', RULE, 'Pause server 2', 'Wake server 3'],
  'partition-1': ['Reached', 'Move server 2 across the wall', 'Move server 3 across the wall', 'A writes', 'B writes'],
  'catching-up': ['Reached', 'Start server 1', 'Start server 2', 'Start server 3'],
  watch: ['Reached', 'B writes', 'B writes', 'A reads'],
  lock: ['Reached', 'A locks', 'B locks', 'Crash A', 'Let time pass'],
  'paused-owner': ['Reached', RULE, 'Pause A', 'Let time pass', 'B saves', 'Wake A', 'A saves'],
};

const control = (page, name, label) => (label === RULE ? figure(page, name).getByRole('switch') : button(page, name, label));

// Uses nothing but the Tab key, forwards or backwards.
async function tabTo(page, target) {
  for (let presses = 0; presses < 100; presses += 1) {
    const side = await target.evaluateAll(([own]) => own && document.activeElement.compareDocumentPosition(own));
    if (side === 0) return;
    await page.keyboard.press(side & 2 ? 'Shift+Tab' : 'Tab');
    // A figure gets its buttons when it has come into the window.
    if (await page.locator('.figure-picture[tabindex="0"]:focus').count()) await page.locator('.figure-picture:focus svg').waitFor();
  }
  assert.fail(`the Tab key doesn't reach ${target}`);
}

test('every figure is played by keyboard, with reduced motion', async () => {
  const lab = await fresh(on, { hash: '#/article', viewport: PHONE, reducedMotion: 'reduce', colorScheme: 'dark' });
  const { page } = lab;
  assert.equal(await page.locator('.article figure').count(), Object.keys(WAYS).length);
  await page.locator('.article h2 a').first().focus();

  for (const [name, [progress, ...labels]] of Object.entries(WAYS)) {
    for (const label of labels) {
      await tabTo(page, control(page, name, label));
      await page.keyboard.press('Space');
      assert.equal(await figure(page, name).locator('[data-playing]').count(), 0);
    }
    assert.match(await figure(page, name).getByRole('status').textContent(), new RegExp(progress), name);
  }

  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await assertAccessible(lab);
});

// Runs in the page. Names what doesn't fit.
function misfits(frame) {
  const box = (selector) => frame.querySelector(selector).getBoundingClientRect();
  const [picture, words, foot] = ['.figure-picture', '.figure-words', '.figure-foot'].map(box);
  const smallest = Math.min(...[...frame.querySelectorAll('svg text')].filter((text) => text.textContent).map((text) => text.getAttribute('font-size')));
  return [
    frame.offsetHeight > innerHeight && 'the frame',
    (words.top < picture.bottom - 4 || words.bottom > foot.top + 4) && 'the caption',
    smallest < 12 && `type of ${smallest} px`,
  ].filter(Boolean);
}

for (const viewport of [PHONE, SMALL_PHONE, SIDEWAYS, LAPTOP]) {
  test(`every figure fits ${viewport.width}×${viewport.height}, and is played by touch`, async () => {
    const { page } = await fresh(on, { hash: '#/article', viewport, hasTouch: true, reducedMotion: 'reduce' });
    for (const [name, [progress, ...labels]] of Object.entries(WAYS)) {
      await figure(page, name).scrollIntoViewIfNeeded();
      for (const label of labels) {
        await control(page, name, label).tap();
        assert.deepEqual(await figure(page, name).locator('.figure-frame').evaluate(misfits), [], `${name} after ${label}`);
      }
      assert.match(await figure(page, name).getByRole('status').textContent(), new RegExp(progress), name);
    }
  });
}

test('Show me plays by itself, and the reader can take over or start again', async () => {
  const { page } = await fresh(on, { hash: '#/article/figure-two-copies', viewport: LAPTOP });
  await button(page, 'two-copies', 'Show me').click();
  await caption(page, 'two-copies', 'The other knows nothing');

  await button(page, 'two-copies', 'B buys').click();
  await button(page, 'two-copies', 'Show me').waitFor();
  await figure(page, 'two-copies').getByRole('status').getByText('Reached').waitFor();

  await button(page, 'two-copies', 'Start again').click();
  await caption(page, 'two-copies', 'The seat is free');
});

test('Show me waits while its figure is scrolled away, and then goes on', async () => {
  const { page } = await fresh(on, { hash: '#/article/figure-two-copies', viewport: LAPTOP });
  await button(page, 'two-copies', 'Show me').click();
  await figure(page, 'epochs').scrollIntoViewIfNeeded();
  await figure(page, 'two-copies').locator('.figure-frame:not([data-playing])').waitFor();

  await figure(page, 'two-copies').scrollIntoViewIfNeeded();
  await caption(page, 'two-copies', 'each have a ticket');
});

test('keys scroll the article, and leave the first screen alone', async () => {
  const lab = await fresh(on, { hash: '', viewport: LAPTOP });
  assert.ok(await scrollWith(lab, 'PageDown') > 0.7);

  await lab.key('k');
  assert.ok(await scrollWith(lab, 'Space') > 1.4);
  assert.ok((await lab.servers()).every((server) => server.state !== 'down'));
  await assertAccessible(lab);
});

test('turning a phone, a larger window and printing keep the place', async () => {
  const { page } = await fresh(on, { hash: '#/article/figure-epochs', viewport: PHONE });
  await figure(page, 'epochs').locator('svg').waitFor();

  for (const viewport of [SIDEWAYS, PHONE, LAPTOP, { width: 1920, height: 1080 }]) {
    await page.setViewportSize(viewport);
    await painted(page, 300);
    assert.ok(await isInWindow(figure(page, 'epochs')), `at ${viewport.width} pixels`);
  }

  await page.pdf();
  await painted(page, 300);
  assert.ok(await isInWindow(figure(page, 'epochs')));
});

test('a figure opens in free mode, and Back returns to it', async () => {
  const lab = await fresh(on, { hash: '#/article/figure-failures', viewport: LAPTOP });
  const failures = figure(lab.page, 'failures');
  await button(lab.page, 'failures', 'Stop server 2').click();
  await button(lab.page, 'failures', 'Stop server 5').click();
  await failures.getByRole('button', { name: 'Open in free mode' }).click();

  await lab.until('two stopped servers', (servers) => servers.filter((server) => server.state === 'down').length === 2);
  assert.equal(await lab.page.locator('.app').getAttribute('data-mode'), 'all');
  assert.ok(await lab.page.locator('.article').isHidden());

  await lab.page.goBack();
  await failures.locator('svg').waitFor();
  await caption(lab.page, 'failures', '3 of 5 servers run');
});

test('a section ends with its exercise, and the article follows the language of the lab', async () => {
  const lab = await fresh(on, { hash: '#/article/write', viewport: LAPTOP });
  const section = lab.page.locator('[id="/article/write"]');
  await section.getByRole('link', { name: 'A write', exact: true }).click();
  await lab.page.locator('.app[data-centre="one-message"]').waitFor();
  await lab.page.locator('button', { hasText: '中文' }).first().dispatchEvent('click');
  await lab.page.waitForFunction(() => document.documentElement.lang === 'zh-CN');

  await lab.page.goBack();
  await section.getByRole('link', { name: '写入', exact: true }).waitFor();
  assert.ok(await isInWindow(section));

  await figure(lab.page, 'lock').scrollIntoViewIfNeeded();
  await button(lab.page, 'lock', 'A 加锁').click();
  await caption(lab.page, 'lock', '拿到了锁');
});

test('on paper, every figure shows how it ends', async () => {
  const { page } = await fresh(on, { hash: '', viewport: LAPTOP });
  // The browser prints what is there when the event is over.
  await page.evaluate(() => addEventListener('beforeprint', () => {
    window.printed = [...document.querySelectorAll('.figure-on-paper')].map((own) => own.textContent);
  }));
  await page.pdf();
  await page.pdf();

  const printed = await page.evaluate(() => window.printed);
  assert.equal(printed.length, FIGURES);
  assert.match(printed[1], /sold to A.*sold to B.*each have a ticket/);

  assert.match(printed[3], /the only copy.*With the rule off/);

  await page.emulateMedia({ media: 'print' });
  assert.equal(await page.locator('.article svg:visible').count(), FIGURES);
  assert.equal(await page.locator('.app:visible, .article :is(button, input):visible').count(), 0);
});
