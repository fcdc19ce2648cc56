// Compares what Live shows with what the servers and a real client say, under writes and through a leader kill.

import assert from 'node:assert/strict';
import { IDS, OBSERVER, application, command, ensemble } from './ensemble.mjs';
import { eventually, zebuLab } from './real.mjs';
import { fresh } from './suite.mjs';

const ZNODES = 100_000;
const STATES = { leader: 'leading', follower: 'following', observer: 'observing' };

export const shows = (lab, selector, hasText) => lab.page.locator(selector, { hasText }).first().waitFor({ state: 'attached' });
export const click = (lab, selector, hasText) => lab.page.locator(selector, { hasText }).first().dispatchEvent('click');
const factSelector = (name) => `.facts > dt:text-is("${name}") + dd`;
const fact = (lab, name) => lab.page.locator(factSelector(name)).first().textContent();

export async function select(lab, id) {
  await lab.view('health');
  await lab.panel('server');
  await click(lab, `.server[data-key="${id}"]`);
  await shows(lab, '[data-panel="server"] h2', String(id));
}

export async function canStop(lab, id, answer) {
  await select(lab, id);
  await shows(lab, `[data-panel="server"] .can-stop[data-answer="${answer}"]`);
}

export async function openZnode(lab, path) {
  await lab.view('tree');
  if (!(await lab.page.getByRole('textbox', { name: 'Search znodes' }).count())) await lab.press('Search znodes');
  await lab.page.getByRole('textbox', { name: 'Search znodes' }).fill(path);
  await click(lab, `.tree-znode.is-found[data-key="${path}"]`);
  await shows(lab, `.znode-popover[aria-label="${path}"] .znode-details`);
}

async function compareServers(lab, real, ids) {
  const states = await Promise.all(ids.map(async (id) => STATES[(await real.srvr(id)).Mode]));
  await lab.until(`the roles ${states}`, (servers) => ids.every((id, n) => servers.find((server) => server.id === id)?.state === states[n]));

  const leader = await real.leader();
  // Like Apache's server, Zebu counts the root twice.
  await lab.view('incidents');
  await eventually('the figures of mntr', async () => {
    const mntr = await real.mntr(leader);
    // The lab's own session, if it has one, is no application.
    const bar = await lab.text('live-bar');
    return [0, 1].some((own) => bar.includes(`sessions: ${mntr.zk_global_sessions - own} · znodes: ${mntr.zk_znode_count - 1}`));
  });

  for (const id of ids) {
    const before = await real.srvr(id);
    await select(lab, id);
    await eventually(`a newer zxid of server ${id}`, async () => BigInt(/0x\w+/.exec(await fact(lab, 'zxid'))[0]) >= BigInt(before.Zxid));
    const shown = BigInt(/0x\w+/.exec(await fact(lab, 'zxid'))[0]);
    assert.ok(shown <= BigInt((await real.srvr(id)).Zxid), 'no zxid from the future');
    assert.equal(await fact(lab, 'host'), real.host(id));
    // A four-letter word is a connection too.
    await eventually(`the connections of server ${id}`, async () => Math.abs((await fact(lab, 'connections')) - (await real.srvr(id)).Connections) <= 1);
  }
}

async function compareApplications(lab, app, hasOnlyZebu) {
  const { holder, waiter, writer } = await app.ask('clients');
  await lab.view('applications');
  await shows(lab, '[data-lock="/app/locks/billing"] .is-holder', new RegExp(`worker-17.*${holder.address}.*${holder.session}`));
  await shows(lab, '[data-lock="/app/locks/billing"] .is-waiting', new RegExp(`worker-18.*${waiter.address}`));
  await shows(lab, '[data-host="127.0.0.1"] .busy-list li:first-child', writer.address);
  await shows(lab, '[data-part="paths"]', hasOnlyZebu ? /^Busiest paths\/app\/counter/ : 'not counted by path');
}

async function compareZnodes(lab, real, app, ids, hasZebu) {
  const change = await app.ask('edit');
  const { watcher, editor } = await app.ask('clients');
  await openZnode(lab, '/app/config');
  await shows(lab, '[data-testid="value"]', '"retries": 4');
  await shows(lab, '[data-testid="value"]', '<b>a</b>');
  await shows(lab, factSelector('Data set'), `zxid ${change.epoch}:${change.counter}`);
  assert.match(await fact(lab, 'Versions'), new RegExp(`^data ${change.version},`));
  assert.equal(await fact(lab, 'ACL'), 'world:anyone:cdrwa');
  if (hasZebu) await shows(lab, '.znode-changes li:first-child', new RegExp(`zxid ${change.epoch}:${change.counter}${editor.address}`));
  else await shows(lab, '.znode-details .live-gap', 'Only a current Zebu server');

  await eventually('the watchers of wchp', async () => {
    const wchp = (await Promise.all(ids.map((id) => real.word(id, 'wchp')))).join('');
    const expected = [...wchp.matchAll(/^\/app\/config\n\t(0x\w+)/gm)].map(([, session]) => session);
    const shown = await lab.page.locator('.znode-watchers li').allTextContents();
    return expected.join() === watcher.session && shown.length === 1 && shown[0].includes(`${watcher.address} session ${watcher.session}`);
  });
}

