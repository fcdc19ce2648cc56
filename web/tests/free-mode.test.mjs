// Free mode as it begins, and the one-click requests of a client's menu, by mouse, touch and keyboard.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();
const LAPTOP = { width: 1280, height: 720 };
const PHONE = { width: 390, height: 844 };

const client = (lab, name) => lab.page.locator(`.drawing .client[data-key="${name}"]`);
const says = (lab, name, words) => client(lab, name).and(lab.page.locator(`[aria-label*="${words}"]`)).waitFor();

const INPUTS = {
  mouse: [{ viewport: LAPTOP }, (target) => target.click()],
  touch: [{ viewport: PHONE, hasTouch: true }, (target) => target.tap()],
  keyboard: [{ viewport: LAPTOP }, (target) => target.press('Enter')],
};

for (const [input, [options, use]] of Object.entries(INPUTS)) {
  test(`by ${input}, clients watch, create an ephemeral znode, and queue for a lock`, async () => {
    const lab = await fresh(on, { hash: '#/free', reducedMotion: 'reduce', ...options });
    const choose = async (name, button) => {
      await use(input === 'keyboard' ? client(lab, name) : client(lab, name).locator('.client-disc'));
      await use(lab.page.locator('.menu').getByRole('button', { name: button, exact: true }));
    };
    await lab.speed(4);

    await choose('B', 'Watch');
    await says(lab, 'B', '10');
    await choose('A', 'Write');
    await says(lab, 'B', '/price changed: watch used up');
    await choose('B', 'Ephemeral');
    await says(lab, 'B', 'create -e /workers/b: done');

    await choose('A', 'Take a lock');
    await says(lab, 'A', 'current holder');
    await choose('B', 'Take a lock');
    await says(lab, 'B', 'lock: waiting');
    await choose('A', 'Release the lock');
    await says(lab, 'B', 'current holder');

    await lab.pause();
    await choose('B', 'Stop client B');
    await client(lab, 'B').locator('.session-ring').waitFor();
    await lab.play();
    // An open menu would hold the countdown.
    await client(lab, 'B').locator('.session-ring').waitFor({ state: 'detached' });
    await choose('B', 'Start client B again');
    await says(lab, 'B', 'connected');
  });
}

test('the prepared run has a short address, survives a reload, and Back returns to it', async () => {
  const lab = await fresh(on, { hash: '#/free', viewport: LAPTOP });
  await lab.pause();
  await lab.page.waitForURL(/#\/\?servers=5&step=\d+&ready$/);
  const digest = await lab.text('digest');
  const shows = () => lab.page.getByTestId('digest').filter({ hasText: digest }).waitFor({ state: 'attached' });

  await lab.page.reload();
  await shows();
  await lab.go('#/free?servers=5&seed=22');
  assert.equal(await client(lab, 'A').count(), 0);
  await lab.page.goBack();
  await shows();
});
