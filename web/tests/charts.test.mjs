// The run of a deployment: its chart, and the reason why writes fail.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();
const hash = '#/run/one-site?seed=1&pause=server:3,after:3000,for:8000';

test('a click or a key on the chart goes to that moment, and the totals stay', async () => {
  const lab = await fresh(on, { hash });
  const { page } = lab;
  const totals = () => page.locator('.chart-totals').allTextContents();
  const seconds = async () => Number.parseFloat(await page.locator('.run-position').textContent());
  const whole = await totals();
  assert.match(whole[0], /^(7\.9|8\.\d) s without writes/);

  const outage = await page.locator('[data-series=writes] .chart-alarm').boundingBox();
  await page.mouse.click(outage.x + outage.width / 2, outage.y + outage.height / 2);
  assert.equal(Math.round(await seconds()), 7);
  assert.match(await lab.text('caption'), /still wait for server 3/);
  assert.equal(await page.locator('.server.is-obstacle').getAttribute('data-key'), '3');

  const slider = page.getByRole('slider', { name: 'Effects on the clients over time' });
  for (const key of ['Home', 'ArrowRight', 'ArrowRight', 'ArrowRight', 'ArrowLeft']) await slider.press(key);
  assert.equal(Math.round(await seconds()), 2);
  assert.equal(await page.locator('.server.is-obstacle').count(), 0);
  assert.deepEqual(await totals(), whole);
});
