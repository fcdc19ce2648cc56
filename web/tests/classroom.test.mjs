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
