// The pictures in docs/images/, and the animation in the README: node web/tests/docs.mjs [folder] [name ...]
//
// What is on them is a real run; nothing is arranged. WebP keeps the whole folder small. The pictures of Live start
// real servers, so they need the program `zebu` and kazoo, as the browser tests do.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { animatedWebp } from './animation.mjs';
import { application, ensemble } from './ensemble.mjs';
import { Lab, folder, launch, newPage, serveDist } from './page.mjs';
import { finishPassage, standStill } from './passages.mjs';
import { zebuDemo, zebuLab } from './real.mjs';

const SCREEN = { width: 1280, height: 720 };
const ANIMATION = { width: 1024, height: 640 };
const FRAME_MS = 80;
const MOST_FRAMES = 400;

const PICTURES = {
  'partition-light': () => passageEnd({ lesson: 'leader-in-minority', passage: 5 }),
  'partition-zh': () => passageEnd({ lesson: 'leader-in-minority', passage: 5, locale: 'zh-CN' }),
  'partition-phone': () => passageEnd({ lesson: 'leader-in-minority', passage: 5, viewport: { width: 390, height: 844 } }),
  'compare-light': comparison,
  'first-screen': () => firstScreen('en-GB'),
  'first-screen-zh': () => firstScreen('zh-CN'),
  live: () => withProcesses(live),
  applications: () => withProcesses(applications),
  incidents: () => withProcesses(incidents),
};

const [into = folder('docs'), ...names] = process.argv.slice(2);
const unknown = names.find((name) => !Object.hasOwn(PICTURES, name));
if (unknown) throw new Error(`There is no picture "${unknown}". Use one of these: ${Object.keys(PICTURES).join(', ')}.`);

mkdirSync(into, { recursive: true });
const host = await serveDist();
const browser = await launch();
try {
  for (const name of names.length ? names : Object.keys(PICTURES)) save(name, await PICTURES[name]());
} finally {
  await browser.close();
  await host.close();
}

async function passageEnd({ lesson, passage, ...options }) {
  const page = await newPage(browser, { viewport: SCREEN, synchronous: true, ...options });
  const lab = new Lab(page.context(), page);
  await page.goto(`${host.url}#/s/${lesson}?paused`);
  await page.getByTestId('note').waitFor();
  await standStill(page);
  await lab.arrived();

  await finishPassage(lab, lesson, passage);
  await standStill(page);
  return take(page);
}

async function comparison() {
  const page = await newPage(browser, { viewport: { width: 1920, height: 1080 }, synchronous: true });
  await page.goto(`${host.url}#/compare`);
  await page.locator('.side-foot > .btn').first().dispatchEvent('click');
  await standStill(page);
  return take(page);
}

// Writes, "Stop the leader", and a new epoch. The script moves the page's clock, so a slow machine loses no frame.
async function firstScreen(locale) {
  const page = await newPage(browser, { viewport: ANIMATION, locale, synchronous: true });
  await page.addInitScript(manualClock);
  await page.goto(host.url, { waitUntil: 'networkidle' });
  await page.evaluate(() => window.advance(400));

  const frames = [];
  const record = async (ms) => {
    for (let left = ms; left > 0; left -= FRAME_MS) {
      if (frames.length === MOST_FRAMES) throw new Error('the first screen elects no new leader');
      await page.evaluate((step) => window.advance(step), FRAME_MS);
      frames.push({ png: await page.screenshot(), ms: FRAME_MS });
    }
  };
  await record(5000);
  await page.locator('.invitation .primary').focus();
  await record(600);
  await page.keyboard.press('Enter');
  await record(FRAME_MS);
  while (await page.locator('.suggestion[aria-disabled]').count()) await record(FRAME_MS);
  await record(4000);
  frames.at(-1).ms = 2000;

  await page.context().close();
  return animatedWebp(await newPage(browser), frames, ANIMATION);
}

// Runs in the page. Playwright's own clock doesn't work here: its timers have ids that don't fit into 32 bits.
function manualClock() {
  const TICK = 20;
  const waiting = new Map();
  let [now, lastId] = [0, 0];
  performance.now = () => now;
  window.cancelAnimationFrame = (id) => waiting.delete(id);
  window.requestAnimationFrame = (callback) => {
    lastId += 1;
    waiting.set(lastId, callback);
    return lastId;
  };

  window.advance = async (ms) => {
    for (let left = ms; left > 0; left -= TICK) {
      now += TICK;
      for (const [id, callback] of [...waiting]) if (waiting.delete(id)) callback(now);
      await new Promise((rendered) => setTimeout(rendered));
      for (const animation of document.getAnimations()) {
        animation.pause();
        animation.currentTime += TICK;
      }
    }
  };
}

async function withProcesses(picture) {
  const stops = [];
  try {
    return await picture({ after: (stop) => stops.push(stop) });
  } finally {
    for (const stop of stops) await stop();
  }
}

// Three real servers, after their leader was killed.
async function live(context) {
  const demo = await zebuDemo(context);
  const lab = await Lab.open(browser, demo.url, { viewport: SCREEN, hash: '#/live' });
  const first = await lab.leader();
  await demo.cli('create /x before');

  process.kill(demo.leaderPid, 'SIGKILL');
  await lab.leader({ after: first.epoch });
  await lab.page.getByText('One more failure can stop them').waitFor();
  return take(lab.page);
}

async function watchApplication(context, view) {
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' });
  await application(context, real.clients, 1000);
  const lab = await Lab.open(browser, (await zebuLab(context, '-s', real.admin(11))).address, { viewport: SCREEN, hash: '' });
  await lab.leader();
  await lab.view(view);
  await sleep(8000);
  return { real, lab };
}

async function applications(context) {
  return take((await watchApplication(context, 'applications')).lab.page);
}

async function incidents(context) {
  const { real, lab } = await watchApplication(context, 'incidents');
  await real.kill(await real.leader());
  await sleep(15_000);
  return take(lab.page);
}

async function take(page) {
  const session = await page.context().newCDPSession(page);
  const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: 88 });
  await page.context().close();
  return Buffer.from(data, 'base64');
}

function save(name, bytes) {
  const path = join(into, `${name}.webp`);
  writeFileSync(path, bytes);
  console.log(`${path}: ${Math.round(bytes.length / 1000)} KB`);
}
