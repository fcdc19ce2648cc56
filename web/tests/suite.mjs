// What every file of browser tests needs: a host, a browser, and pages that are closed and looked through afterwards.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before } from 'node:test';
import { Lab, folder, launch, painted, serveDist } from './page.mjs';

// Call it once in a file; it gives what `fresh` needs.
export function suite() {
  const on = { host: undefined, browser: undefined, labs: [] };
  before(async () => {
    on.host = await serveDist();
    on.browser = await launch();
  });
  after(async () => {
    await on.browser?.close();
    await on.host?.close();
  });
  afterEach(async (context) => {
    const failed = context.passed === false || context.error;
    const complaints = [];
    for (const [index, lab] of on.labs.entries()) {
      if (failed && !lab.page.isClosed()) {
        await lab.page.screenshot({ path: join(folder('browser'), `${context.name.replaceAll(/\W+/g, '-').slice(0, 60)}-${index}.png`) });
      }
      complaints.push(...lab.complaints);
      await lab.close();
    }
    on.labs = [];
    assert.deepEqual(complaints, [], 'the console has complaints');
  });
  return on;
}

// Free mode, paused after the election. To play and then pause would give each machine another moment.
export const ELECTED = '#/?step=300';

// A new page; `address` is a whole one instead of a hash. Unless `wait` is false, it has what comes after the first
// picture: the other lessons, the fonts, and the moment that the address asks for.
export async function fresh(on, { address, wait = true, ...options } = {}) {
  const lab = await Lab.open(on.browser, address ?? on.host.url, { synchronous: true, ...options, ...(address && { hash: '' }) });
  on.labs.push(lab);
  if (wait) {
    await lab.page.waitForFunction(() => Boolean(window.zebuScenarios));
    await lab.arrived();
    await painted(lab.page);
  }
  return lab;
}
