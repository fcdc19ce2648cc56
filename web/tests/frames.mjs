// How smoothly the lab moves: node web/tests/frames.mjs [servers] [clients] [seconds] [--profile]
//
// A part of `cargo xtask bench`: the time between frames at 1920x1080 while all clients write at once, again and again.
// First at the pace of a class, then at sixteen times that.

import { at, best, load, profiled, report, runLink, showView, worked } from './figures.mjs';
import { Lab, launch, serveDist } from './page.mjs';

const numbers = process.argv.slice(2).filter((word) => /^\d+$/.test(word)).map(Number);
const [servers = 9, clients = 12, seconds = 10] = numbers;
const profile = process.argv.includes('--profile');

// 60, with at most 5 % dropped.
const FRAMES_PER_SECOND = 57;

// More would not fit into a link.
const MOST_WRITES = 600;

const host = await serveDist();
const browser = await launch();
try {
  const lab = await Lab.open(browser, host.url, { viewport: { width: 1920, height: 1080 }, hash: '#/?paused' });
  const limits = [];
  for (const view of ['servers', 'tree']) {
    if (!(await showView(lab, view))) continue;
    for (const speed of [0, 4]) {
      console.log(`view ${view}, ${servers} servers, ${clients} clients, ×${2 ** speed}, ${seconds} s (${load()})`);
      const rate = (await best(profile ? 1 : 3, 'mean', () => run(lab, view, speed)))['frames a second'];
      const what = `${rate.toFixed(1)} frames a second in view ${view} at ×${2 ** speed}, at least ${FRAMES_PER_SECOND}`;
      // The tree changes only with a commit, which is rare at the pace of a class.
      if (speed === 0 || view === 'tree') limits.push({ what, holds: rate >= FRAMES_PER_SECOND });
    }
  }
  report(limits);
} finally {
  await browser.close();
  await host.close();
}

async function run(lab, view, speed) {
  await lab.go('#/?paused');
  await lab.go(busyRun());
  const before = await lab.until('all have a znode', (all) => all.every((server) => writes([server]) >= clients * 2));
  await lab.arrived();
  await showView(lab, view);
  await lab.speed(speed);
  await lab.play();

  let frames;
  const work = await worked(lab);
  const act = async () => { frames = await lab.page.evaluate(measure, seconds * 1000); };
  await (profile ? profiled(lab, act) : act());
  const spent = await work(frames.length);
  await lab.pause();

  frames.sort((a, b) => a - b);
  const mean = frames.reduce((sum, frame) => sum + frame, 0) / frames.length;
  return {
    mean, median: at(frames, 0.5), p95: at(frames, 0.95), longest: frames.at(-1), 'frames a second': 1000 / mean,
    writes: writes(await lab.servers()) - writes(before), ...spent,
  };
}

function writes(all) {
  return Math.max(...all.map((server) => Number(server.committed.split(':')[1] ?? 0)));
}

// Each client creates a znode, and then changes it in every round. The run opens in the third round.
function busyRun() {
  // Events of the first election, and of one write by each client.
  const [election, round] = [servers ** 2 * 25, servers * clients * 4];
  const commands = [];
  for (let client = 0; client < clients; client += 1) commands.push([election, { connect: { client, server: (client % servers) + 1 } }]);
  for (let write = 0; write < MOST_WRITES; write += 1) {
    const [client, turn] = [write % clients, Math.floor(write / clients)];
    commands.push([election + round * (turn + 2), { ask: { client, line: `${turn ? 'set' : 'create'} /c${client} ${turn}`, via: null } }]);
  }
  return runLink({ servers, commands, events: commands.at(-1)[0], moment: election + round * 4 + clients * 2 });
}

// The milliseconds between the frames of some seconds.
function measure(duration) {
  return new Promise((done) => {
    const frames = [];
    const started = performance.now();
    let last = started;
    requestAnimationFrame(function next(now) {
      frames.push(now - last);
      last = now;
      if (now - started < duration) requestAnimationFrame(next);
      else done(frames.slice(1));
    });
  });
}
