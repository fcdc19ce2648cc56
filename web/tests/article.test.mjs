// The article below the first screen: before the program has loaded, by keyboard, on paper, and in both languages.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAccessible } from './accessible.mjs';
import { inTime, newPage, painted } from './page.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

const FIGURES = 12;
const LAPTOP = { width: 1280, height: 720 };
const PHONE = { width: 390, height: 844 };

const figure = (page, name) => page.locator(`[data-figure="${name}"]`);
const caption = (page, name, words) => figure(page, name).locator('.figure-caption', { hasText: words }).waitFor();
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
  assert.match(await figure(page, 'write').locator('.figure-note:visible').textContent(), /proposes a write.*program has loaded/s);

  const chinese = await withoutProgram(context, '', { locale: 'zh-CN' });
  await chinese.getByRole('heading', { name: 'ZooKeeper 是怎样工作的' }).waitFor();

  const plain = await withoutProgram(context, '', { javaScriptEnabled: false });
  assert.ok(await plain.getByRole('heading', { name: 'How ZooKeeper works' }).isVisible());
});

test('the first screen leads to it, and only figures in the window are drawn', async () => {
  const { page } = await fresh(on, { hash: '', viewport: LAPTOP });
  assert.equal(await page.locator('.article svg').count(), 0);

  await page.getByRole('link', { name: 'Read how ZooKeeper works' }).click();
  assert.ok(await isInWindow(page.getByRole('heading', { name: 'How ZooKeeper works', exact: true })));

  await figure(page, 'epochs').scrollIntoViewIfNeeded();
  await figure(page, 'epochs').locator('svg').waitFor();
  await figure(page, 'epochs').getByRole('button', { name: 'Pause the leader' }).click();
  await figure(page, 'epochs').locator('[data-playing]').waitFor();
  const firstScreen = await page.locator('.stage-box').innerHTML();

  await page.locator('[id="/article/your-turn"]').evaluate((section) => section.scrollIntoView());
  await caption(page, 'epochs', 'have begun epoch 2');
  await painted(page, 1000);
  assert.equal(await figure(page, 'epochs').locator('svg, [data-playing]').count(), 0);
  assert.equal(await page.locator('.stage-box').innerHTML(), firstScreen);
});

test('every figure goes through all its positions by keyboard, with reduced motion', async () => {
  const lab = await fresh(on, { hash: '#/article', viewport: PHONE, reducedMotion: 'reduce', colorScheme: 'dark' });
  const { page } = lab;
  const figures = await page.locator('.article figure').all();
  assert.equal(figures.length, FIGURES);

  for (const own of figures) {
    const control = own.locator('.figure-frame :is(button, input, a, [tabindex])');
    await control.focus();
    await own.locator('svg').waitFor();

    const last = await control.getAttribute('max');
    const captions = [await own.locator('.figure-caption').textContent()];
    while (last ? await control.inputValue() !== last : await control.textContent() !== 'Start again') {
      await page.keyboard.press(last ? 'ArrowRight' : 'Space');
      captions.push(await own.locator('.figure-caption').textContent());
    }
    assert.ok(captions.length > 2 && captions.every(Boolean) && new Set(captions).size === captions.length, captions.join('|'));
  }

  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await assertAccessible(lab);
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

  for (const viewport of [{ width: PHONE.height, height: PHONE.width }, PHONE, LAPTOP, { width: 1920, height: 1080 }]) {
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
  await failures.getByText('2 stopped').click();
  await failures.getByRole('button', { name: 'Open in free mode' }).click();

  await lab.until('two stopped servers', (servers) => servers.filter((server) => server.state === 'down').length === 2);
  assert.equal(await lab.page.locator('.app').getAttribute('data-mode'), 'all');
  assert.ok(await lab.page.locator('.article').isHidden());

  await lab.page.goBack();
  await failures.locator('svg').waitFor();
  await caption(lab.page, 'failures', 'Three of five');
});

test('it ends with Your turn, and follows the language of the lab', async () => {
  const lab = await fresh(on, { hash: '#/article/your-turn', viewport: LAPTOP });
  await lab.page.getByRole('link', { name: 'Commit a write' }).click();
  await lab.page.locator('.app[data-centre="one-message"]').waitFor();
  await lab.page.locator('button', { hasText: '中文' }).first().dispatchEvent('click');
  await lab.page.waitForFunction(() => document.documentElement.lang === 'zh-CN');

  await lab.page.goBack();
  const link = lab.page.getByRole('link', { name: '提交一次写入' });
  await link.waitFor();
  assert.ok(await isInWindow(link));
  await figure(lab.page, 'lock').getByRole('button', { name: '让 A 和 B 申请锁' }).click();
  await caption(lab.page, 'lock', 'B 晚了一步');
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
  assert.match(printed[1], /sold to A.*sold to B.*two tickets/);

  await page.emulateMedia({ media: 'print' });
  assert.equal(await page.locator('.article svg:visible').count(), FIGURES);
  assert.equal(await page.locator('.app:visible, .article :is(button, input):visible').count(), 0);
});
