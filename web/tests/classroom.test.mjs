// The classroom mode on the screens of projectors.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { painted } from './page.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

const SIZES = [
  { width: 1024, height: 768 },
  { width: 1280, height: 720 },
  { width: 1366, height: 768 },
  { width: 1920, height: 1080 },
];

const box = (lab, selector) => lab.page.locator(selector).first().boundingBox();

test('the picture has at least 60 % of a projector and keeps its place when captions change', async () => {
  for (const viewport of SIZES) {
    const size = `${viewport.width}x${viewport.height}`;
    const lab = await fresh(on, { viewport, hash: '#/s/leader-in-minority?paused' });
    await lab.page.keyboard.press('s');
    await painted(lab.page);
    const picture = await box(lab, '.stage-box');
    const share = (picture.width * picture.height) / (viewport.width * viewport.height);
    assert.ok(share >= 0.6, `${size}: the picture has ${(share * 100).toFixed(0)} %`);
    assert.ok(picture.height >= 450, `${size}: the picture is ${picture.height} px high`);
    const next = await box(lab, '.next-row .primary');
    for (let step = 0; step < 3; step += 1) {
      await lab.press('Next');
      await painted(lab.page, 300);
      assert.deepEqual(await box(lab, '.stage-box'), picture, `${size}: step ${step} moves the picture`);
      assert.deepEqual(await box(lab, '.next-row .primary'), next, `${size}: step ${step} moves Next`);
      const band = await lab.page.locator('.caption > *').evaluateAll((all) => all.map((part) => part.scrollHeight - part.clientHeight));
      assert.ok(band.every((hidden) => hidden <= 1), `${size}: the caption of step ${step} is cut off: ${band}`);
    }
  }
});

test('a lesson shows the picture and the next step, and all tools on request', async () => {
  const lab = await fresh(on, { viewport: { width: 1366, height: 768 }, hash: '#/s/one-after-the-other?paused' });
  const visible = () => lab.page.locator('button:visible, select:visible, input:visible').count();
  const few = await visible();
  assert.ok(few <= 26, `${few} controls in a lesson`);
  const picture = await box(lab, '.stage-box');
  assert.ok(picture.width * picture.height >= 0.6 * 1366 * 768, JSON.stringify(picture));
  assert.equal(await lab.page.locator('.panel-buttons').isVisible(), false);
  await lab.page.getByRole('button', { name: 'Tools' }).click();
  await lab.page.getByText('Break something').waitFor();
  assert.ok((await visible()) > few);
});

test('the classroom mode never makes the servers smaller', async () => {
  for (const viewport of SIZES) {
    const lab = await fresh(on, { viewport, hash: '#/s/leader-crash?paused' });
    const radius = async () => {
      await painted(lab.page);
      await lab.page.waitForFunction(() => {
        const svg = document.querySelector('.stage-box .drawing');
        return Math.abs(svg.viewBox.baseVal.width - svg.clientWidth) < 2;
      });
      return Number(await lab.page.locator('.server .server-frame').first().getAttribute('r'));
    };
    const before = await radius();
    await lab.page.keyboard.press('s');
    await lab.page.locator('[data-mode="stage"]').waitFor();
    const after = await radius();
    assert.ok(before > 0 && after >= before, `${viewport.width}: from ${before} to ${after} px`);
  }
});

test('the remote works in the window of the notes, and a reload keeps both and the classroom mode', async () => {
  const lab = await fresh(on, { hash: '#/s/leader-in-minority?paused&path=90-minutes' });
  await lab.page.keyboard.press('s');
  const [notes] = await Promise.all([lab.context.waitForEvent('page'), lab.press("Presenter's notes")]);
  const titled = (hasText) => notes.locator('#title', { hasText }).waitFor();
  await titled('minority');
  await notes.keyboard.press('PageUp');
  await titled('The leader crashes');
  await lab.arrived();
  await lab.page.waitForURL(/leader-crash/);

  await lab.page.reload();
  await lab.page.locator('[data-mode="stage"] .next-lesson').waitFor();
  await notes.keyboard.press('PageDown');
  await titled('minority');
});

test('the remote returns from the course at the end of the plan', async () => {
  const lab = await fresh(on, { hash: '#/s/exercise-unknown-result?run=end&path=90-minutes' });
  await lab.key('s');
  await lab.key('PageDown');
  await lab.page.locator('.course').waitFor();
  await lab.key('PageUp');
  await lab.page.locator('.course').waitFor({ state: 'detached' });
  assert.match(lab.page.url(), /exercise-unknown-result/);
});

test('the course leaves the top bar in sight, which leads on from there', async () => {
  for (const viewport of [SIZES[3], { width: 320, height: 480 }]) {
    const lab = await fresh(on, { viewport, hash: '' });
    await lab.button('Course').click();
    const [head, course] = [await box(lab, '.head'), await box(lab, '.course')];
    assert.ok(Math.abs(head.y + head.height - course.y) < 1, JSON.stringify({ head, course }));

    await lab.button('Free mode').click();
    await lab.page.locator('[data-mode="all"]:not(:has(.course))').waitFor();
  }
});