async function compareLargeZnodes(lab) {
  await openZnode(lab, `/many/n0${ZNODES - 1}`);
  await shows(lab, '[data-testid="value"]', String(ZNODES - 1));
  await openZnode(lab, '/app/large');
  await shows(lab, '.znode-details', 'Value, 998400 bytes');
  await click(lab, '.value-tools button', 'Previous');
  await shows(lab, '[data-testid="value"]', 'f3bf8 f8 f9 fa fb fc fd fe ff');
  await openZnode(lab, '/app/secret');
  await shows(lab, '.znode-details .live-gap', 'No permission');
  assert.doesNotMatch(await lab.page.locator('.tree-view').textContent(), /swordfish/);

  await openZnode(lab, '/many');
  assert.match(await fact(lab, 'Children'), new RegExp(`^${ZNODES} `));
  await click(lab, '.znode-popover button', 'Show children');
  await shows(lab, '.tree-znode[data-key="/many/n000001"]');
  await click(lab, '.tree-more[data-key="more /many"]');
  await lab.page.locator('.tree-znode[data-key="/many/n000001"]').waitFor({ state: 'detached' });
  await shows(lab, '.tree-znode[data-key^="/many/n0000"]');
}

// A sample is up to a second late, and counts from the one before it.
async function compareTime(item, killed) {
  const late = (await item.getAttribute('data-from')) - killed.at;
  assert.ok(Math.abs(late) < 2500, `${await item.textContent()} is shown ${late} ms after the kill`);
}

async function compareElection(lab, killed, leader, keepsClients) {
  await lab.view('incidents');
  const card = lab.page.locator('.incident-list > li', { hasText: `Server ${leader} was elected for epoch ${killed.epoch + 1}` });
  await card.waitFor();
  assert.match(await card.locator('h3').textContent(), keepsClients ? /stayed connected/ : /all clients were disconnected/);
  await compareTime(card, killed);

  const began = new Date(Number(await card.getAttribute('data-from'))).toISOString().slice(11, 19);
  assert.match(await card.locator('time').textContent(), new RegExp(`${began} UTC`), 'an outage is dated by its start');
}

async function compareRoles(lab, killed, first, second) {
  await lab.view('incidents');
  await shows(lab, '.role-changes > li', new RegExp(`Server ${second}: .* → leader of epoch ${killed.epoch + 1}`));
  await compareTime(lab.page.locator('.role-changes > li', { hasText: `Server ${first}: leader of epoch ${killed.epoch} →` }), killed);
}

// `kinds` has the kind of each server. `given` chooses the one address that the lab gets.
export async function compare(on, context, kinds, given, settings) {
  const real = await ensemble(context, kinds, settings);
  const app = await application(context, real.clients, ZNODES);
  const [hasZebu, hasOnlyZebu] = ['some', 'every'].map((how) => Object.values(kinds)[how]((kind) => kind === 'zebu'));
  const lab = await fresh(on, { address: (await zebuLab(context, '-s', given(real))).address });

  await compareServers(lab, real, IDS);
  await shows(lab, '.health-headline', /^Writes succeed\. The ensemble (may )?survives? 1 more failure/);
  assert.equal(await lab.page.locator('.view-buttons .shows-servers').count(), Number(hasZebu));
  await compareApplications(lab, app, hasOnlyZebu);
  await compareZnodes(lab, real, app, IDS, hasZebu);
  await compareLargeZnodes(lab);

  const first = await real.leader();
  // The link between two followers is only checked if both are Zebu's.
  await canStop(lab, first, hasOnlyZebu ? 'yes' : 'unknown');
  const killed = { epoch: Number(BigInt((await real.srvr(first)).Zxid) >> 32n), at: Date.now() };
  await real.kill(first);
  const rest = IDS.filter((id) => id !== first);
  const second = await real.leader();
  await Promise.all(rest.map(real.serving));

  await lab.until(`server ${first} is down`, (servers) => servers.find((server) => server.id === first).state === 'down');
  await compareServers(lab, real, rest);
  await compareRoles(lab, killed, first, second);
  if (rest.some((id) => kinds[id] === 'zebu')) await compareElection(lab, killed, second, hasOnlyZebu);
  await compareApplications(lab, app, IDS.every((id) => id === first || kinds[id] === 'zebu'));
  await compareZnodes(lab, real, app, rest, rest.some((id) => kinds[id] === 'zebu'));

  for (const [id, answer, code] of [[second, 'no', 1], [OBSERVER, 'yes', 0]]) {
    await canStop(lab, id, answer);
    const status = await command('status', real.clients, `--can-stop=${id}`);
    assert.deepEqual([status.code, status.output.includes(`stop now? ${answer}: `)], [code, true], status.output);
  }

  await app.ask('release');
  await lab.view('applications');
  await shows(lab, '.is-holder', 'worker-18');
  await lab.page.goto('about:blank');
  return { real, app, killed, first, second, hasOnlyZebu };
}

// Only Zebu servers keep their incidents.
export async function compareLater(on, context, address, { killed, second, hasOnlyZebu }) {
  const lab = await fresh(on, { address: (await zebuLab(context, '-s', address)).address });
  await compareElection(lab, killed, second, hasOnlyZebu);
  return lab;
}
