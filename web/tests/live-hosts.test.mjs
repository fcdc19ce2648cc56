// Live names the host that causes a problem, also if it is opened afterwards.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { application, ensemble } from './ensemble.mjs';
import { zebuLab } from './real.mjs';
import { fresh, suite } from './suite.mjs';
import { click, shows } from './truth.mjs';

const on = suite();
const LEAKER = '127.0.0.9';
const LIMIT = 20;
const TIMEOUT_MS = 600_000;

// The id of a new session from this host, or nothing if it is refused.
async function openSession(context, address, localAddress) {
  const request = Buffer.alloc(49);
  request.writeInt32BE(45, 0);
  request.writeInt32BE(TIMEOUT_MS, 16);
  request.writeInt32BE(16, 28);

  const [host, port] = address.split(':');
  const socket = connect({ host, port, localAddress });
  context.after(() => socket.destroy());
  await once(socket, 'connect');
  socket.write(request);
  return new Promise((tell) => {
    socket.once('data', (response) => tell(response.readBigInt64BE(12)));
    socket.on('error', () => tell()).on('close', () => tell());
  });
}

test('a refused host is found from Health, among many others, and during an outage', async (context) => {
  const settings = () => [`maxClientCnxns=${LIMIT}`, `maxSessionTimeout=${TIMEOUT_MS}`];
  const real = await ensemble(context, { 11: 'zebu', 22: 'zebu', 33: 'zebu' }, settings);
  const app = await application(context, real.clients, 500);
  const ids = [];
  for (let n = 1; n <= 30; n++) ids.push(await openSession(context, real.client(22), `127.0.1.${n}`));
  for (let n = 0; n < LIMIT + 3; n++) await openSession(context, real.client(11), LEAKER);

  const { address } = await zebuLab(context, '-s', real.admin(11));
  const lab = await fresh(on, { address });
  await click(lab, '.hosts-alert button', `${LEAKER} is being refused`);
  const leaker = `.host-rows > li:first-child[data-host="${LEAKER}"]`;
  await shows(lab, `${leaker}[data-tone="bad"]`, /20 of 20 at server 11.*600 s.*3 times.*maxClientCnxns/);
  await shows(lab, '.host-total', 'All 32 hosts');
  await click(lab, `${leaker} summary`);
  await shows(lab, `${leaker} details > p`, 'Check whether that client leaks connections');

  // The script also runs on the blank page, which has no storage.
  const inChinese = () => location.protocol === 'http:' && localStorage.setItem('zebu-language', 'zh-CN');
  const chinese = await fresh(on, { address, before: inChinese });
  await click(chinese, '.hosts-alert button');
  await click(chinese, `${leaker} summary`);
  await shows(chinese, `${leaker} details > p`, '检查这个客户端是否泄漏连接');
  await chinese.page.goto('about:blank');

  assert.equal(await lab.page.locator('.host-rows > li').count(), 8);
  await click(lab, '.hosts-more');
  await shows(lab, '.host-rows > li:nth-child(32)');

  const field = lab.page.getByRole('searchbox', { name: 'Find a host or a session id' });
  await field.fill(`${ids[16]}`);
  await shows(lab, '.found-session', new RegExp(`0x${ids[16].toString(16)} · connected.*127.0.1.17:\\d+ at server 22`));
  assert.equal(await lab.page.locator('.found-session').evaluate((card) => getComputedStyle(card).alignItems), 'start');
  await field.fill('127.0.1.2:40000');
  await click(lab, '.host-rows > li:only-child[data-host="127.0.1.2"] summary');
  await click(lab, '.host-sessions button', `0x${ids[1].toString(16)}`);
  await shows(lab, '.found-session', /127.0.1.2:\d+ at server 22/);
  await field.fill('<b>');
  await shows(lab, '[data-part="hosts"]', 'No server that answers knows');

  await click(lab, '[data-part="subtrees"] button', '/many');
  await shows(lab, '.znode-popover[aria-label="/many"]');

  await Promise.all([app.stop(), real.kill(22), real.kill(33)]);
  await lab.page.setViewportSize({ width: 390, height: 844 });
  await lab.view('applications');
  await shows(lab, '[data-part="locks"] .live-gap', 'No server');
  await shows(lab, '[data-part="hosts"] .live-gap', 'unknown for servers 22 and 33. Down');
  await shows(lab, leaker, 'maxClientCnxns');
  assert.ok(await lab.page.locator('.applications').evaluate((page) => page.scrollWidth <= page.clientWidth));
  await lab.page.goto('about:blank');
});
