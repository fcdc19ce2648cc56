// Every scenario that the page lists is played through to its end. Its run is the native one, event by event, so
// what it asserts holds here too.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();

const file = (name) => new URL(`../../static/scenarios/${name}.json`, import.meta.url);
// Each line of the golden file: a scenario and the digest of its trace, as the native test run writes it.
const golden = readFileSync(new URL('../../core/tests/golden/scenarios.txt', import.meta.url), 'utf8');
const digests = new Map(golden.trim().split('\n').map((line) => line.split(/\s+/)));

test('every scenario file is listed or found by its title, and has a native digest', async () => {
  const files = readdirSync(new URL('../../static/scenarios/', import.meta.url)).filter((name) => /^[^.].*\.json$/.test(name));
  const lab = await fresh(on, { hash: '#/?paused' });
  await lab.press('Course');
  const listed = [];
  const chapters = await lab.page.locator('[data-chapter]').evaluateAll((all) => all.map((one) => one.dataset.chapter));
  for (const part of [...chapters, 'more']) {
    await lab.go(`#/course/${part}`);
    listed.push(...await lab.page.locator('[data-scenario]').evaluateAll((all) => all.map((one) => one.dataset.scenario)));
  }
  const names = files.map((name) => name.replace('.json', ''));
  for (const name of names.filter((one) => !listed.includes(one))) {
    await lab.go(`#/course?q=${encodeURIComponent(JSON.parse(readFileSync(file(name), 'utf8')).title.en)}`);
    await lab.page.locator(`[data-scenario="${name}"]`).waitFor();
    listed.push(name);
  }
  assert.deepEqual([...listed].sort(), names.sort());
  assert.deepEqual([...digests.keys()].sort(), [...listed].sort());
});

// One page for a handful: opening it takes longer than most scenarios.
const names = [...digests.keys()];
for (let from = 0; from < names.length; from += 10) {
  const some = names.slice(from, from + 10);
  test(`played to their ends: ${some.join(', ')}`, async () => {
    const lab = await fresh(on, { hash: '#/?paused' });
    for (const name of some) {
      await lab.go(`#/s/${name}?run=end`);
      const scenario = JSON.parse(readFileSync(file(name), 'utf8'));
      await lab.page.waitForFunction(
        (title) => document.querySelector('.crumb')?.textContent.includes(title) && document.querySelector('[data-testid="trace-digest"]'),
        scenario.title.en,
      );
      assert.equal(await lab.text('trace-digest'), digests.get(name), name);
      const spoken = scenario.steps.filter((step) => step.note).length;
      const place = scenario.challenge?.allowed ? /^Puzzle/ : new RegExp(`^${spoken} / ${spoken}`);
      assert.match(await lab.text('chapter'), place, `${name} has spoken all its passages`);
    }
  });
}

test('the page shows how a scenario ends', async () => {
  const lab = await fresh(on, { hash: '#/s/leader-in-minority?run=end' });
  await lab.panel('clients', 'checks');
  const servers = await lab.servers();
  assert.equal(servers.filter((server) => server.state === 'leading').length, 1);
  assert.equal(new Set(servers.map((server) => `${server.logged} ${server.committed}`)).size, 1);
  assert.ok(await lab.page.locator('.client-item .talk .failed').count(), 'the minority has not committed');
  assert.equal(await lab.page.locator('[data-broken]').count(), 0);

  await lab.go('#/s/raft-counts-earlier-term?run=end');
  await lab.page.locator('[data-broken]').first().waitFor({ state: 'attached' });
});
