// An ensemble as in production: each server has its own address, and all have the same ports. Also a kazoo application.

import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { folder } from './page.mjs';
import { eventually, fields, fourLetters, freePorts, run, zebu } from './real.mjs';

export const VOTERS = [11, 22, 33];
export const OBSERVER = 44;
export const IDS = [...VOTERS, OBSERVER];

const APACHE = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
const python = process.env.ZEBU_PYTHON ?? 'target/test-tools/python/bin/python';

// `kinds` has 'zebu' or 'apache' for each id. `settings` gives more lines for the zoo.cfg of a server.
export async function ensemble(context, kinds, settings = () => []) {
  const [port, data, processes] = [await freePorts(4), mkdtempSync(join(folder('live'), 'ensemble-')), {}];
  const ids = Object.keys(kinds).map(Number);
  const host = (id) => `127.0.0.${id}`;
  const dir = (id) => join(data, `server${id}`);
  const members = ids.map((id) => `server.${id}=${host(id)}:${port + 1}:${port + 2}${id === OBSERVER ? ':observer' : ''}`);

  function start(id, kind = kinds[id]) {
    mkdirSync(dir(id), { recursive: true });
    writeFileSync(join(dir(id), 'myid'), `${id}`);
    const lines = [
      'tickTime=2000', 'initLimit=10', 'syncLimit=5', `dataDir=${dir(id)}`, `clientPort=${port}`, `clientPortAddress=${host(id)}`,
      `admin.serverAddress=${host(id)}`, `admin.serverPort=${port + 3}`, '4lw.commands.whitelist=*', ...members, ...settings(id, dir(id)),
    ];
    const file = join(dir(id), 'zoo.cfg');
    writeFileSync(file, [...new Map(lines.map((line) => [line.split('=')[0], line])).values(), ''].join('\n'));
    const java = ['-Xmx400m', '-XX:TieredStopAtLevel=1', '-cp', process.env.APACHE_CLASS_PATH, APACHE, file];
    processes[id] = kind === 'apache' ? run(context, java, 'java') : run(context, ['serve', file], kind === 'zebu' ? zebu : kind);
  }

  const word = (id, name) => fourLetters(host(id), port, name);
  const srvr = async (id) => fields(await word(id, 'srvr'), ': ');
  const serving = (id) => eventually(`server ${id} serves`, async () => (await srvr(id)).Mode);
  const leader = () => eventually('a leader', async () => {
    const modes = await Promise.all(ids.map(async (id) => (await srvr(id)).Mode));
    return ids[modes.indexOf('leader')];
  });

  for (const id of ids) start(id);
  await Promise.all(ids.map(serving));
  const client = (id) => `${host(id)}:${port}`;
  return {
    start, word, srvr, serving, leader, host, dir, client, processes,
    mntr: async (id) => fields(await word(id, 'mntr'), '\t'),
    admin: (id) => `${host(id)}:${port + 3}`,
    clients: ids.map(client).join(','),
    kill: (id) => processes[id].stop('SIGKILL'),
  };
}

// Runs `zebu` to its end.
export async function command(...args) {
  const { stdout, stderr, code = 0 } = await promisify(execFile)(zebu, args.map(String)).catch((failure) => failure);
  return { code, output: stdout + stderr };
}

// See application.py.
export async function application(context, hosts, znodes) {
  const app = run(context, ['-B', 'web/tests/application.py', hosts, znodes], python);
  let answered = 0;
  async function answer() {
    answered += 1;
    const line = await eventually('an answer of the application', () => app.output().split('\n').slice(0, -1)[answered - 1]);
    if (line.startsWith('Traceback')) throw new Error(app.output());
    return JSON.parse(line);
  }
  await answer();
  return {
    stop: () => app.stop('SIGKILL'),
    ask(name) {
      app.stdin.write(`${name}\n`);
      return answer();
    },
  };
}
