// What is written in the picture can be read: no text covers another one or a server, none leaves the picture, and in
// front of a class none is too small. Each step of a lesson is looked at as it begins and further on, each time at one of
// the sizes, by turns. The test takes every fourth lesson, and outside of the classroom mode a third of these. With
// LESSONS=1 it takes all lessons; with SIZES=all, each step in all sizes; with LAB_LANGUAGE=zh-CN, in Chinese.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { inTime, painted } from './page.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();
const SIZES = [
  { width: 1024, height: 768 },
  { width: 1280, height: 720 },
  { width: 1366, height: 768 },
  { width: 1920, height: 1080 },
];
const LEAST = 18;
// Far more than any lesson needs.
const MOST_CLICKS = 200;
const lessons = readdirSync(new URL('../../static/scenarios', import.meta.url)).filter((name) => !name.startsWith('.')).map((name) => name.replace('.json', ''));

// Runs in the page: what is wrong with the texts of the picture now, and how many there are.
function faults(least) {
  const svg = document.querySelector('.stage-box .drawing');
  const frame = svg.getBoundingClientRect();
  const scale = svg.getScreenCTM().a;
  const found = [];
  const texts = [];
  for (const text of svg.querySelectorAll('text')) {
    if (!text.textContent.trim() || !text.checkVisibility({ checkVisibilityCSS: true })) continue;
    const box = text.getBoundingClientRect();
    if (!box.width) continue;
    if (least >= 18 && text.closest('.server') && /.…$/.test(text.textContent)) found.push(`"${text.textContent}" is shortened`);
    // A line's box is higher than its letters.
    const spare = box.height * 0.14;
    const said = text.textContent.trim();
    texts.push({ said, of: text.closest('.server')?.dataset.key, left: box.left + 1, right: box.right - 1, top: box.top + spare, bottom: box.bottom - spare });
    const size = Number.parseFloat(getComputedStyle(text).fontSize) * scale;
    if (size < least - 0.05) found.push(`"${said}" has ${size.toFixed(1)} px`);
  }
  const cards = [...svg.querySelectorAll('.server')].map((server) => [server.dataset.key, server.querySelector('.server-frame').getBoundingClientRect()]);
  const meet = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  for (const [index, a] of texts.entries()) {
    if (a.left < frame.left - 1 || a.right > frame.right + 1 || a.top < frame.top - 1 || a.bottom > frame.bottom + 1) found.push(`"${a.said}" leaves the picture`);
    for (const b of texts.slice(index + 1)) if (meet(a, b)) found.push(`"${a.said}" and "${b.said}" overlap`);
    for (const [id, card] of cards) if (id !== a.of && meet(a, card)) found.push(`"${a.said}" covers server ${id}`);
  }
  for (const part of document.querySelectorAll('[data-mode="stage"] :is(.caption > *, .predict, .challenge)')) {
    if (part.scrollHeight > part.clientHeight + 3) found.push(`"${part.textContent}" is cut off`);
  }
  return { found, count: texts.length };
}

async function look(lab, size, least) {
  await inTime(`${lab.page.url()} at ${size.width}×${size.height}`, lab.page.setViewportSize(size));
  // The picture is laid out for its size soon after that has changed.
  await lab.page.waitForFunction(() => {
    const svg = document.querySelector('.stage-box .drawing');
    return Math.abs(svg.viewBox.baseVal.width - svg.clientWidth) < 2 && Math.abs(svg.viewBox.baseVal.height - svg.clientHeight) < 2;
  });
  await painted(lab.page);
  const { found, count } = await inTime(`the texts of ${lab.page.url()}`, lab.page.evaluate(faults, least));
  assert.ok(count >= 3, 'the servers have numbers');
  return found;
}

