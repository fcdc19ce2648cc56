// Following one message, and taking a server's place: by keyboard, by touch, with reduced motion and with a remote.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAccessible } from './accessible.mjs';
import { painted } from './page.mjs';
import { ELECTED, fresh, suite } from './suite.mjs';

const on = suite();

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true };

async function toDecision(lab) {
  for (let presses = 0; presses < 40 && !(await lab.page.locator('.turn .choice').count()); presses += 1) await lab.key('PageDown');
  return lab.text('turn');
}

test('a message travels before it changes anything, and then its rule is marked', async () => {
  const lab = await fresh(on, { hash: '#/s/one-write?paused' });
  await lab.page.evaluate(() => {
    window.seen = [];
    const look = () => {
      const message = document.querySelector('.packet:not(.is-receded) .packet-tip')?.getBoundingClientRect();
      if (message) window.seen.push([`${Math.round(message.x)} ${Math.round(message.y)}`, Boolean(document.querySelector('.follow-rule.decides'))]);
      requestAnimationFrame(look);
    };
    look();
  });

  await lab.key('PageDown');
  await lab.page.locator('.follow-rule.decides').waitFor();
  const seen = await lab.page.evaluate(() => window.seen);
  assert.ok(new Set(seen.filter(([, decided]) => !decided).map(([place]) => place)).size >= 3, JSON.stringify(seen));
});

test('with reduced motion, one press shows the message, its way and its rule', async () => {
  const lab = await fresh(on, { hash: '#/s/one-write?paused', reducedMotion: 'reduce', colorScheme: 'dark' });
  await lab.key('PageDown');

  for (const part of ['.packet', '.packet-trail', '.follow-rule.decides']) assert.ok(await lab.page.locator(part).count(), part);
  assert.notEqual(await lab.text('why'), '');
  await assertAccessible(lab);
});

test('by keyboard, a wrong commit shows its harm, and the question comes again', async () => {
  const lab = await fresh(on, { hash: '#/turn/one-write?seed=2', reducedMotion: 'reduce' });
  const question = await toDecision(lab);
  assert.match(question, /1 of 5 servers has the write on disk/);
  await assertAccessible(lab);

  await lab.key('Tab');
  assert.equal(await lab.page.evaluate(() => document.activeElement.textContent), 'Commit now');
  await lab.key('Enter');
  assert.match(await lab.text('turn'), /the run goes on with your choice/);

  assert.equal(await toDecision(lab), question);
  await lab.press('Wait for more');
  assert.match(await lab.text('turn'), /Right/);
});

test('on a phone, the choices can be touched, and a reload gives the same decision', async () => {
  const lab = await fresh(on, { hash: '#/turn/one-election?seed=3', ...PHONE });
  const question = await toDecision(lab);
  for (const choice of await lab.page.locator('.turn .choice').all()) {
    const { x, width, height } = await choice.boundingBox();
    assert.ok(x >= 0 && x + width <= 390 && height >= 36, `${x} ${width} ${height}`);
  }
  await assertAccessible(lab);

  await painted(lab.page, 500);
  const again = await fresh(on, { address: lab.page.url(), ...PHONE });
  assert.equal(await toDecision(again), question);
  await again.page.locator('.turn .choice').first().tap();
  assert.match(await again.text('turn'), /Right|Not/);
});

test('in free mode, a student takes the place of a server after a fault', async () => {
  const lab = await fresh(on, { hash: ELECTED, reducedMotion: 'reduce' });
  await lab.press('Stop server 5');
  await lab.tools();
  await lab.press('Follow a message');
  await lab.tools();
  await lab.page.getByRole('combobox', { name: 'Your turn' }).selectOption('1');

  assert.match(await toDecision(lab), /You vote for server 1/);
});

test('a click on an entry follows it from the request to the answer, and then the rules go', async () => {
  const lab = await fresh(on, { hash: ELECTED, reducedMotion: 'reduce' });
  await lab.press('Write a value');
  await lab.press('Write');
  await lab.pressOften('Step', 6);
  await lab.page.getByRole('button', { name: /^Follow entry .*=/ }).click();
  await lab.page.locator('.follow-rules').waitFor();

  const story = [];
  while (story.length < 40 && (await lab.page.locator('.follow-rules').count())) {
    story.push(await lab.text('caption'));
    await lab.key('PageDown');
  }
  assert.match(story[0], /Client A sends “create/);
  assert.match(story.slice(-5).join(), /answers client A/);
  assert.equal(await lab.page.locator('.follow-rules').count(), 0);
});

test('from the first screen, a remote goes through the whole path of 10 minutes', async () => {
  const lab = await fresh(on, { hash: '', reducedMotion: 'reduce', viewport: { width: 1280, height: 720 } });
  await lab.page.locator('.way-on').first().click();
  await lab.key('s');
  await painted(lab.page);
  assert.ok(await lab.page.locator('.stage-box .drawing').evaluate((svg) => svg.viewBox.baseVal.width) > 1200, 'the picture is drawn for the room it has');

  const lessons = new Set();
  for (let presses = 0; presses < 200 && !lab.page.url().includes('#/course'); presses += 1) {
    lessons.add(/#\/s\/([\w-]+)/.exec(lab.page.url())[1]);
    await lab.key('PageDown');
  }
  assert.deepEqual([...lessons], ['one-server', 'two-copies', 'a-majority', 'one-write', 'one-election', 'one-recovery']);
  assert.match(lab.page.url(), /#\/course\/10-minutes/);
});
