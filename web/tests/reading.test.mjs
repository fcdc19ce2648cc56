// Reading comes first: scrolling over the first screen or a figure scrolls the page, and changes no run.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { fingerStroke, line, penStroke } from './strokes.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

const LAPTOP = { width: 1280, height: 720 };
const PHONE = { width: 390, height: 844 };
const SMALL_PHONE = { width: 360, height: 640 };
const SIDEWAYS = { width: 844, height: 390 };

// Pixels. From most places this crosses a link, or takes a server out of its ring.
const DISTANCE = 130;

const PARTS = [
  '.head',
  '.welcome-sentence',
  '.island-count',
  '.server[data-key="1"] .server-frame',
  '.link[data-key="3-4"] .link-line',
  '.client-face',
  '.packet [data-key="sign"]',
  '.invitation .suggestion',
  '.invitation .round',
  '.invitation .way-on',
];

// The small phone has no room for these.
const FURTHER_PARTS = ['[aria-label="Stop server 3"] .power-face', '.stage-logs', '.tree-znode[data-key="/price"]'];

const upwards = (at) => line(at, { x: at.x + 20, y: at.y - DISTANCE }, 4);

async function wheel(page, at, turns) {
  await page.mouse.move(at.x, at.y);
  for (const [x, y] of turns) await page.mouse.wheel(x, y);
}

const SCROLLS = {
  'a finger': (page, at) => fingerStroke(page, upwards(at)),
  'a wheel': (page, at) => wheel(page, at, [[0, DISTANCE]]),
  'a trackpad': (page, at) => wheel(page, at, [[1, 10], [2, 40], [0, DISTANCE - 50]]),
};

// The system decides whether these scroll too. Chromium on Linux doesn't scroll with a pen.
const OTHER_STROKES = {
  'a finger that slips sideways': (page, at) => fingerStroke(page, [at, { x: at.x + 25, y: at.y }, ...upwards({ x: at.x + 50, y: at.y })]),
  'a pen': (page, at) => penStroke(page, upwards(at)),
};

const scrolled = (page) => page.evaluate(() => scrollY);

async function settled(page) {
  await painted(page);
  await page.locator('[data-moving]').first().waitFor({ state: 'detached' });
}

