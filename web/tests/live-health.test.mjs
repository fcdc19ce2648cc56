// Health in a lab that starts after the fault. `test_live_health.py` has more stories, without a page.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ensemble } from './ensemble.mjs';
import { eventually, zebuLab } from './real.mjs';
import { fresh, suite } from './suite.mjs';
import { shows } from './truth.mjs';

const on = suite();
const IDS = [11, 22, 33];

async function tones(lab) {
  const read = (cards) => cards.map((card) => [card.dataset.key, card.dataset.tone]);
  return Object.fromEntries(await lab.page.locator('.health-cards > li').evaluateAll(read));
}

test('a late lab names the servers that have crashed, at either port, also if none is left', async (context) => {
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' });
  await Promise.all([real.kill(11), real.kill(22)]);
  await eventually('the loss of the quorum', async () => !(await real.srvr(33)).Mode);

  let lab;
  for (const address of [real.admin, real.client]) {
    lab = await fresh(on, { address: (await zebuLab(context, '-s', IDS.map(address).join())).address });
    await shows(lab, '.health-headline[data-tone="bad"]', /^Writes fail.* Servers 11 and 22 are down\.$/);
    assert.deepEqual(await tones(lab), { 11: 'bad', 22: 'bad', 33: 'weak' });
    assert.equal(await lab.page.locator('.health-stop').count(), 0);
    await lab.view('applications');
    await shows(lab, '[data-testid="applications"] .live-gap', /servers? 11/);
    assert.doesNotMatch(await lab.text('applications'), /An address is missing/);
    await lab.page.goto('about:blank');
  }

  await real.kill(33);
  // `fresh` waits for a server with an id, and this lab has none.
  await lab.page.goto((await zebuLab(context, '-s', real.clients)).address);
  await shows(lab, '.health-headline[data-tone="bad"]', `${real.client(33)} are down.`);
  assert.deepEqual(await tones(lab), Object.fromEntries(IDS.map((id) => [real.client(id), 'bad'])));

  for (const id of IDS) real.start(id);
  await shows(lab, '.health-headline[data-tone="good"]', 'The ensemble survives 1 more failure.');
  assert.deepEqual(await tones(lab), { 11: 'good', 22: 'good', 33: 'good' });
  await lab.page.goto('about:blank');
});

test('sampled followers have no lag after an election without writes', async (context) => {
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' });
  const lab = await fresh(on, { address: (await zebuLab(context, '-s', real.clients)).address });
  for (const id of IDS) await shows(lab, `.health-cards > li[data-key="${id}"]`, /1:0\s*Lag\s*0/);
  await lab.page.goto('about:blank');
});
