// A lesson on a phone, with the keyboard, and with somebody who doesn't follow it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { lessonNames } from './passages.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();
const LESSON = '#/s/leader-crash?paused';

// Each question, with the words that stand above it.
function questionsOf(name) {
  const lesson = JSON.parse(readFileSync(new URL(`../../static/scenarios/${name}.json`, import.meta.url), 'utf8'));
  const passages = [{ note: lesson.about }, ...lesson.steps.filter((step) => step.note)];
  return passages.flatMap(({ predict }, index) => (predict ? [{ name, ...predict, before: passages[index - 1] }] : []));
}

// Runs in the page. Puts each question into a copy of the open one, which is much faster than playing to it.
function hiddenQuestions(questions) {
  const original = document.querySelector('.caption');
  const hidden = [];
  for (const lang of ['en', 'zh']) {
    document.documentElement.lang = lang === 'zh' ? 'zh-CN' : lang;
    for (const { name, question, choices, before } of questions) {
      const copy = original.cloneNode(true);
      const button = (choice) => Object.assign(copy.querySelector('.choice').cloneNode(), { textContent: choice[lang] });
      copy.querySelector('.say').textContent = before.note[lang];
      copy.querySelector('.question').textContent = question[lang];
      copy.querySelector('.choices').replaceChildren(...choices.map(button));
      copy.querySelector('.textbook').hidden = !before.textbook;

      original.replaceWith(copy);
      const box = (selector) => document.querySelector(selector).getBoundingClientRect();
      const excess = Math.max(box('.choices').bottom - box('.next-row').top, -box('.stage-box').top);
      if (excess > 0) hidden.push(`${name}, ${excess} px: ${question[lang]}`);
      copy.replaceWith(original);
    }
  }
  return hidden;
}

async function reach(lab, selector) {
  for (let keys = 0; !(await lab.page.locator(selector).count()); keys += 1) {
    assert.ok(keys < 20, `the lesson never shows ${selector}`);
    await lab.key('PageDown');
  }
}

test('a phone shows the picture, the question and all choices together', async () => {
  const lab = await fresh(on, { hash: LESSON, viewport: { width: 390, height: 844 }, hasTouch: true });
  await reach(lab, '.caption:has(.textbook) .choice');
  assert.deepEqual(await lab.page.evaluate(hiddenQuestions, lessonNames().flatMap(questionsOf)), []);
});

test('a phone shows all of Next, however long the question is', async () => {
  const lab = await fresh(on, { hash: '#/s/one-recovery?paused', viewport: { width: 390, height: 844 }, hasTouch: true, reducedMotion: 'reduce' });
  await reach(lab, '.choice');

  const next = lab.page.getByRole('button', { name: 'Next', exact: true });
  const { y, height } = await next.boundingBox();
  const row = await lab.page.locator('.next-row').boundingBox();
  assert.ok(y >= row.y && y + height <= 844, `${y} ${height}`);
});

test('the focus goes to the question, to Next after the answer, and to the next lesson at the end', async () => {
  const lab = await fresh(on, { hash: LESSON });
  const focused = (selector) => lab.page.locator(`${selector}:focus`).waitFor();
  await reach(lab, '.choice');
  await focused('.predict');
  await lab.key('Tab');
  await focused('.choice:first-child');
  await lab.key('Enter');
  await focused('.next-row > .primary');
  await lab.press('To the end');
  await focused('.next-lesson');
});

for (const [place, query] of [
  ['the lab', ''],
  ['an embed', '?embed=1'],
]) {
  test(`an interrupted lesson in ${place} tells what really happens, and can be resumed`, async () => {
    const lab = await fresh(on, { hash: query + LESSON });
    const firstPage = await lab.page.locator('.caption').textContent();
    for (const key of ['4', 'k', 'PageDown']) await lab.key(key);
    await lab.press('To the end');
    assert.match(await lab.text('interruption'), /Server 3 leads now/);
    assert.equal(await lab.page.locator('[data-testid="note"], .predict, .textbook, .outcome').count(), 0);

    await lab.button('Back to the lesson').click();
    await lab.until('all servers run', (servers) => servers.every(({ state }) => state !== 'down'));
    assert.equal(await lab.page.locator('.caption').textContent(), firstPage);
  });
}
