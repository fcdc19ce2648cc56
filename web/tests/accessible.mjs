// Checks a page with axe.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { tools } from './page.mjs';

const axe = readFileSync(createRequire(join(tools, 'package.json')).resolve('axe-core/axe.min.js'), 'utf8');

/**
 * Fails on every serious or critical finding.
 * @param {import('./page.mjs').Lab} lab
 * @returns {Promise<void>}
 */
export async function assertAccessible(lab) {
  await lab.page.locator('[data-moving]').waitFor({ state: 'detached' });
  await lab.page.evaluate(axe);

  /** @type {{ violations: { id: string, impact: string, nodes: { target: string, any: { message: string }[] }[] }[] }} */
  const found = await lab.page.evaluate("axe.run(document, { resultTypes: ['violations'] })");
  const serious = found.violations.filter((violation) => ['serious', 'critical'].includes(violation.impact));
  const told = serious.map(({ id, nodes }) => `${id}: ${nodes.slice(0, 4).map((node) => `${node.target} ${node.any[0]?.message ?? ''}`).join(' | ')}`);
  assert.deepEqual(told, []);
}
