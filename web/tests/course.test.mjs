// What a teacher takes out of the lab: embeds, QR codes, handouts and puzzles.

import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();

// A page from somewhere else, with these lines in it. Gives the lab inside it.
async function pasted(context, lines, viewport = { width: 1280, height: 900 }) {
  const page = `<!doctype html><link rel="icon" href="data:,"><h1>My course</h1>${lines}`;
  const around = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(page));
  await new Promise((done) => around.listen(0, '127.0.0.1', done));
  context.after(() => around.close());
  const lab = await fresh(on, { viewport });
  await lab.page.goto(`http://127.0.0.1:${around.address().port}/`);
  const frame = lab.page.frames()[1];
  await frame.getByTestId('servers').locator('[data-server]').first().waitFor({ state: 'attached' });
  return frame;
}

// Whether the sentence can be read: nothing covers it and it is inside the frame.
const readable = (frame, id) =>
  frame.waitForFunction((id) => {
    const text = document.querySelector(`[data-testid="${id}"]`);
    if (!text?.textContent.trim()) return false;
    const box = text.getBoundingClientRect();
    const top = document.elementFromPoint(box.x + 20, box.y + 8);
    return box.height > 0 && box.bottom <= innerHeight && text.contains(top);
  }, id);

const embeds = (lab) => lab.page.locator('.dialog input[readonly]').evaluateAll((all) => all.map((input) => input.value).filter((value) => value.includes('<iframe')));

test('pasted into a page, the lesson says its sentence, at every size and in the language of the lab', async (context) => {
  const lab = await fresh(on, { hash: '#/s/leader-crash' });
  await lab.page.locator('button', { hasText: '中文' }).first().dispatchEvent('click');
  await lab.press('分享');
  const [, lesson] = await embeds(lab);
  for (const [width, height] of [[960, 600], [640, 480], [1200, 700]]) {
    const line = lesson.replace('width="960" height="600"', `width="${width}" height="${height}"`);
    const frame = await pasted(context, line, { width: 1300, height: 900 });
    await readable(frame, 'note');
    assert.equal(await frame.evaluate(() => document.documentElement.lang), 'zh-CN');
    assert.equal(await frame.locator('.head').isVisible(), false);
  }
});

test('an embedded run shows the moment and the commands that were shared', async (context) => {
  const lab = await fresh(on, { hash: '#/s/leader-crash?step=200' });
  await lab.press('Stop server 1');
  const servers = await lab.servers();
  assert.equal(servers[0].state, 'down');
  await lab.press('Share');
  const [run] = await embeds(lab);
  const frame = await pasted(context, run);
  await frame.waitForFunction(() => document.querySelector('[data-server="1"] [data-field="state"]').textContent.trim() === 'down');
  assert.equal(await frame.getByTestId('notice').count(), 0);
});

test('an embed with a broken run says what is wrong and shows the lesson', async (context) => {
  const frame = await pasted(context, `<iframe src="${on.host.url}?embed=1&lang=en&scenario=leader-crash#/r/AAAA" width="960" height="600"></iframe>`);
  await frame.getByTestId('notice').filter({ hasText: 'damaged' }).waitFor();
  assert.match(await frame.locator('.lesson-title').textContent(), /leader crashes/);
  await frame.getByTestId('notice').getByRole('button', { name: 'Course' }).click();
  await frame.locator('[data-chapter="majority"]').click();
  await frame.locator('[data-scenario="quorum-lost"]').click();
  await frame.getByTestId('notice').waitFor({ state: 'detached' });
});

test('the QR code fills the screen; a run that is too long for one offers its lesson', async () => {
  const lab = await fresh(on, { hash: '#/s/leader-crash?step=200', viewport: { width: 1280, height: 720 } });
  await lab.press('Share');
  await lab.button('Enlarge').last().dispatchEvent('click');
  const screen = lab.page.getByTestId('qr-screen');
  const code = await screen.locator('svg').first().boundingBox();
  assert.ok(Math.min(code.width, code.height) > 540, JSON.stringify(code));
  assert.equal(await screen.locator('p').textContent(), `${on.host.url}#/s/leader-crash?step=200`);
  assert.match(await lab.text('qr-local'), /only on this computer/);
  await screen.click();
  await screen.waitFor({ state: 'detached' });
  await lab.press('Close');
  await lab.press('Stop server 1');
  await lab.press('Stop server 2');
  await lab.press('Share');
  assert.match(await lab.text('qr-note'), /too long/);
  await lab.button('Enlarge').last().dispatchEvent('click');
  assert.equal(await screen.locator('p').textContent(), `${on.host.url}#/s/leader-crash`);
});

