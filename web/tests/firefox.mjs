// One short pass over the pages in Firefox: `cargo xtask test --only firefox`. It uses Puppeteer, because Playwright
// needs its own build of Firefox.

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { PATIENCE, serveDist, tools } from './page.mjs';
import { closeAll } from './suite.mjs';

const puppeteer = createRequire(join(tools, 'package.json'))('puppeteer-core');

const on = {};
const errors = [];
let page;

before(async () => {
  const executablePath = execSync('command -v firefox-esr || command -v firefox').toString().trim();
  const extraPrefsFirefox = { 'intl.accept_languages': 'en-GB' };
  on.host = await serveDist();
  on.browser = await puppeteer.launch({ browser: 'firefox', executablePath, extraPrefsFirefox });
});
after(() => closeAll(on));

beforeEach(async () => {
  page = await (await on.browser.createBrowserContext()).newPage();
  await page.setViewport({ width: 1280, height: 720 });
  page.setDefaultTimeout(PATIENCE * 2);
  page.on('pageerror', (error) => errors.push(String(error)));
});
afterEach(async () => {
  await page.browserContext().close();
  assert.deepEqual(errors.splice(0), []);
});

async function open(hash) {
  await page.goto('about:blank');
  await page.goto(on.host.url + hash);
  await page.waitForFunction(() => Boolean(window.zebuScenarios));
}

// Waits for the first element that has these words.
function find(selector, words = '') {
  const first = (selector, words) => [...document.querySelectorAll(selector)].find((one) => one.textContent.includes(words));
  return page.waitForFunction(first, {}, selector, words);
}

const click = async (selector, words) => (await find(selector, words)).click();

test('the first screen has its colours in both themes, and gets a new leader', async () => {
  await open('');
  const leader = await find('.leading .server-frame');
  assert.equal(await leader.evaluate((disc) => getComputedStyle(disc).fill), 'rgb(0, 114, 178)');

  await click('button', 'Menu');
  await click('.head-menu-list button', 'dark');
  await page.waitForFunction(() => getComputedStyle(document.body).backgroundColor === 'rgb(18, 22, 26)');
  await page.keyboard.press('Escape');

  await click('button', 'Stop the leader');
  await find('.welcome-sentence', 'Everything that was confirmed is still there');
});

test('a figure of the article reaches its goal', async () => {
  await open('#/article/figure-two-copies');
  const figure = '[id="/article/figure-two-copies"]';
  for (const name of ['Cut the cable between 1 and 2', 'A buys', 'B buys']) {
    await click(`${figure} .figure-frame:not([data-playing]) button`, name);
    await find(`${figure} [data-playing]`);
  }
  await find(figure, 'A and B each have a ticket');
});

test('the course opens a lesson, and the remote plays it to its end', async () => {
  await open('#/course?q=minority');
  await click('[data-scenario="leader-in-minority"]');
  await find('.crumb', 'minority');

  for (let presses = 0; presses < 200 && !(await page.$('.next-lesson')); presses += 1) {
    await page.keyboard.press('PageDown');
    await page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn, 50))));
  }
  await find('[data-testid="note"]', "all five have B's");
});

test('a client of free mode writes', async () => {
  await open('#/free');
  await click('.client-face');
  await click('.write-form .primary');
  await find('.caption', 'committed');
});

test('the comparison, an exam, a handout and the editor open', async () => {
  await open('#/compare');
  await click('button', 'To the end');
  await find('[data-outcome] [data-field="messages"]');

  await open('#/exam/raft?log1=1+1+2&log2=1&log3=1+1&answer');
  await find('.exam-answer', 'can win');

  await open('#/handout/leader-crash');
  await find('.handout', 'The leader crashes');

  await open('#/edit');
  await click('button', 'Start recording');
  await find('.stage-box text', '1');
});

test('Explore tries failures, and Live says that it has no servers', async () => {
  await open('#/explore/one-site?report');
  await find('.report [data-tone="good"]');

  await open('#/live');
  await find('.live-bar', 'No real servers are connected');
});
