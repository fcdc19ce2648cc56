// "Explore this ensemble" takes the real clients, and marks what it assumes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { ensemble } from './ensemble.mjs';
import { eventually, zebuLab } from './real.mjs';
import { fresh, suite } from './suite.mjs';
import { shows } from './truth.mjs';

const on = suite();
const PING = Buffer.from('00000008fffffffe0000000b', 'hex');

// A session that only pings.
async function openSession(context, address, timeoutMs) {
  const request = Buffer.alloc(49);
  request.writeInt32BE(45, 0);
  request.writeInt32BE(timeoutMs, 16);
  request.writeInt32BE(16, 28);

  const [host, port] = address.split(':');
  const socket = connect(port, host);
  socket.write(request);
  await once(socket, 'data');
  const pings = setInterval(() => socket.write(PING), 500);
  // The test kills its server.
  socket.on('error', () => socket.destroy()).on('close', () => clearInterval(pings));
  context.after(() => socket.destroy());
}

async function explore(lab) {
  await lab.press('Explore this ensemble');
  await lab.page.waitForURL(/#\/explore\//);
  return JSON.parse(Buffer.from(lab.page.url().split('/').at(-1), 'base64url'));
}

test('Explore has the real clients and their timeout, also during an outage', async (context) => {
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' });
  for (const id of [11, 11, 11, 22]) await openSession(context, real.client(id), 6000);
  const { address } = await zebuLab(context, '-s', [11, 22, 33].map(real.admin).join(','));
  const lab = await fresh(on, { address });
  await lab.page.locator('.health-headline[data-tone="good"]').waitFor();

  const { servers, load, assumed } = await explore(lab);
  assert.deepEqual([servers.map((server) => server.client_share), load.session_ms], [[3, 1, 0], 6000]);
  assert.deepEqual(assumed.slice(0, 3), ['writes', 'reads', 'one-site']);

  await shows(lab, '.design-card .design-remarks', 'Assumed, not measured: the write rate, the read rate');
  const writes = lab.page.getByLabel('Writes per second');
  assert.equal(await writes.getAttribute('data-assumed'), 'true');
  await writes.fill('2');
  await writes.press('Enter');
  await eventually('the mark goes', async () => (await writes.getAttribute('data-assumed')) === 'false');
  await lab.press('Try every failure');
  await shows(lab, '.report-conclusions', 'Assumed, not measured: the read rate');

  await Promise.all([real.kill(11), real.kill(22)]);
  const later = await fresh(on, { address });
  await later.page.locator('.health-headline[data-tone="bad"]').waitFor();
  const inOutage = await explore(later);
  assert.deepEqual([inOutage.sites[0].clients, inOutage.load.session_ms], [4, 6000]);
  assert.deepEqual(inOutage.assumed.slice(0, 3), ['all-serve', 'clients', 'writes']);
});

test('with one client port, Explore has the real timeouts and no client of the lab', async (context) => {
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' }, () => ['tickTime=1500', 'syncLimit=7']);
  for (const id of [11, 22, 22]) await openSession(context, real.client(id), 6000);
  const { address } = await zebuLab(context, '-s', real.client(11));

  // The timeouts may come a sample later than the servers.
  const timeouts = await eventually('real timeouts', async () => {
    const lab = await fresh(on, { address });
    await lab.page.locator('.health-headline[data-tone="good"]').waitFor();
    const deployment = await explore(lab);
    await lab.page.goto('about:blank');
    assert.deepEqual(deployment.servers.map((server) => server.client_share), [1, 2, 0]);
    return !deployment.assumed.includes('tick-time') && deployment.timeouts;
  });
  assert.deepEqual([timeouts.tick_ms, timeouts.sync_limit], [1500, 7]);
});