test('a handout fits on paper, with a picture for each explanation and no answers unless asked for', async () => {
  const lesson = JSON.parse(readFileSync(new URL('../../static/scenarios/leader-crash.json', import.meta.url), 'utf8'));
  const lab = await fresh(on);
  await lab.page.goto(`${on.host.url}#/handout/leader-crash`);
  const pictures = lab.page.locator('.moments .picture');
  await lab.page.locator('.situation .picture').waitFor();
  assert.equal(await pictures.count(), 0);
  assert.equal(await lab.page.locator('.questions > ol > li').count(), lesson.steps.filter((step) => step.predict).length);
  assert.equal(await lab.page.locator('.answers').count(), 0);
  await lab.page.getByLabel('With answers').check();
  await lab.page.locator('.answers').waitFor();
  assert.equal(await pictures.count(), lesson.steps.filter((step) => step.note).length);
  await lab.page.emulateMedia({ media: 'print' });
  assert.equal(await lab.page.locator('.handout-tools').isVisible(), false);
  // A sheet of paper between its margins, at 96 pixels per inch: nothing sticks out.
  await lab.page.setViewportSize({ width: 688, height: 1017 });
  const wide = await lab.page.evaluate(() => [document.documentElement.scrollWidth, getComputedStyle(document.body).overflow]);
  assert.deepEqual([wide[0] <= 688, wide[1]], [true, 'visible']);
  // Black on white: every colour that is printed is a grey.
  const colours = await lab.page.evaluate(() => {
    const found = new Set();
    for (const shape of document.querySelectorAll('.picture svg *')) {
      const { fill, stroke } = getComputedStyle(shape);
      for (const colour of [fill, stroke]) if (colour.startsWith('rgb')) found.add(colour);
    }
    return [...found].filter((colour) => new Set(colour.match(/\d+/g).slice(0, 3)).size > 1);
  });
  assert.deepEqual(colours, []);
});

test('a puzzle refuses other faults, notices that it is solved, and the list remembers it', async () => {
  const lab = await fresh(on, { hash: '#/s/exercise-leader-steps-down?run=end' });
  await lab.leader();
  await lab.press('Stop server 5');
  await lab.page.getByTestId('notice').filter({ hasText: 'cutting links' }).waitFor();
  await lab.cut([1, 2, 3], [5]);
  await lab.play();
  await lab.hurry();
  await lab.page.locator('[data-testid="challenge"] [data-reached="true"]').filter({ hasText: 'Solved' }).waitFor({ state: 'attached' });
  await lab.pause();
  await lab.page.waitForFunction(() => localStorage.getItem('zebu-solved'));
  await lab.page.reload();
  await lab.press('Course');
  await lab.page.locator('[data-chapter="puzzles"]').click();
  await lab.page.locator('[data-scenario="exercise-leader-steps-down"] [data-testid="solved"]').waitFor();
  assert.equal(await lab.page.getByTestId('solved').count(), 1);
});

test('lessons are found by their words as one types, in both languages', async () => {
  const lab = await fresh(on);
  await lab.press('Search the lessons');
  const field = lab.page.getByRole('searchbox');
  for (const [words, name] of [['minority leader', 'leader-in-minority'], ['协调者失效', '2pc-blocks'], ['crashes', 'leader-crash']]) {
    await field.fill(words);
    await lab.page.locator(`[data-scenario="${name}"]`).waitFor();
  }
  await field.fill('zebra');
  await lab.page.getByText('0 found').waitFor();
  assert.equal(await lab.page.locator('[data-scenario]').count(), 0);
});
