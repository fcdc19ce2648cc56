// The course, and that the address, a reload and the Back button match what is on screen.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();

const lesson = (name) => JSON.parse(readFileSync(new URL(`../../static/scenarios/${name}.json`, import.meta.url)));
const hash = (lab) => lab.page.evaluate(() => location.hash);
const shows = (lab, title) => lab.page.locator('.crumb', { hasText: title }).waitFor({ state: 'attached' });

test('a path goes on after a reload, and Back retraces it', async () => {
  const lab = await fresh(on, { hash: '', viewport: { width: 1280, height: 720 } });
  const { page } = lab;
  await lab.press('Course');
  await page.locator('[data-path="10-minutes"]').click();
  await page.locator('.thumbnail svg').first().waitFor();
  await page.locator('[data-scenario="a-majority"]').click();
  assert.equal(await hash(lab), '#/s/a-majority?path=10-minutes');

  await lab.press('To the end');
  const note = await lab.text('note');
  await page.reload();
  await lab.press('Next chapter');
  await shows(lab, lesson('one-write').title.en);

  await page.goBack();
  await lab.button('Next chapter').waitFor();
  assert.equal(await lab.text('note'), note);
  await page.goBack();
  await page.locator('[data-scenario="a-majority"] [data-testid="done"]').waitFor();
  await page.goBack();
  await page.locator('[data-path="10-minutes"]', { hasText: '1 of 6' }).waitFor();
  await page.goBack();
  await page.getByTestId('welcome').waitFor();
});

test('the course leaves the classroom and the comparison as they were', async () => {
  const lab = await fresh(on, { hash: '#/?step=300' });
  const { page } = lab;
  await lab.key('k');
  await lab.key('s');
  const before = [await hash(lab), await lab.servers()];
  await lab.tools();
  await page.getByRole('button', { name: 'Course', exact: true }).click();
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.deepEqual([await hash(lab), await lab.servers()], before);

  await lab.go('#/compare');
  await lab.press('Course');
  await page.getByRole('dialog').getByRole('button', { name: 'Close', exact: true }).click();
  await page.locator('.side').waitFor();
  assert.equal(await hash(lab), '#/compare');
});

test('on a phone, the error of a file is in sight, and an opened file survives a reload', async () => {
  const lab = await fresh(on, { hash: '#/course', viewport: { width: 390, height: 844 } });
  const field = lab.page.locator('.course input[type="file"]');
  const open = (text) => field.setInputFiles({ name: 'a.json', mimeType: 'text/plain', buffer: Buffer.from(text) });
  await field.scrollIntoViewIfNeeded();
  await open('{ "name": "mine", ');
  const box = await lab.page.getByRole('dialog').getByRole('alert').boundingBox();
  assert.ok(box.y >= 0 && box.y + box.height <= 844 && box.x + box.width <= 390, JSON.stringify(box));

  await open(JSON.stringify({ ...lesson('leader-crash'), title: { en: 'Mine', zh: 'Mine' } }));
  await shows(lab, 'Mine');
  await lab.arrived();
  await lab.page.reload();
  await shows(lab, 'Mine');
});

test('the progress of earlier versions counts, and can be cleared', async () => {
  const before = () => {
    localStorage.setItem('zebu-solved', 'exercise-two-leaders');
    localStorage.setItem('zebu-answers', 'quorum-lost/9=1');
  };
  const { page } = await fresh(on, { hash: '#/course', before });
  const begun = page.locator('[data-chapter] [data-testid="progress"]', { hasText: /^1 of/ });
  assert.equal(await begun.count(), 2);

  await page.getByText('Clear progress').click();
  await page.getByText('Yes, clear it').click();
  assert.equal(await begun.count(), 0);
});
