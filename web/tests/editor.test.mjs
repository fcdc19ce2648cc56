// The lesson editor, as a teacher uses it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();
const CAPTIONS = ['They voted. <img src=x>', 'Server 1 stopped.', '服务器 2 也停止了。'];

const field = (lab, name) => lab.page.getByRole('textbox', { name, exact: true });
const click = (lab, name) => lab.page.getByRole('button', { name, exact: true }).click();
const told = (lab, hasText) => lab.page.getByRole('alert').filter({ hasText }).waitFor();
const openEditor = () => fresh(on, { hash: '#/edit', viewport: { width: 1280, height: 720 } });

test('a recorded lesson with a question survives a reload, and its link opens in a new profile', async () => {
  const lab = await openEditor();
  await click(lab, 'Start recording');
  await field(lab, 'Title').fill('Two crashes');
  for (const [index, caption] of CAPTIONS.entries()) {
    if (index > 0) await lab.press(`Stop server ${index}`);
    for (let step = 0; step < 3; step += 1) await lab.press('One event forward');
    await click(lab, 'Add a caption here');
    await lab.page.keyboard.insertText(caption);
  }

  await click(lab, 'Passage 1');
  await click(lab, 'Add a question');
  await field(lab, 'Question').fill('What comes first?');
  await field(lab, 'Choice 1').fill('votes');
  await field(lab, 'Choice 2').fill('writes');
  await click(lab, 'Preview');
  await told(lab, 'Mark the right choice');
  await lab.page.getByLabel('Choice 1 is right').check();

  await lab.page.reload();
  await click(lab, 'Preview');
  await lab.page.getByText('What comes first?').first().waitFor();
  await click(lab, 'Back to editing');
  await click(lab, 'Share');
  assert.equal(new URL(lab.page.url()).hash, '#/edit');

  const student = await fresh(on, { address: await lab.page.getByTestId('share-link').inputValue() });
  await student.page.getByText('What comes first?').first().waitFor();
  for (const hasText of CAPTIONS) {
    await student.key('n');
    await student.page.getByTestId('note').filter({ hasText }).waitFor();
  }
});

test('a full storage is told, and the draft can still be kept as a file', async () => {
  const lab = await openEditor();
  await lab.page.evaluate(() => {
    for (let size = 2 ** 23; size >= 1; size /= 2) {
      try {
        localStorage.setItem(`filler-${size}`, 'x'.repeat(size));
      } catch (error) {
        if (error.name !== 'QuotaExceededError') throw error;
      }
    }
  });
  await click(lab, 'Edit a copy');
  await field(lab, 'Title').fill('我的课');
  await told(lab, 'Not saved');

  await lab.go('#/?paused');
  await lab.go('#/edit');
  await click(lab, 'Share');
  const [download] = await Promise.all([lab.page.waitForEvent('download'), click(lab, 'Save as a file')]);
  const text = readFileSync(await download.path(), 'utf8');

  await click(lab, 'Close');
  await click(lab, 'My drafts');
  const choose = (buffer) =>
    lab.page.getByLabel('Choose a file').setInputFiles({ name: 'mine.json', mimeType: 'application/json', buffer });
  await choose(Buffer.from(['```json', text, '```'].join('\n')));
  await told(lab, /Line 1: .* Markdown/);
  await choose(Buffer.from(`\ufeff${text}`, 'utf16le'));
  assert.equal(await field(lab, 'Title (Chinese)').inputValue(), '我的课');
});
