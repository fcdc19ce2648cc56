// The link that `zebu sim` prints opens the run one step before its violation.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();

for (const options of ['commit-without-quorum --model', 'old-quorum-only --reconfig']) {
  test(`the link of zebu sim --break ${options} opens one step before the violation`, async () => {
    assert.ok(process.env.ZEBU, 'ZEBU names the native program');
    const { stdout } = spawnSync(process.env.ZEBU, ['sim', '--no-reduce', '--break', ...options.split(' ')], { encoding: 'utf8' });
    const [, why] = /breaks a rule: .*\n +(.*)/.exec(stdout);
    const [hash, run] = /#\/r\/(\S+)/.exec(stdout);
    const moment = JSON.parse(Buffer.from(run, 'base64url')).m;
    const lab = await fresh(on, { hash });
    const status = lab.page.locator('.run-position', { hasText: `event ${moment} of` });
    await status.waitFor({ state: 'attached', timeout: 60_000 });
    assert.equal(await lab.page.locator('.violation').count(), 0);
    await lab.press('One event forward');
    await lab.page.locator('.violation button').click();
    await lab.page.locator('[data-broken]', { hasText: why }).waitFor();
  });
}

test('the link of a reduced run keeps its bug, and plays to the lost write', async () => {
  const { stdout } = spawnSync(process.env.ZEBU, ['sim', '--bug', '4643'], { encoding: 'utf8' });
  const [hash] = /#\/r\/\S+/.exec(stdout);
  const lab = await fresh(on, { hash });
  assert.equal(await lab.page.getByTestId('notice').count(), 0);

  await lab.key('PageDown');
  await lab.key('PageDown');
  await lab.page.getByText("client B can't find it").first().waitFor();
  await lab.page.locator('.violation').waitFor();
});