// One of so many lessons.
const share = Number(process.env.LESSONS ?? 4);
for (const [mode, least, part] of [['classroom', LEAST, 1], ['lab', 8, 3]]) {
  const chosen = lessons.filter((_, index) => index % (part * share) === 0);
  test(`in the ${mode}, the texts of ${chosen.length} lessons can be read`, async () => {
    // A text that fades out may lie under the one that replaces it, so nothing fades here.
    const lab = await fresh(on, { hash: '#/?paused', reducedMotion: 'reduce', before: `localStorage.setItem('zebu-language', '${process.env.LAB_LANGUAGE ?? 'en'}')` });
    // The lowest speed, so that a slow machine doesn't play on to other pictures than a fast one.
    for (let i = 0; i < 6; i += 1) await lab.key('[');
    if (mode === 'classroom') await lab.page.keyboard.press('s');
    const wrong = new Map();
    const steps = new Set();
    for (const [number, name] of chosen.entries()) {
      await lab.go(`#/s/${name}?paused`);
      const next = lab.page.locator('.next-row .primary');
      for (let over = false, clicks = 0; !over; clicks += 1) {
        over = (await next.evaluate((button) => button.disabled || button.matches('.next-lesson'))) || (await lab.page.locator('.puzzle').isVisible());
        // A short passage may end by itself and save a click. That must not change the sizes of later lessons.
        for (const size of process.env.SIZES === 'all' ? SIZES : [SIZES[(number + clicks) % SIZES.length]]) {
          for (const found of await look(lab, size, least)) {
            const kind = found.replaceAll(/\d+/g, 'N');
            if (!wrong.has(kind)) wrong.set(kind, `${name}, ${await lab.text('chapter')}, ${size.width}×${size.height}: ${found}`);
          }
        }
        const chapter = await lab.text('chapter');
        assert.ok(clicks < MOST_CLICKS, `${name} doesn't get past ${chapter}`);
        steps.add(`${name} ${chapter.split(' ·')[0]}`);
        if (!over) await next.dispatchEvent('click');
        await lab.arrived();
      }
    }
    assert.ok(steps.size > chosen.length * 2, `${steps.size} steps in ${chosen.length} lessons`);
    assert.deepEqual([...wrong.values()], []);
  });
}

const challenges = lessons.filter((name) => JSON.parse(readFileSync(new URL(`../../static/scenarios/${name}.json`, import.meta.url))).challenge);
for (const [language, showSolution] of [['en', 'Show the solution'], ['zh-CN', '查看解答']]) {
  test(`in the classroom, each challenge and its solution fit in all sizes (${language})`, async () => {
    assert.ok(challenges.includes('split-brain-challenge'));
    const lab = await fresh(on, { hash: '#/?paused', reducedMotion: 'reduce', before: `localStorage.setItem('zebu-language', '${language}')` });
    for (let i = 0; i < 6; i += 1) await lab.key('[');
    await lab.key('s');
    const card = lab.page.getByTestId('challenge');
    const wrong = [];
    const lookInAllSizes = async (what) => {
      for (const size of SIZES) {
        for (const found of await look(lab, size, LEAST)) wrong.push(`${what}, ${size.width}×${size.height}: ${found}`);
      }
    };
    for (const name of challenges) {
      await lab.go(`#/s/${name}?run=end`);
      await lab.still();
      await lookInAllSizes(name);
      await lab.press(showSolution);
      await card.locator('.proof').waitFor();
      await lookInAllSizes(`the solution of ${name}`);
    }
    assert.deepEqual(wrong, []);
  });
}

test('in the classroom, the explanation of a term is large and not cut off', async () => {
  const lab = await fresh(on, { hash: '#/s/split-brain-challenge?paused' });
  await lab.key('s');
  await lab.page.locator('.caption .term:visible').last().focus();
  for (const size of SIZES) {
    assert.deepEqual(await look(lab, size, LEAST), []);
    const { pixels, whole } = await lab.page.getByRole('tooltip').evaluate((tip) => {
      const { left, top, right, bottom } = tip.getBoundingClientRect();
      const corners = [document.elementFromPoint(left + 5, top + 5), document.elementFromPoint(right - 5, bottom - 5)];
      return { pixels: Number.parseFloat(getComputedStyle(tip).fontSize), whole: corners.every((found) => found === tip) };
    });
    assert.ok(whole, `cut off at ${size.width}×${size.height}`);
    assert.ok(pixels >= LEAST, `${pixels} px`);
  }
});
