// An exam's situation, from the menu to the editor.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAccessible } from './accessible.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

const QUESTION = 'Who can be elected, and what survives?';

const log = (lab, server) => lab.page.getByLabel(`Log, server ${server}`);
const ask = (lab) => lab.page.getByRole('button', { name: QUESTION }).click();

test('a mistake is shown at its field, and a reload keeps what was typed', async () => {
  const lab = await fresh(on, { hash: ELECTED, viewport: { width: 390, height: 844 } });
  await lab.page.getByRole('button', { name: 'Menu' }).click();
  await lab.button("An exam's situation").click();
  await log(lab, 1).pressSequentially('1:2 2:1');
  await log(lab, 2).fill('<img src=x> 1:2');
  await ask(lab);

  await lab.page.locator('.exam-mistake', { hasText: 'is not an entry' }).waitFor();
  assert.ok(await log(lab, 2).evaluate((field) => field === document.activeElement));
  assert.ok(await lab.page.locator('.exam').evaluate((dialog) => dialog.scrollWidth <= dialog.clientWidth));
  await assertAccessible(lab);

  await lab.page.waitForURL(/answer/);
  await lab.page.reload();
  assert.deepEqual([await log(lab, 1).inputValue(), await log(lab, 2).inputValue()], ['1:2 2:1', '<img src=x> 1:2']);
});

test("Raft's figure 7 is answered and watched, and Back returns to it", async () => {
  const lab = await fresh(on, { hash: '#/exam/raft', colorScheme: 'dark' });
  await lab.press('Fill in figure 7 of the paper');
  await ask(lab);
  await lab.page.getByText('Only servers 1, 3 and 4 can win this election.').waitFor();
  await assertAccessible(lab);

  await lab.page.getByRole('button', { name: 'Watch' }).nth(1).click();
  await lab.arrived();
  await lab.press('To the end');
  assert.equal((await lab.leader()).id, 3);
  assert.match(await lab.text('note'), /discarded: .*7:11–7:12/);

  await lab.page.goBack();
  assert.equal(await log(lab, 2).inputValue(), '1 1 1 4');
});

test('pasted rows of a table fill one log each', async () => {
  const lab = await fresh(on, { hash: '#/exam/raft' });
  await lab.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await lab.page.evaluate(() => navigator.clipboard.writeText('1\t1\t2\r\n1\t1\r\n1\r\n1\t3\r\n'));
  await log(lab, 1).press('ControlOrMeta+v');

  await log(lab, 4).waitFor();
  assert.deepEqual(await Promise.all([1, 2, 3, 4].map((server) => log(lab, server).inputValue())), ['1 1 2', '1 1', '1', '1 3']);
});

test('the editor begins a lesson with a situation, and keeps it in the draft', async () => {
  const lab = await fresh(on, { hash: '#/edit' });
  await lab.page.getByRole('link', { name: 'Enter a situation' }).click();
  await lab.press('Fill in an example');
  await ask(lab);
  await lab.page.getByRole('button', { name: 'Edit as a lesson' }).first().click();
  await lab.page.locator('.editor-side').waitFor();

  await lab.page.reload();
  await lab.page.locator('.editor-side').getByText('Server 2 wins if all running servers take part.').first().waitFor();
  assert.deepEqual((await lab.servers()).map((server) => server.logged), ['1:3', '2:3', '2:2', '2:1', '2:3']);
});
