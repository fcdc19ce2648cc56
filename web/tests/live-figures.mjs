// Measures the live mode with three real servers: node web/tests/live-figures.mjs [delay] [cost] [memory] [data] [large] [later]

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Lab, folder, launch } from './page.mjs';
import { zebu, zebuDemo, zebuLab } from './real.mjs';

const IDS = [1, 2, 3];
const ROUNDS = Number(process.env.ROUNDS ?? 7);
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const megabytes = (pid) => Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]) / 1000);
const open = (browser, address) => Lab.open(browser, address, { hash: '', viewport: { width: 1366, height: 768 } });

/** The memory of the page's program and of its JavaScript heap, in MB. */
const pageMegabytes = (lab) => lab.page.evaluate(async () => {
  const { memory } = await (await import(window.zebuFiles[0])).default();
  return Math.round((memory.buffer.byteLength + performance.memory.totalJSHeapSize) / 1e6);
});

// Gives a measurement three servers that nobody watches yet.
function measure(name, body) {
  if (!process.argv.includes(name)) return;
  test(name, async (context) => {
    const [demo, browser] = [await zebuDemo(context), await launch()];
    context.after(() => browser.close());
    await demo.stop('SIGTERM');
    const start = (id) => demo.serve(id);
    const servers = IDS.map(start);
    await demo.serving();
    await body({ context, demo, browser, servers, start, watch: () => zebuLab(context, '-s', IDS.map(demo.admin).join(',')) });
  });
}

async function bench(demo, ...args) {
  const report = join(folder('live'), 'report.json');
  await promisify(execFile)(zebu, ['bench', ...args.map(String), '-s', demo.servers, '--json', report]);
  return Object.fromEntries(JSON.parse(readFileSync(report)).targets[0].rounds[0].metrics.map(({ name, value }) => [name, value]));
}

// The milestones of an election, as a log and as the page describe them.
const MILESTONES = [
  ['votes', /election round \d+ started/, /begins election round/],
  ['decides', /elected server/, /wins the election|accepts server/],
  ['syncs', /being synchronised/, /is synchronised to/],
  ['serves', /serving clients as/, /serves clients \(/],
];

/** Prints the milestones since the last kill, in the order of the logs and in the order of the page. */
async function compareOrder(lab, servers, killedAt) {
  const lines = IDS.flatMap((id) => servers[id - 1].output().split('\n').map((line) => [line, id]));
  const logged = lines.filter(([line]) => line > killedAt).sort()
    .flatMap(([line, id]) => MILESTONES.filter(([, inLog]) => inLog.test(line)).map(([name]) => `${id} ${name}`));
  await lab.panel('events');
  await lab.page.locator('.events').waitFor();
  const events = await lab.page.locator('.events .what').allTextContents();
  await lab.page.locator('[data-opens="events"]').dispatchEvent('click');
  const shown = events.reverse()
    .flatMap((text) => MILESTONES.filter(([, , onPage]) => onPage.test(text)).map(([name]) => `${/\d+/.exec(text)} ${name}`));
  const last = shown.slice(-logged.length);
  console.log(`${logged.join(', ')}: ${`${logged}` === `${last}` ? 'the same order on the page' : `the page has ${last.join(', ')}`}`);
}

measure('delay', async ({ demo, browser, servers, start, watch }) => {
  const lab = await open(browser, (await watch()).address);
  await lab.view('servers');
  await lab.page.evaluate(() => {
    window.firstSeen = {};
    new MutationObserver(() => {
      const epoch = /leads epoch (\d+)/.exec(document.querySelector('.caption').textContent)?.[1];
      window.firstSeen[epoch] ??= Date.now();
    }).observe(document.body, { subtree: true, characterData: true, childList: true });
  });
  const delays = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const old = await lab.leader();
    const killedAt = new Date(Date.now() - 1).toISOString();
    await servers[old.id - 1].stop('SIGKILL');
    await sleep(1500);
    const { id, epoch } = await lab.leader({ after: old.epoch });
    const [, logged] = await servers[id - 1].says(new RegExp(`(\\S+Z) .*serving clients as leader, epoch ${epoch},`));
    delays.push((await lab.page.evaluate((n) => window.firstSeen[n], epoch)) - Date.parse(logged));
    await compareOrder(lab, servers, killedAt);
    servers[old.id - 1] = start(old.id);
    await demo.serving();
    await sleep(1000);
  }
  console.log(`from the new leader's log line to the page, ms: ${delays.join(' ')}`);
});

