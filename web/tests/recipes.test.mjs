// Clients' recipes and faults by the buttons of the page: who holds a lock, who waits, and what freezing does to it.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Lab, launch, serveDist } from './page.mjs';
import { closeAll } from './suite.mjs';

let host;
let browser;
let lab;

before(async () => {
  host = await serveDist();
  browser = await launch();
  lab = await Lab.open(browser, host.url, { synchronous: true });
  await lab.panel('clients');
  await lab.hurry();
  await lab.leader();
});

after(() => closeAll({ host, browser }));

// Starts a recipe on a new client by the form.
async function run(kind, line) {
  const form = lab.page.locator('.recipe-form');
  await form.evaluate((details) => (details.open = true));
  const fresh = await lab.page.locator('.recipe-form select').first().locator('option').last().getAttribute('value');
  await lab.page.locator('.recipe-form select').first().selectOption(fresh, { force: true });
  await lab.page.getByTestId('recipe-kind').selectOption(kind, { force: true });
  await lab.page.getByTestId('recipe-line').fill(line, { force: true });
  await form.locator('button[type=submit]').dispatchEvent('click');
}

async function stands(client, state) {
  await lab.page.locator(`[data-testid="recipe-${client}"][data-state="${state}"]`).waitFor({ state: 'attached' });
}

test('a lock passes from one client to the next, and a paused holder loses it', async () => {
  await run('queue-lock', '/locks');
  await stands('A', 'holding');
  await run('queue-lock', '/locks');
  await stands('B', 'waiting');
  await lab.page.getByTestId('recipe-B').filter({ hasText: /waits for lock-/ }).waitFor({ state: 'attached' });
  // On the stage too it is seen who has it.
  assert.deepEqual(await lab.page.locator('.client.holds .client-name').allTextContents(), ['A']);
  assert.match(await lab.page.locator('.client.holds').getAttribute('aria-label'), /current holder/);
  await lab.press('Pause client A');
  await stands('B', 'holding');
  await stands('A', 'holding');
  await lab.press('Resume client A');
  await stands('A', 'waiting');
  await lab.press('B: stop exclusive lock (queue)');
  await stands('A', 'holding');
});

test('a client that is cut off is unsure, and is sure again when it is back', async () => {
  // In steps, since the client is unsure only until its session may have expired.
  await lab.pause();
  await lab.press('Cut client A off');
  await lab.stepUntil('A is unsure', () => lab.page.locator('[data-testid="recipe-A"][data-state="unsure"]').count());
  await lab.press('Reconnect client A');
  await lab.play();
  await stands('A', 'holding');
});

test('a mistyped recipe is refused and leaves no client behind', async () => {
  const before = await lab.page.locator('[data-client]').count();
  await run('lock', 'nonsense');
  await lab.page.getByText('This is not a path', { exact: false }).first().waitFor({ state: 'attached' });
  assert.equal(await lab.page.locator('[data-client]').count(), before);
});