async function middle(locator) {
  const box = await locator.boundingBox();
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

async function scrollOver(page, locator, scroll, what) {
  const before = await scrolled(page);
  await scroll(page, await middle(locator));
  // The browser takes the first pixels of a stroke to tell it from a tap.
  await page.waitForFunction((least) => scrollY > least, before + DISTANCE / 2).catch((cause) => {
    throw new Error(`${what} doesn't scroll the page`, { cause });
  });
}

async function returnToTop(page) {
  do {
    await page.evaluate(() => scrollTo(0, 0));
    await settled(page);
  } while (await scrolled(page) > 0);
}

// Paused while a message is in transit, so that only the visitor can change anything.
async function firstScreen(viewport) {
  const lab = await fresh(on, { hash: '', viewport, hasTouch: true });
  await lab.page.waitForFunction(() => {
    if (!document.querySelector('.packet:not([style]) [data-key="sign"]')) return false;
    document.querySelector('.invitation [aria-label="Pause"]').click();
    return true;
  });
  await lab.still();
  await settled(lab.page);
  return lab;
}

// The markup has the picture, the open menus, and the digest of the run.
async function assertOnlyScrolls(page, selector, strokes = OTHER_STROKES) {
  const part = page.locator(selector).first();
  const markup = () => page.locator('.app').innerHTML();
  await settled(page);
  const before = await markup();

  for (const [input, move] of Object.entries({ ...SCROLLS, ...strokes })) {
    const what = `${input} over ${selector}`;
    if (input in SCROLLS) await scrollOver(page, part, move, what);
    else await move(page, await middle(part));

    await returnToTop(page);
    assert.ok(await markup() === before, `${what} has changed the first screen`);
  }
}

async function tap(page, selector) {
  await settled(page);
  const { x, y } = await middle(page.locator(selector));
  await page.touchscreen.tap(x, y);
}

for (const viewport of [PHONE, SMALL_PHONE, SIDEWAYS]) {
  const size = `${viewport.width}×${viewport.height}`;

  test(`at ${size}, scrolling over any part of the first screen changes nothing`, async () => {
    const { page } = await firstScreen(viewport);
    for (const selector of viewport === SMALL_PHONE ? PARTS : [...PARTS, ...FURTHER_PARTS]) await assertOnlyScrolls(page, selector);
  });

  test(`at ${size}, taps cut a link, cut a server off, and lead to the article`, async () => {
    const lab = await firstScreen(viewport);
    const { page } = lab;
    assert.match(await page.locator('.welcome-foot').textContent(), /Tap a link to cut it/);
    for (const control of await page.locator('.welcome-foot :is(a, button):visible').all()) {
      const { y, height } = await control.boundingBox();
      assert.ok(y + height <= viewport.height, `"${await control.textContent()}" is in the window`);
    }

    await tap(page, '.link[data-key="3-4"] .link-line');
    await lab.button('Cut link 3–4').tap();
    await page.locator('.link[data-key="3-4"].cut').waitFor({ state: 'attached' });
    await page.locator('.menu-title button').tap();
    await lab.pause();

    await tap(page, '.server[data-key="2"] .server-frame');
    await lab.button('Cut it off from the others').tap();
    await page.locator('.island-count').nth(1).waitFor();

    await page.locator('.invitation .way-on').tap();
    await page.waitForFunction(() => Math.abs(document.querySelector('.article').getBoundingClientRect().top) < 2);
  });

  test(`at ${size}, scrolling over a figure leaves it as it is`, async () => {
    const { page } = await fresh(on, { hash: '#/article', viewport, hasTouch: true });
    const figures = await page.locator('figure[data-figure]').all();
    assert.ok(figures.length > 0);

    for (const figure of figures) {
      const frame = figure.locator('.figure-frame');
      const caption = figure.locator('.figure-caption', { hasText: /\S/ });
      const centre = () => frame.evaluate((element) => element.scrollIntoView({ block: 'center' }));
      await centre();
      const before = await caption.textContent();

      for (const input of ['a finger', 'a wheel']) {
        const what = `${input} over the figure ${await figure.getAttribute('data-figure')}`;
        await centre();
        await painted(page);
        await scrollOver(page, frame, SCROLLS[input], what);
        await painted(page);
        assert.equal(await caption.textContent(), before, what);
      }
    }
  });
}

test('scrolling over what a tap opens on the first screen changes nothing', async () => {
  const lab = await firstScreen(PHONE);
  const { page } = lab;

  for (const [opener, opened] of [['.client-face', '.write-form'], ['.tree-znode[data-key="/price"]', '.znode-popover']]) {
    await tap(page, opener);
    await assertOnlyScrolls(page, opened);
    await lab.key('Escape');
  }

  await page.locator('.stage-logs .part-title').tap();
  await assertOnlyScrolls(page, '.stage-box');
  await page.locator('.way-back').tap();

  // Sideways strokes move a zoomed tree.
  await page.locator('.stage-znodes .part-title').tap();
  await assertOnlyScrolls(page, '.tree-surface', {});
  await lab.button('Zoom in').tap();
  await assertOnlyScrolls(page, '.tree-surface.is-zoomed', {});
});

const topOf = (locator) => locator.evaluate((element) => element.getBoundingClientRect().top);

for (const viewport of [LAPTOP, PHONE]) {
  test(`at ${viewport.width}×${viewport.height}, Back returns to the link that was followed`, async () => {
    const { page } = await fresh(on, { hash: '#/article/write', viewport });
    const section = page.locator('[id="/article/write"]');
    const elsewhere = page.locator('[data-without-article] .app, .dialog.course');
    const links = [
      ...await section.locator('dl a[href^="#"]:visible').all(),
      section.locator('.figure-open').first(),
      page.locator('.article a[href^="#/course"]:visible').last(),
    ];

    for (const link of links) {
      await link.evaluate((element) => element.scrollIntoView({ block: 'center' }));
      await painted(page);
      const before = await topOf(link);
      await link.click();
      await elsewhere.waitFor();

      await page.goBack();
      await elsewhere.waitFor({ state: 'detached' });
      await painted(page);
      const moved = await topOf(link) - before;
      assert.ok(Math.abs(moved) < 3, `"${await link.textContent()}" has moved by ${moved} pixels`);
    }
  });
}

test('a mistyped section opens the article at its beginning', async () => {
  for (const hash of ['#/article/epoch', '', '#/s/leader-crash']) {
    const { page } = await fresh(on, { hash, viewport: LAPTOP });
    await page.evaluate(() => { location.hash = '#/article/epoch'; });
    await page.locator('.article').waitFor();
    await painted(page);
    assert.ok(Math.abs(await topOf(page.locator('.article'))) < 2, `from "${hash}"`);
  }
});

test("on a phone with the browser's bars, a puzzle's buttons are above the timeline", async () => {
  const lab = await fresh(on, { hash: '#/s/exercise-leader-steps-down?run=end', viewport: { width: 390, height: 750 }, hasTouch: true });
  const { y, height } = await lab.button('Try again').boundingBox();
  assert.ok(y + height <= await topOf(lab.page.locator('.app > footer')));
});
