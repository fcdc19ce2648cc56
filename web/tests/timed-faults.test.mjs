// Faults with a size and a duration.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

test('a slow disk has the typed size, and ends by itself', async () => {
  const lab = await fresh(on, { hash: ELECTED });
  await lab.panel('faults');
  const pane = lab.page.locator('.timed-pane');
  await pane.getByLabel('Where', { exact: true }).selectOption('Server 2');
  await pane.getByLabel('What happens', { exact: true }).selectOption('Slow disk');
  await pane.getByLabel('Added to each sync').fill('3900');
  await pane.getByLabel('Lasts').fill('-1');
  await lab.press('Add fault');
  assert.equal(await pane.locator('li').count(), 0);

  await pane.getByLabel('Lasts').fill('2.5');
  await lab.press('Add fault');
  await pane.getByText('Disk syncs of server 2 take 3.9 s longer').waitFor();
  await lab.press('Skip 10 s');
  await pane.locator('li').waitFor({ state: 'detached' });
});

test('a link between sites is cut during playback, and a reload keeps the fault', async () => {
  const lab = await fresh(on, { hash: '#/run/two-sites' });
  await lab.panel('faults');
  const pane = lab.page.locator('.timed-pane');
  await pane.getByLabel('Begins in').fill('600');
  await pane.getByLabel('What happens', { exact: true }).selectOption('Cut link');
  await pane.getByLabel('Where', { exact: true }).selectOption('Site B');
  await painted(lab.page, 300);
  await lab.press('Add fault');
  await lab.page.waitForURL(/#\/r\//);

  await lab.page.reload();
  await pane.getByText('The link between site B and site A is cut').waitFor();
  await lab.arrived();
  await pane.getByRole('button', { name: 'Cancel' }).click();
  await pane.locator('li').waitFor({ state: 'detached' });

  await lab.tools();
  const back = lab.page.getByRole('link', { name: 'Edit deployment' });
  assert.equal(await back.getAttribute('href'), '#/explore/two-sites');
});
