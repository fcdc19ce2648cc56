// The first picture doesn't wait for the Chinese texts, unless it is in Chinese. The help shows the version.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newPage } from './page.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

// A page whose Chinese texts arrive when `release` is called.
async function withLateChinese(context, address) {
  const page = await newPage(on.browser, { serviceWorkers: 'block' });
  context.after(() => page.context().close());
  let release;
  const released = new Promise((done) => {
    release = done;
  });
  await page.route(/zh\.\w+\.txt$/, (route) => released.then(() => route.continue()));

  const asked = page.waitForRequest(/zh\.\w+\.txt$/);
  await page.goto(on.host.url + address, { waitUntil: 'commit' });
  await asked;
  return { page, release };
}

test('a change of the language waits for its texts', async (context) => {
  const { page, release } = await withLateChinese(context, '#/?paused');
  await page.getByRole('button', { name: 'Menu', exact: true }).click();
  await page.getByRole('button', { name: '中文' }).click();
  assert.equal(await page.locator('html').getAttribute('lang'), 'en');

  release();
  await page.getByRole('button', { name: '课程', exact: true }).waitFor();
});

test('a page in Chinese never shows English in its place', async (context) => {
  const { page, release } = await withLateChinese(context, '?lang=zh#/?paused');
  assert.equal(await page.locator('.head').count(), 0);

  release();
  await page.getByRole('button', { name: '课程', exact: true }).waitFor();
});

test('the help shows the version', async () => {
  const { page } = await fresh(on, { hash: '#/?paused' });
  await page.keyboard.press('?');
  assert.match(await page.getByRole('dialog').textContent(), /Zebu \d+\.\d+\.\d+( \([0-9a-f]{8,}\))?$/);
});
