// The built lab in a real browser: serves dist/, opens Chromium, and drives the page as a person would, by the names
// of its buttons and the text version of its stage.

import { createServer } from 'node:http';
import { existsSync, mkdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { extname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
// The built lab, or another build of it to compare with.
const dist = process.env.ZEBU_DIST ?? join(root, 'dist');
export const tools = process.env.ZEBU_NODE_TOOLS ?? join(root, 'target/test-tools/node');
const { chromium } = createRequire(join(tools, 'package.json'))('playwright-core');

const TYPES = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.json': 'application/json; charset=utf-8',
  '.jpg': 'image/jpeg',
  '.wasm': 'application/wasm',
  '.woff2': 'font/woff2',
};

// A plain web host: what dist/ must get by with. With `gzip`, one that sends the packed files beside the plain ones.
// With `from`, it serves another folder.
export async function serveDist({ gzip = false, from = dist } = {}) {
  const server = createServer(async (request, response) => {
    const path = normalize(decodeURIComponent(new URL(request.url, 'http://localhost').pathname));
    const name = path.endsWith('/') ? `${path}index.html` : path;
    try {
      const file = join(from, name);
      const packed = gzip ? await readFile(`${file}.gz`).catch(() => undefined) : undefined;
      const body = packed ?? (await readFile(file));
      const headers = { 'content-type': TYPES[extname(name)] ?? 'application/octet-stream', 'content-length': body.length };
      response.writeHead(200, packed ? { ...headers, 'content-encoding': 'gzip' } : headers);
      response.end(body);
    } catch {
      response.writeHead(404).end();
    }
  });
  await new Promise((done) => server.listen(0, '127.0.0.1', done));
  const close = () => new Promise((done) => {
    server.close(done);
    server.closeAllConnections();
  });
  return { url: `http://127.0.0.1:${server.address().port}/`, close };
}

export function launch() {
  // Node sends SIGTERM to a test file that takes too long. Playwright catches it and doesn't exit.
  process.once('SIGTERM', () => process.exit(1));
  return chromium.launch({
    executablePath: process.env.ZEBU_CHROMIUM ?? ['/usr/bin/chromium-headless-shell', '/usr/bin/chromium'].find(existsSync),
    args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--disable-dev-shm-usage', '--disable-background-networking'],
  });
}

// Where a test puts pictures of what went wrong.
export function folder(name) {
  const path = join(process.env.ZEBU_TEST_DIR ?? join(root, 'target/test-data'), name);
  mkdirSync(path, { recursive: true });
  return path;
}

// Long enough that only a hang is caught.
export const PATIENCE = 60_000;

/**
 * Gives a time limit to a call that has none in Playwright, such as `evaluate`, `setViewportSize` or `close`.
 * @template T
 * @param {string} what
 * @param {Promise<T>} call
 * @returns {Promise<T>}
 */
export function inTime(what, call) {
  const error = new Error(`not within ${PATIENCE / 1000} s: ${what}`);
  return new Promise((done, fail) => {
    const timer = setTimeout(fail, PATIENCE, error);
    call.then(done, fail).finally(() => clearTimeout(timer));
  });
}

// Runs in the page. After 16 ms of work, Yew continues in a timer without delay, and input waits for that timer. On a
// slow machine a test would then read the page before its key or click had any effect. This lets Yew continue at once,
// as it does on a fast machine.
function renderWithoutYielding() {
  const later = window.setTimeout.bind(window);
  window.setTimeout = (then, delay, ...rest) => {
    if (delay !== 0 || !new Error().stack.includes('wasm-function')) return later(then, delay, ...rest);
    queueMicrotask(then);
    return 0;
  };
}

// A page in a context of its own. With `synchronous`, each input is rendered before the test goes on; measurements
// leave that off. ZEBU_CPU_SLOWDOWN=6 makes the page six times slower, to find races in tests.
export async function newPage(browser, { synchronous = false, ...options } = {}) {
  const context = await inTime('a new context', browser.newContext({ locale: 'en-GB', ...options }));
  context.setDefaultTimeout(PATIENCE);
  if (synchronous) await context.addInitScript(renderWithoutYielding);
  const page = await inTime('a new page', context.newPage());
  if (process.env.ZEBU_CPU_SLOWDOWN) {
    const devtools = await context.newCDPSession(page);
    await devtools.send('Emulation.setCPUThrottlingRate', { rate: Number(process.env.ZEBU_CPU_SLOWDOWN) });
  }
  return page;
}

// Waits until the stage has its new size and its messages are painted, which takes three frames, and until `ms` of
// animation have passed. The lab counts at most 100 ms for a frame, so that may take longer on a slow machine.
export function painted(page, ms = 0) {
  const frames = page.evaluate(async (left) => {
    const frame = () => new Promise((done) => requestAnimationFrame(done));
    let last = await frame();
    for (let frames = 1; frames < 3 || left > 0; frames += 1) {
      const now = await frame();
      left -= Math.min(now - last, 100);
      last = now;
    }
    await document.fonts.ready;
  }, ms);
  return inTime(`the frames and fonts of ${page.url()}`, frames);
}

// Free mode from time 0, without clients or znodes.
export const EMPTY = '#/?seed=22';

// One page of the lab.
export class Lab {
  static async open(browser, url, { viewport = { width: 1600, height: 1000 }, colorScheme = 'light', hash = EMPTY, reducedMotion = 'no-preference', hasTouch, synchronous, before } = {}) {
    const page = await newPage(browser, { viewport, colorScheme, reducedMotion, hasTouch, synchronous });
    if (before) await page.addInitScript(before);
    const lab = new Lab(page.context(), page);
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) lab.complaints.push(message.text());
    });
    page.on('pageerror', (error) => lab.complaints.push(String(error)));
    page.on('response', (response) => {
      if (response.status() >= 400) lab.complaints.push(`${response.status()} ${response.url()}`);
    });
    await page.goto(url + hash);
    await page.getByTestId('servers').locator('[data-server]').first().waitFor({ state: 'attached' });
    // A busy browser may drop keys that come before it has shown the page.
    await inTime('the first frames', page.evaluate(() => new Promise((shown) => requestAnimationFrame(() => requestAnimationFrame(shown)))));
    return lab;
  }

  constructor(context, page) {
    this.context = context;
    this.page = page;
    this.complaints = [];
  }

  close() {
    return inTime('the page closes', this.context.close());
  }

  button(name) {
    return this.page.getByRole('button', { name, exact: true, includeHidden: true });
  }

  // Presses a button as assistive technology does: by its name, wherever it lies on the screen.
  async press(name) {
    await this.button(name).first().dispatchEvent('click');
    await this.arrived();
  }

  async key(name) {
    await inTime(`the key ${name}`, this.page.keyboard.press(name));
    await this.arrived();
  }

  // Opens panels by their names in `Panel::name`.
  async panel(...names) {
    for (const name of names) {
      const panel = this.page.locator(`[data-panel="${name}"]`);
      if (await panel.count()) continue;

      const button = this.page.locator(`[data-opens="${name}"]`);
      if (name === 'checks') await this.#throughFaults(button);
      else if (name === 'server' && !(await button.count())) await this.#throughMenu();
      else await button.evaluate((one) => one.ariaExpanded === 'true' || one.click());
      await panel.waitFor({ state: 'attached' });
    }
  }

  // Presses a button in the panel of faults, and leaves that panel as it was.
  async #throughFaults(button) {
    const wasOpen = await this.page.locator('[data-panel="faults"]').count();
    await this.panel('faults');
    await button.evaluate((one) => one.ariaExpanded === 'true' || one.click());
    if (!wasOpen) await this.page.locator('[data-opens="faults"]').dispatchEvent('click');
  }

  // Opens the panel of the selected server from its menu.
  async #throughMenu() {
    const id = await this.page.locator('.app').getAttribute('data-selected');
    await this.page.locator(`.stage-box .server[data-key="${id}"] .server-frame`).dispatchEvent('click');
    await this.press(`Show server ${id}`);
  }

  /**
   * Opens the sheet of tools. `press`, `panel` and `view` reach its buttons without that.
   * @returns {Promise<void>}
   */
  async tools() {
    if (await this.page.locator('.tools').isHidden()) await this.page.locator('.tools-button').click();
    await this.page.locator('.tools').waitFor();
  }

  /**
   * The names of the views in Tools.
   * @returns {Promise<string[]>}
   */
  views() {
    return this.page.locator('.view-list button').evaluateAll((all) => all.map((button) => button.className.split('shows-')[1]));
  }

  // Shows a picture by its name in `View::name`.
  async view(name) {
    const shown = this.page.locator(`.app[data-centre="${name}"]`);
    if (await shown.count()) return;

    const button = this.page.locator(`.btn.shows-${name}`);
    const isInFooter = name === 'servers' && !(await button.count()) && (await this.page.locator('.way-back').count());
    await (isInFooter ? this.button('Back to the stage') : button).dispatchEvent('click');
    await shown.waitFor();
  }

  // Changes the address, and waits until the lab has followed.
  async go(hash) {
    const changed = this.page.evaluate((to) => new Promise((done) => {
      const before = location.href;
      addEventListener('hashchange', () => done(), { once: true });
      location.hash = to;
      if (location.href === before) done();
    }), hash);
    await inTime(`the address ${hash}`, changed);
    await this.arrived();
  }

  // Waits for the end of a run to a distant moment, which takes several frames.
  async arrived() {
    await this.page.getByTestId('travel').waitFor({ state: 'detached' });
  }

  // Waits until the messages of a paused lab stand still. After a step they move for 280 ms.
  still() {
    return painted(this.page, 300);
  }

  // The text version of the stage: one entry for each server.
  async servers() {
    return this.page.getByTestId('servers').evaluate((table) => {
      const rows = {};
      for (const row of table.querySelectorAll('[data-server]')) {
        const field = (name) => row.querySelector(`[data-field="${name}"]`)?.textContent.trim();
        rows[row.dataset.server] = {
          id: Number(row.dataset.server),
          state: field('state'),
          epoch: Number(field('epoch')),
          logged: field('logged'),
          committed: field('committed'),
        };
      }
      return Object.values(rows).sort((a, b) => a.id - b.id);
    });
  }

  async text(testId) {
    return (await this.page.getByTestId(testId).first().textContent()).trim();
  }

  // Waits until the servers are as asked for, and returns them.
  async until(what, condition, patience = PATIENCE) {
    const deadline = Date.now() + patience;
    for (;;) {
      const servers = await this.servers();
      if (condition(servers)) return servers;
      if (Date.now() > deadline) throw new Error(`not within ${patience / 1000} s: ${what}\n${JSON.stringify(servers)}`);
      await this.page.waitForTimeout(50);
    }
  }

  // Steps until the servers are as asked for, and returns them. Unlike playback, this always stops at the same event.
  async stepUntil(what, condition) {
    await this.page.evaluate(() => document.activeElement?.blur());
    for (let step = 0; step < 1000; step += 1) {
      const servers = await this.servers();
      if (await condition(servers)) return servers;
      await this.page.keyboard.press('ArrowRight');
    }
    throw new Error(`not within 1000 steps: ${what}\n${JSON.stringify(await this.servers())}`);
  }

  // Waits for one leader of a later epoch than `after` whom all others that run follow in that epoch; `of` limits it to
  // some servers.
  async leader({ after = 0, of = undefined } = {}) {
    const part = (servers) => servers.filter((server) => !of || of.includes(server.id));
    const servers = await this.until(`one leader of ${of ?? 'all'} after epoch ${after}`, (all) => {
      const running = part(all).filter((server) => server.state !== 'down');
      const leaders = running.filter((server) => server.state === 'leading');
      const others = running.filter((server) => ['following', 'observing'].includes(server.state));
      const epochs = new Set(running.map((server) => server.epoch));
      return leaders.length === 1 && others.length === running.length - 1 && epochs.size === 1 && leaders[0].epoch > after;
    });
    return part(servers).find((server) => server.state === 'leading');
  }

  async pause() {
    if (await this.button('Pause').count()) await this.press('Pause');
    await this.button('Play').first().waitFor({ state: 'attached' });
  }

  async play() {
    if (await this.button('Play').count()) await this.press('Play');
    await this.button('Pause').first().waitFor({ state: 'attached' });
  }

  // As fast as the page goes: a test waits for events, not for people.
  async hurry() {
    await this.pressOften('Faster', 12);
  }

  // Each search for a button waits for the frame that is being drawn, so this searches only once.
  async pressOften(name, times) {
    await this.button(name).first().evaluate((button, left) => {
      for (; left > 0; left -= 1) button.click();
    }, times);
    await this.arrived();
  }

  // Sets the speed: 0 is ×1, each step doubles it.
  async speed(power) {
    await this.pressOften('Slower', 12);
    await this.pressOften('Faster', power + 6);
  }

  async cut(groupA, groupB, verb = 'Cut') {
    await this.panel('faults');
    for (const a of groupA) {
      for (const b of groupB) {
        await this.press(`${verb} link ${Math.min(a, b)}–${Math.max(a, b)}`);
      }
    }
  }

  // Has a client of a server do an operation.
  async send(line, server) {
    await this.panel('clients');
    await this.page.getByLabel('Server', { exact: true }).first().selectOption(String(server), { force: true });
    await this.page.getByLabel('Operation', { exact: true }).first().fill(line, { force: true });
    await this.press('Send');
  }
}

// The counter and epoch of `epoch:counter` as one number that grows with the zxid; -1 for none.
export function zxid(text) {
  const match = /^(\d+):(\d+)$/.exec(text ?? '');
  return match ? Number(match[1]) * 2 ** 32 + Number(match[2]) : -1;
}

export function committedOf(server) {
  return zxid(server.committed);
}

// For pictures: a leader, two writes that all have, and a third in the midst of its way. Returns the leader.
export async function midWrite(lab) {
  await lab.hurry();
  const leader = await lab.leader();
  for (const line of ['create /a 1', 'create /b 2']) await lab.send(line, leader.id);
  await lab.until('two writes', (servers) => servers.every((server) => server.committed === `${leader.epoch}:3`));
  await lab.speed(-1);
  await lab.send('set /a 2', leader.id);
  await lab.page.waitForTimeout(1500);
  await lab.pause();
  return leader;
}
