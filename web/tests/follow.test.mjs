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

// Runs in the page. The parts of the caption that are cut off, or lie behind the row with Next.
function hiddenWords() {
  const bottom = document.querySelector('.next-row').getBoundingClientRect().top;
  const isHidden = (part) => part.scrollHeight > part.clientHeight + 3 || part.getBoundingClientRect().bottom > bottom;
  return [...document.querySelectorAll('.caption > *')].filter(isHidden).map((part) => part.textContent);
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
  const lab = await fresh(on, { hash: '#/turn/one-write?seed=1&round=3', reducedMotion: 'reduce' });
  const question = await toDecision(lab);
  assert.match(question, /1 of the 4 voting servers has the write on disk/);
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

for (const [screen, options, keys] of [
  ['a projector', { viewport: { width: 1920, height: 1080 } }, []],
  ['a laptop', { viewport: { width: 1280, height: 720 } }, []],
  ['a small classroom', { viewport: { width: 1280, height: 720 } }, ['s']],
  ['a phone', PHONE, []],
]) {
  test(`${screen} shows every kind of question whole, and then with its verdict`, async () => {
    const lab = await fresh(on, { hash: '#/?paused', reducedMotion: 'reduce', ...options });
    for (const key of keys) await lab.key(key);

    const rounds = ['write?round=1', 'write?round=2', 'election?round=1', 'recovery?round=1', 'recovery?round=2'];
    for (const address of [...rounds.map((round) => `#/turn/one-${round}`), '#/s/one-election?paused']) {
      for (const choice of [0, 1]) {
        await lab.go(address);
        for (let presses = 0; presses < 5 && !(await lab.page.locator('.choice').count()); presses += 1) await lab.key('PageDown');
        const question = await lab.page.locator('#question').textContent();
        assert.deepEqual(await lab.page.evaluate(hiddenWords), []);

        await lab.page.locator('.choice').nth(choice).click();
        await lab.page.locator('[data-verdict="right"], [data-verdict="wrong"]').waitFor();
        assert.equal(await lab.page.locator('.asked').textContent(), question);
        assert.deepEqual(await lab.page.evaluate(hiddenWords), []);
        await lab.go('#/?paused');
      }
    }
  });
}

test('a term explains itself to a pointer that comes to it, and not to one that rests where it appears', async () => {
  const lab = await fresh(on, { hash: '#/s/one-recovery?paused', reducedMotion: 'reduce' });
  const first = await lab.text('note');
  await lab.page.locator('.caption .term').last().hover();
  await lab.page.getByRole('tooltip').waitFor();

  // Pages come and go under the pointer, until the first one is back.
  for (let presses = 0; presses < 5; presses += 1) await lab.key('PageDown');
  const firstNote = lab.page.getByTestId('note').filter({ hasText: first });
  for (let presses = 0; presses < 8 && !(await firstNote.count()); presses += 1) await lab.key('PageUp');
  assert.equal(await lab.text('note'), first);
  await lab.page.locator('.caption .term:hover').waitFor();
  await painted(lab.page, 300);
  assert.equal(await lab.page.getByRole('tooltip').count(), 0);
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

test('a remote goes through the whole first path, with its exercises', async () => {
  const lab = await fresh(on, { hash: '#/course/10-minutes', reducedMotion: 'reduce', viewport: { width: 1280, height: 720 } });
  await lab.page.locator('.course-start').click();
  await lab.key('s');
  await painted(lab.page);
  assert.ok(await lab.page.locator('.stage-box .drawing').evaluate((svg) => svg.viewBox.baseVal.width) > 1200, 'the picture is drawn for the room it has');

  const lessons = new Set();
  for (let presses = 0; presses < 250 && !lab.page.url().includes('#/course'); presses += 1) {
    lessons.add(/#\/(\w+\/[\w-]+)/.exec(lab.page.url())[1]);
    await lab.key('PageDown');
  }
  const withExercises = ['one-write', 'one-election', 'one-recovery'].flatMap((name) => [`s/${name}`, `turn/${name}`]);
  assert.deepEqual([...lessons], ['s/one-server', 's/two-copies', 's/a-majority', ...withExercises]);
  assert.match(lab.page.url(), /#\/course\/10-minutes/);
});
