// What every file of browser tests needs: a host, a browser, and pages that are closed and looked through afterwards.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before } from 'node:test';
import { Lab, folder, inTime, launch, painted, serveDist } from './page.mjs';

/**
 * Closes the host and the browser at the end of a file.
 * @param {{ host?: { close(): Promise<void> }, browser?: { close(): Promise<void> } }} on
 * @returns {Promise<void>}
 */
export async function closeAll({ host, browser }) {
  await host?.close();
  try {
    if (browser) await inTime('the browser closes', browser.close());
  } catch (error) {
    // Node would keep waiting for the browser's process, and not show the error.
    console.error(error);
    process.exit(1);
  }
}

// Call it once in a file; it gives what `fresh` needs.
export function suite() {
  const on = { host: undefined, browser: undefined, labs: [] };
  before(async () => {
    on.host = await serveDist();
    on.browser = await launch();
  });
  after(() => closeAll(on));
  afterEach(async (context) => {
    const failed = context.passed === false || context.error;
    // A page that hangs must not fail the next test too.
    const labs = on.labs.splice(0);
    const complaints = labs.flatMap((lab) => lab.complaints);
    try {
      for (const [index, lab] of labs.entries()) {
        if (failed && !lab.page.isClosed()) {
          await lab.page.screenshot({ path: join(folder('browser'), `${context.name.replaceAll(/\W+/g, '-').slice(0, 60)}-${index}.png`) });
        }
      }
    } finally {
      await Promise.all(labs.map((lab) => lab.close()));
    }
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