measure('cost', async ({ demo, browser, watch }) => {
  const results = { off: [], on: [], watched: [] };
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const mode of round % 2 ? ['watched', 'on', 'off'] : ['off', 'on', 'watched']) {
      const watcher = mode === 'off' ? undefined : await watch();
      const lab = mode === 'watched' ? await open(browser, watcher.address) : undefined;
      results[mode].push(await bench(demo, 'mix', '--reads', 0, '--duration', 5));
      await lab?.close();
      await watcher?.stop('SIGTERM');
    }
  }
  for (const [mode, rounds] of Object.entries(results)) {
    for (const name of ['throughput', 'write p99']) {
      const ratios = rounds.map((round, n) => round[name] / results.off[n][name]);
      const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
      console.log(`${mode}: ${name} ${median(rounds.map((round) => round[name])).toFixed(1)}, ratio ${median(ratios).toFixed(2)} (${range})`);
    }
  }
});

measure('memory', async ({ demo, browser, servers, watch }) => {
  const watcher = await watch();
  const lab = await open(browser, watcher.address);
  const load = bench(demo, 'mix', '--reads', 0, '--size', 100, '--duration', 600);
  for (let minute = 1; minute <= 10; minute += 1) {
    await sleep(60_000);
    const sizes = servers.map((server) => megabytes(server.pid)).join(' ');
    console.log(`minute ${minute}, MB: servers ${sizes}, zebu lab ${megabytes(watcher.pid)}, page ${await pageMegabytes(lab)}`);
  }
  console.log(await load);
});

measure('data', async ({ context, demo, browser, servers }) => {
  await bench(demo, 'memory', '--znodes', 100_000, '--keep');
  await Promise.all(servers.map((server) => server.stop('SIGTERM')));
  for (let round = 0; round < ROUNDS; round += 1) {
    // The time to open an empty browser window is not counted.
    const page = await browser.newPage();
    await sleep(1000);
    const begun = Date.now();
    const { address } = await zebuLab(context, '--data', demo.dir(1));
    const served = Date.now() - begun;
    await page.goto(address);
    await page.waitForFunction(() => /Simulated/.test(document.querySelector('.live-bar')?.textContent)
      && /leading/.test(document.querySelector('[data-testid="servers"]').textContent));
    console.log(`100,000 znodes: served after ${served} ms, a simulated leader after ${Date.now() - begun} ms`);
    await page.close();
  }
});

measure('large', async ({ demo, browser, watch }) => {
  await bench(demo, 'memory', '--znodes', 1_000_000, '--keep');
  const page = await browser.newPage();
  await sleep(1000);
  const begun = Date.now();
  const { address } = await watch();
  await page.goto(address);
  await page.waitForFunction(() => /leading/.test(document.querySelector('[data-testid="servers"]')?.textContent));
  console.log(`the first picture after ${Date.now() - begun} ms`);
  await page.close();

  const lab = await open(browser, address);
  await lab.view('tree');
  const times = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    await sleep(1300);
    times.push(await lab.page.evaluate(async () => {
      const paths = () => [...document.querySelectorAll('.tree-znode')].map((znode) => znode.dataset.key);
      const widest = [...document.querySelectorAll('.tree-more')].toSorted((a, b) => /\d+$/.exec(b.textContent.trim()) - /\d+$/.exec(a.textContent.trim()))[0];
      const [before, clicked] = [paths(), performance.now()];
      widest.dispatchEvent(new MouseEvent('click', { bubbles: true }));
      while (paths().every((path) => before.includes(path))) await new Promise(requestAnimationFrame);
      return Math.round(performance.now() - clicked);
    }));
  }
  console.log(`a branch, ms: ${times.join(' ')}`);

  await bench(demo, 'mix', '--reads', 0, '--rate', 1000, '--duration', 180, '--root', '/load');
  console.log(`the page after three minutes of writes: ${await pageMegabytes(lab)} MB`);
});

measure('later', async ({ demo, browser, servers, watch }) => {
  const states = await Promise.all(IDS.map(async (id) => (await demo.mntr(id)).zk_server_state));
  const killedAt = Date.now();
  await servers[states.indexOf('leader')].stop('SIGKILL');
  await sleep(1000);
  const running = demo.servers.split(',').filter((_, index) => states[index] !== 'leader').join(',');
  const { throughput } = await bench({ servers: running }, 'mix', '--reads', 0, '--rate', 1000, '--duration', 600);

  const lab = await open(browser, (await watch()).address);
  await lab.view('incidents');
  const card = lab.page.locator('.incident-list > li', { hasText: 'was elected' }).first();
  const late = (await card.getAttribute('data-from')) - killedAt;
  console.log(`after ten minutes of ${Math.round(throughput)} writes/s, ${late} ms after the kill: ${await card.textContent()}`);
  await lab.page.screenshot({ path: join(folder('live'), 'later.png') });
});
